package salvage

import (
	"bytes"
	"cmp"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/apply"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/snapshot"
	"github.com/synodlab/synod/native/internal/rsm/storage"
)

const (
	// Period is how often the loop must call Work.
	Period = 50 * paxos.Time(time.Millisecond)
	// maxQueuedBytes limits the size of the received frames that wait to be processed. Further
	// frames are dropped, and are requested again later.
	maxQueuedBytes = 2 * base.MaxInFlight
	// maxRequestSlots limits the number of slots in one request.
	maxRequestSlots = 1 << 16
)

// A Node holds the components that are needed to recover a node whose log replay has failed.
type Node struct {
	base.Context
	Storage *storage.Storage
	Queue   *apply.Queue
	Machine base.Machine
	Send    snapshot.Send
	Stopped <-chan struct{}
	// Done is called in the loop when the log can be replayed. Its error stops the node.
	Done func() error
}

// Peers are the nodes from which lost data can be fetched.
type Peers struct {
	Up      paxos.NodeSet
	Current paxos.NodeSet // those that understand all frames of this version
}

// A Salvage recovers lost log data from peers. Only the event loop may call its methods. A single
// background job does all of the work, and has exclusive use of the state machine until the
// recovery ends.
type Salvage struct {
	node        Node
	queue       []packet
	queuedBytes int
	workAt      paxos.Time

	job base.Job
	// The remaining fields belong to the background job while it runs.
	packets  []packet
	peers    Peers
	turn     *base.Turn // runs the jobs of the components below inside this job
	survey   *storage.Survey
	target   paxos.Slot // the last slot that must be fetched
	state    *state
	fetcher  *snapshot.Fetcher
	supplier *snapshot.Supplier
	exchange
	spaceCheckAt paxos.Time // when the free space is checked next
	finished     bool
	err          error
}

type packet struct {
	from  paxos.NodeID
	frame frame.Frame
}

// New prepares the recovery of a node whose replay has stopped at a lost entry. It leaves the
// node's replica open.
func New(n Node) (k *Salvage, err error) {
	s, cfg := n.Storage, n.Config
	k = &Salvage{node: n, turn: base.NewTurn(cfg), survey: s.Survey,
		// The replay may also have stopped at a record that was damaged after the survey.
		target:   max(s.Survey.LastMissing(), n.Replica.Prefix()+1),
		supplier: snapshot.NewSupplier(s.Offered(), n.Send)}
	core := cfg.Core(*s.Genesis, paxos.DiskID(s.Log.ID()), 0)
	if k.state, err = newState(cfg, k.turn, core, n.Replica, n.Queue, n.Machine); err != nil {
		return nil, err
	}
	k.exchange = exchange{tag: frame.TagOf(s.Genesis.ID()),
		fetched: map[paxos.Slot]paxos.Entry{},
		arena:   make([]paxos.Entry, max(cfg.Limits.BatchEntries, 1))}
	k.fetcher = snapshot.NewFetcher(s.Files, k.turn, n.Send, func(fetched *snapshot.State) error {
		k.snapshots = append(k.snapshots, fetched)
		return nil
	})
	k.job = base.Job{Kind: base.DiskJob, Work: func() { k.err = k.runJob() }, Done: k.finishJob}
	return k, nil
}

// Enqueue queues a frame from a peer for processing in the background.
func (k *Salvage) Enqueue(from paxos.NodeID, f frame.Frame) {
	const overhead = 256
	wanted := f.Kind == frame.Message || f.Kind == frame.FetchSnapshot ||
		f.Kind == frame.SnapshotPiece
	if wanted && k.queuedBytes < maxQueuedBytes {
		f.Body = bytes.Clone(f.Body)
		k.queue, k.queuedBytes = append(k.queue, packet{from, f}),
			k.queuedBytes+overhead+len(f.Body)
	}
}

// Work starts the background job if frames have arrived, or if the job has not run for a Period.
func (k *Salvage) Work(peers Peers) {
	turn := k.node.Turn
	if k.job.Running() || len(k.queue) == 0 && turn.Now < k.workAt {
		return
	}
	k.packets, k.queue, k.queuedBytes = k.queue, nil, 0
	k.peers, k.workAt = peers, turn.Now+Period
	k.turn.Begin(turn.Wall)
	turn.Start(&k.job)
}

// Close abandons the recovery. The background job must not be running.
func (k *Salvage) Close() { k.fetcher.Close() }

func (k *Salvage) runJob() error {
	if k.turn.Now >= k.spaceCheckAt {
		k.spaceCheckAt = k.turn.Now + paxos.Time(time.Second)
		// The files that earlier repairs have set aside must not take the space for the snapshot.
		log := k.node.Storage.Log
		if free, known := log.Free(); known && free < log.Taken() || k.retryAt != 0 {
			_ = log.RemoveDamaged() // a lack of space is reported when the snapshot is written
		}
	}
	for i := range k.packets {
		k.receive(&k.packets[i])
	}
	k.fetcher.Work(k.state.prefix())
	if err := k.turn.RunStarted(); err != nil {
		return err
	}
	for _, fetched := range k.snapshots {
		if err := k.state.adopt(fetched); err != nil {
			return err
		}
	}
	k.snapshots = nil
	if err := cmp.Or(k.executeKnown(), k.state.queue.Commit()); err != nil {
		return err
	}
	if k.state.prefix() < k.target {
		k.requestEntries()
		return nil
	}
	return k.finish()
}

// executeKnown executes the entries that follow the machine's state, as far as they are known.
func (k *Salvage) executeKnown() error {
	for s := k.state.prefix() + 1; s <= k.target && !base.Closed(k.node.Stopped); s++ {
		e, known := k.entry(s, 0)
		if !known || k.needsSnapshot() {
			break
		}
		if err := k.state.execute(e); err != nil {
			return err
		}
		delete(k.fetched, s)
	}
	return nil
}

// needsSnapshot reports whether the machine's data must be replaced before it can take entries.
func (k *Salvage) needsSnapshot() bool {
	return k.node.Storage.LostData != nil && k.state.prefix() == 0
}

// finish writes the snapshot that replaces the lost entries.
func (k *Salvage) finish() error {
	if k.turn.Now < k.retryAt {
		return nil
	}
	err := k.state.write(k.state.queue.Freeze, k.node.Storage.Files, k.node.Stopped)
	if k.finished = err == nil; !disk.Full(err) {
		return err
	}
	if k.retryAt == 0 {
		k.node.Config.Logger.Error("the disk has no space for the salvaged data", "err", err)
	}
	k.retryAt = k.turn.Now + paxos.Time(time.Second)
	return nil
}

func (k *Salvage) finishJob() error {
	if base.Closed(k.node.Stopped) {
		return nil
	}
	if k.err != nil || !k.finished {
		return k.err
	}
	k.Close()
	k.node.Config.Logger.Warn("the lost data has been salvaged", "dir", k.node.Config.Dir,
		"slot", k.state.prefix())
	return k.node.Done()
}
