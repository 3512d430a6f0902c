package etcd

import (
	"context"
	"time"
)

// backend is a Node together with its optional interfaces. A field is nil if the Node does not
// implement that interface.
type backend struct {
	Node
	own *replica // a node of this module, which offers cheaper ways to do some things

	authority    Authority
	follower     Follower
	lessor       Lessor
	planner      memberPlanner
	state        stateNode
	compactor    compactor
	defragmenter defragmenter
	startup      startupReporter
}

// compactor is a Node that frees compacted history in the background.
type compactor interface {
	AwaitCompaction(context.Context) error
}

// defragmenter is a Node that can release unused memory and disk space on request.
type defragmenter interface {
	Defragment(context.Context) error
}

// startupReporter is a Node that knows whether it has caught up since it started.
type startupReporter interface {
	CaughtUp() bool
}

func newBackend(n Node) *backend {
	b := &backend{Node: n}
	if r, ok := n.(replica); ok {
		b.own = &r
	}
	b.authority, _ = n.(Authority)
	b.follower, _ = n.(Follower)
	b.lessor, _ = n.(Lessor)
	b.planner, _ = n.(memberPlanner)
	b.state, _ = n.(stateNode)
	b.compactor, _ = n.(compactor)
	b.defragmenter, _ = n.(defragmenter)
	b.startup, _ = n.(startupReporter)
	return b
}

// briefStatus returns the node's status, but may omit Members. It is cheap enough to call for the
// header of every response.
func (b *backend) briefStatus() Status {
	if b.own == nil {
		return b.Status()
	}
	s := b.own.Node.Status()
	return withoutMembers(&s)
}

// scaleTimeout adapts a wait for other members to the node's election timeout; see base.Stretch.
func (b *backend) scaleTimeout(wait time.Duration) time.Duration {
	if b.own == nil {
		return wait
	}
	return b.own.scaleTimeout(wait)
}
