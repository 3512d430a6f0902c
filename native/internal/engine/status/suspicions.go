package status

import (
	"strconv"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/flight/events"
)

// This file records the suspicions that cause an election at the moment when the node acts on them.
// The periodic check of the peers would record them only after the election has ended.

// PeerStopped records a suspicion if the peer whose process has stopped is this node's leader.
func (ev *Events) PeerStopped(r *recording.Replica, peer paxos.NodeID) {
	if peer == r.Leader() {
		ev.recordEarlySuspicion(peer, events.ConnectionClosed)
	}
}

// recordCauseOfCampaign records the silent voters, if the node has just become a candidate.
func (ev *Events) recordCauseOfCampaign(r *recording.Replica) {
	wasCandidate := ev.isCandidate
	ev.isCandidate = r.Role() == paxos.Candidate
	if wasCandidate || !ev.isCandidate {
		return
	}

	members := r.Members()
	peers := members.Voters().Without(ev.cfg.Node) &^ members.Witnesses()
	for peer := peers.Next(0); peer != paxos.NoNode; peer = peers.Next(peer + 1) {
		if _, lately := r.Heard(peer); !lately {
			ev.recordEarlySuspicion(peer, "")
		}
	}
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
