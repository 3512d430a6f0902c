package node

import (
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/snapshot"
)

// restart reads the log: the replica remembers what it promised and accepted, the store executes
// again what was chosen. A node whose log is empty begins to look for its cluster.
func (l *loop) restart() error {
	if err := l.replica.RecordTo(l.cfg.Record); err != nil {
		return err
	}
	if err := l.replayLog(paxos.Forever); err != nil {
		return l.cfg.withDir(err)
	}
	log, founded := l.journal.log, l.replica.IsOpen()
	hello := &l.founding.roster.hello // nobody else knows the roster yet
	hello.Writers = beginWriting(l.cfg, log, hello.Incarnation, log.Status().Durable)
	if !founded {
		if err := l.cfg.checkFounders(log); err != nil {
			return err
		}
	}
	if err := l.readiness.recall(log, l.sideFiles, !founded); err != nil {
		return err
	}
	if founded {
		l.founding.recall()
		l.start()
		return nil
	}
	own := l.founding.roster.ownHello()
	return l.begin(l.founding.onHello(&own))
}

// begin takes part in the cluster of a genesis, from its first record on; nil is none yet.
func (l *loop) begin(g *paxos.Genesis) error {
	if g == nil {
		return nil
	}
	if err := l.open(g); err != nil {
		return err
	}
	l.start()
	id := g.ID()
	l.cfg.Logger.Info("the cluster is founded", "cluster", hex.EncodeToString(id[:]))
	return nil
}

// open makes the replica. Only a founder's disk has a life from the beginning.
func (l *loop) open(g *paxos.Genesis) error {
	c := l.cfg.core(*g, paxos.DiskID(l.journal.log.ID()), random())
	if err := l.replica.Open(c); err != nil {
		return fmt.Errorf("node: opening the replica: %w", err)
	}
	l.founding.genesis, l.peers.tag = g, frame.TagOf(g.ID())
	l.arena = make([]paxos.Entry, max(g.Limits.BatchEntries, 1))
	return nil
}

// start begins to take part, with what the log held or with nothing.
func (l *loop) start() {
	now := l.clock.now()
	l.replica.Start(now)
	l.proposals.client = l.proposals.newClient()
	l.wakeAt = now
	l.checkConfiguration()
}

// replayLog reads the newest sound snapshot and the log: first who this disk is, from the log's
// first record or, if that is gone, from the header of its first segment; then the snapshot; then
// the other records. It uses no snapshot above slot most. Everything that reads the state of a data
// directory goes through here.
func (l *loop) replayLog(most paxos.Slot) error {
	log := l.journal.log
	first := log.Segments()[0]
	h, err := parseHeader(first.Head)
	if err != nil {
		return err
	}
	files := l.snapshots.files
	state, err := files.RecoverUpTo(h.top, most)
	if err != nil {
		return err
	}
	installs := &installCheck{replica: l.replica, base: files.Newest(), skipped: files.Skipped()}
	installs.history, _ = readHistory(log) // without the file, no record counts as marked
	l.journal.slots.top = h.top
	if first.First > 1 {
		if err := l.replayHeader(paxos.LSN(first.First-1), h.record); err != nil {
			return err
		}
		if err := l.replaySnapshot(state); err != nil {
			return err
		}
		state = nil
	}
	err = log.Replay(nil, func(lsn uint64, b []byte) error {
		if err := l.replay(lsn, b, installs); err != nil {
			return err
		}
		// The replica takes the snapshot after the first record, which says who this disk is.
		s := state
		state = nil
		return l.replaySnapshot(s)
	})
	if err != nil {
		return errors.Join(files.Damage(), err) // an older snapshot was not enough
	}
	return nil
}

// replayHeader takes back what the header of the first segment says of all that was before it.
func (l *loop) replayHeader(lsn paxos.LSN, b []byte) error {
	if err := l.replayGenesis(b); err != nil {
		return err
	}
	var rec paxos.Record
	if _, err := paxos.DecodeRecord(b, &rec, l.arena); err != nil {
		return err
	}
	rec.LSN = lsn // it may have been made out some records ahead
	return l.replayRecord(&rec)
}

// replaySnapshot goes on from a snapshot; nil is none.
func (l *loop) replaySnapshot(s *snapshot.State) error {
	if s == nil {
		return nil
	}
	if err := l.adopt(s); err != nil {
		return err
	}
	return l.replayRecord(&s.Record)
}

func (l *loop) replayRecord(rec *paxos.Record) error {
	if err := l.replica.Replay(rec); err != nil {
		return fmt.Errorf("node: %v record %d of %s: %w", rec.Kind, rec.LSN, l.cfg.Dir, err)
	}
	l.journal.slots.note(rec)
	return l.drain()
}

// replay takes back one record.
func (l *loop) replay(lsn uint64, b []byte, installs *installCheck) error {
	var rec paxos.Record
	if !l.replica.IsOpen() {
		if err := l.replayGenesis(b); err != nil {
			return err
		}
	}
	n, err := paxos.DecodeRecord(b, &rec, l.arena)
	if err == nil && (n != len(b) || uint64(rec.LSN) != lsn) {
		err = errors.New("it is not the record that was written in this place")
	}
	if err != nil {
		return fmt.Errorf("node: record %d of %s: %w", lsn, l.cfg.Dir, err)
	}
	// A node that is restarted often would otherwise write no snapshot, and start ever more slowly.
	if rec.Span.Hi > l.snapshots.files.Newest()+1 {
		l.journal.sinceSnapshot += int64(len(b))
	}
	if err := installs.check(&rec); err != nil {
		return err
	}
	if err = l.replayRecord(&rec); errors.Is(err, paxos.ErrSnapshotNeeded) {
		return installs.missing(&rec)
	}
	return err
}

// replayGenesis opens the replica with what the first record says, and sees that the configuration
// says the same.
func (l *loop) replayGenesis(b []byte) error {
	c := l.cfg
	var rec paxos.Record
	_, err := paxos.DecodeRecord(b, &rec, l.arena)
	if err != nil || rec.Kind != paxos.Format || len(rec.Entries) != 1 {
		return &MismatchError{c.Dir, "its log does not begin with a genesis"}
	}
	// A Format record's data is the node, its life and disk, then the genesis.
	const before = 1 + 2 + 16
	var g paxos.Genesis
	data := rec.Entries[0].Data
	if len(data) < before {
		return &MismatchError{c.Dir, "its genesis is cut short"}
	}
	if _, err := paxos.DecodeGenesis(data[before:], &g); err != nil {
		return &MismatchError{c.Dir, err.Error()}
	}
	if paxos.DiskID(data[3:before]) != paxos.DiskID(l.journal.log.ID()) {
		return &MismatchError{c.Dir, "its log was written on another disk"}
	}
	if err := c.sameGenesis(&g); err != nil {
		return err
	}
	return l.open(&g)
}

// sameGenesis sees that the limits are those that the cluster was founded with. Its members may
// have changed since: the log knows them.
func (c *Config) sameGenesis(g *paxos.Genesis) error {
	if c.files != nil {
		c.Limits = g.Limits
	}
	if g.Limits.Window != c.Limits.Window {
		return &MismatchError{c.Dir, fmt.Sprintf("the cluster was founded with a window of %d "+
			"slots, expected %d", g.Limits.Window, c.Limits.Window)}
	}
	if g.Limits != c.Limits {
		return &MismatchError{c.Dir, fmt.Sprintf("the cluster was founded with the limits %+v, "+
			"expected %+v", g.Limits, c.Limits)}
	}
	return nil
}
