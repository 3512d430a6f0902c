package health

import (
	"errors"
	"fmt"
	"strings"

	"github.com/synodlab/synod/core/paxos"
)

// This file decides which failures a cluster survives. It depends only on voters and links that are
// known to work.

// ErrNoSpareVoter reports that waiting does not help, because a quorum needs every voter.
var ErrNoSpareVoter = errors.New("a quorum needs every voter; add a node first, or accept an outage")

// CanStop returns nil if the cluster can elect a leader and commit writes without the given node,
// and the node loses nothing by stopping. Otherwise it says why that is not certain.
func (c *Cluster) CanStop(id paxos.NodeID) error {
	if err := c.checkSettled(); err != nil {
		return err
	}

	others := c.nodes(func(m *Member) bool { return m.Node != id && !m.Replica })
	switch own := c.member(id).report().Conditions; {
	case c.member(id).Node == 0: // the caller may have mistyped it, or asked another cluster
		return fmt.Errorf("node %d is not a member of this cluster", id)
	case own.Has(FileDamaged) && !own.Has(DiskUnwritable): // a failed write needs the restart
		return fmt.Errorf("node %d has the condition %s, and a stop would lose the intact copy in its memory",
			id, FileDamaged)
	case own.Has(CertificateRefused) && !own.Has(DiskUnwritable):
		return fmt.Errorf(
			"node %d has the condition %s, so it may not start again; correct the file first, or, if the change was intended, check that `synod status` reports nothing else",
			id, CertificateRefused)
	case c.member(id).Replica, c.hasQuorum(c.dependable() & others):
		return nil
	case others.Len() < c.Quorum:
		return ErrNoSpareVoter
	}

	var reasons []string
	for i := range c.Members {
		if m := &c.Members[i]; others.Has(m.Node) && c.doubtAbout(m) != "" {
			reasons = append(reasons, fmt.Sprintf("node %d %s", m.Node, c.doubtAbout(m)))
		}
	}
	if rest := c.dependable() & others; rest.Len() >= c.Quorum {
		reasons = append(reasons, "too few links work between "+nodesText(rest))
	}
	return fmt.Errorf("a quorum needs %d other voters, but %s", c.Quorum,
		strings.Join(reasons, ", and "))
}

// CheckNewVoter returns nil if the change that gave a node its vote no longer lowers the number of
// failures that the cluster survives. Otherwise it says what is still in doubt. It disregards faults
// of the other nodes, and that the observer cannot reach a node.
func (c *Cluster) CheckNewVoter(id paxos.NodeID) error {
	if err := c.checkSettled(); err != nil {
		return err
	}
	voter := c.member(id)
	hidden := voter.Error != "" && c.Running().Has(id)
	if doubt := c.doubtAbout(voter); doubt != "" && !hidden {
		return fmt.Errorf("node %d %s", id, doubt)
	}

	for i := range c.Members {
		m := &c.Members[i]
		switch {
		case m == voter || !m.Voter:
		case m.Answered && m.Doubt != "":
			return fmt.Errorf("node %d %s", m.Node, m.Doubt)
		case c.doubtAbout(m) != "":
		case m.report().Links.Outdated.Has(id) || !m.reaches(voter) || (!hidden && !voter.reaches(m)):
			return fmt.Errorf("nodes %d and %d are not connected", m.Node, id)
		}
	}
	return nil
}

// checkSettled returns an error unless the newest configuration is known to be the only one that
// matters. Until a change has taken effect, the cluster also needs a quorum of the old voters.
func (c *Cluster) checkSettled() error {
	switch leader := c.member(c.Leader); {
	case c.Leader == 0 || c.Quorum <= 0:
		return errors.New("the cluster has no leader")
	case leader.Report == nil || !c.Running().Has(c.Leader):
		return fmt.Errorf("the state of the leader, node %d, is unknown", c.Leader)
	case leader.Report.Conditions.Has(MembershipChanging):
		return errors.New(MembershipChanging.New().What)
	}
	return nil
}

// survives returns the largest number of voters that may fail, whichever they are.
func (c *Cluster) survives() int {
	if c.checkSettled() != nil {
		return 0
	}
	all := c.dependable()
	fatal := all.Len()
	for rest := all; rest != 0; rest = (rest - 1) & all { // every subset
		if failed := all.Len() - rest.Len(); failed < fatal && !c.hasQuorum(rest) {
			fatal = failed
		}
	}
	return max(fatal-1, 0)
}

// hasQuorum reports whether one of the nodes could lead, with working links to enough of the rest.
func (c *Cluster) hasQuorum(nodes paxos.NodeSet) bool {
	for i := range c.Members {
		leader := &c.Members[i]
		if nodes.Has(leader.Node) && !leader.Witness && (nodes&c.nodes(func(m *Member) bool {
			return m == leader || (leader.reaches(m) && m.reaches(leader))
		})).Len() >= c.Quorum {
			return true
		}
	}
	return false
}

func (m *Member) reaches(to *Member) bool {
	return m.Witness || m.report().Links.InContactWith(to.Node) // a witness only replies
}

func (c *Cluster) dependable() paxos.NodeSet {
	return c.nodes(func(m *Member) bool { return c.doubtAbout(m) == "" })
}

// doubtAbout says why a quorum must not depend on a member, or returns "".
func (c *Cluster) doubtAbout(m *Member) string {
	switch {
	case !m.Voter || m.OtherDisk:
		return "has no vote"
	case m.Error != "" || !c.Running().Has(m.Node):
		return "does not answer"
	case m.Witness:
		return ""
	case m.Report == nil:
		return "does not report its health"
	}
	for _, reporter := range c.Members {
		for _, found := range reporter.report().Conditions {
			about := found.subject(reporter.Node)
			if about == m.Node && found.fails(Dependable) {
				return "has the condition " + string(found.Name)
			}
			if about != m.Node && found.Name == SingleCopy {
				return "lacks writes that the witness no longer has"
			}
		}
	}
	return m.Doubt
}
