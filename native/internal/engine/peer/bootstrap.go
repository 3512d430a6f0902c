package peer

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/wire"
)

// Bootstrap determines the cluster to which a node belongs. A cluster is identified by its genesis,
// which is its initial configuration. The node either creates the genesis together with its peers,
// or gets it from an existing member. Bootstrap also answers other nodes' requests for the genesis.
type Bootstrap struct {
	cfg      *base.Config
	core     *recording.Core
	counters *base.Counters
	peers    *Peers
	roster   *Roster

	genesis             *paxos.Genesis // the cluster's initial configuration; nil until known
	initialMemberHellos [paxos.MaxNodes]wire.Hello
	initialMembersSeen  paxos.NodeSet // the initial members in initialMemberHellos
	// clusterIDAnnounced is true if genesis is durable, and handshakes include the cluster ID.
	clusterIDAnnounced bool
	incarnation        paxos.Life // this disk's incarnation number, as sent in handshakes
	refusalLogged      bool
}

// NewBootstrap returns the Bootstrap for a node that does not know its cluster yet.
func NewBootstrap(c base.Context, p *Peers, r *Roster) *Bootstrap {
	return &Bootstrap{cfg: c.Config, core: c.Core, counters: c.Counters, peers: p, roster: r}
}

// Begin records the cluster's initial configuration, once the core has been opened with it.
func (b *Bootstrap) Begin(g *paxos.Genesis) {
	b.genesis, b.peers.clusterTag = g, frame.TagOf(g.ID())
}

// Announced reports whether the cluster's initial configuration is durable on this node, so that
// its handshakes include the cluster ID.
func (b *Bootstrap) Announced() bool { return b.clusterIDAnnounced }

// OnHello handles a handshake, and records the disk ID if the sender is an initial member. If this
// node can now bootstrap the cluster, OnHello returns the cluster's initial configuration.
// Otherwise it returns nil, and requests that configuration from any peers that already belong to a
// cluster.
func (b *Bootstrap) OnHello(h *wire.Hello) *paxos.Genesis {
	if b.core.IsOpen() {
		return nil
	}
	// For a node with an empty directory, the initial members are exactly the configured peers.
	_, founder := b.cfg.Peers[paxos.NodeID(h.Node)]
	if !founder || b.cfg.Join || b.cfg.MissingData != "" {
		b.AskGenesis()
		return nil
	}
	b.initialMemberHellos[h.Node] = *h
	b.initialMembersSeen = b.initialMembersSeen.With(paxos.NodeID(h.Node))
	g := b.createInitialClusterConfig()
	if g == nil {
		b.AskGenesis()
	}
	return g
}

// createInitialClusterConfig returns the cluster's initial configuration, once this node knows the
// disk IDs of all initial members. It returns nil if one of them already belongs to a cluster that
// was bootstrapped with other disks. This node can then join that cluster as a learner.
func (b *Bootstrap) createInitialClusterConfig() *paxos.Genesis {
	g := b.cfg.Genesis()
	for id := range b.cfg.Peers {
		if !b.initialMembersSeen.Has(id) {
			return nil
		}
		g.Founders[id] = paxos.DiskID(b.initialMemberHellos[id].Disk)
	}
	id := g.ID()
	for n := range b.cfg.Peers {
		var none [32]byte
		theirs := b.initialMemberHellos[n].ClusterID
		if theirs != none && paxos.ClusterID(theirs[:16]) != id {
			return nil
		}
	}
	return &g
}

// AskGenesis requests the cluster's initial configuration from each connected node that belongs to
// a cluster. It is called repeatedly until that configuration is known.
func (b *Bootstrap) AskGenesis() {
	if b.peers.network == nil {
		return
	}
	var none [32]byte
	for _, p := range b.peers.network.Status() {
		if p.Up && p.Hello.ClusterID != none {
			b.peers.Send(paxos.NodeID(p.Node), wire.Bulk, frame.AppendAskGenesis(b.peers.buf[:0]))
		}
	}
}

// OnAskGenesis sends the cluster's initial configuration to a node that has asked for it. It sends
// nothing until that configuration is durable here.
func (b *Bootstrap) OnAskGenesis(from paxos.NodeID) {
	if b.clusterIDAnnounced {
		b.peers.Send(from, wire.Bulk,
			frame.AppendGenesis(b.peers.buf[:0], b.peers.clusterTag, b.genesis))
	}
}

// OnGenesis handles a cluster's initial configuration sent by a peer, and returns it if this node
// should start with it. If it lists this node's disk, this node is an initial member that missed
// the bootstrap. Otherwise this node joins as a learner. The choice is permanent: if peers belong
// to different clusters, an operator has to resolve the conflict.
func (b *Bootstrap) OnGenesis(in *frame.Frame) *paxos.Genesis {
	if b.core.IsOpen() {
		return nil
	}
	g := new(paxos.Genesis)
	n, err := paxos.DecodeGenesis(in.Body, g)
	malformed := err != nil || n != len(in.Body) || in.Tag != frame.TagOf(g.ID())
	if malformed || g.Name != b.cfg.Cluster || g.Limits != b.cfg.Limits {
		b.counters.Drop(base.DropGarbage)
		return nil
	}
	// This disk is empty, so a cluster that names it as a founder is not the one that the node has
	// belonged to. Its vote could give that empty cluster a quorum.
	if b.cfg.MissingData != "" && g.Founders[b.cfg.Node] == b.peers.ownDiskID {
		if !b.refusalLogged {
			b.refusalLogged = true
			b.cfg.Logger.Warn(health.RefusedBootstrap(b.cfg.MissingData).String())
		}
		return nil
	}
	return g
}

// Resume adds the cluster ID to future handshakes. It is for a restarted node, which has read the
// cluster's initial configuration from its log.
func (b *Bootstrap) Resume() {
	b.clusterIDAnnounced, b.incarnation = true, b.core.Life()
	b.roster.setGenesis(b.genesis, b.incarnation)
	b.ReportMembership(nil)
}

// Announce adds the cluster ID to this node's handshake once the cluster's initial configuration is
// durable. It updates the handshake again when the disk becomes a voter and gets an incarnation
// number. It reports whether the existing connections must repeat their handshakes.
func (b *Bootstrap) Announce() (again bool) {
	life := b.core.Life()
	announced := b.clusterIDAnnounced && life == b.incarnation
	// Until the first log record is durable, a crash would make this node forget its cluster. It
	// could then bootstrap a different cluster, so it must not act as a member of this one yet.
	if b.core.Durable() == 0 || announced {
		return false
	}
	b.clusterIDAnnounced = true
	b.incarnation = life
	b.roster.setGenesis(b.genesis, life)
	b.ReportMembership(nil)
	// A handshake that is still in flight has the old content too, and its peer would never ask for
	// the genesis. This check must follow setGenesis, so that no handshake slips in between.
	return b.roster.handshakeBegun.Load()
}

// ReportMembership calls Config.OnMembership. members is nil if they are not known yet.
func (b *Bootstrap) ReportMembership(members []Member) {
	if b.cfg.OnMembership == nil || !b.clusterIDAnnounced {
		return
	}
	var voters map[paxos.NodeID]string
	// A learner may still be replaying the configurations of long ago.
	if members != nil && b.core.Votes() {
		voters = map[paxos.NodeID]string{}
		for _, m := range members {
			if m.Life != 0 && !m.Witness && Dialable(m.PeerAddress) {
				voters[m.Node] = m.PeerAddress
			}
		}
	}
	b.cfg.OnMembership(voters)
}
