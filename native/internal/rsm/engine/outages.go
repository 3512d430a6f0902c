package engine

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/peer"
	"github.com/synodlab/synod/native/wire"
)

// outages measures how long this node has been without a leader. It also exchanges the notes of a
// base.NoteSharer, such as the ages of leases, which a node needs again after each outage.
type outages struct {
	cfg    *base.Config
	turn   *base.Turn
	peers  *peer.Peers
	sharer base.NoteSharer // nil if the machine has no notes

	leaderSeenAt paxos.Time // when a leader was last known to work
	downtime     paxos.Time // total time without a working leader
	hasNote      bool       // a peer has sent a note that is still valid
}

func newOutages(c base.Context, p *peer.Peers) *outages {
	sharer, _ := c.Config.Codec.(base.NoteSharer)
	return &outages{cfg: c.Config, turn: c.Turn, peers: p, sharer: sharer}
}

// start begins the measurement, when the replica starts.
func (o *outages) start() { o.leaderSeenAt = o.turn.Now }

// minOutage returns how long the leader must be silent before that counts as an outage. Every
// outage extends all leases, so normal delays must not count. The result therefore exceeds a few
// heartbeat intervals, and also the longest sleep of an idle event loop.
func (o *outages) minOutage() paxos.Time {
	return max(4*paxos.Time(o.cfg.Beat), base.StatusPeriod*3/2)
}

// noteLeader accumulates the time during which this node knew of no working leader. This includes
// the time until the leader's failure was detected, and any time for which this process was frozen.
// It reports whether an outage has just ended.
func (o *outages) noteLeader(leader paxos.NodeID) (ended bool) {
	at := o.turn.Now
	switch leader {
	case paxos.NoNode:
		return false
	case o.cfg.Node:
	default:
		at = o.peers.Info(leader).HeardAt
	}
	if gap := at - o.leaderSeenAt; gap > o.minOutage() {
		o.downtime += gap
		o.hasNote, ended = false, true // ask the peers again: they may have had no outage
	}
	o.leaderSeenAt = max(o.leaderSeenAt, at)
	return ended
}

// flags returns frame.WantsNote if this node needs a note from its peers, and 0 otherwise.
func (o *outages) flags() frame.Flags {
	if o.sharer == nil || o.hasNote {
		return 0
	}
	return frame.WantsNote
}

// expireNote makes this node ask for a new note, because its state has been replaced.
func (o *outages) expireNote() { o.hasNote = false }

// onReport sends a note to a peer whose flags ask for one, but only while this node has a leader. A
// note depends on the length of each outage, which is unknown until the outage ends.
func (o *outages) onReport(from paxos.NodeID, flags frame.Flags) {
	if o.sharer != nil && flags&frame.WantsNote != 0 && o.turn.Now-o.leaderSeenAt <= o.minOutage() {
		if b := o.sharer.Note(o.downtime); b != nil {
			o.peers.Send(from, wire.Bulk, frame.AppendNote(o.peers.Buffer(), o.peers.Tag(), b))
		}
	}
}

// sharesNotes reports whether the machine has notes.
func (o *outages) sharesNotes() bool { return o.sharer != nil }

// onNote passes a peer's note to the machine. A node that is behind keeps asking for newer notes.
func (o *outages) onNote(note []byte, behind bool) {
	o.sharer.OnNote(note)
	o.hasNote = !behind
}
