package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/apply"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/engine/request"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

// firstSnapshotPatience is how long commands wait for a first snapshot that makes no progress.
const firstSnapshotPatience = paxos.Time(2 * time.Second)

// firstSnapshot records the state with which the group of a base.UserMachine began. The log holds
// only the changes to that state, so without a snapshot, the group's past would depend on the
// machine that each process brings along.
//
// A new group takes the snapshot just before its first command, and not when it is founded, because
// that command may raise the version, which decides the snapshot's format. A node that has replayed
// commands takes none, unless a peer needs it for a repair. Its log is known to work, whereas its
// Snapshot and Restore may never have run.
type firstSnapshot struct {
	cfg         *base.Config
	replica     *recording.Replica
	applyQueue  *apply.Queue
	storage     *storage.Storage
	peers       *peer.Peers
	hashChecker *peer.HashChecker
	proposals   *request.Proposals
	loopTurn    *base.Turn

	machine base.UserMachine // nil for the key-value store, which always begins empty
	settled chan struct{}    // closed once there is no snapshot to wait for

	// founded is true if this process was among the founders, whose processes are then listed.
	founded          bool
	founderProcesses [paxos.MaxNodes]uint64

	// An empty database may fill up, so each new node gets a probe of its own.
	checkpointProbe snapshotProbe
	peerProbes      [paxos.MaxNodes]*snapshotProbe

	requested       bool // a peer has asked this node for a snapshot
	proposeAt       paxos.Time
	giveUpAt        paxos.Time // 0 until the snapshot is due
	writtenBytes    int64
	awaitPeersUntil paxos.Time
}

// begin is called when the replica starts.
func (k *firstSnapshot) begin() {
	k.machine, _ = k.cfg.Codec.(base.UserMachine)
	if k.applyQueue.Disk != nil { // its own files record the state
		k.hashChecker.Replay.Trust()
		k.settle()
	}
	k.founded = k.storage.Log.Status().Created && k.isFounder(k.cfg.Node)
	if k.founded {
		for id := range paxos.NodeID(paxos.MaxNodes) {
			k.founderProcesses[id] = k.peers.Process(id)
		}
	}
}

func (k *firstSnapshot) isFounder(id paxos.NodeID) bool {
	return k.storage.Genesis.Founders[id] == k.peers.DiskOf(id)
}

// advance asks for the snapshot if it is due. It reports whether this node has joined the group,
// and has yet to receive its state.
func (k *firstSnapshot) advance(now paxos.Time) (lacksState bool) {
	if k.machine == nil {
		return false
	}
	first := &k.storage.Snapshots.First
	first.Freeze = nil
	switch {
	case k.applyQueue.Applied == 0 && !k.isFounder(k.cfg.Node):
		k.hashChecker.Replay.NoteJoining()
		// The group may not have used any slot yet, and a snapshot needs one.
		mayPropose := now >= k.proposeAt && k.proposals.InternalIdle()
		if k.replica.LiveLeader() != paxos.NoNode && k.peers.LongestPrefix() == 0 && mayPropose {
			k.proposeAt = now + base.StatusPeriod
			k.proposals.AddNoops(1)
		}
		return true
	case k.replica.Prefix() == 0:
	case k.storage.Files.Inventory().Newest != 0:
		k.hashChecker.Replay.Trust()
		if now >= k.awaitPeersUntil || k.foundersHaveBegun() {
			k.settle()
		}
	case k.applyQueue.Disk != nil:
		// A checkpoint copies nothing. It lets the node notice that its database is lost, and ask
		// a peer for the data instead of applying the log to an empty one. That is of no
		// use if the peer's snapshot has no bytes.
		if members := k.replica.Era().Members; members.Voters().Len() > 1 {
			k.checkpointProbe.start(k.machine, k.applyQueue, k.loopTurn)
		}
		if k.checkpointProbe.finished && !k.checkpointProbe.empty {
			first.Freeze = k.machine.FreezeFirst
		}
	case k.founded, k.requested && k.replayIsConfirmed(),
		k.hashChecker.Results.None() && k.applyQueue.Applied == k.replica.Prefix():
		k.hashChecker.Replay.Trust()
		first.Freeze = k.machine.FreezeFirst
		if k.founded && k.awaitPeersUntil == 0 {
			k.awaitPeersUntil = now + base.StatusPeriod
		}
		if written := k.storage.Files.Written(); k.giveUpAt == 0 || written != k.writtenBytes {
			k.giveUpAt, k.writtenBytes = now+firstSnapshotPatience, written
		}
		if first.Failed() || now >= k.giveUpAt {
			k.settle()
		}
	case !k.hashChecker.Results.None():
		if k.replayIsConfirmed() {
			k.hashChecker.Replay.Trust()
		}
		k.settle()
	}
	return false
}

// replayIsConfirmed reports whether this node's earlier results or a quorum vouch for its code. A
// quorum alone would not do, because a peer that has lost its state cannot agree with anything.
func (k *firstSnapshot) replayIsConfirmed() bool {
	return k.hashChecker.Replay.Matches() || k.hashChecker.QuorumAgrees()
}

// isInitialState reports whether the snapshot that peers would receive precedes all commands. It
// then cannot spread their results.
func (k *firstSnapshot) isInitialState() bool {
	newest := k.storage.Files.Inventory().Newest
	return k.machine != nil && k.applyQueue.Disk == nil && newest != 0 &&
		newest <= k.machine.InitialUpTo()
}

// foundersHaveBegun reports whether the other founders know of a chosen slot. Their first snapshots
// then precede the first command too, so corrected code can still compute all their results again.
func (k *firstSnapshot) foundersHaveBegun() bool {
	members := k.replica.Members()
	others := members.Voters().Without(k.cfg.Node)
	for id := others.Next(0); id != paxos.NoNode; id = others.Next(id + 1) {
		if chosen, _ := k.replica.Heard(id); chosen == 0 {
			return false
		}
	}
	return true
}

func (k *firstSnapshot) settle() {
	if !base.Closed(k.settled) {
		close(k.settled)
	}
}

// startsFromNothing reports whether a request for entries comes from a user's machine that has
// applied none.
func (k *firstSnapshot) startsFromNothing(m *paxos.Message) bool {
	witness, _ := k.peers.Witness()
	return k.machine != nil && m.Span.Lo == 1 && m.VBallot == 0 && m.From != witness
}

// postponesFetch reports whether a peer's request for entries must wait for a snapshotProbe, which
// it starts. It must be called before answersFetch.
func (k *firstSnapshot) postponesFetch(m *paxos.Message) bool {
	if k.applyQueue.Disk == nil || !k.startsFromNothing(m) || k.isFounder(m.From) {
		return false
	}
	probe, process := k.peerProbes[m.From], k.peers.Process(m.From)
	if probe == nil || probe.peerProcess != process {
		probe = &snapshotProbe{peerProcess: process}
		k.peerProbes[m.From] = probe
	}
	probe.start(k.machine, k.applyQueue, k.loopTurn)
	return !probe.finished
}

// answersFetch reports whether a peer's request for entries must be answered with a snapshot,
// because the peer would apply them to a state other than the one with which the group began.
func (k *firstSnapshot) answersFetch(m *paxos.Message) bool {
	if !k.startsFromNothing(m) {
		return false
	}
	// A founder has its own copy of that state: in its database, or until its process ends.
	if k.applyQueue.Disk != nil {
		return !k.isFounder(m.From) && !k.peerProbes[m.From].empty
	}
	if k.isFounder(m.From) && k.founderProcesses[m.From] == k.peers.Process(m.From) {
		return false
	}
	// If no snapshot is in sight, the log is all that this node can offer.
	first := &k.storage.Snapshots.First
	expected := first.Freeze != nil && !first.Failed()
	return k.storage.Files.Inventory().Newest != 0 || !base.Closed(k.settled) || expected
}

// RecordInitialState must be called before each command of a base.UserMachine. In a new group, it
// waits until this node's first snapshot is durable, has failed or has stalled.
func (n *Node) RecordInitialState(ctx context.Context) error {
	settled := n.loop.firstSnapshot.settled
	if base.Closed(settled) {
		return nil
	}
	err := n.awaitReady(ctx)
	if err == nil && !base.Closed(settled) && n.Status().Applied == 0 { // a snapshot needs a slot
		_, err = n.Do(ctx, n.cfg.Codec.NoopCommand())
	}
	if errors.Is(err, base.ErrUnknownOutcome) { // the caller's command has not been proposed
		return fmt.Errorf("%w has confirmed the start of the group", base.ErrNoLeader)
	}
	if err != nil {
		return err
	}
	return n.Wait(ctx, settled, 0)
}

// AwaitFirstSnapshot returns when no first snapshot is in progress, or when ctx is done.
func (n *Node) AwaitFirstSnapshot(ctx context.Context) {
	if n.Status().Applied > 0 {
		_ = n.Wait(ctx, n.loop.firstSnapshot.settled, 0) // the next start tries again
	}
}
