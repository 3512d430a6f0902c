package rsmtest

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/memfs"
	"github.com/synodlab/synod/native/internal/rsm/backup"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/plain"
)

const losesBackup = "a backup does not bring the state back"

// A savedBackup is the latest backup that a client has taken.
type savedBackup struct {
	data        []byte
	minCommands uint64 // the number of commands that it must include
}

func (s *service) takeBackup(ctx context.Context, n *node) {
	var data bytes.Buffer
	floor := s.acknowledged
	if backup.Write(ctx, n.engine, n.cfg, &data) == nil { // a fault may interrupt it
		s.backup = savedBackup{data.Bytes(), floor}
	}
}

// checkBackup bootstraps a group from the backup after the simulation has ended, compares its state
// with the history, and sends it a few more commands.
func (s *service) checkBackup() (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cfg := base.Config{Dir: "restored", Cluster: "sim", Node: 1, Limits: s.w.Plan.Limits,
		Peers: map[paxos.NodeID]string{1: "127.0.0.1:1"}, Files: memfs.New(1 << 30).Mount(),
		SegmentBytes: 32 << 10, FlightBytes: -1, Logger: slog.New(slog.DiscardHandler),
		Codec: plain.Codec{}}
	r, err := backup.NewReader(bytes.NewReader(s.backup.data))
	if err != nil {
		return err
	}
	if err := backup.Restore(ctx, cfg, r); err != nil {
		return err
	}
	n := &node{checkedMachine: s.openChecked(false, crashImage{})}
	defer n.close()
	if err := backup.Finish(cfg, n.machine()); err != nil {
		return err
	}
	if err := n.start(&cfg, func(*base.Config) {}); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.engine.Close()) }()

	if err := plain.Read(ctx, n.engine, func() { s.rewindTo(n.applied) }); err != nil {
		return err
	}
	for range 5 {
		if err := s.do(ctx, n); err != nil && !errors.Is(err, base.ErrOlderNode) {
			return err
		}
	}
	return plain.Read(ctx, n.engine, n.checkState)
}

// rewindTo discards the part of the history that the backup does not include.
func (s *service) rewindTo(commands uint64) {
	if commands < s.backup.minCommands {
		s.fail(losesBackup, "it has %d commands, but %d were acknowledged before it was taken",
			commands, s.backup.minCommands)
	}
	s.reference.close()
	s.history, s.reference = s.history[:commands], s.open(s.openNew, nil)
	s.replay(s.reference, commands)
}
