package storage

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/apply"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/internal/rsm/snapshot"
)

// Tools read the directory of a stopped node, and create a directory that begins with a state,
// without a loop.

// IncompleteFile is in a data directory that has never held the whole state of its cluster. It
// would be a lie to answer "no such key" from such a disk. Directories of older versions have none.
const IncompleteFile = "INCOMPLETE"

// nowhere is the address of a node that talks to nobody.
const nowhere = "127.0.0.1:0"

// Stopped is the data directory of a node that does not run. Call Replay to read it.
type Stopped struct {
	*Storage
	Config  *base.Config
	Replica *recording.Replica
	// OnHash, if it is not nil, gets the machine's hash after each slot.
	OnHash func(slot paxos.Slot, hash uint64)
}

// OpenStopped opens a directory for a machine in its initial state. Of the configuration it needs
// only Dir, Files, Logger and Dialect, because the directory holds the rest.
func OpenStopped(c base.Config, m base.Machine) (*Stopped, error) {
	log, err := disk.Open(c.Dir, disk.Options{FS: c.Files, SkipDamagedHeads: true,
		Header: func(b []byte) []byte { return b }})
	if err != nil {
		return nil, c.WithDir(err)
	}
	h, err := ParseHeader(log.Header(), c.Dialect.Magic)
	if err = errors.Join(err, log.Close()); err != nil {
		return nil, c.WithDir(err)
	}
	c.Node, c.Cluster, c.AdoptLimits = h.Node, h.Name, true
	c.Peers = map[paxos.NodeID]string{c.Node: nowhere}
	if err := c.Fill(); err != nil {
		return nil, err
	}
	s, turn := &Stopped{Config: &c, Replica: recording.New(c.Logger)}, base.NewTurn(&c)
	q := apply.NewQueue(&c, turn, s.Replica, m)
	q.OnExecuted = func(first paxos.Slot, _ []paxos.Entry, results []base.Result) {
		for i := range results {
			s.noteHash(first+paxos.Slot(i), results[i].Hash)
		}
	}
	q.OnAdopted = func(slot paxos.Slot, state *base.Summary) { s.noteHash(slot, state.Hash) }
	s.Storage, err = Open(&c, turn, s.Replica, q, nil)
	return s, err
}

func (s *Stopped) noteHash(slot paxos.Slot, hash uint64) {
	if s.OnHash != nil {
		s.OnHash(slot, hash)
	}
}

// stateSlot is the slot after which a cluster made by Create has its first state. Its log never
// held that slot, so a node that lacks it gets a snapshot.
const stateSlot paxos.Slot = 1

// Create makes the data directory of a new cluster that begins with a state, and whose only voter
// is this node. files are small files to put beside the log. If Create fails, a node refuses to
// start in the directory.
func Create(ctx context.Context, c base.Config, state io.WriterTo,
	files map[string][]byte) (err error) {
	c.Peers = map[paxos.NodeID]string{c.Node: nowhere}
	if err := c.Fill(); err != nil {
		return err
	}
	j := newJournal(&c, nil, nil)
	// The header says from the first moment that the log lacks the state, so without its snapshot
	// the directory is damaged rather than empty.
	j.top, j.slots.top = stateSlot, stateSlot
	if err := j.open(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, j.log.Close()) }()
	if !j.log.Status().Created {
		return mismatch(&c, "there is a log already")
	}
	if err := j.log.Replay(nil, nil); err != nil {
		return err
	}
	genesis := c.Genesis()
	genesis.Founders[c.Node] = paxos.DiskID(j.log.ID())
	rec, err := j.begin(c.Core(genesis, paxos.DiskID(j.log.ID()), c.Env.Random()))
	if err != nil {
		return err
	}
	for name, b := range files {
		if err := j.log.WriteFile(name, b); err != nil {
			return err
		}
	}
	first := &snapshot.State{Record: rec, Frozen: state}
	return snapshot.NewFiles(&c, j.log.Snapshots()).Write(first, ctx.Done())
}

// begin writes the record with which the log of a founder begins, and returns the one that belongs
// to the state after stateSlot. A replica makes both: alone it leads at once, and chooses what it
// is given. That slot is never written, since the state takes its place.
func (j *Journal) begin(c *paxos.Config) (rec paxos.Record, err error) {
	r, err := paxos.Open(c)
	if err != nil {
		return rec, err
	}
	r.Start(0)
	for proposed := false; !r.Checkpoint(&rec); r.Tick(0) {
		o := r.Drain()
		for i := range o.Write {
			if o.Write[i].Kind == paxos.Format {
				j.Add(&o.Write[i])
			}
		}
		r.Applied(o.First + paxos.Slot(len(o.Chosen)) - 1)
		r.Persisted(r.Written())
		if r.Role() == paxos.Leader && !proposed {
			slot, refusal := r.Propose(&paxos.Entry{Kind: paxos.Value, Client: 1, Seq: 1})
			if proposed = true; slot != stateSlot {
				return rec, fmt.Errorf("node: the first state: slot %d, refusal %v", slot, refusal)
			}
		}
	}
	j.writing = j.filling
	j.work()
	return rec, j.result.err
}
