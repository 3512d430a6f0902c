package request

import (
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/peer"
	"github.com/synodlab/synod/native/internal/rsm/recording"
)

// transfer is the request of a node that is about to stop, to have another one lead first.
type transfer struct {
	successor paxos.NodeID // the node that was asked to lead; 0 before that
	end       paxos.Time   // until when this node stays on, once another leads; 0 before that
	waiter    Waiter       // is answered when nothing is left to wait for
}

// Transfers are the transfers that are under way.
type Transfers struct {
	cfg     *base.Config
	replica *recording.Replica
	peers   *peer.Peers
	clients *Clients
	open    []*transfer
}

// NewTransfers returns the transfers of a node.
func NewTransfers(p *peer.Peers, clients *Clients) *Transfers {
	return &Transfers{cfg: p.Config, replica: p.Replica, peers: p, clients: clients}
}

// Busy reports whether a transfer is in progress.
func (k *Transfers) Busy() bool { return len(k.open) > 0 }

// Add begins a transfer.
func (k *Transfers) Add(w Waiter) { k.open = append(k.open, &transfer{waiter: w}) }

// Work moves each transfer on as far as it goes now.
func (k *Transfers) Work(now paxos.Time) {
	if len(k.open) == 0 {
		return
	}
	connected := k.peers.Connected()
	k.open = slices.DeleteFunc(k.open, func(t *transfer) bool {
		if k.unfinished(now, t, connected) {
			return false
		}
		k.clients.answer(t.waiter, nil, nil)
		return true
	})
}

// unfinished reports whether there is something left to wait for.
func (k *Transfers) unfinished(now paxos.Time, t *transfer, connected paxos.NodeSet) bool {
	r := k.replica
	switch {
	case !r.IsOpen():
		return false
	case t.end != 0:
		return now < t.end
	case r.Role() == paxos.Leader:
		t.successor = k.Successor(connected)
		if t.successor == paxos.NoNode {
			return false
		}
		k.cfg.Logger.Info("this node leaves the lead to another", "successor", t.successor)
		return r.Transfer(t.successor) == paxos.Taken
	case t.successor == 0:
		return false // it did not lead
	case r.Leader() != paxos.NoNode:
		// Commands may be on their way here from nodes that did not know yet. This node must live
		// to refuse them: without an answer their clients cannot tell what became of them.
		t.end = now + paxos.Time(k.cfg.Beat)
		return true
	}
	return connected.Has(t.successor) // else the successor stops as well, and nobody leads soon
}

// Successor is the connected voter that said last to know most, NoNode if there is none.
func (k *Transfers) Successor(connected paxos.NodeSet) paxos.NodeID {
	members := k.replica.Members()
	voters := members.Voters().Without(k.cfg.Node)
	best, most := paxos.NoNode, paxos.Slot(0)
	for id := voters.Next(0); id != paxos.NoNode; id = voters.Next(id + 1) {
		prefix, heard := k.replica.Heard(id)
		if heard && connected.Has(id) && (best == paxos.NoNode || prefix > most) {
			best, most = id, prefix
		}
	}
	return best
}
