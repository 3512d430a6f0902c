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

	leaderSeenAt paxos.Time // when a leader was last known to work
	downtime     paxos.Time // total time without a working leader
	hasSoftState bool       // a peer has sent a note that is still valid

	// leaderSilent is true if this node has heard from no leader for an election timeout. That also
	// happens if only its link to the leader is broken, although it then still knows the leader.
	leaderSilent bool
}

func newLeaderOutageTracker(c base.Context, p *peer.Peers) *leaderOutageTracker {
	sharer, _ := c.Config.Codec.(base.NoteSharer)
	return &leaderOutageTracker{cfg: c.Config, loopTurn: c.Turn, peers: p, softState: sharer}
}

// startMeasuring begins the measurement, when the replica starts.
func (o *leaderOutageTracker) startMeasuring() { o.leaderSeenAt = o.loopTurn.Now }

// outageThreshold returns how long the leader must be silent before that counts as an outage. Every
// outage extends all leases, so normal delays must not count. The result therefore exceeds a few
// heartbeat intervals, and also the longest sleep of an idle event loop.
func (o *leaderOutageTracker) outageThreshold() paxos.Time {
	return max(4*paxos.Time(o.cfg.Beat), base.StatusPeriod*3/2)
}

// updateLeaderlessTime accumulates the time during which this node knew of no working leader. This
// includes the time until the leader's failure was detected, and any time for which this process
// was frozen. It reports whether an outage has just ended.
func (o *leaderOutageTracker) updateLeaderlessTime(leader paxos.NodeID) (ended bool) {
	at := o.loopTurn.Now
	switch leader {
	case paxos.NoNode:
		at = o.leaderSeenAt // any outage goes on
	case o.cfg.Node:
	default:
		at = o.peers.Info(leader).HeardAt
	}
	if gap := at - o.leaderSeenAt; gap > o.outageThreshold() {
		o.downtime += gap
		// Ask the peers again, because they may have had no outage.
		o.hasSoftState = false
		ended = true
	}
	o.leaderSeenAt = max(o.leaderSeenAt, at)
	o.leaderSilent = o.loopTurn.Now-o.leaderSeenAt >
		max(o.outageThreshold(), paxos.Time(o.cfg.Election))
	return ended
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
	if o.softState != nil && flags&frame.WantsNote != 0 &&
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
