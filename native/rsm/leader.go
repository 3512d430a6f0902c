package rsm

import (
	"context"
	"fmt"
	"time"

	"github.com/synodlab/synod/native/internal/engine/member"
)

// WhileLeader calls task each time this node becomes the leader. It blocks until ctx ends or the
// node stops, and returns that reason once task has returned. Call it on every node, in a goroutine
// of its own, to keep a background task running on one of them.
//
// When task begins, this node's machine has applied every command that returned under an earlier
// leader. The task's context is canceled when this node learns that it no longer leads, or begins
// to close. Calls of task never overlap. If task returns an error while this node still leads, the
// error is logged and task is called again after one election timeout. If it returns nil, it is
// next called when this node is elected again.
//
// Leadership is not a lock. A node that was paused or cut off may still run its task after the next
// leader's has begun, and [Group.Do] accepts its commands too. Let Apply decide whether a command
// is still valid, and protect outside resources with a fencing token, such as a command's slot.
func (g *Group) WhileLeader(ctx context.Context, task func(ctx context.Context) error) error {
	if task == nil {
		return fmt.Errorf("%w: the task is nil", ErrInvalid)
	}
	for ctx.Err() == nil {
		if g.closingCtx.Err() != nil {
			return ErrStopped
		}
		g.runUntilLeaderChange(ctx, task)
	}
	return ctx.Err()
}

// runUntilLeaderChange waits until this node gains or loses the leadership, and runs task meanwhile
// if it leads.
func (g *Group) runUntilLeaderChange(ctx context.Context, task func(context.Context) error) {
	leads, changed := g.engine.Leads()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		defer cancel()
		select {
		case <-changed:
		case <-g.closingCtx.Done():
		case <-ctx.Done():
		}
	}()

	for leads && ctx.Err() == nil {
		// A new leader may not have applied the commands of its predecessors yet.
		err := g.engine.Read(ctx, nil)
		if err == nil && ctx.Err() == nil {
			err = task(ctx)
		}
		if err == nil || ctx.Err() != nil {
			break
		}

		g.cfg.Logger.Warn("the leader's task failed and will be restarted", "err", err)
		select {
		case <-ctx.Done():
		case <-time.After(g.cfg.Election):
		}
	}

	<-ctx.Done()
}

// TransferLeadership makes a voter the leader, and returns when it leads. It may be called at any
// node, and waits as [Group.Add] does. If other nodes win two elections in a row, it fails with
// [ErrBusy], or tries again ten seconds later if ctx has a deadline that allows for that.
func (g *Group) TransferLeadership(ctx context.Context, node int) error {
	return g.changeMembership(ctx, member.Lead, node, "")
}
