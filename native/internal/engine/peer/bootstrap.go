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
	replica  *recording.Replica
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
	return &Bootstrap{cfg: c.Config, replica: c.Replica, counters: c.Counters, peers: p, roster: r}
}

// Begin records the cluster's initial configuration, once the replica has been opened with it.
func (f *Bootstrap) Begin(g *paxos.Genesis) {
	f.genesis, f.peers.clusterTag = g, frame.TagOf(g.ID())
}

// Announced reports whether the cluster's initial configuration is durable on this node, so that
// its handshakes include the cluster ID.
func (f *Bootstrap) Announced() bool { return f.clusterIDAnnounced }

// OnHello handles a handshake, and records the disk ID if the sender is an initial member. If this
// node can now bootstrap the cluster, OnHello returns the cluster's initial configuration.
// Otherwise it returns nil, and requests that configuration from any peers that already belong to a
// cluster.
func (f *Bootstrap) OnHello(h *wire.Hello) *paxos.Genesis {
	if f.replica.IsOpen() {
		return nil
	}
	// For a node with an empty directory, the initial members are exactly the configured peers.
	_, founder := f.cfg.Peers[paxos.NodeID(h.Node)]
	if !founder || f.cfg.Join || f.cfg.MissingData != "" {
		f.AskGenesis()
		return nil
	}
	f.initialMemberHellos[h.Node] = *h
	f.initialMembersSeen = f.initialMembersSeen.With(paxos.NodeID(h.Node))
	g := f.createInitialClusterConfig()
	if g == nil {
		f.AskGenesis()
	}
	return g
}

// createInitialClusterConfig returns the cluster's initial configuration, once this node knows the
// disk IDs of all initial members. It returns nil if one of them already belongs to a cluster that
// was bootstrapped with other disks. This node can then join that cluster as a learner.
func (f *Bootstrap) createInitialClusterConfig() *paxos.Genesis {
	g := f.cfg.Genesis()
	for id := range f.cfg.Peers {
		if !f.initialMembersSeen.Has(id) {
			return nil
		}
		g.Founders[id] = paxos.DiskID(f.initialMemberHellos[id].Disk)
	}
	id := g.ID()
	for n := range f.cfg.Peers {
		var none [32]byte
		theirs := f.initialMemberHellos[n].ClusterID
		if theirs != none && paxos.ClusterID(theirs[:16]) != id {
			return nil
		}
	}
	return &g
}

// AskGenesis requests the cluster's initial configuration from each connected node that belongs to
// a cluster. It is called repeatedly until that configuration is known.
func (f *Bootstrap) AskGenesis() {
	if f.peers.network == nil {
		return
	}
	var none [32]byte
	for _, p := range f.peers.network.Status() {
		if p.Up && p.Hello.ClusterID != none {
			f.peers.Send(paxos.NodeID(p.Node), wire.Bulk, frame.AppendAskGenesis(f.peers.buf[:0]))
		}
	}
}

// OnAskGenesis sends the cluster's initial configuration to a node that has asked for it. It sends
// nothing until that configuration is durable here.
func (f *Bootstrap) OnAskGenesis(from paxos.NodeID) {
	if f.clusterIDAnnounced {
		f.peers.Send(from, wire.Bulk,
			frame.AppendGenesis(f.peers.buf[:0], f.peers.clusterTag, f.genesis))
	}
}

// OnGenesis handles a cluster's initial configuration sent by a peer, and returns it if this node
// should start with it. If it lists this node's disk, this node is an initial member that missed
// the bootstrap. Otherwise this node joins as a learner. The choice is permanent: if peers belong
// to different clusters, an operator has to resolve the conflict.
func (f *Bootstrap) OnGenesis(in *frame.Frame) *paxos.Genesis {
	if f.replica.IsOpen() {
		return nil
	}
	g := new(paxos.Genesis)
	n, err := paxos.DecodeGenesis(in.Body, g)
	malformed := err != nil || n != len(in.Body) || in.Tag != frame.TagOf(g.ID())
	if malformed || g.Name != f.cfg.Cluster || g.Limits != f.cfg.Limits {
		f.counters.Drop(base.DropGarbage)
		return nil
	}
	// This disk is empty, so a cluster that names it as a founder is not the one that the node has
	// belonged to. Its vote could give that empty cluster a quorum.
	if f.cfg.MissingData != "" && g.Founders[f.cfg.Node] == f.peers.ownDiskID {
		if !f.refusalLogged {
			f.refusalLogged = true
			f.cfg.Logger.Warn(health.RefusedBootstrap(f.cfg.MissingData).String())
		}
		return nil
	}
	return g
}

// Resume adds the cluster ID to future handshakes. It is for a restarted node, which has read the
// cluster's initial configuration from its log.
func (f *Bootstrap) Resume() {
	f.clusterIDAnnounced, f.incarnation = true, f.replica.Life()
	f.roster.setGenesis(f.genesis, f.incarnation)
	f.ReportMembership(nil)
}

// Announce adds the cluster ID to this node's handshake once the cluster's initial configuration is
// durable. It updates the handshake again when the disk becomes a voter and gets an incarnation
// number. It reports whether the existing connections must repeat their handshakes.
func (f *Bootstrap) Announce() (again bool) {
	life := f.replica.Life()
	announced := f.clusterIDAnnounced && life == f.incarnation
	// Until the first log record is durable, a crash would make this node forget its cluster. It
	// could then bootstrap a different cluster, so it must not act as a member of this one yet.
	if f.replica.Durable() == 0 || announced {
		return false
	}
	f.clusterIDAnnounced, f.incarnation = true, life
	f.roster.setGenesis(f.genesis, life)
	f.ReportMembership(nil)
	// A handshake that is still in flight has the old content too, and its peer would never ask for
	// the genesis. This check must follow setGenesis, so that no handshake slips in between.
	return f.roster.handshakeBegun.Load()
}

// ReportMembership calls Config.OnMembership. members is nil if they are not known yet.
func (f *Bootstrap) ReportMembership(members []Member) {
	if f.cfg.OnMembership == nil || !f.clusterIDAnnounced {
		return
	}
	var voters map[paxos.NodeID]string
	// A learner may still be replaying the configurations of long ago.
	if members != nil && f.replica.Votes() {
		voters = map[paxos.NodeID]string{}
		for _, m := range members {
			if m.Life != 0 && !m.Witness && Dialable(m.PeerAddress) {
				voters[m.Node] = m.PeerAddress
			}
		}
	}
	f.cfg.OnMembership(voters)
}
