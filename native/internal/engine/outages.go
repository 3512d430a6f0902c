package engine

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/wire"
)

// leaderOutageTracker measures how long this node has been without a leader. It also exchanges soft
// state: the notes of a base.NoteSharer, such as the ages of leases, which a node needs again after
// each outage.
type leaderOutageTracker struct {
	cfg       *base.Config
	loopTurn  *base.Turn
	peers     *peer.Peers
	softState base.NoteSharer // nil if the machine has no notes

	longestTimeout paxos.Time // how long an election can be delayed by the timeout

	leaderSeenAt paxos.Time   // when a leader was last known to work
	leaderBallot paxos.Ballot // the ballot of that leader, or 0
	outage       outage       // the latest one
	downtime     paxos.Time   // total time without a working leader
	hasSoftState bool         // a peer has sent a note that is still valid

	// leaderSilent is true if this node has heard from no leader for an election timeout. That also
	// happens if only its link to the leader is broken, although it then still knows the leader.
	leaderSilent bool
}

// An outage is a period that counts as having had no working leader.
type outage struct {
	began, ends paxos.Time
	pending     bool // it has not been added to the downtime yet
}

func newLeaderOutageTracker(c base.Context, p *peer.Peers) *leaderOutageTracker {
	sharer, _ := c.Config.Codec.(base.NoteSharer)
	return &leaderOutageTracker{cfg: c.Config, loopTurn: c.Turn, peers: p, softState: sharer}
}

// startMeasuring begins the measurement, when the core starts.
func (o *leaderOutageTracker) startMeasuring(longestTimeout paxos.Time) {
	o.leaderSeenAt = o.loopTurn.Now
	o.longestTimeout = longestTimeout
}

// outageThreshold returns how long the leader must be silent before that counts as an outage. Every
// outage extends all leases, so normal delays must not count. The result therefore exceeds a few
// heartbeat intervals, and also the longest sleep of an idle event loop.
func (o *leaderOutageTracker) outageThreshold() paxos.Time {
	return max(4*paxos.Time(o.cfg.Beat), base.StatusPeriod*3/2)
}

// updateLeaderlessTime accumulates the time during which this node knew of no working leader. This
// includes the time until the leader's failure was detected, and any time for which this process
// was frozen. It reports whether an outage has just ended.
//
// If the leader changes after a silence of one and a half heartbeat intervals, leases are extended
// as if the followers had waited for their longest timeout, which is 1.5 s by default. If the old
// leader returns within 0.75 s, which would have caused no election by that timeout, they may get
// only the grace period that follows every outage.
func (o *leaderOutageTracker) updateLeaderlessTime(leader paxos.NodeID,
	ballot paxos.Ballot) (ended bool) {
	now := o.loopTurn.Now
	at := now
	switch leader {
	case paxos.NoNode:
		at = o.leaderSeenAt // any outage goes on
		ballot = o.leaderBallot
	case o.cfg.Node:
	default:
		at = o.peers.Info(leader).HeardAt
	}

	if at-o.leaderSeenAt > o.outageThreshold() {
		o.extendOutage(at)
	}
	// The clients of a silent leader need time to find another node, however quickly it was replaced.
	// Every node decides this from the heartbeats, because the ages of leases at one that had no
	// outage, such as a learner, would undo the extension at the others.
	replaced := o.leaderBallot != 0 && ballot != o.leaderBallot
	if replaced && now-o.leaderSeenAt > paxos.Time(o.cfg.Beat)/2*3 {
		o.extendOutage(o.leaderSeenAt + o.longestTimeout)
	}

	o.leaderSeenAt = max(o.leaderSeenAt, at)
	o.leaderBallot = ballot
	o.leaderSilent = now-o.leaderSeenAt > max(o.outageThreshold(), paxos.Time(o.cfg.Election))

	if !o.outage.pending || now < o.outage.ends {
		return false
	}
	o.outage.pending = false
	o.downtime += o.outage.ends - o.outage.began
	// Ask the peers again, because they may have had no outage.
	o.hasSoftState = false
	return true
}

// extendOutage makes the pending outage last at least until the given time. If there is none, it
// begins one at the time when the leader was last seen.
func (o *leaderOutageTracker) extendOutage(until paxos.Time) {
	if !o.outage.pending {
		o.outage = outage{began: o.leaderSeenAt, pending: true}
	}
	o.outage.ends = max(o.outage.ends, until)
}

// softStateRequestFlag returns frame.WantsNote if this node needs a note from its peers, and 0
// otherwise.
func (o *leaderOutageTracker) softStateRequestFlag() frame.Flags {
	if o.softState == nil || o.hasSoftState {
		return 0
	}
	return frame.WantsNote
}

// invalidateSoftState makes this node ask for a new note, because its state has been replaced.
func (o *leaderOutageTracker) invalidateSoftState() { o.hasSoftState = false }

// sendSoftStateIfAsked sends a note to a peer whose flags ask for one, but only while this node has
// a leader. A note depends on the length of each outage, which is unknown until the outage ends.
func (o *leaderOutageTracker) sendSoftStateIfAsked(from paxos.NodeID, flags frame.Flags) {
	if o.softState != nil && flags&frame.WantsNote != 0 && !o.outage.pending &&
		o.loopTurn.Now-o.leaderSeenAt <= o.outageThreshold() {
		if b := o.softState.Note(o.downtime); b != nil {
			o.peers.Send(from, wire.Bulk, frame.AppendNote(o.peers.Buffer(), o.peers.Tag(), b))
		}
	}
}

// machineSharesSoftState reports whether the machine has notes.
func (o *leaderOutageTracker) machineSharesSoftState() bool { return o.softState != nil }

// onSoftStateFromPeer passes a peer's note to the machine. A node that is behind keeps asking for
// newer notes.
func (o *leaderOutageTracker) onSoftStateFromPeer(note []byte, behind bool) {
	o.softState.OnNote(note)
	o.hasSoftState = !behind
}
