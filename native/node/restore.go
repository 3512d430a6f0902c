package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/internal/rsm/snapshot"
)

// stateSlot is the slot after which the cluster of Restore has the state that it was given. Its log
// never held that slot: who lacks it gets a snapshot.
const stateSlot paxos.Slot = 1

// NewBuilder returns a builder of a store for Restore, with the limits that all nodes have.
func NewBuilder() *kv.Builder { return kv.NewBuilder(storeLimits) }

// Restore makes the data directory of a new cluster, whose first state is that of a store which
// came from NewBuilder. Its only voter is this node; others join it, and are admitted by Change. It
// has an id of its own, so no node of another cluster can take part, whatever state that had.
//
// Of the configuration Dir, Cluster, Node and Limits count, and how files are written. Peers may be
// nil; if not, the directory keeps them as the addresses of nodes that will come. The
// directory must not hold a log. If Restore fails, or ctx ends it, what is there never looks like a
// directory that is whole: a node refuses to start in it.
func Restore(ctx context.Context, c Config, s *kv.Store) (err error) {
	known := c.Peers
	c.Peers = map[paxos.NodeID]string{c.Node: "127.0.0.1:0"} // it founds alone, and dials nobody
	if err := c.fill(); err != nil {
		return err
	}
	r := recording.New(c.Logger)
	j := newJournal(&c, r, nil, nil)
	// The header says from the first moment that the log lacks the state: without its snapshot the
	// directory is damaged, not empty.
	j.slots.top = stateSlot
	if err := j.open(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, j.log.Close()) }()
	if !j.log.Status().Created {
		return &MismatchError{c.Dir, "there is a log already"}
	}
	if err := j.log.Replay(nil, nil); err != nil {
		return err
	}
	genesis := c.genesis()
	genesis.Founders[c.Node] = paxos.DiskID(j.log.ID())
	rec, err := j.begin(c.core(genesis, paxos.DiskID(j.log.ID()), random()))
	if err != nil {
		return err
	}
	if len(known) > 0 {
		if err := j.log.WriteFile(addressesFile, addressesOf(known)); err != nil {
			return err
		}
	}
	files := snapshot.NewFiles(j.log.Snapshots(), c.Dir, storeLimits, c.Logger, c.checkLevel)
	return files.Write(&snapshot.State{Record: rec, Store: s}, ctx.Done())
}

// begin writes the record with which the log of a founder begins, and returns the one that belongs
// to the state after stateSlot. A replica makes both: alone it leads at once, and chooses what it
// is given. That slot is never written, since the state takes its place.
func (j *journal) begin(c *paxos.Config) (rec paxos.Record, err error) {
	r, err := paxos.Open(c)
	if err != nil {
		return rec, err
	}
	r.Start(0)
	for proposed := false; !r.Checkpoint(&rec); r.Tick(0) {
		o := r.Drain()
		for i := range o.Write {
			if o.Write[i].Kind == paxos.Format {
				err = errors.Join(err, j.append(&o.Write[i]))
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
	if err == nil {
		_, err = j.log.Sync()
	}
	return rec, err
}
