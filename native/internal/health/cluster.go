package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/synodlab/synod/core/paxos"
)

// Links is a node's evidence about its peers. A peer that is in neither set of a pair is in doubt:
// it does not count as working, and is not reported as broken yet.
type Links struct {
	// Heard holds the peers whose messages arrive, and Silent those that have sent none for long.
	Heard  paxos.NodeSet `json:"heard"`
	Silent paxos.NodeSet `json:"silent"`
	// Connected holds the peers that it can send to, and Unreached those that it long could not.
	Connected paxos.NodeSet `json:"connected"`
	Unreached paxos.NodeSet `json:"unreached"`
	// Fresh is true if the node has only just started or resumed, so its peers may still miss it.
	Fresh bool `json:"fresh,omitempty"`
}

// A Report is what a node says about its health.
type Report struct {
	Node       paxos.NodeID `json:"node"`
	Conditions Set          `json:"conditions,omitempty"`
	Links      Links        `json:"links"`
}

// ReportOf returns a node's report from a list, or nil.
func ReportOf(id paxos.NodeID, all []Report) *Report {
	if i := slices.IndexFunc(all, func(r Report) bool { return r.Node == id }); i >= 0 {
		return &all[i]
	}
	return nil
}

// A Member is one node number of a cluster.
type Member struct {
	Node    paxos.NodeID
	Voter   bool // the newest configuration gives this number a vote
	Witness bool
	// OtherDisk is true if the node is running with a disk that does not have that vote.
	OtherDisk bool
	Report    *Report // nil if there is none
	Answered  bool    // the observer has spoken to the node itself
	Error     string  // why it did not answer, if it was asked
	Doubt     string  // any other reason not to depend on it
	Quota     int64   // that of its store; 0 if the observer does not know it
}

// A Cluster is what one observer has learned about a cluster.
type Cluster struct {
	Founded bool
	Leader  paxos.NodeID // 0 if there is none
	// Quorum is the larger of the two quorum sizes, because any failure may need an election.
	Quorum  int
	Members []Member
}

// Add adds a line of a member list, in which any other disk of a voter follows the voting one.
func (c *Cluster) Add(id paxos.NodeID, voter, witness bool) *Member {
	if m := c.member(id); m.Node != 0 {
		m.OtherDisk = true
		return m
	}
	c.Members = append(c.Members, Member{Node: id, Voter: voter, Witness: witness})
	return &c.Members[len(c.Members)-1]
}

// member returns the zero Member for an unknown node.
func (c *Cluster) member(id paxos.NodeID) *Member {
	for i := range c.Members {
		if c.Members[i].Node == id {
			return &c.Members[i]
		}
	}
	return &Member{}
}

func (c *Cluster) nodes(keep func(*Member) bool) (set paxos.NodeSet) {
	for i := range c.Members {
		if m := &c.Members[i]; keep(m) {
			set = set.With(m.Node)
		}
	}
	return set
}

func (m *Member) report() Report {
	if m.Report == nil {
		return Report{}
	}
	return *m.Report
}

// Running returns the nodes that have answered, or that another node hears.
func (c *Cluster) Running() paxos.NodeSet {
	running := c.nodes(func(m *Member) bool { return m.Answered })
	for i := range c.Members {
		// If the connection has only just ended, the peer has probably died since it was heard.
		l := c.Members[i].report().Links
		running |= l.Heard & (l.Connected | l.Unreached)
	}
	return running
}

// BrokenLinks returns a condition for each direction in which two running nodes have no contact.
func (c *Cluster) BrokenLinks() (broken Set) {
	settled := c.Running() &
		c.nodes(func(m *Member) bool { return !m.Witness && !m.report().Links.Fresh })

	for _, from := range c.Members {
		for _, to := range c.Members {
			if from.Node == to.Node || !settled.Has(from.Node) || !settled.Has(to.Node) ||
				(!from.Voter && !to.Voter) { // learners do not need each other
				continue
			}

			if from.report().Links.Unreached.Has(to.Node) ||
				to.report().Links.Silent.Has(from.Node) {
				link := LinkBroken.Saying("the link from node %d to node %d is broken, although "+
					"both are running", from.Node, to.Node)
				link.From, link.To = from.Node, to.Node
				broken.Add(link)
			}
		}
	}

	return broken
}

// nodesText formats a set as "node 1" or "nodes 1, 2".
func nodesText(set paxos.NodeSet) string {
	var all []string
	for id := set.Next(0); id != paxos.NoNode; id = set.Next(id + 1) {
		all = append(all, fmt.Sprint(id))
	}
	if len(all) == 1 {
		return "node " + all[0]
	}
	return "nodes " + strings.Join(all, ", ")
}
