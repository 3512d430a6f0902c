package status

import (
	"strconv"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/flight/events"
)

// This file records the suspicions that cause an election at the moment when the node acts on them.
// The periodic check of the peers would record them only after the election has ended.

// PeerStopped records a suspicion if the peer whose process has stopped is this node's leader.
func (ev *Events) PeerStopped(r *recording.Core, peer paxos.NodeID) {
	if peer == r.Leader() {
		ev.recordEarlySuspicion(peer, events.ConnectionClosed)
	}
}

// LeaderSilent records that this node doubts its leader, which has been silent for longer than usual.
func (ev *Events) LeaderSilent(leader paxos.NodeID, silence time.Duration) {
	f := &ev.reportedFaults
	f.doubtedPeers = f.doubtedPeers.With(leader)
	// Only this note explains the election, so an earlier suspicion must not hide it.
	f.suspectedPeers = f.suspectedPeers.Without(leader)
	ev.recordEarlySuspicion(leader, silence.String())
}

// followedLeader is the peer that this node has last known as its leader.
type followedLeader struct {
	id      paxos.NodeID
	heardAt paxos.Time
}

// noteMessageFrom is called for every message that the node sends or receives.
func (ev *Events) noteMessageFrom(sender paxos.NodeID) {
	if sender == ev.followed.id {
		ev.followed.heardAt = ev.loopTurn.Now
	}

	// A trace shows the unsampled messages of a suspect as lost, so a doubt must end at once.
	if f := &ev.reportedFaults; f.doubtedPeers.Has(sender) {
		f.doubtedPeers = f.doubtedPeers.Without(sender)
		f.suspectedPeers = f.suspectedPeers.Without(sender)
		ev.recordFault(trace.Note, trace.Trusts, sender)
	}
}

// recordCauseOfCampaign records a suspicion if the node has just become a candidate, and its leader
// is silent. A leader that hands over is not.
func (ev *Events) recordCauseOfCampaign(r *recording.Core) {
	now := ev.loopTurn.Now
	if leader := r.Leader(); leader != paxos.NoNode && leader != ev.followed.id {
		ev.followed = followedLeader{leader, now}
	}
	if r.Role() != paxos.Candidate || ev.followed.id == paxos.NoNode {
		return
	}

	// The election timer can run out a little before a whole election timeout has passed.
	isSilent := time.Duration(now-ev.followed.heardAt) > ev.cfg.Election/2
	if isSilent && ev.followed.id != ev.cfg.Node {
		ev.recordEarlySuspicion(ev.followed.id, "")
	}
	ev.followed.id = paxos.NoNode
}

func (ev *Events) recordEarlySuspicion(peer paxos.NodeID, reason string) {
	f := &ev.reportedFaults
	if ev.flightRecorder == nil || !f.seenPeers.Has(peer) || f.suspectedPeers.Has(peer) {
		return
	}

	f.suspectedPeers = f.suspectedPeers.With(peer)
	ev.beginJSONLine(trace.Note)
	ev.addTextField(`,"to":`, strconv.Itoa(int(peer)))
	ev.addTextField(`,"value":`, reason)
	ev.addTextField(`,"note":`, trace.Suspects)
	ev.recordFaultLine()
}
