package node

import (
	"context"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/engine"
	"github.com/synodlab/synod/native/internal/rsm/member"
	"github.com/synodlab/synod/native/internal/rsm/peer"
	"github.com/synodlab/synod/native/internal/rsm/request"
)

// An Op is what a Change does.
type Op uint8

// The operations.
const (
	Add     Op = 1 + iota // makes a connected node a voter, when it has caught up
	Promote               // makes it a voter, if it has caught up
	Replace               // makes the connected disk of a voter vote in place of its other one
	Remove                // takes a voter, a learner or a planned node out of the cluster
	Lead                  // makes a voter the leader
)

func (o Op) String() string { return member.Op(o).String() }

// Change is a change of the members, or of their leader.
type Change struct {
	Op   Op
	Node paxos.NodeID
	// Base, unless it is 0, is the era that must be the newest: else the change is refused.
	Base paxos.Era
	// Prepare and Accept are the sizes of the new quorums; 0 for both are majorities.
	Prepare, Accept int
	// Wait bounds how long the node may take to catch up, or to lead; 0 is 10 s, an hour the most.
	Wait time.Duration
	// Address, with Add, is the host:port of the node. It is announced as by PlanMember, which a
	// node needs whose certificate names only its host.
	Address string
	// Witness, with Add, is the address of a witness that is to vote as Node: wss://HOST/NAME.
	Witness string
}

// A ChangeError says why a change was not made: the configuration, or the leader, is as it was. Its
// field Why is the reason. Its method Lags reports whether the reason is that the node is not
// connected, or has not caught up.
type ChangeError = request.ChangeError

// Change changes the members, wherever the leader is, and returns the newest configuration when it
// governs and a quorum of its voters has written that to disk. The change then survives a power cut
// of all nodes, and a node that it does not name may be switched off for good. Besides a
// *ChangeError the errors are those of Do. After ErrUnknownOutcome, Status reports whether the
// change was decided; keep a removed node running until a later write has succeeded.
//
// A removed disk is also excluded: it is not listed, gets no more data, and answers its clients
// with ErrRemoved. That needs feature level 4, so it waits while a voter is down or runs an older
// version. Add and PlanMember lift the exclusion.
func (n *Node) Change(ctx context.Context, c Change) (paxos.Governed, error) {
	return n.engine.Change(ctx, member.Change{Op: member.Op(c.Op), Node: c.Node, Base: c.Base,
		Prepare: c.Prepare, Accept: c.Accept, Wait: c.Wait, Address: c.Address}, c.Witness)
}

// A Plan is what an operator has announced about a node before it is true. No quorum counts a plan:
// only a change of the configuration gives a vote, and only to a disk that is connected. Its fields
// are the Node, the Kind, the Addresses (host:port) of which the node must name one, and Started,
// which says that a leader has met the learner.
type Plan = member.Plan

// PlanKind says what a Plan waits for.
type PlanKind = member.PlanKind

// The kinds of plans. Those of new nodes end with a vote, or with a Change that removes the node.
const (
	NewVoter   = member.NewVoter   // gets its vote from the leader when it has caught up
	NewLearner = member.NewLearner // is a member, up or down, and waits for a Change
	NewAddress = member.NewAddress // a voter moves; the plan ends when it has arrived
	Witness    = member.Witness    // its address is a URL; the plan ends when its vote has ended
)

// The reasons why no plan was made.
var (
	ErrBadAddress   = engine.ErrBadAddress
	ErrAddressInUse = engine.ErrAddressInUse
	ErrUnknownNode  = engine.ErrUnknownNode
)

// Plans returns the plans as far as this node has executed the log, in the order of their nodes.
func (n *Node) Plans() []Plan { return n.engine.Plans() }

// PlanMember announces a node that will join at one of the addresses, and returns the number that
// it must have: that of a learner which is there already, else the lowest free one. The errors are
// ErrBadAddress, ErrAddressInUse, a *ChangeError, and those of Do.
func (n *Node) PlanMember(ctx context.Context, addresses []string, learner bool) (Plan, error) {
	return n.engine.PlanMember(ctx, addresses, learner)
}

// PlanAddress announces where a member, planned or present, will be. Nobody dials there: the node
// itself tells the others when it has come. The errors are ErrUnknownNode and those of PlanMember.
func (n *Node) PlanAddress(ctx context.Context, id paxos.NodeID, addresses []string) error {
	return n.engine.PlanAddress(ctx, id, addresses)
}

// CheckWitnessURL says why a text cannot be the address of a witness. It does not repeat the text,
// into which somebody may have put the secret.
func CheckWitnessURL(text string) error { return member.CheckWitnessURL(text) }

// KeptPeers returns the addresses of the nodes that the node of a data directory knew last, for a
// Config without other Peers, and whether it was to join them. There are none in a directory that
// is new, damaged or of an older version; [Open] logs a warning if it is damaged.
func KeptPeers(dir string) (peers map[paxos.NodeID]string, join bool) { return peer.KeptPeers(dir) }
