package storage

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/apply"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
)

// This file serves tools that run without an event loop. They read the directory of a stopped node,
// or create a directory with an initial state.

// placeholderPeerAddress is the address of a node that has no peers.
const placeholderPeerAddress = "127.0.0.1:0"

// Stopped is the data directory of a node that is not running. Call Replay to read it.
type Stopped struct {
	*Storage
	Config *base.Config
	Core   *recording.Core
	// OnHash, if it is not nil, gets the machine's hash after each slot.
	OnHash func(slot paxos.Slot, hash uint64)
}

// OpenStopped opens a data directory for replay into m, which must be in its initial state. Only
// Dir, Files and Logger have to be set in c; the rest is read from the directory.
func OpenStopped(c base.Config, m base.Machine) (*Stopped, error) {
	c.Codec = m
	log, err := disk.Open(c.Dir, disk.Options{
		FS:         c.Files,
		BatchBytes: 4096, // nothing is appended
		Header:     func(b []byte) []byte { return b },
	})
	if err != nil {
		return nil, c.WithDir(err)
	}
	h, err := HeaderOf(log, c.Codec.Format().Magic)
	err = errors.Join(err, log.Close())
	if err != nil {
		return nil, c.WithDir(err)
	}

	c.Node = h.Node
	c.Cluster = h.Name
	c.AdoptLimits = true
	c.Peers = map[paxos.NodeID]string{c.Node: placeholderPeerAddress}
	if err := c.Fill(); err != nil {
		return nil, err
	}

	shared := base.NewContext(&c)
	s := &Stopped{Config: &c, Core: shared.Core}
	q := apply.NewQueue(shared, m)
	q.OnExecuted = func(first paxos.Slot, _ []paxos.Entry, results []base.Result) {
		for i := range results {
			s.reportStateHash(first+paxos.Slot(i), results[i].Hash)
		}
	}
	q.OnAdopted = func(slot paxos.Slot, state *base.Summary) { s.reportStateHash(slot, state.Hash) }

	s.Storage, err = Open(shared, q, nil)
	return s, err
}

func (s *Stopped) reportStateHash(slot paxos.Slot, hash uint64) {
	if s.OnHash != nil {
		s.OnHash(slot, hash)
	}
}

// TakenOver wraps an initial state that comes from the files of a machine on disk. The new
// directory may overwrite those files, although their bookmark names another one.
type TakenOver struct{ io.WriterTo }

// Create creates the data directory of a new cluster with this node as its only voter. The initial
// state becomes the snapshot of the given slot, which must not be 0. No log contains that slot, so
// every node that joins receives the snapshot. The map files holds additional small files to write.
// The snapshot is written last, and a node refuses to start without it.
func Create(ctx context.Context, c base.Config, slot paxos.Slot, state io.WriterTo,
	files map[string][]byte) (err error) {
	c.Peers = map[paxos.NodeID]string{c.Node: placeholderPeerAddress}
	if err := c.Fill(); err != nil {
		return err
	}

	j := newJournal(&c, nil, nil)
	// The first segment header already says that a snapshot is required. If Create is interrupted,
	// the directory therefore looks damaged rather than empty.
	j.maxSlot = slot
	j.slotIndex.maxSlot = slot

	// The advice for a damaged voter does not fit a directory that holds nothing yet.
	explain := func(err error) error {
		if damage, ok := errors.AsType[*disk.CorruptError](err); ok {
			return fmt.Errorf(
				"data directory %s cannot be read (%s): check the disk, and repeat the restore with an empty directory",
				c.Dir, damage.Finding())
		}
		return err
	}

	if err := explain(j.open()); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, j.log.Close()) }()
	if !j.log.Status().Created {
		return dirConfigMismatchError(&c, "it already contains a log")
	}
	if err := explain(j.log.Replay(nil, nil)); err != nil {
		return err
	}

	genesis := c.Genesis()
	genesis.Founders[c.Node] = paxos.DiskID(j.log.ID())
	rec, err := j.writeFirstRecord(c.Core(genesis, paxos.DiskID(j.log.ID()), c.Env.Random()))
	if err != nil {
		return err
	}

	// A lost site may return at any time, and must not stop the cluster that has replaced it.
	if c.Predecessor == (base.Predecessor{}) {
		err = BeginProbation(j.log)
	} else {
		err = writePredecessor(j.log, c.Predecessor)
	}
	if err != nil {
		return err
	}
	for name, b := range files {
		if err := j.log.WriteFile(name, b); err != nil {
			return err
		}
	}
	if _, taken := state.(TakenOver); taken {
		err := errors.Join(j.log.MarkExternalState(), j.log.WriteFile(datafile.Overwriting, nil))
		if err != nil {
			return err
		}
	}

	// The first configuration governs every slot, so the record is also valid for a later one.
	rec.Chosen = slot
	rec.Span.Hi = slot + 1
	first := &snapshot.State{Record: rec, Frozen: state}
	first.SetCluster(genesis.ID())
	return snapshot.NewFiles(&c, j.log.Snapshots()).Write(first, ctx.Done())
}

// writeFirstRecord writes the first record of a new cluster's log, and returns the metadata record
// for the initial snapshot. Both come from a temporary core. As the only voter, that core
// becomes leader at once and chooses a placeholder command in slot 1. The command is never written,
// because the snapshot replaces it.
func (j *Journal) writeFirstRecord(c *paxos.Config) (rec paxos.Record, err error) {
	r, err := paxos.Open(c)
	if err != nil {
		return rec, err
	}

	r.Start(0)
	proposed := false
	for !r.Checkpoint(&rec) {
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
			proposed = true
			if slot != 1 {
				return rec, fmt.Errorf("node: creating the initial state: got slot %d, refusal %v",
					slot, refusal)
			}
		}
		r.Tick(0)
	}

	// The log has just created its file, and checks its directory again when it writes the summary.
	j.writingBatch = j.pendingBatch
	j.writeAndSync()
	if err := j.writeResult.err; err != nil {
		return rec, err
	}

	j.summarizer.summarizeDurableRecords(paxos.LSN(j.writeResult.durableLSN))
	return rec, j.log.WriteSummary(j.summarizer.encodeSummary(j.cfg))
}
