package rsmtest

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/backup"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/plain"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

const failureBadBackup = "a backup does not bring the state back"

// A savedBackup is the latest backup that a client has taken.
type savedBackup struct {
	data                 []byte
	requiredCommandCount uint64 // the number of commands that it must include
}

func (s *simulation) takeBackup(ctx context.Context, n *simulatedNode) {
	var data bytes.Buffer
	floor := s.ackedCommands
	if backup.Write(ctx, n.engine, n.cfg, &data) == nil { // a fault may interrupt it
		s.latestBackup = savedBackup{data.Bytes(), floor}
	}
}

// checkBackup bootstraps a group from the backup after the simulation has ended, compares its state
// with the history, and sends it a few more commands.
func (s *simulation) checkBackup() (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cfg := base.Config{
		Dir:          "restored",
		Cluster:      "sim",
		Node:         1,
		Limits:       s.world.Plan.Limits,
		Peers:        map[paxos.NodeID]string{1: "127.0.0.1:1"},
		Files:        memfs.New(1 << 30).Mount(),
		SegmentBytes: 32 << 10,
		FlightBytes:  -1,
		Logger:       slog.New(slog.DiscardHandler),
		Codec:        plain.Codec{},
	}
	r, err := backup.NewReader(bytes.NewReader(s.latestBackup.data))
	if err != nil {
		return err
	}
	if err := restoreAtFixedTime(ctx, cfg, r); err != nil {
		return err
	}
	n := &simulatedNode{checkedMachine: s.openCheckedMachine(false, crashImage{})}
	defer n.close()
	if err := backup.Finish(cfg, n.asRSMMachine()); err != nil {
		return err
	}
	if err := n.start(&cfg, func(*base.Config) {}); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.engine.Close()) }()

	if err := plain.Read(ctx, n.engine, func() { s.rewindToBackup(n.appliedCount) }); err != nil {
		return err
	}
	for range 5 {
		if err := s.sendRandomCommand(ctx, n); err != nil && !errors.Is(err, base.ErrOlderNode) {
			return err
		}
	}
	return plain.Read(ctx, n.engine, n.checkAgainstReference)
}

// restoreAtFixedTime restores a backup so that the same seed always leads to the same slots.
func restoreAtFixedTime(ctx context.Context, cfg base.Config, r *backup.Reader) error {
	if err := cfg.Fill(); err != nil {
		return err
	}
	defer cfg.Env.Close()

	cfg.Env = stoppedClock{cfg.Env}
	return backup.Restore(ctx, cfg, r)
}

// A stoppedClock is an environment whose time never changes.
type stoppedClock struct{ base.Env }

// Now implements base.Env.
func (stoppedClock) Now() time.Time { return time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC) }

// rewindToBackup discards the part of the history that the backup does not include.
func (s *simulation) rewindToBackup(commands uint64) {
	if commands < s.latestBackup.requiredCommandCount {
		s.fail(failureBadBackup, "it has %d commands, but %d were acknowledged before it was taken",
			commands, s.latestBackup.requiredCommandCount)
	}
	s.referenceMachine.close()
	s.appliedCommands = s.appliedCommands[:commands]
	s.referenceMachine = s.openMachine(s.openNewVersion, nil)
	s.replayAppliedCommands(s.referenceMachine, commands)
}
