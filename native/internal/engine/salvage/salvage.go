package salvage

import (
	"bytes"
	"cmp"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/apply"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

const (
	// Period is how often the loop must call Work.
	Period = 50 * paxos.Time(time.Millisecond)
	// maxQueuedBytes limits the size of the received frames that wait to be processed. Further
	// frames are dropped, and are requested again later.
	maxQueuedBytes = 2 * base.MaxInFlight
	// maxSlotsPerFetch limits the number of slots in one request.
	maxSlotsPerFetch = 1 << 16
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
	node         Node
	queuedFrames []receivedFrame
	queuedBytes  int
	nextRunAt    paxos.Time
	restores     bool

	recoveryJob base.Job
	// The remaining fields belong to the background job while it runs.
	framesBeingHandled []receivedFrame
	peers              Peers
	nestedLoopTurn     *base.Turn // runs the jobs of the components below inside this job
	logSurvey          *storage.Survey
	targetSlot         paxos.Slot // the last slot that must be fetched
	replayer           *entryReplayer
	snapshotFetcher    *snapshot.Fetcher
	snapshotSupplier   *snapshot.Supplier
	peerCatchUpState
	spaceCheckAt paxos.Time // when the free space is checked next
	finished     bool
	err          error
}

type receivedFrame struct {
	from  paxos.NodeID
	frame frame.Frame
}

// New prepares the recovery of a node whose replay has stopped at a lost entry. It leaves the
// node's replica open.
func New(n Node) (k *Salvage, err error) {
	s, cfg := n.Storage, n.Config
	k = &Salvage{node: n, nestedLoopTurn: base.NewTurn(cfg), logSurvey: s.Survey,
		// The replay may also have stopped at a record that was damaged after the survey.
		targetSlot:       max(s.Survey.LastMissing(), n.Replica.Prefix()+1),
		snapshotSupplier: snapshot.NewSupplier(s.Offered(), n.Send)}
	core := cfg.Core(*s.Genesis, paxos.DiskID(s.Log.ID()), 0)
	k.replayer, err = newEntryReplayer(cfg, k.nestedLoopTurn, core, n.Replica, n.Queue, n.Machine)
	if err != nil {
		return nil, err
	}
	k.peerCatchUpState = peerCatchUpState{clusterTag: frame.TagOf(s.Genesis.ID()),
		fetchedEntries: map[paxos.Slot]paxos.Entry{},
		entryBuf:       make([]paxos.Entry, max(cfg.Limits.BatchEntries, 1))}
	k.snapshotFetcher = snapshot.NewFetcher(s.Files, k.nestedLoopTurn, n.Send,
		func(fetched *snapshot.State) error {
			k.fetchedSnapshots = append(k.fetchedSnapshots, fetched)
			return nil
		})
	k.recoveryJob = base.Job{Kind: base.DiskJob, Work: func() { k.err = k.runRecoveryStep() },
		Done: k.onRecoveryStepDone}
	return k, nil
}

// Enqueue queues a frame from a peer for processing in the background.
func (k *Salvage) Enqueue(from paxos.NodeID, f frame.Frame) {
	const overhead = 256
	wanted := f.Kind == frame.Message || f.Kind == frame.FetchSnapshot ||
		f.Kind == frame.SnapshotPiece
	if f.Kind == frame.SnapshotPiece && len(f.Body) > 0 {
		k.restores = true
	}
	if wanted && k.queuedBytes < maxQueuedBytes {
		f.Body = bytes.Clone(f.Body)
		k.queuedFrames, k.queuedBytes = append(k.queuedFrames, receivedFrame{from, f}),
			k.queuedBytes+overhead+len(f.Body)
	}
}

// Restores reports whether the data of a peer's snapshot has begun to arrive.
func (k *Salvage) Restores() bool { return k.restores }

// Work starts the background job if frames have arrived, or if the job has not run for a Period.
func (k *Salvage) Work(peers Peers) {
	turn := k.node.Turn
	due := len(k.queuedFrames) > 0 || turn.Now >= k.nextRunAt
	if k.recoveryJob.Running() || !due {
		return
	}
	k.framesBeingHandled, k.queuedFrames, k.queuedBytes = k.queuedFrames, nil, 0
	k.peers, k.nextRunAt = peers, turn.Now+Period
	k.nestedLoopTurn.Begin(turn.Wall)
	turn.Start(&k.recoveryJob)
}

// Close abandons the recovery. The background job must not be running.
func (k *Salvage) Close() { k.snapshotFetcher.Close() }

func (k *Salvage) runRecoveryStep() error {
	if k.nestedLoopTurn.Now >= k.spaceCheckAt {
		k.spaceCheckAt = k.nestedLoopTurn.Now + paxos.Time(time.Second)
		// The files that earlier repairs have set aside must not take the space for the snapshot.
		log := k.node.Storage.Log
		free, known := log.Free()
		lowOnSpace := known && free < log.Taken()
		if lowOnSpace || k.snapshotRetryAt != 0 {
			_ = log.RemoveDamaged() // a lack of space is reported when the snapshot is written
		}
	}
	for i := range k.framesBeingHandled {
		k.handlePeerFrame(&k.framesBeingHandled[i])
	}
	k.snapshotFetcher.Work(k.replayer.appliedSlot())
	if err := k.nestedLoopTurn.RunStarted(); err != nil {
		return err
	}
	for _, fetched := range k.fetchedSnapshots {
		if err := k.replayer.restoreSnapshot(fetched); err != nil {
			return err
		}
	}
	k.fetchedSnapshots = nil
	if err := cmp.Or(k.executeAvailableEntries(), k.replayer.applyQueue.Commit()); err != nil {
		return err
	}
	if k.replayer.appliedSlot() < k.targetSlot {
		k.requestEntries()
		return nil
	}
	return k.writeFinalSnapshot()
}

// executeAvailableEntries executes the entries that follow the machine's state, as far as they are
// known.
func (k *Salvage) executeAvailableEntries() error {
	for s := k.replayer.appliedSlot() + 1; s <= k.targetSlot && !base.Closed(k.node.Stopped); s++ {
		e, known := k.chosenEntry(s, 0)
		if !known || k.needsSnapshot() {
			break
		}
		if err := k.replayer.execute(e); err != nil {
			return err
		}
		delete(k.fetchedEntries, s)
	}
	return nil
}

// needsSnapshot reports whether the machine's data must be replaced before it can take entries.
func (k *Salvage) needsSnapshot() bool {
	return k.node.Storage.LostData != nil && k.replayer.appliedSlot() == 0
}

// writeFinalSnapshot writes the snapshot that replaces the lost entries.
func (k *Salvage) writeFinalSnapshot() error {
	if k.nestedLoopTurn.Now < k.snapshotRetryAt {
		return nil
	}
	err := k.replayer.writeSnapshot(k.replayer.applyQueue.Freeze, k.node.Storage.Files,
		k.node.Stopped)
	k.finished = err == nil
	if !disk.Full(err) {
		return err
	}
	if k.snapshotRetryAt == 0 {
		k.node.Config.Logger.Error("the disk has no space for the salvaged data", "err", err)
	}
	k.snapshotRetryAt = k.nestedLoopTurn.Now + paxos.Time(time.Second)
	return nil
}

func (k *Salvage) onRecoveryStepDone() error {
	if base.Closed(k.node.Stopped) {
		return nil
	}
	if k.err != nil || !k.finished {
		return k.err
	}
	k.Close()
	k.node.Config.Logger.Warn("the lost data has been salvaged", "dir", k.node.Config.Dir,
		"slot", k.replayer.appliedSlot())
	return k.node.Done()
}
