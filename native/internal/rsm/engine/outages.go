package engine

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/peer"
	"github.com/synodlab/synod/native/wire"
)

// leaderOutages measures how long this node has been without a leader. It also exchanges soft
// state: the notes of a base.NoteSharer, such as the ages of leases, which a node needs again after
// each outage.
type leaderOutages struct {
	cfg       *base.Config
	loopTurn  *base.Turn
	peers     *peer.Peers
	softState base.NoteSharer // nil if the machine has no notes

	leaderSeenAt paxos.Time // when a leader was last known to work
	downtime     paxos.Time // total time without a working leader
	hasSoftState bool       // a peer has sent a note that is still valid
}

func newLeaderOutages(c base.Context, p *peer.Peers) *leaderOutages {
	sharer, _ := c.Config.Codec.(base.NoteSharer)
	return &leaderOutages{cfg: c.Config, loopTurn: c.Turn, peers: p, softState: sharer}
}

// startMeasuring begins the measurement, when the replica starts.
func (o *leaderOutages) startMeasuring() { o.leaderSeenAt = o.loopTurn.Now }

// minDuration returns how long the leader must be silent before that counts as an outage. Every
// outage extends all leases, so normal delays must not count. The result therefore exceeds a few
// heartbeat intervals, and also the longest sleep of an idle event loop.
func (o *leaderOutages) minDuration() paxos.Time {
	return max(4*paxos.Time(o.cfg.Beat), base.StatusPeriod*3/2)
}

// noteLeader accumulates the time during which this node knew of no working leader. This includes
// the time until the leader's failure was detected, and any time for which this process was frozen.
// It reports whether an outage has just ended.
func (o *leaderOutages) noteLeader(leader paxos.NodeID) (ended bool) {
	at := o.loopTurn.Now
	switch leader {
	case paxos.NoNode:
		return false
	case o.cfg.Node:
	default:
		at = o.peers.Info(leader).HeardAt
	}
	if gap := at - o.leaderSeenAt; gap > o.minDuration() {
		o.downtime += gap
		o.hasSoftState, ended = false, true // ask the peers again: they may have had no outage
	}
	o.leaderSeenAt = max(o.leaderSeenAt, at)
	return ended
}

// softStateRequestFlag returns frame.WantsNote if this node needs a note from its peers, and 0
// otherwise.
func (o *leaderOutages) softStateRequestFlag() frame.Flags {
	if o.softState == nil || o.hasSoftState {
		return 0
	}
	return frame.WantsNote
}

// expireSoftState makes this node ask for a new note, because its state has been replaced.
func (o *leaderOutages) expireSoftState() { o.hasSoftState = false }

// sendSoftStateIfAsked sends a note to a peer whose flags ask for one, but only while this node has
// a leader. A note depends on the length of each outage, which is unknown until the outage ends.
func (o *leaderOutages) sendSoftStateIfAsked(from paxos.NodeID, flags frame.Flags) {
	if o.softState != nil && flags&frame.WantsNote != 0 &&
		o.loopTurn.Now-o.leaderSeenAt <= o.minDuration() {
		if b := o.softState.Note(o.downtime); b != nil {
			o.peers.Send(from, wire.Bulk, frame.AppendNote(o.peers.Buffer(), o.peers.Tag(), b))
		}
	}
}

// sharesSoftState reports whether the machine has notes.
func (o *leaderOutages) sharesSoftState() bool { return o.softState != nil }

// onSoftState passes a peer's note to the machine. A node that is behind keeps asking for newer
// notes.
func (o *leaderOutages) onSoftState(note []byte, behind bool) {
	o.softState.OnNote(note)
	o.hasSoftState = !behind
}
