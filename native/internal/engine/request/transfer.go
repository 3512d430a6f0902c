package request

import (
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/engine/recording"
)

// leadershipTransfer is a request to hand leadership to another node before this node stops.
type leadershipTransfer struct {
	successor   paxos.NodeID // the node that was asked to lead; 0 before that
	completesAt paxos.Time   // once there is a new leader, when the transfer completes
	waiter      Waiter       // answered when the transfer completes
}

// Transfers tracks the leadership transfers in progress.
type Transfers struct {
	cfg           *base.Config
	core          *recording.Core
	peers         *peer.Peers
	clients       *Clients
	pickSuccessor func() paxos.NodeID
	pending       []*leadershipTransfer
}

// NewTransfers returns a Transfers with no leadership transfers in progress. The function choose
// returns the successor, or paxos.NoNode if there is none.
func NewTransfers(c base.Context, p *peer.Peers, clients *Clients,
	choose func() paxos.NodeID) *Transfers {
	return &Transfers{
		cfg:           c.Config,
		core:          c.Core,
		peers:         p,
		clients:       clients,
		pickSuccessor: choose,
	}
}

// Busy reports whether a transfer is in progress.
func (ts *Transfers) Busy() bool { return len(ts.pending) > 0 }

// Add begins a transfer.
func (ts *Transfers) Add(w Waiter) {
	ts.pending = append(ts.pending, &leadershipTransfer{waiter: w})
}

// Work advances each transfer as far as possible.
func (ts *Transfers) Work(now paxos.Time) {
	if len(ts.pending) == 0 {
		return
	}
	connected := ts.peers.Connected()
	ts.pending = slices.DeleteFunc(ts.pending, func(t *leadershipTransfer) bool {
		if ts.advanceLeaderTransfer(now, t, connected) {
			return false
		}
		ts.clients.queueAnswer(t.waiter, nil, nil)
		return true
	})
}

// advanceLeaderTransfer advances a transfer, and reports whether it is still in progress.
func (ts *Transfers) advanceLeaderTransfer(now paxos.Time, t *leadershipTransfer,
	connected paxos.NodeSet) bool {
	r := ts.core
	switch {
	case !r.IsOpen():
		return false
	case t.completesAt != 0:
		return now < t.completesAt
	case r.Role() == paxos.Leader:
		t.successor = ts.pickSuccessor()
		if t.successor == paxos.NoNode {
			return false
		}
		ts.cfg.Logger.Info("transferring leadership", "successor", t.successor)
		return r.Transfer(t.successor) == paxos.Taken
	case t.successor == 0:
		return false // this node was not the leader
	case r.Leader() != paxos.NoNode:
		// Nodes that do not know the new leader yet may still forward commands here. Stay up for
		// a heartbeat interval and a round trip to refuse them, or their outcome would be unknown
		// to their clients.
		t.completesAt = now + paxos.Time(ts.cfg.Beat) + ts.peers.Info(r.Leader()).RoundTrip
		return true
	}
	return connected.Has(t.successor) // do not wait for a successor that has stopped too
}
