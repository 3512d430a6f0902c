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
	// Unresolved holds the peers whose names it has failed to look up. Peers do not relay it.
	Unresolved paxos.NodeSet `json:"unresolved,omitempty"`
	// Outdated holds the voters whose connections date from before they got their vote, and so are
	// about to be replaced. Peers do not relay it.
	Outdated paxos.NodeSet `json:"outdated,omitempty"`
	// Fresh is true if the node has only just started or resumed, so its peers may still miss it.
	Fresh bool `json:"fresh,omitempty"`
}

// InContactWith reports whether messages pass both to and from a peer.
func (l Links) InContactWith(peer paxos.NodeID) bool { return (l.Heard & l.Connected).Has(peer) }

// A Report is what a node says about its health.
type Report struct {
	Node       paxos.NodeID `json:"node"`
	Conditions Set          `json:"conditions,omitempty"`
	Links      Links        `json:"links"`
	// SlowLinks become conditions in the assessment. Peers do not relay them.
	SlowLinks []SlowLink `json:"slow_links,omitempty"`
	// ReplicaLagMS is the age of the oldest acknowledged write that a replica may lack. It is nil if
	// that is unknown, and for other nodes. Peers do not relay it.
	ReplicaLagMS *int64 `json:"replica_lag_ms,omitempty"`
}

// A SlowLink is a link over which a node's pings take more than half an election timeout.
type SlowLink struct {
	To          paxos.NodeID `json:"to"`
	RoundTripMS int64        `json:"round_trip_ms"`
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
	Replica bool // it is meant never to vote
	// OtherDisk is true if the node is running with a disk that does not have that vote.
	OtherDisk  bool
	Report     *Report // nil if there is none
	Answered   bool    // the observer has spoken to the node itself
	Error      string  // why it did not answer, if it was asked
	Unresolved bool    // Error is a failed or pending lookup of its name
	Doubt      string  // any other reason not to depend on it
	Quota      int64   // that of its store; 0 if the observer does not know it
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
				link := LinkBroken.Saying(
					"the link from node %d to node %d is broken, although both are running",
					from.Node, to.Node)
				if from.report().Links.Unresolved.Has(to.Node) {
					link = LinkBroken.Saying("node %d cannot look up the name of node %d",
						from.Node, to.Node).Advising("check that name, and the name servers (DNS) of node %d",
						from.Node)
				}
				link.From, link.To = from.Node, to.Node
				broken.Add(link)
			}
		}
	}

	return broken
}

// slowLinks returns a note for each pair of nodes with a slow link, whichever end reports it.
func (c *Cluster) slowLinks() (slow Set) {
	for i := range c.Members {
		for j := range i {
			from, to := &c.Members[j], &c.Members[i]
			roundTrip := max(from.slowRoundTripMS(to.Node), to.slowRoundTripMS(from.Node))
			if roundTrip == 0 || (!from.Voter && !to.Voter) { // learners do not need each other
				continue
			}
			if from.Replica || to.Replica { // it may be far away, and reports its lag instead
				continue
			}
			link := LinkSlow.Saying("the link between nodes %d and %d is slow: a round trip takes %d ms",
				from.Node, to.Node, roundTrip)
			link.From, link.To = from.Node, to.Node
			slow.Add(link)
		}
	}
	return slow
}

// slowRoundTripMS returns the round-trip time to a peer if the member calls that link slow, or 0.
func (m *Member) slowRoundTripMS(to paxos.NodeID) int64 {
	for _, link := range m.report().SlowLinks {
		if link.To == to {
			return link.RoundTripMS
		}
	}
	return 0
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
