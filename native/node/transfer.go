package node

import (
	"context"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/recording"
)

// transfer is the request of a node that is about to stop, to have another one lead first.
type transfer struct {
	successor paxos.NodeID  // the node that was asked to lead; 0 before that
	end       paxos.Time    // until when this node stays on, once another leads; 0 before that
	done      chan struct{} // closed when nothing is left to wait for
}

// HandOver has the voter that knows most lead in place of this node, so that clients do not wait
// for an election when it stops. It returns when another node leads and all had time to hear of it,
// when ctx is done, and at once if this node does not lead or reaches no other voter. The node goes
// on as a follower.
func (n *Node) HandOver(ctx context.Context) {
	t := &transfer{done: make(chan struct{})}
	if !n.inbox.put(func(b *batch) { b.transfers = append(b.transfers, t) }) {
		return
	}
	select {
	case <-t.done:
	case <-ctx.Done():
	case <-n.stopped.Done():
	}
}

// Settle returns when all that this node's clients asked for, and what peers sent here to be
// proposed, has its answer, or when ctx is done.
func (n *Node) Settle(ctx context.Context) {
	const pause = 2 * time.Millisecond
	tick := time.NewTicker(pause)
	defer tick.Stop()
	for n.pending.count.Load() > 0 || n.reading.Load() > 0 || n.forwarded.Load() > 0 {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		case <-n.stopped.Done():
			return
		}
	}
}

// transfers are the transfers that are under way.
type transfers struct {
	cfg     *Config
	replica *recording.Replica
	peers   *peers
	open    []*transfer
}

func (k *transfers) busy() bool { return len(k.open) > 0 }

func (k *transfers) add(all []*transfer) { k.open = append(k.open, all...) }

// work moves each transfer on as far as it goes now.
func (k *transfers) work(now paxos.Time) {
	if len(k.open) == 0 {
		return
	}
	connected := k.peers.connected()
	k.open = slices.DeleteFunc(k.open, func(t *transfer) bool {
		if k.unfinished(now, t, connected) {
			return false
		}
		close(t.done)
		return true
	})
}

// unfinished reports whether there is something left to wait for.
func (k *transfers) unfinished(now paxos.Time, t *transfer, connected paxos.NodeSet) bool {
	r := k.replica
	switch {
	case !r.IsOpen():
		return false
	case t.end != 0:
		return now < t.end
	case r.Role() == paxos.Leader:
		t.successor = k.successor(connected)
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

// successor is the connected voter that said last to know most, NoNode if there is none.
func (k *transfers) successor(connected paxos.NodeSet) paxos.NodeID {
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
