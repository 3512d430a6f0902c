package etcd

import (
	"context"
	"errors"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/node"
)

// Node is a replica, as far as KV, Maintenance and Cluster need one: [FromNode] makes one of a
// node of this module, tests bring their own. Its methods are called from many goroutines.
//
// It gets no further methods, since others implement it. A service that needs more asks the Node
// for an interface of its own, as Watch for a [Follower], and is not served where there is none.
type Node interface {
	// Do has command chosen and applied, wherever the leader is, and returns the encoded
	// kv.Response, which the caller then owns. command is borrowed until Do returns. It returns
	// when ctx is done at the latest. Its errors wrap those of this package, or ctx.Err() when the
	// outcome was still open. If command grants a lease with id 0, Do should choose an id that no
	// other cluster is likely to choose; the store would choose the same ones in every cluster.
	Do(ctx context.Context, command []byte) (response []byte, err error)
	// Read answers a read-only command from a state that holds everything that was answered
	// anywhere before Read was called. Errors and ownership are those of Do, but nothing is ever
	// changed.
	Read(ctx context.Context, command []byte) (response []byte, err error)
	// ReadLocal answers a read-only command from this replica's state, however old, without
	// talking to anyone; see kv.Store.Read. The caller owns the response, command is borrowed. Its
	// errors are ErrNotReady and ErrStopped.
	ReadLocal(command []byte) (response []byte, err error)
	// Promote makes a learner vote, Remove takes a voter out, and Lead makes a voter the leader;
	// members are named by their ids. Errors are those of Do, or wrap ErrRefused or ErrNoMember.
	Promote(ctx context.Context, id uint64) error
	Remove(ctx context.Context, id uint64) error
	Lead(ctx context.Context, id uint64) error
	// Status returns the state of the replica. Each request calls it, so it must be cheap; the
	// slices in it are shared and never change.
	Status() Status
}

// Status is what a replica knows of itself and its cluster. Ids are as etcd's clients print them:
// any number but 0.
type Status struct {
	ClusterID uint64
	MemberID  uint64
	LeaderID  uint64 // 0 if none is known
	Ballot    uint64 // the round of the newest leader; shown as the raft term
	Chosen    uint64 // last slot of the chosen prefix, shown as the raft index
	Applied   uint64 // last slot applied here
	Revision  int64  // of the applied state
	Bytes     int64  // that the store takes: what Quota bounds
	InUse     int64  // of Bytes, what is no hole
	Quota     int64  // in bytes; negative for none
	Alarms    kv.Alarms
	// Astray is the set of members, as in Alarms, whose stores were found to differ from that of
	// most others. They are listed with the alarm CORRUPT, while all others go on writing.
	Astray   uint64
	Learner  bool // this member does not vote
	NotReady bool // this member has never held the cluster's state
	Members  []Member
	Errors   []string // what an operator should know, one line each
}

// Member is one replica of the cluster's configuration.
type Member struct {
	ID         uint64
	Name       string
	PeerURLs   []string
	ClientURLs []string // empty until the member has announced them
	Learner    bool
}

// The errors of a Node. A node wraps them with what happened; this package distinguishes them by
// errors.Is. All but ErrUnknownOutcome say that the command was not executed and never will be.
// Those that package node has are the same values there, and explained there.
var (
	ErrUnknownOutcome = node.ErrUnknownOutcome
	ErrNoLeader       = node.ErrNoLeader
	ErrNotReady       = node.ErrNotReady
	ErrAstray         = node.ErrAstray
	ErrTooLarge       = node.ErrTooLarge
	ErrBusy           = node.ErrBusy
	ErrBehind         = node.ErrBehind
	ErrStopped        = node.ErrStopped
	ErrOlderNode      = node.ErrOlderNode
	// ErrRefused: members and leader are as they were; the text around it says why.
	ErrRefused = errors.New("refused")
	// ErrNoMember: no member can have that id.
	ErrNoMember = errors.New("no such member")
)
