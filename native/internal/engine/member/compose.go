package member

import (
	"errors"
	"fmt"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/recording"
)

// Cluster is the leader's view of the cluster, against which a change is checked.
type Cluster struct {
	Core      recording.State
	Peers     *Peers
	Connected paxos.NodeSet // the nodes that are connected now
	Replicas  paxos.NodeSet // those of them that are meant never to vote
	Election  paxos.Time    // the election timeout
	Window    paxos.Slot
}

// ErrNotVoter is the error of Compose that stands for [DoesNotVote].
var ErrNotVoter = errors.New("the node does not vote")

// Compose returns the configuration that results from a membership change. If the change cannot be
// made yet, the result waits gives the reason. If it cannot be made at all, Compose returns an
// error.
func (c *Cluster) Compose(now paxos.Time, change *Change) (m paxos.Members, waits Refusal,
	err error) {
	old := c.Core.Era().Members
	var voters []paxos.Member
	for v := old.Voters().Next(0); v != paxos.NoNode; v = old.Voters().Next(v + 1) {
		if v != change.Node {
			voters = append(voters, old.Member(v))
		}
	}

	votes := old.Life(change.Node) != 0
	if change.Op == Remove {
		switch {
		case !votes:
			return m, waits, ErrNotVoter
		case len(voters) == 0:
			return m, waits, fmt.Errorf("node %d is the only voter", change.Node)
		}
	} else {
		disk, err := c.newVoterDiskID(change, votes)
		if err != nil {
			return m, waits, err
		}
		if disk == (paxos.DiskID{}) {
			return m, NotConnected(change.Node, c.Core.Node()), nil
		}
		if !disk.IsWitness() { // a witness has no log to catch up on
			waits = c.whyNotCaughtUp(now, change.Node)
		}
		voters = append(voters, c.Core.Voter(change.Node, disk))
	}

	m, err = buildMembers(&old, change, voters)
	if m.Witnesses() != 0 && (m.Prepare() != 2 || m.Accept() != 2) {
		err = errors.New("a witness requires exactly two other voters and quorums of 2/2: remove it first")
	}
	if err == nil && !waits.Refuses() {
		waits = c.whyQuorumUnreachable(&m, change)
	}
	return m, waits, err
}

// newVoterDiskID returns the disk that would become a voter, or the zero ID if it is not connected.
func (c *Cluster) newVoterDiskID(change *Change, votes bool) (disk paxos.DiskID, err error) {
	// Use the last known disk even if it is disconnected at the moment, so that the reason for a
	// refusal does not depend on the state of the connection.
	known := c.Peers.Nodes[change.Node].Disk
	if c.Connected.Has(change.Node) {
		disk = known
	}
	era := c.Core.Era()
	named := era.Members.Disk(change.Node)
	hasNoOtherDisk := known == named || known == paxos.DiskID{}
	switch {
	case change.Op == Replace && !votes:
		err = fmt.Errorf("node %d is not a voter: add it instead", change.Node)
	case change.Op == Replace && (disk == named || change.Node == c.Core.Node()):
		err = fmt.Errorf("node %d has no new disk: its connected disk already votes", change.Node)
	case change.Op != Replace && votes && hasNoOtherDisk:
		err = fmt.Errorf("node %d is already a voter", change.Node)
	case change.Op != Replace && votes:
		err = fmt.Errorf("node %d is a voter with a different disk: replace it instead",
			change.Node)
	case c.Replicas.Has(change.Node):
		err = fmt.Errorf(
			"node %d is a replica, which gets no vote: to promote it, first restart it without the setting `replica`",
			change.Node)
	}
	return disk, err
}

// whyNotCaughtUp returns the reason why a connected node must not vote yet, if there is one. A
// voter that lacks much of the log would stall the cluster.
//
// A node has caught up if it lacks at most c.Window chosen slots, or if it has everything that was
// chosen a few seconds ago. The second rule is needed because the log may grow by more than
// c.Window slots between two heartbeats.
func (c *Cluster) whyNotCaughtUp(now paxos.Time, id paxos.NodeID) Refusal {
	peer, prefix := &c.Peers.Nodes[id], c.Core.Prefix()
	then := c.Peers.recentChosenPrefixes[len(c.Peers.recentChosenPrefixes)-1]
	switch {
	case now-peer.HeardAt > 2*c.Election:
		return NotHeard(id)
	case peer.Prefix+c.Window >= prefix || peer.Prefix >= then:
		return Refusal{}
	}
	return Refuse(Lagging, "node %d is %d slots behind", id, prefix-peer.Prefix)
}

var errQuorumSizesRequired = errors.New(
	"the quorums are not majorities: specify the new quorum sizes")

// buildMembers builds a configuration from voters. It uses the quorum sizes in the change, if there
// are any. Otherwise it uses majorities, provided that the old configuration did.
func buildMembers(
	old *paxos.Members, change *Change, voters []paxos.Member,
) (paxos.Members, error) {
	if change.Prepare != 0 || change.Accept != 0 {
		return paxos.NewMembers(change.Prepare, change.Accept, voters...)
	}
	if n := old.Voters().Len(); old.Prepare() != n/2+1 || old.Accept() != n/2+1 {
		return paxos.Members{}, errQuorumSizesRequired
	}
	return paxos.Majority(voters...)
}

// whyQuorumUnreachable returns a reason to wait if too few voters of the new configuration are
// reachable to form its quorums, which would stall the cluster at once.
func (c *Cluster) whyQuorumUnreachable(m *paxos.Members, change *Change) Refusal {
	here := 0
	for v := m.Voters().Next(0); v != paxos.NoNode; v = m.Voters().Next(v + 1) {
		_, heard := c.Core.Heard(v)
		if m.Witnesses().Has(v) { // a witness is silent until it is needed
			heard = c.Connected.Has(v) && c.Peers.Nodes[v].Disk == m.Disk(v)
		}
		if heard || v == c.Core.Node() || v == change.Node {
			here++
		}
	}
	if need := max(m.Prepare(), m.Accept()); here < need {
		return Refuse(0, "only %d of %d voters are reachable, but %d are needed", here,
			m.Voters().Len(), need)
	}
	return Refusal{}
}
