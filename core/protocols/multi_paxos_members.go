package protocols

import (
	"strings"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// memberChange is a membership change that the scenario asked this server to make. The server
// resends it to the leader until the newest configuration reflects it. A single request is not
// enough, because it may be lost, or be invalidated by another change that is chosen first (B-48).
type memberChange struct {
	kind             sim.InputKind // Join or Leave of this server, or Members; 0: none
	members          paxos.NodeSet // for Members: the requested members
	baseConfigNumber paxos.Era     // newest configuration (era) at the time of the request
	retryAt          paxos.Time    // when to ask the leader again
}

func (c *memberChange) encodeState(dst []byte) []byte {
	return append(dst, byte(c.kind), byte(c.members), byte(c.members>>8))
}

// onMemberChange handles the scenario's request to change the membership.
func (m *multiPaxosServer) onMemberChange(in *sim.Input) (refusal string) {
	w := memberChange{kind: in.Kind, baseConfigNumber: m.replica.Era().Era}
	now := m.replica.Era().Members
	self := paxos.NodeID(m.self)
	switch member := now.Disk(self) == m.diskIDs[self]; {
	case in.Kind == sim.Join && member:
		return "the node is already a member"
	case in.Kind == sim.Leave && !member:
		return "the node is not a member"
	case in.Kind == sim.Leave && now.Voters().Len() == 1:
		return "a cluster needs at least one member"
	case in.Kind == sim.Members && m.replica.Role() != paxos.Leader:
		return "the node is not the leader"
	}

	for _, n := range in.Peers {
		if !m.possibleMembers.Has(paxos.NodeID(n)) {
			return "only servers and spares can be members"
		}
		w.members = w.members.With(paxos.NodeID(n))
	}
	if in.Kind == sim.Members && w.members == 0 {
		return "a cluster needs at least one member"
	}

	m.pendingMemberChange = w
	return ""
}

// retryMemberChange keeps asking the leader for the pending membership change until it is complete.
func (m *multiPaxosServer) retryMemberChange(now paxos.Time, out *sim.Out) {
	w := &m.pendingMemberChange
	if w.kind == 0 {
		return
	}
	set := m.wantedMembers()
	if set == 0 || m.memberChangeDone() {
		*w = memberChange{}
		return
	}
	leader := m.replica.Leader()
	switch {
	case leader == paxos.NoNode || now < w.retryAt:
	case leader == paxos.NodeID(m.self):
		m.reconfigure(set)
	default:
		ask := sim.NewMessage(msgReplicaReconfigure)
		ask.V = m.runConfig.Log.Names.Of(m.nodeNames(set))
		out.Send(sim.Node(leader), ask)
		w.retryAt = now + paxos.Time(m.runConfig.Timeout.Lo)*1000
	}
}

// wantedMembers returns the members that result from applying the pending change to the current
// configuration.
func (m *multiPaxosServer) wantedMembers() paxos.NodeSet {
	era := m.replica.Era()
	switch m.pendingMemberChange.kind {
	case sim.Join:
		return era.Members.Voters().With(paxos.NodeID(m.self))
	case sim.Leave:
		return era.Members.Voters().Without(paxos.NodeID(m.self))
	}
	return m.pendingMemberChange.members
}

// memberChangeDone reports whether the newest configuration reflects the pending change.
func (m *multiPaxosServer) memberChangeDone() bool {
	now := m.replica.Era().Members
	self := paxos.NodeID(m.self)
	switch m.pendingMemberChange.kind {
	case sim.Join:
		return now.Disk(self) == m.diskIDs[self]
	case sim.Leave:
		return !now.Voters().Has(self)
	}
	return (now.Voters() == m.pendingMemberChange.members &&
		m.replica.Era().Era > m.pendingMemberChange.baseConfigNumber) ||
		m.membershipEquals(m.pendingMemberChange.members)
}

// membershipEquals reports whether the newest configuration consists of exactly these nodes, with
// their current disks.
func (m *multiPaxosServer) membershipEquals(set paxos.NodeSet) bool {
	now := m.replica.Era().Members
	if now.Voters() != set {
		return false
	}
	for n := set.Next(0); n != paxos.NoNode; n = set.Next(n + 1) {
		if m.diskIDForNewConfig(n) != now.Disk(n) {
			return false
		}
	}
	return true
}

// diskIDForNewConfig returns the disk ID that a new configuration should list for node n. It
// returns the node's latest disk only if the node has nearly caught up, because the cluster would
// otherwise have to wait for its votes (B-44, B-47). Until then it returns the disk in the current
// configuration, or zero if n is not a member.
func (m *multiPaxosServer) diskIDForNewConfig(n paxos.NodeID) paxos.DiskID {
	if d := m.diskIDs[n]; d != (paxos.DiskID{}) && (m.isCaughtUp(n) || n == paxos.NodeID(m.self)) {
		return d
	}
	now := m.replica.Era().Members
	return now.Disk(n)
}

// reconfigure proposes a configuration with the given members, provided that this server is the
// leader and knows a disk ID for each of them.
func (m *multiPaxosServer) reconfigure(set paxos.NodeSet) {
	if m.replica.Role() != paxos.Leader || m.membershipEquals(set) {
		return
	}
	var voters []paxos.Member
	for n := set.Next(0); n != paxos.NoNode; n = set.Next(n + 1) {
		disk := m.diskIDForNewConfig(n)
		if disk == (paxos.DiskID{}) {
			return
		}
		voters = append(voters, m.replica.Voter(n, disk))
	}
	prepare, accept := m.quorumSizes(len(voters))
	if members, err := paxos.NewMembers(prepare, accept, voters...); err == nil {
		m.replica.Reconfigure(m.replica.Era().Era, &members)
	}
}

// isCaughtUp reports whether node n has been heard from recently, and lags by no more slots than
// may be in flight at once (Limits.Window).
func (m *multiPaxosServer) isCaughtUp(n paxos.NodeID) bool {
	if m.witnesses.Has(n) {
		return true // a witness keeps no log, so it cannot lag
	}
	prefix, lately := m.replica.Heard(n)
	return lately && prefix+paxos.Slot(m.genesisConfig.Limits.Window) >= m.replica.Prefix()
}

// nodeNames returns the names of the nodes in set, separated by spaces.
func (m *multiPaxosServer) nodeNames(set paxos.NodeSet) string {
	var names []string
	for n := set.Next(0); n != paxos.NoNode; n = set.Next(n + 1) {
		names = append(names, m.runConfig.Nodes[n])
	}
	return strings.Join(names, " ")
}

// parseNodes returns the servers and spares whose names appear in text.
func (m *multiPaxosServer) parseNodes(text string) (set paxos.NodeSet) {
	for _, name := range strings.Fields(text) {
		for n := m.possibleMembers.Next(0); n != paxos.NoNode; n = m.possibleMembers.Next(n + 1) {
			if m.runConfig.Nodes[n] == name {
				set = set.With(n)
			}
		}
	}
	return set
}
