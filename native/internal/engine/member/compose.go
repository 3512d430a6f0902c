package member

import (
	"errors"
	"fmt"
	"strings"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/recording"
)

// Cluster is the leader's view of the cluster, against which a change is checked.
type Cluster struct {
	Replica   recording.State
	Peers     *Peers
	Connected paxos.NodeSet // the nodes that are connected now
	Replicas  paxos.NodeSet // those of them that are meant never to vote
	Election  paxos.Time    // the election timeout
	Window    paxos.Slot
}

// Compose returns the configuration that results from a membership change. If the change cannot be
// made yet, the result waits gives the reason. If it cannot be made at all, Compose returns an
// error.
func (c *Cluster) Compose(now paxos.Time, change *Change) (m paxos.Members, waits string,
	err error) {
	old := c.Replica.Era().Members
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
			return m, "", errors.New(DoesNotVote(change.Node))
		case len(voters) == 0:
			return m, "", fmt.Errorf("node %d is the only voter", change.Node)
		}
	} else {
		disk, err := c.newVoterDiskID(change, votes)
		if err != nil {
			return m, "", err
		}
		if disk == (paxos.DiskID{}) {
			return m, NotConnected(change.Node, c.Replica.Node()), nil
		}
		if !disk.IsWitness() { // a witness has no log to catch up on
			waits = c.whyNotCaughtUp(now, change.Node)
		}
		voters = append(voters, c.Replica.Voter(change.Node, disk))
	}

	m, err = buildMembers(&old, change, voters)
	if m.Witnesses() != 0 && (m.Prepare() != 2 || m.Accept() != 2) {
		err = errors.New("a witness requires exactly two other voters and quorums of 2/2: remove it first")
	}
	if err == nil && waits == "" {
		waits = c.whyQuorumUnreachable(&m, change)
	}
	return m, waits, err
}

// DoesNotVote returns the reason for refusing to remove a node that is not a voter. Leaders of all
// versions send exactly this text, and followers compare it, so it must not change.
func DoesNotVote(id paxos.NodeID) string { return fmt.Sprintf("node %d does not vote", id) }

// NotConnected returns the reason to wait for a node that the leader has no connection to.
func NotConnected(id, leader paxos.NodeID) string {
	return fmt.Sprintf("node %d is not connected to node %d, which leads", id, leader)
}

// newVoterDiskID returns the disk that would become a voter, or the zero ID if it is not connected.
func (c *Cluster) newVoterDiskID(change *Change, votes bool) (disk paxos.DiskID, err error) {
	// Use the last known disk even if it is disconnected at the moment, so that the reason for a
	// refusal does not depend on the state of the connection.
	known := c.Peers.Nodes[change.Node].Disk
	if c.Connected.Has(change.Node) {
		disk = known
	}
	era := c.Replica.Era()
	named := era.Members.Disk(change.Node)
	hasNoOtherDisk := known == named || known == paxos.DiskID{}
	switch {
	case change.Op == Replace && !votes:
		err = fmt.Errorf("node %d is not a voter: add it instead", change.Node)
	case change.Op == Replace && (disk == named || change.Node == c.Replica.Node()):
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

// whyNotCaughtUp returns the reason why a connected node must not vote yet, or "" if it has caught
// up. A voter that lacks much of the log would stall the cluster.
//
// A node has caught up if it lacks at most c.Window chosen slots, or if it has everything that was
// chosen a few seconds ago. The second rule is needed because the log may grow by more than
// c.Window slots between two heartbeats.
func (c *Cluster) whyNotCaughtUp(now paxos.Time, id paxos.NodeID) string {
	peer, prefix := &c.Peers.Nodes[id], c.Replica.Prefix()
	then := c.Peers.recentChosenPrefixes[len(c.Peers.recentChosenPrefixes)-1]
	switch {
	case now-peer.HeardAt > 2*c.Election:
		return fmt.Sprintf("node %d was not heard of late", id)
	case peer.Prefix+c.Window >= prefix || peer.Prefix >= then:
		return ""
	}
	return fmt.Sprintf("node %d is %d slots behind", id, prefix-peer.Prefix)
}

// Lags reports whether a reason returned by Compose means that the node is disconnected or has not
// caught up. Leaders send only the text of the reason, and peers of other releases match the same
// endings, so those must not change.
func Lags(waits string) bool {
	return strings.HasSuffix(waits, ", which leads") ||
		strings.HasSuffix(waits, " heard of late") || strings.HasSuffix(waits, " slots behind")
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
// reachable to form its quorums, which would stall the cluster at once. Otherwise it returns "".
func (c *Cluster) whyQuorumUnreachable(m *paxos.Members, change *Change) string {
	here := 0
	for v := m.Voters().Next(0); v != paxos.NoNode; v = m.Voters().Next(v + 1) {
		_, heard := c.Replica.Heard(v)
		if m.Witnesses().Has(v) { // a witness is silent until it is needed
			heard = c.Connected.Has(v) && c.Peers.Nodes[v].Disk == m.Disk(v)
		}
		if heard || v == c.Replica.Node() || v == change.Node {
			here++
		}
	}
	if need := max(m.Prepare(), m.Accept()); here < need {
		return fmt.Sprintf("only %d of %d voters are reachable, but %d are needed", here,
			m.Voters().Len(), need)
	}
	return ""
}
