package etcd

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/native/internal/engine/base"
)

// nodeWithCapabilities is a Node together with its optional interfaces. A field is nil if the Node
// does not implement that interface.
type nodeWithCapabilities struct {
	Node
	synodNode *nodeAdapter // a node of this module, which offers cheaper ways to do some things

	period    atomic.Pointer[period] // the current one; see availability.go
	startup   *startup               // nil unless clients wait for the node's start
	newWrites writeObservers

	authProvider    Authority
	watchSource     Follower
	lessor          Lessor
	memberAnnouncer pendingMemberAnnouncer
	storeCopier     storeCopier
	compactor       compactor
	defragmenter    defragmenter
	catchUpReporter startupCatchUpReporter
}

// compactor is a Node that frees compacted history in the background.
type compactor interface {
	AwaitCompaction(context.Context) error
}

// defragmenter is a Node that can release unused memory and disk space on request.
type defragmenter interface {
	Defragment(context.Context) error
}

// startupCatchUpReporter is a Node that knows whether it has caught up since it started.
type startupCatchUpReporter interface {
	CaughtUp() bool
}

func newNodeWithCapabilities(n Node) *nodeWithCapabilities {
	b := &nodeWithCapabilities{Node: n}
	if r, ok := n.(nodeAdapter); ok {
		b.synodNode = &r
	}
	b.authProvider, _ = n.(Authority)
	b.watchSource, _ = n.(Follower)
	b.lessor, _ = n.(Lessor)
	b.memberAnnouncer, _ = n.(pendingMemberAnnouncer)
	b.storeCopier, _ = n.(storeCopier)
	b.compactor, _ = n.(compactor)
	b.defragmenter, _ = n.(defragmenter)
	b.catchUpReporter, _ = n.(startupCatchUpReporter)
	b.beginPeriod(false)
	return b
}

// briefStatus returns the node's status, but may omit Members. It is cheap enough to call for the
// header of every response.
func (nc *nodeWithCapabilities) briefStatus() Status {
	if nc.synodNode == nil {
		return nc.Status()
	}
	s := nc.synodNode.Node.Status()
	return briefStatusFromNode(&s)
}

// scaleByElectionTimeout adapts a wait for other members to the node's election timeout; see
// base.ScaleTimeout.
func (nc *nodeWithCapabilities) scaleByElectionTimeout(wait time.Duration) time.Duration {
	if nc.synodNode == nil {
		return wait
	}
	return nc.synodNode.scaleByElectionTimeout(wait)
}

// compactionHorizon returns the revision below which the history is compacted, or may soon be.
func (nc *nodeWithCapabilities) compactionHorizon() int64 {
	switch {
	case nc.synodNode != nil:
		machine := base.LoadOf(nc.synodNode.Node).Machine
		return machine.(interface{ CompactionHorizon() int64 }).CompactionHorizon()
	case nc.watchSource != nil:
		return nc.watchSource.Stats().CompactRevision
	}
	return 0
}
