package peer

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/member"
)

// This file decides which nodes are replicas: learners that are meant never to vote.

// NotePlans records the plans in the replicated state, which name the replicas that are away, and
// the removals.
func (p *Peers) NotePlans(all *member.Plans, removals []member.Removal) {
	p.plans = *all
	p.removedNumbers = 0
	for _, r := range removals {
		p.removedNumbers = p.removedNumbers.With(r.Node)
	}
}

// WasRemoved reports whether a node has left the cluster, and no other has taken its number.
func (p *Peers) WasRemoved(id paxos.NodeID) bool {
	// Until this node is in a cluster, it needs every node in its settings.
	if !p.core.IsOpen() || p.plans[id].Node != 0 || p.hasVote(id) {
		return false
	}
	// A restored cluster has no record of earlier removals, although its settings may list those nodes.
	return p.removedNumbers.Has(id) || p.hasLostAddress(id)
}

// hasLostAddress reports whether a connected peer has the address that the settings give another node.
func (p *Peers) hasLostAddress(id paxos.NodeID) bool {
	address, configured := p.cfg.Peers[id]
	if !configured {
		return false
	}

	others := p.Connected().Without(id)
	for other := others.Next(0); other != paxos.NoNode; other = others.Next(other + 1) {
		if p.peerInfo.Nodes[other].Address == address {
			return true
		}
	}
	return false
}

// IsReplica reports whether a node, which may be this one, is a replica.
func (p *Peers) IsReplica(id paxos.NodeID) bool {
	declared := p.plans[id].Kind == member.Replica
	switch {
	case id == p.cfg.Node:
		declared = p.cfg.Replica
	case !declared:
		declared = p.peerInfo.Nodes[id].Replica // the leader may not have recorded it yet
	}

	// Under a voter's number, it would hide that the voter has lost its disk.
	return declared && p.core.IsOpen() && !p.hasVote(id)
}

func (p *Peers) hasVote(id paxos.NodeID) bool {
	era := p.core.Era()
	return era.Members.Voters().Has(id)
}

// connectedReplicas returns the connected peers whose handshakes say that they must get no vote.
func (p *Peers) connectedReplicas() (set paxos.NodeSet) {
	for _, peer := range p.network.Status() {
		if peer.Up && peer.Hello.Replica {
			set = set.With(paxos.NodeID(peer.Node))
		}
	}
	return set
}

// describeReplica completes the description of a member that may be a replica.
func (p *Peers) describeReplica(m *Member) {
	if !p.IsReplica(m.Node) || m.Witness {
		return
	}

	plan := &p.plans[m.Node]
	switch {
	case m.Node == p.cfg.Node:
		m.Replica = true
	case m.Up: // its own word is newer than the record
		m.Replica = p.peerInfo.Nodes[m.Node].Replica
	case plan.Kind == member.Replica:
		m.Replica = true
		if recorded := plan.DiskID(); recorded != (paxos.DiskID{}) {
			m.Disk = disk.ID(recorded)
		}
		if len(plan.Addresses) > 0 {
			m.PeerAddress = plan.Addresses[0]
		}
	}
}

// Replicas returns the nodes for which IsReplica reports true.
func (p *Peers) Replicas() (set paxos.NodeSet) {
	for id := range paxos.NodeID(paxos.MaxNodes) {
		if p.IsReplica(id) {
			set = set.With(id)
		}
	}
	return set
}
