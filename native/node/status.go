package node

import (
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/peer"
	"github.com/synodlab/synod/native/internal/rsm/status"
)

// Status is what a node knows of itself and its cluster.
type Status struct {
	Node     paxos.NodeID
	Cluster  paxos.ClusterID // zero before genesis
	Disk     disk.ID
	Role     paxos.Role
	Leader   paxos.NodeID // paxos.NoNode if none is known to live
	Ballot   paxos.Ballot // of the leader, or of the own attempt to lead
	Promised paxos.Ballot
	Chosen   paxos.Slot // chosen prefix
	Applied  paxos.Slot
	Store    kv.Stats
	Quota    int64      // bytes that the store may take on this node; negative for no bound
	LogBytes int64      // on disk
	Life     paxos.Life // of this disk, 0 if it was given none
	Votes    bool       // a configuration that governs names this disk
	Ready    bool       // this disk has held the cluster's state: it answers local reads
	Era      paxos.Era  // of the newest configuration; 0 before genesis
	From     paxos.Slot // first slot that it governs
	Prepare  int        // sizes of its quorums
	Accept   int
	Members  []Member // in the order of their numbers; shared, and never changed
	// OtherStores are the nodes whose stores were found to differ from this one's.
	OtherStores paxos.NodeSet
	// WrongStores are the nodes whose stores differ from that of most voters; they answer no
	// client.
	WrongStores paxos.NodeSet
	Troubles    []string // what an operator should know, one line each; shared, and never changed
	PeerTLS     bool     // nodes are dialed with TLS

	// Behind says that the node has not caught up since it started, or is seconds behind a peer.
	Behind bool
	// Stalled says that a write of the log is taking far too long, and Full that the log has no
	// space while the other nodes go on.
	Stalled, Full bool
	// Removed says that this node was removed from the cluster, and serves nobody.
	Removed bool
	// Term is the round of the newest leader that this node has followed. It never decreases, not
	// even by a restart.
	Term uint64
	// Updated is when the node last refreshed this status, which it does twice a second at least.
	Updated time.Time
}

// Founded reports whether the node belongs to a cluster yet.
func (s *Status) Founded() bool { return s.Cluster != (paxos.ClusterID{}) }

// Member is a voter of the newest configuration, or another disk of the cluster that is connected,
// which is then a learner. Before genesis it is a founder. These are its fields:
//
//	Node         its number
//	Name         its Config.Name; "" until it has announced one
//	Disk         zero before it was met
//	Life         in which it votes; 0 if it only learns
//	PeerAddress  host:port, or the URL of a witness
//	HTTPAddress  "" until it has announced one
//	ClientURLs   empty until it has announced them
//	Up           this node reaches it, or is it
//	Behind       how many chosen slots it lacked at its last heartbeat; -1 before the first one
//	RoundTrip    the time of the last ping; 0 before the first
//	Witness      it has no store and serves nobody
//	Note         why a witness is of no use to this node now, or ""
type Member = peer.Member

// Status reports the state of the node. It waits for nothing, and costs a copy.
func (n *Node) Status() Status {
	s := n.engine.Status()
	return Status{
		Node: s.Node, Cluster: s.Cluster, Disk: s.Disk, Role: s.Role, Leader: s.Leader,
		Ballot: s.Ballot, Promised: s.Promised, Chosen: s.Chosen, Applied: s.Applied,
		Store: n.Stats(), Quota: n.quota.bytes, LogBytes: s.LogBytes, Life: s.Life, Votes: s.Votes,
		Ready: s.Ready, Era: s.Era, From: s.From, Prepare: s.Prepare, Accept: s.Accept,
		Members: s.Members, OtherStores: s.OtherStores, WrongStores: s.WrongStores,
		Troubles: s.Troubles, PeerTLS: n.cfg.PeerTLS != nil,
		Behind: s.Behind, Stalled: s.Stalled, Full: s.Full, Updated: s.Updated,
		Removed: s.Removed, Term: s.Term,
	}
}

// AppendJSON appends the status as it stands in a line of the feed, as an object of its own.
func (s *Status) AppendJSON(dst []byte) []byte {
	line := status.Status{Node: s.Node, Cluster: s.Cluster, Role: s.Role, Leader: s.Leader,
		Ballot: s.Ballot, Chosen: s.Chosen, Applied: s.Applied, Ready: s.Ready,
		Revision: s.Store.Revision}
	return line.AppendJSON(dst)
}
