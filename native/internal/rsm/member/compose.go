package member

import (
	"errors"
	"fmt"
	"strings"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/recording"
)

// Cluster is what a change is judged by: how the leader sees the cluster.
type Cluster struct {
	Replica   recording.State
	Peers     *Peers
	Connected paxos.NodeSet // the nodes that are connected now
	Election  paxos.Time    // the election timeout
	Window    paxos.Slot
}

// Compose returns the members that a change leads to. waits says what must happen first, "" if
// nothing must; err says why the change cannot be made at all.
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
			return m, "", fmt.Errorf("node %d is the only one that votes", change.Node)
		}
	} else {
		disk, err := c.candidate(change, votes)
		if err != nil {
			return m, "", err
		}
		if disk == (paxos.DiskID{}) {
			return m, fmt.Sprintf("node %d is not connected to node %d, which leads", change.Node,
				c.Replica.Node()), nil
		}
		if !disk.IsWitness() { // which has nothing to learn
			waits = c.lag(now, change.Node)
		}
		voters = append(voters, c.Replica.Voter(change.Node, disk))
	}
	m, err = quorums(&old, change, voters)
	if m.Witnesses() != 0 && (m.Prepare() != 2 || m.Accept() != 2) {
		err = errors.New("a witness is for two machines and quorums of 2/2: remove it first")
	}
	if err == nil && waits == "" {
		waits = c.unreachable(&m, change)
	}
	return m, waits, err
}

// DoesNotVote is the reason why a node that has no vote cannot be removed. Leaders of all versions
// send this very text.
func DoesNotVote(id paxos.NodeID) string { return fmt.Sprintf("node %d does not vote", id) }

// candidate returns the disk that is to vote, zero if it is not connected.
func (c *Cluster) candidate(change *Change, votes bool) (disk paxos.DiskID, err error) {
	// A disk that is away for a moment is known, too: the reason of a refusal must not change
	// with its connection.
	known := c.Peers.Nodes[change.Node].Disk
	if c.Connected.Has(change.Node) {
		disk = known
	}
	era := c.Replica.Era()
	named := era.Members.Disk(change.Node)
	switch {
	case change.Op == Replace && !votes:
		err = fmt.Errorf("node %d does not vote: add it", change.Node)
	case change.Op == Replace && (disk == named || change.Node == c.Replica.Node()):
		err = fmt.Errorf("node %d votes with the disk that is connected", change.Node)
	case change.Op != Replace && votes && (known == named || known == paxos.DiskID{}):
		err = fmt.Errorf("node %d votes already", change.Node)
	case change.Op != Replace && votes:
		err = fmt.Errorf("another disk of node %d votes: replace it", change.Node)
	}
	return disk, err
}

// lag says why a connected node must not vote yet, "" if it has caught up: a voter that lacks much
// of the log would make the cluster wait for it. It has caught up within a window of the prefix, or
// if it has all that was chosen a second ago: a log may grow by more than a window in the time that
// a heartbeat takes.
func (c *Cluster) lag(now paxos.Time, id paxos.NodeID) string {
	peer, prefix := &c.Peers.Nodes[id], c.Replica.Prefix()
	then := c.Peers.prefixes[len(c.Peers.prefixes)-1]
	switch {
	case now-peer.HeardAt > 2*c.Election:
		return fmt.Sprintf("node %d was not heard of late", id)
	case peer.Prefix+c.Window >= prefix || peer.Prefix >= then:
		return ""
	}
	return fmt.Sprintf("node %d is %d slots behind", id, prefix-peer.Prefix)
}

// Lags reports whether Compose said that it waits for the node itself. Leaders of all versions send
// only the text.
func Lags(waits string) bool {
	return strings.HasSuffix(waits, ", which leads") ||
		strings.HasSuffix(waits, " heard of late") || strings.HasSuffix(waits, " slots behind")
}

var errQuorums = errors.New("the quorums are not majorities: name the sizes of the new ones")

// quorums makes members of voters: with the sizes that were asked for, or with majorities, where
// they were before.
func quorums(old *paxos.Members, change *Change, voters []paxos.Member) (paxos.Members, error) {
	if change.Prepare != 0 || change.Accept != 0 {
		return paxos.NewMembers(change.Prepare, change.Accept, voters...)
	}
	if n := old.Voters().Len(); old.Prepare() != n/2+1 || old.Accept() != n/2+1 {
		return paxos.Members{}, errQuorums
	}
	return paxos.Majority(voters...)
}

// unreachable says what speaks against members that would end the cluster's work at once, because
// their quorums need nodes that are not there.
func (c *Cluster) unreachable(m *paxos.Members, change *Change) string {
	here := 0
	for v := m.Voters().Next(0); v != paxos.NoNode; v = m.Voters().Next(v + 1) {
		_, heard := c.Replica.Heard(v)
		if m.Witnesses().Has(v) { // it is silent unless it is needed
			heard = c.Connected.Has(v) && c.Peers.Nodes[v].Disk == m.Disk(v)
		}
		if heard || v == c.Replica.Node() || v == change.Node {
			here++
		}
	}
	if need := max(m.Prepare(), m.Accept()); here < need {
		return fmt.Sprintf("only %d of %d voters are heard, and %d would have to be", here,
			m.Voters().Len(), need)
	}
	return ""
}

// Governs reports whether a configuration decides every open slot, and an accept quorum of its
// voters has all that was chosen before: then a node that it does not name is not needed any more
// (B-44, B-47).
func (p *Peers) Governs(r recording.State, g *paxos.Governed) bool {
	last, has := g.From-1, 0
	if r.Prefix() < last {
		return false
	}
	machines := g.Members.Voters() &^ g.Members.Witnesses()
	for v := machines.Next(0); v != paxos.NoNode; v = machines.Next(v + 1) {
		if v == r.Node() || p.Nodes[v].Prefix >= last {
			has++
		}
	}
	return has >= min(g.Members.Accept(), machines.Len())
}
