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
	core        *recording.Core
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

// begin is called when the core starts.
func (s *firstSnapshot) begin() {
	s.machine, _ = s.cfg.Codec.(base.UserMachine)
	if s.applyQueue.Disk != nil { // its own files record the state
		s.hashChecker.Replay.Trust()
		s.settle()
	}
	s.founded = s.storage.Log.Status().Created && s.isFounder(s.cfg.Node)
	if s.founded {
		for id := range paxos.NodeID(paxos.MaxNodes) {
			s.founderProcesses[id] = s.peers.Process(id)
		}
	}
}

func (s *firstSnapshot) isFounder(id paxos.NodeID) bool {
	return s.storage.Genesis.Founders[id] == s.peers.DiskOf(id)
}

// advance asks for the snapshot if it is due. It reports whether this node has joined the group,
// and has yet to receive its state.
func (s *firstSnapshot) advance(now paxos.Time) (lacksState bool) {
	if s.machine == nil {
		return false
	}

	first := &s.storage.Snapshots.First
	first.Freeze = nil
	switch {
	case s.applyQueue.Applied == 0 && !s.isFounder(s.cfg.Node):
		s.hashChecker.Replay.NoteJoining()
		// The group may not have used any slot yet, and a snapshot needs one.
		mayPropose := now >= s.proposeAt && s.proposals.InternalIdle()
		if s.core.LiveLeader() != paxos.NoNode && s.peers.LongestPrefix() == 0 && mayPropose {
			s.proposeAt = now + base.StatusPeriod
			s.proposals.AddNoops(1)
		}
		return true
	case s.core.Prefix() == 0:
	case s.storage.Files.Inventory().Newest != 0:
		s.hashChecker.Replay.Trust()
		if now >= s.awaitPeersUntil || s.foundersHaveBegun() {
			s.settle()
		}
	case s.applyQueue.Disk != nil:
		// A checkpoint copies nothing. It lets the node notice that its database is lost, and ask
		// a peer for the data instead of applying the log to an empty one. That is of no
		// use if the peer's snapshot has no bytes.
		if members := s.core.Era().Members; members.Voters().Len() > 1 {
			s.checkpointProbe.start(s.machine, s.applyQueue, s.loopTurn)
		}
		if s.checkpointProbe.finished && !s.checkpointProbe.empty {
			first.Freeze = s.machine.FreezeFirst
		}
	case s.founded, s.requested && s.replayIsConfirmed(),
		s.hashChecker.Results.None() && s.applyQueue.Applied == s.core.Prefix():
		s.hashChecker.Replay.Trust()
		first.Freeze = s.machine.FreezeFirst
		if s.founded && s.awaitPeersUntil == 0 {
			s.awaitPeersUntil = now + base.StatusPeriod
		}
		if written := s.storage.Files.Written(); s.giveUpAt == 0 || written != s.writtenBytes {
			s.giveUpAt = now + firstSnapshotPatience
			s.writtenBytes = written
		}
		if first.Failed() || now >= s.giveUpAt {
			s.settle()
		}
	case !s.hashChecker.Results.None():
		if s.replayIsConfirmed() {
			s.hashChecker.Replay.Trust()
		}
		s.settle()
	}

	return false
}

// replayIsConfirmed reports whether this node's earlier results or a quorum vouch for its code. A
// quorum alone would not do, because a peer that has lost its state cannot agree with anything.
func (s *firstSnapshot) replayIsConfirmed() bool {
	return s.hashChecker.Replay.Matches() || s.hashChecker.QuorumAgrees()
}

// isInitialState reports whether the snapshot that peers would receive precedes all commands. It
// then cannot spread their results.
func (s *firstSnapshot) isInitialState() bool {
	newest := s.storage.Files.Inventory().Newest
	return s.machine != nil && s.applyQueue.Disk == nil && newest != 0 &&
		newest <= s.machine.InitialUpTo()
}

// foundersHaveBegun reports whether the other founders know of a chosen slot. Their first snapshots
// then precede the first command too, so corrected code can still compute all their results again.
func (s *firstSnapshot) foundersHaveBegun() bool {
	members := s.core.Members()
	others := members.Voters().Without(s.cfg.Node)
	for id := others.Next(0); id != paxos.NoNode; id = others.Next(id + 1) {
		if chosen, _ := s.core.Heard(id); chosen == 0 {
			return false
		}
	}
	return true
}

func (s *firstSnapshot) settle() {
	if !base.Closed(s.settled) {
		close(s.settled)
	}
}

// startsFromNothing reports whether a request for entries comes from a user's machine that has
// applied none.
func (s *firstSnapshot) startsFromNothing(m *paxos.Message) bool {
	witness, _ := s.peers.Witness()
	return s.machine != nil && m.Span.Lo == 1 && m.VBallot == 0 && m.From != witness
}

// postponesFetch reports whether a peer's request for entries must wait for a snapshotProbe, which
// it starts. It must be called before answersFetch.
func (s *firstSnapshot) postponesFetch(m *paxos.Message) bool {
	if s.applyQueue.Disk == nil || !s.startsFromNothing(m) || s.isFounder(m.From) {
		return false
	}
	probe := s.peerProbes[m.From]
	process := s.peers.Process(m.From)
	if probe == nil || probe.peerProcess != process {
		probe = &snapshotProbe{peerProcess: process}
		s.peerProbes[m.From] = probe
	}
	probe.start(s.machine, s.applyQueue, s.loopTurn)
	return !probe.finished
}

// answersFetch reports whether a peer's request for entries must be answered with a snapshot,
// because the peer would apply them to a state other than the one with which the group began.
func (s *firstSnapshot) answersFetch(m *paxos.Message) bool {
	if !s.startsFromNothing(m) {
		return false
	}
	// A founder has its own copy of that state: in its database, or until its process ends.
	if s.applyQueue.Disk != nil {
		return !s.isFounder(m.From) && !s.peerProbes[m.From].empty
	}
	if s.isFounder(m.From) && s.founderProcesses[m.From] == s.peers.Process(m.From) {
		return false
	}
	// If no snapshot is in sight, the log is all that this node can offer.
	first := &s.storage.Snapshots.First
	expected := first.Freeze != nil && !first.Failed()
	return s.storage.Files.Inventory().Newest != 0 || !base.Closed(s.settled) || expected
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
