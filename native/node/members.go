package node

import (
	"context"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine"
	"github.com/synodlab/synod/native/internal/engine/member"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/engine/request"
)

// An Op is the operation that a Change performs.
type Op uint8

// The operations.
const (
	Add     Op = 1 + iota // makes a connected node a voter, waiting for it to catch up
	Promote               // like Add, but fails if the node has not caught up
	Replace               // moves a voter's vote to its newly connected disk
	Remove                // takes a voter, a learner or a planned node out of the cluster
	Lead                  // makes a voter the leader
)

func (o Op) String() string { return member.Op(o).String() }

// Change is a membership change or a leadership transfer.
type Change struct {
	Op   Op
	Node paxos.NodeID
	// Base, if it is not 0, is the era (configuration number) on which the change is based. The
	// change is refused unless that era is still the newest.
	Base paxos.Era
	// Prepare and Accept are the sizes of the new quorums. If both are 0, majorities are used.
	Prepare, Accept int
	// Wait is how long to wait for the node to catch up or to become the leader. The default is 10
	// s, and the maximum is one hour.
	Wait time.Duration
	// Address, which only Add uses, is the node's host:port. It is announced to the cluster as by
	// PlanMember. This is required if the node's certificate names only its host.
	Address string
	// Witness, which only Add uses, is the URL of a witness to add under the number Node. It has
	// the form wss://HOST/NAME.
	Witness string
}

// A ChangeError reports that a change was refused, so the configuration and the leader are
// unchanged. Its field Why is the reason. Its method Lags reports whether the reason is that the
// node is not connected or has not caught up.
type ChangeError = request.ChangeError

// Change makes a membership change, and may be called on any node. It returns the new configuration
// once that is in effect and a quorum of its voters has recorded it on disk. The change then
// survives a power failure on all nodes, and a removed node may be shut down for good. The errors
// are *ChangeError and those of Do. After ErrUnknownOutcome, Status shows whether the change was
// chosen; keep a removed node running until a later write has succeeded.
//
// A removed node is also excluded: it is not listed as a member, receives no more data, and answers
// its clients with ErrRemoved. Add and PlanMember lift the exclusion.
func (n *Node) Change(ctx context.Context, c Change) (paxos.Governed, error) {
	return n.engine.Change(ctx, member.Change{
		Op:      member.Op(c.Op),
		Node:    c.Node,
		Base:    c.Base,
		Prepare: c.Prepare,
		Accept:  c.Accept,
		Wait:    c.Wait,
		Address: c.Address,
	}, c.Witness)
}

// A Plan is a membership change that an operator has announced but that has not happened yet. A
// planned node does not count toward any quorum. It becomes a voter only through a configuration
// change, once its disk is connected.
//
// Its fields are Node, Kind, Addresses, Started and Disk. The node must announce one of Addresses
// (host:port) as its own. Started is true once a planned learner has connected to a leader. Disk is
// the ID of a replica's disk, in hexadecimal.
type Plan = member.Plan

// PlanKind is the type of a Plan.
type PlanKind = member.PlanKind

// The kinds of announced membership changes. The announcement of a new node is deleted when the
// node becomes a voter or is removed.
const (
	NewVoter   = member.NewVoter   // the leader promotes it once it has caught up
	NewLearner = member.NewLearner // a member, even while down, until a Change promotes it
	NewAddress = member.NewAddress // a voter is moving; ends when it uses the new address
	Witness    = member.Witness    // the address is a URL; ends when the witness no longer votes
	Replica    = member.Replica    // the leader has recorded a node with Config.Replica
)

// The errors of PlanMember and PlanAddress.
var (
	ErrBadAddress   = engine.ErrBadAddress
	ErrAddressInUse = engine.ErrAddressInUse
	ErrUnknownNode  = engine.ErrUnknownNode
)

// Plans returns the membership changes that have been announced but have not happened yet,
// according to this node's state. They are ordered by node number.
func (n *Node) Plans() []Plan { return n.engine.Plans() }

// PlanMember announces a node that will join at one of the addresses. The returned plan holds the
// node number that it must use: the number of a learner or removed node at that address, or else
// the lowest free number. The errors are ErrBadAddress, ErrAddressInUse, a *ChangeError, and those
// of Do.
func (n *Node) PlanMember(ctx context.Context, addresses []string, learner bool) (Plan, error) {
	return n.engine.PlanMember(ctx, addresses, learner)
}

// PlanAddress announces the future address of a current or planned member. No node dials that
// address until the member has connected and announced the address itself. The errors are
// ErrUnknownNode and those of PlanMember.
func (n *Node) PlanAddress(ctx context.Context, id paxos.NodeID, addresses []string) error {
	return n.engine.PlanAddress(ctx, id, addresses)
}

// CheckWitnessURL returns an error if text is not a valid witness URL. The error does not quote the
// text, in case it contains the secret.
func CheckWitnessURL(text string) error { return member.CheckWitnessURL(text) }

// KeptPeers returns the peer addresses saved in a data directory, for use in a Config that has no
// other Peers. It also reports whether the node was still trying to join those peers. It returns no
// addresses if the directory is new, damaged or from an older version. [Open] logs a warning if the
// address file is damaged.
func KeptPeers(dir string) (peers map[paxos.NodeID]string, join bool) {
	return peer.SavedPeers(dir)
}
