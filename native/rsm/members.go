package rsm

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodlab/synod/native/internal/engine/member"
	"github.com/synodlab/synod/native/internal/engine/request"
)

const (
	// reconfigAttemptTimeout limits one attempt at a change. A leader cannot be told that the
	// caller has given up, so a long wait consists of several attempts.
	reconfigAttemptTimeout = 10 * time.Second
	// reconfigDeadlineMargin is how long before the caller's deadline the last attempt ends. The
	// caller then learns what the change was waiting for, instead of getting an unknown outcome.
	reconfigDeadlineMargin = 1500 * time.Millisecond
	reconfigRetryPause     = 100 * time.Millisecond
)

// Add makes a node a voter. That node must be running with Config.Join. Like the other changes, Add
// may be called at any node, and returns when the change would survive a power cut.
//
// A change waits for a leader, and for the node to catch up, until shortly before the deadline of
// ctx, or for ten seconds if there is none. It then fails with [ErrNoLeader] or [ErrBusy]. A change
// that cannot succeed fails with [ErrRefused].
func (g *Group) Add(ctx context.Context, node int) error {
	return g.changeMembership(ctx, member.Add, node, "")
}

// Replace gives a voter's vote to its new disk. Call it after you have started that node with an
// empty directory. A new disk never votes before that, because it has forgotten the old one's
// promises.
func (g *Group) Replace(ctx context.Context, node int) error {
	return g.changeMembership(ctx, member.Replace, node, "")
}

// Remove takes a node out of the group. It gets no further data until it is added again. Switch it
// off only after Remove has succeeded. Remove fails with [ErrRefused] if this node knows that most
// of the remaining voters have a wrong state.
func (g *Group) Remove(ctx context.Context, node int) error {
	return g.changeMembership(ctx, member.Remove, node, "")
}

// AddWitness gives a group of two machines a third vote, under an unused node number. The witness
// at url (wss://HOST/NAME) stores recent commands but runs no machine.
func (g *Group) AddWitness(ctx context.Context, node int, url string) error {
	if err := member.CheckWitnessURL(url); err != nil {
		return classifyError(fmt.Errorf("rsm: the address of the witness: %w", err), ErrInvalid)
	}
	return g.changeMembership(ctx, member.Add, node, url)
}

func (g *Group) changeMembership(ctx context.Context, op member.Op, node int,
	witness string) error {
	id, err := checkedNodeID("the node", node)
	if err != nil {
		return classifyError(err, ErrInvalid)
	}
	timeout := g.cfg.ScaleTimeout(reconfigAttemptTimeout)
	spacing := time.Duration(0)
	if op == member.Lead {
		spacing = timeout // a transfer that fails has cost two elections
	}
	return retryReconfig(ctx, timeout, spacing, func(wait time.Duration) error {
		_, err := g.engine.Change(ctx, member.Change{Op: op, Node: id, Wait: wait}, witness)
		return err
	})
}

// retryReconfig calls attempt with the time that it may take. It repeats the call after a temporary
// refusal, for as long as the deadline of ctx allows. The calls begin at least spacing apart.
func retryReconfig(ctx context.Context, wait, spacing time.Duration,
	attempt func(time.Duration) error) error {
	deadline, patient := ctx.Deadline()
	for ctx.Err() == nil {
		began := time.Now()
		err := attempt(wait)
		if err != nil && err == ctx.Err() {
			return fmt.Errorf("%w: %w", ErrUnknownOutcome, err)
		}
		refusal, ok := errors.AsType[*request.ChangeError](err)
		if !ok || refusal.Temporary() == nil {
			return classifyError(err, ErrRefused)
		}

		pause := max(spacing-time.Since(began), 0)
		left := time.Until(deadline) - pause
		if !patient || left < reconfigDeadlineMargin+reconfigRetryPause {
			return classifiedError{err, refusal.Temporary()}
		}
		wait = min(wait, (left - reconfigDeadlineMargin).Truncate(reconfigRetryPause))
		select {
		case <-ctx.Done():
		case <-time.After(pause + reconfigRetryPause):
		}
	}
	return ctx.Err()
}
