package peer

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/wire"
)

// Founding is how a node comes to know its cluster: it founds it with others, or learns its genesis
// from a node that belongs to it. It also tells what it knows.
type Founding struct {
	cfg     *base.Config
	replica *recording.Replica
	peers   *Peers
	roster  *Roster

	genesis   *paxos.Genesis // nil before it is known
	hellos    [paxos.MaxNodes]wire.Hello
	known     paxos.NodeSet // the founders whose hellos these are
	met       bool          // a peer was met before the genesis was announced
	announced bool          // the genesis is durable, and handshakes tell it
	life      paxos.Life    // that they tell
}

// NewFounding returns the founding of a node that knows no cluster yet.
func NewFounding(p *Peers, r *Roster) *Founding {
	return &Founding{cfg: p.Config, replica: p.Replica, peers: p, roster: r}
}

// Begin notes the genesis with which the replica was opened.
func (f *Founding) Begin(g *paxos.Genesis) { f.genesis, f.peers.Tag = g, frame.TagOf(g.ID()) }

// Announced reports whether the genesis is durable, so that handshakes name the cluster.
func (f *Founding) Announced() bool { return f.announced }

// OnHello notes the disk of a founder, learnt from itself. It returns the genesis to begin with, if
// the node can found the cluster now, else nil. A node that belongs to a cluster already is asked
// for its genesis.
func (f *Founding) OnHello(h *wire.Hello) *paxos.Genesis {
	if paxos.NodeID(h.Node) != f.cfg.Node {
		f.met = true
	}
	if f.replica.IsOpen() {
		return nil
	}
	// In an empty directory the configured peers are the founders, and no other node is.
	if _, founder := f.cfg.Peers[paxos.NodeID(h.Node)]; !founder || f.cfg.Join {
		f.AskGenesis()
		return nil
	}
	f.hellos[h.Node] = *h
	f.known = f.known.With(paxos.NodeID(h.Node))
	g := f.create()
	if g == nil {
		f.AskGenesis()
	}
	return g
}

// create makes the genesis if this node knows the disks of all founders. If one of them says that
// the cluster was founded with other disks, that is the cluster, and this disk may learn in it.
func (f *Founding) create() *paxos.Genesis {
	g := f.cfg.Genesis()
	for id := range f.cfg.Peers {
		if !f.known.Has(id) {
			return nil
		}
		g.Founders[id] = paxos.DiskID(f.hellos[id].Disk)
	}
	id := g.ID()
	for n := range f.cfg.Peers {
		var none [32]byte
		if theirs := f.hellos[n].ClusterID; theirs != none && paxos.ClusterID(theirs[:16]) != id {
			return nil
		}
	}
	return &g
}

// AskGenesis asks each connected node that has a genesis for it. It is repeated until one is known.
func (f *Founding) AskGenesis() {
	if f.peers.Network == nil {
		return
	}
	var none [32]byte
	for _, p := range f.peers.Network.Status() {
		if p.Up && p.Hello.ClusterID != none {
			f.peers.Send(paxos.NodeID(p.Node), wire.Bulk, frame.AppendAskGenesis(f.peers.Buf[:0]))
		}
	}
}

// OnAskGenesis answers a node that asked for the genesis, once it is durable here.
func (f *Founding) OnAskGenesis(from paxos.NodeID) {
	if f.announced {
		f.peers.Send(from, wire.Bulk, frame.AppendGenesis(f.peers.Buf[:0], f.peers.Tag, f.genesis))
	}
}

// OnGenesis takes in the genesis of the cluster that a peer belongs to, and returns it if this node
// is to begin with it. If it names this disk, this node is a founder that missed it; if it does
// not, the node learns. A genesis is taken once and for ever: which one, if peers know different
// ones, is for an operator to decide.
func (f *Founding) OnGenesis(in *frame.Frame) *paxos.Genesis {
	if f.replica.IsOpen() {
		return nil
	}
	g := new(paxos.Genesis)
	n, err := paxos.DecodeGenesis(in.Body, g)
	if err != nil || n != len(in.Body) || in.Tag != frame.TagOf(g.ID()) ||
		g.Name != f.cfg.Cluster || g.Limits != f.cfg.Limits {
		f.peers.Counters.Drop(base.DropGarbage)
		return nil
	}
	return g
}

// Recall makes the genesis known that the log holds.
func (f *Founding) Recall() {
	f.announced, f.life = true, f.replica.Life()
	f.roster.setGenesis(f.genesis, f.life)
}

// Announce makes the genesis known when the record that holds it is durable, and the life of this
// disk whenever it is given one. It reports whether connections must shake hands again.
func (f *Founding) Announce() (again bool) {
	life := f.replica.Life()
	// Before its first record is durable, a crash makes this node forget the genesis: then it may
	// found another cluster, and must not have spoken for this one.
	if f.replica.Durable() == 0 || f.announced && life == f.life {
		return false
	}
	again = f.announced || f.met
	f.announced, f.life = true, life
	f.roster.setGenesis(f.genesis, life)
	return again
}
