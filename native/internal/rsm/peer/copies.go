package peer

import (
	"fmt"
	"sync/atomic"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/wire"
)

// hashedSlots is for how many slots a node remembers the hash of its store: as many as are executed
// between a peer's telling of its own and the hearing of it.
const hashedSlots = 1 << 14

// maxUndecided is for how many tellings no majority may be known before that is believed: nodes
// hear of each other's findings one after the other.
const maxUndecided = 10

// tellsHolds is the version of the handshake from which on nodes know frame.Holding.
const tellsHolds = 3

// Copies compares the store of this node with those of the others. All execute the same commands in
// the same order, so a difference means that a machine computed wrongly, that its disk or memory
// changed what it held, or that two programs execute a command differently. The log stays what it
// is, and is the same everywhere.
type Copies struct {
	cfg     *base.Config
	peers   *Peers
	process uint64 // this node's incarnation
	astray  atomic.Bool

	hashes [hashedSlots]uint64 // of the store after each slot
	first  paxos.Slot          // since when they are known without a gap
	last   paxos.Slot          // executed last; 0: none
	// heard is what each peer told last, but for slots that are not executed here yet: what was
	// told of the first of them waits in ahead.
	heard, ahead [paxos.MaxNodes]frame.Holds
	same, other  paxos.NodeSet // found when they were compared last
	voters       paxos.NodeSet
	undecided    int // tellings since all were compared, and no majority has the same
}

// NewCopies returns the comparison for the process with this incarnation.
func NewCopies(p *Peers, process uint64) *Copies {
	return &Copies{cfg: p.Config, peers: p, process: process}
}

// Astray reports whether most voters have another state. Any goroutine may call it.
func (k *Copies) Astray() bool { return k.astray.Load() }

// Other returns the nodes whose states differ from this node's.
func (k *Copies) Other() paxos.NodeSet { return k.other }

// Executed notes the hash of the store after a slot.
func (k *Copies) Executed(s paxos.Slot, hash uint64) {
	if s != k.last+1 {
		k.first = s // a snapshot took the place of the slots between
	}
	k.last = s
	k.hashes[s%hashedSlots] = hash
}

// Tell sends this node's state hash to its peers, and checks the hashes that they have sent for
// slots that this node has now executed.
func (k *Copies) Tell(all []wire.PeerStatus) {
	p := k.peers
	if !p.Replica.IsOpen() {
		return
	}
	h := frame.Holds{Process: k.process, Record: uint64(p.Replica.Durable()), Slot: k.last,
		Hash: k.hashes[k.last%hashedSlots], Same: k.same, Other: k.other}
	era := p.Replica.Era()
	k.voters = era.Members.Voters() &^ era.Members.Witnesses() // which have no store
	there := paxos.NodeSet(0)
	for i := range all {
		id := paxos.NodeID(all[i].Node)
		if all[i].Up {
			there = there.With(id)
		}
		if all[i].Up && all[i].Hello.Version >= tellsHolds {
			p.Send(id, wire.Urgent, frame.AppendHolds(p.Buf[:0], p.Tag, &h))
		}
		k.compare(id)
	}
	k.same, k.other = k.same&there, k.other&there // who is away is compared anew
	k.judge()
}

// OnHolds takes in what a peer has.
func (k *Copies) OnHolds(from paxos.NodeID, h *frame.Holds) {
	if k.heard[from].Process != h.Process {
		// It read its disk again, or has another one.
		k.ahead[from] = frame.Holds{}
		k.same, k.other = k.same.Without(from), k.other.Without(from)
	}
	k.heard[from] = *h
	if k.ahead[from].Slot == 0 {
		k.ahead[from] = *h
	}
	k.compare(from)
}

// compare compares the store of a peer with what this one was after the same slot, if both are
// known.
func (k *Copies) compare(id paxos.NodeID) {
	h := &k.ahead[id]
	if h.Slot == 0 || h.Slot > k.last {
		return
	}
	slot, hash := h.Slot, h.Hash
	h.Slot = 0
	if slot < k.first || k.last-slot >= hashedSlots {
		return
	}
	if k.hashes[slot%hashedSlots] == hash {
		k.same, k.other = k.same.With(id), k.other.Without(id)
		return
	}
	if !k.other.Has(id) {
		k.cfg.Logger.Error("the stores of two nodes differ: one of them did not execute what the "+
			"log says", "node", k.cfg.Node, "other", id, "slot", slot)
	}
	k.same, k.other = k.same.Without(id), k.other.With(id)
}

// majority returns the nodes that have the same store as most voters; none, if there is no such
// store among those that this node compared.
func (k *Copies) majority() paxos.NodeSet {
	own := k.same.With(k.cfg.Node)
	if k.areMost(own) {
		return own
	}
	for id := k.other.Next(0); id != paxos.NoNode; id = k.other.Next(id + 1) {
		// A peer may not have heard yet that another store has changed: its word counts only for
		// nodes that this one found to differ from itself.
		same, _ := k.comparedWith(id)
		if group := same & k.other; k.areMost(group) {
			return group
		}
	}
	return 0
}

// comparedWith returns the nodes that have the same store as a peer, itself included, and those
// that have another one. That is their word, and what this node sees if they told of the same slot:
// they may not reach each other.
func (k *Copies) comparedWith(id paxos.NodeID) (same, other paxos.NodeSet) {
	h := &k.heard[id]
	same, other = h.Same.With(id), h.Other
	for n := range k.heard {
		at := &k.heard[n]
		if at.Other.Has(id) {
			other = other.With(paxos.NodeID(n))
		}
		switch {
		case h.Slot == 0 || at.Slot != h.Slot:
		case at.Hash == h.Hash:
			same = same.With(paxos.NodeID(n))
		default:
			other = other.With(paxos.NodeID(n))
		}
	}
	return same, other
}

// mayAgree reports whether most voters may have the same store, since some of those that differ
// from this one were not compared with each other.
func (k *Copies) mayAgree() bool {
	for id := k.other.Next(0); id != paxos.NoNode; id = k.other.Next(id + 1) {
		if _, other := k.comparedWith(id); k.areMost(k.other &^ other) {
			return true
		}
	}
	return false
}

// areMost reports whether most voters are in a group.
func (k *Copies) areMost(group paxos.NodeSet) bool {
	return 2*(group&k.voters).Len() > k.voters.Len()
}

// Wrong returns the nodes that have another store than most voters; none, if nobody can tell.
func (k *Copies) Wrong() paxos.NodeSet {
	most := k.majority()
	if k.other == 0 || most == 0 {
		return 0
	}
	return (k.same | k.other).With(k.cfg.Node) &^ most
}

// judge has a node with a wrong store leave its clients to the others, and the lead. Where all
// stores were compared with each other and no majority tells which is right, nobody's answers can
// be trusted: then the alarm has all nodes refuse writes until an operator has decided.
func (k *Copies) judge() {
	wrong, all := k.Wrong(), (k.same | k.other).With(k.cfg.Node)
	astray := wrong.Has(k.cfg.Node)
	k.astray.Store(astray)
	if r := k.peers.Replica; astray && r.Role() == paxos.Leader {
		for next := k.majority() & k.voters; next != 0; next = next.Without(next.Next(0)) {
			if r.Transfer(next.Next(0)) == paxos.Taken {
				break
			}
		}
	}
	if k.other == 0 || wrong != 0 || k.voters&^all != 0 || k.mayAgree() {
		k.undecided = 0
		return
	}
	if k.undecided++; k.undecided > maxUndecided && k.cfg.Dialect.Diverged != nil {
		k.cfg.Dialect.Diverged(k.other.With(k.cfg.Node))
	}
}

// Troubles says which stores differ, and what to do.
func (k *Copies) Troubles() (out []string) {
	wrong := k.Wrong()
	if k.other != 0 && wrong == 0 {
		return []string{fmt.Sprintf("the store of node %d differs from that of node %s, and "+
			"no majority tells which is right: compare them with `etcdctl get --consistency=s`, "+
			"empty the directory of the wrong one, start it, and `synod member replace NODE`",
			k.cfg.Node, base.NodesText(k.other))}
	}
	for id := wrong.Next(0); id != paxos.NoNode; id = wrong.Next(id + 1) {
		out = append(out, fmt.Sprintf("node %d: its store differs from that of nodes %s, which "+
			"agree: it answers no client; empty its data directory, start it, and `synod member "+
			"replace %d`", id, base.NodesText(k.majority()), id))
	}
	return out
}
