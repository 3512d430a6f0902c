package engine

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/request"
)

// Do has a command chosen and applied, and returns the response of this node's machine. It keeps
// command, so the caller must not change it afterwards. If ctx ends first, the error is that of
// ctx, and the command may still take effect.
func (n *Node) Do(ctx context.Context, command []byte) ([]byte, error) {
	size, clients := len(command), &n.loop.clients
	if limit := n.cfg.Limits.EntryBytes; size > limit {
		return nil, fmt.Errorf("%w: %d bytes, at most %d expected", base.ErrTooLarge, size, limit)
	}
	if !clients.Admit(size) && !(n.cfg.Dialect.IsUrgent(command) && clients.AdmitUrgent(size)) {
		return nil, base.ErrBusy
	}
	call, err := request.NewCallUntil(ctx), n.awaitReady(ctx)
	if err == nil && !n.inbox.addProposal(request.NewProposal(command, call)) {
		err = base.ErrStopped
	}
	if err != nil {
		clients.Dismiss(size)
		return nil, err
	}
	n.Work()
	return call.Wait(ctx, n.cfg.Env, nil)
}

// Start is Do without a goroutine that waits. The node borrows command until it answers, and begins
// with it at the next call of Work at the latest. Start reports false, and does nothing, where Do
// would wait for the node or return an error at once.
func (n *Node) Start(command []byte, w request.Waiter) bool {
	size, clients := len(command), &n.loop.clients
	if size > n.cfg.Limits.EntryBytes || n.Obstacle() != nil || !clients.Admit(size) {
		return false
	}
	if !n.inbox.addProposal(request.NewProposal(command, w)) {
		clients.Dismiss(size)
		return false
	}
	return true
}

// Read waits until the machine has executed everything that was answered anywhere before the call.
// If read is not nil, the apply job then calls it, so it may use the machine. After an error it has
// not been called, and never will be.
func (n *Node) Read(ctx context.Context, read func()) error {
	clients, call := &n.loop.clients, request.NewCall()
	if !clients.AdmitRead() {
		return base.ErrBusy
	}
	var claimed atomic.Bool // by the job that calls read, or by the caller that gives up
	var then func()
	if read != nil {
		then = func() {
			if claimed.CompareAndSwap(false, true) {
				read()
				call.Answer(nil, nil)
			}
		}
	}
	err := n.awaitReady(ctx)
	if err == nil && !n.inbox.addRead(request.NewRead(call, then)) {
		err = base.ErrStopped
	}
	if err != nil {
		clients.DismissRead()
		return err
	}
	n.Work()
	_, err = call.Wait(ctx, n.cfg.Env, n.stopped.Done())
	if err != nil && !claimed.CompareAndSwap(false, true) {
		// read is running, and may use the caller's variables until it returns.
		_, err = call.Wait(context.Background(), n.cfg.Env, nil)
	}
	return err
}

// Confirm is Read without a function, in the manner of Start.
func (n *Node) Confirm(w request.Waiter) bool {
	clients := &n.loop.clients
	if n.Obstacle() != nil || !clients.AdmitRead() {
		return false
	}
	if !n.inbox.addRead(request.NewRead(w, nil)) {
		clients.DismissRead()
		return false
	}
	return true
}

// Work makes the node begin with what Start and Confirm were given. If the node is idle, it does so
// on the caller's goroutine, and may call any Waiter before it returns.
func (n *Node) Work() { n.inbox.work(false) }

// Obstacle returns why clients must not be answered from this node's state, or nil if they may be.
func (n *Node) Obstacle() error {
	switch {
	case n.loop.copies.Astray():
		return base.ErrAstray
	case n.loop.removals.out.Load():
		return base.ErrRemoved
	case !base.Closed(n.loop.readiness.Reached()):
		return base.ErrNotReady
	}
	return nil
}

// awaitReady waits for a new disk to catch up, for as long as a command waits for a leader.
func (n *Node) awaitReady(ctx context.Context) error {
	if err := n.Obstacle(); err != base.ErrNotReady {
		return err
	}
	err := n.Wait(ctx, n.loop.readiness.Reached(), base.LeaderWait)
	if err == base.ErrTimeout {
		return base.ErrNotReady
	}
	return err
}

// Wait is Env.Wait for callers that must also end when the node stops.
func (n *Node) Wait(ctx context.Context, ready <-chan struct{}, limit time.Duration) error {
	return n.cfg.Env.Wait(ctx, ready, n.stopped.Done(), limit)
}

// ask has the loop run f, which must see to it that the call is answered, and returns the answer.
func (n *Node) ask(ctx context.Context, f func(*request.Call)) error {
	call := request.NewCall()
	if !n.inbox.call(func() { f(call) }) {
		return base.ErrStopped
	}
	_, err := call.Wait(ctx, n.cfg.Env, n.stopped.Done())
	return err
}

// UseLevel raises the cluster's feature level, unless it is already high enough. From then on no
// older program can take part, so it is called only for a command that needs the level.
func (n *Node) UseLevel(ctx context.Context, level uint16) error {
	for n.Status().Level < level {
		err := n.ask(ctx, func(c *request.Call) { c.Answer(nil, n.loop.level.Obstacle(level)) })
		if err != nil {
			return err
		}
		// It is raised in one step, because all nodes repeat their handshakes after each, and are
		// not connected for a moment.
		if _, err := n.Do(ctx, n.cfg.Dialect.RaiseLevel(level)); err != nil {
			return err
		}
	}
	return nil
}

// HandOver makes the voter that knows most the leader in place of this node. It returns when
// another node leads and all have had time to hear of it, when ctx is done, or at once if this node
// does not lead or reaches no other voter.
func (n *Node) HandOver(ctx context.Context) {
	_ = n.ask(ctx, func(c *request.Call) { n.loop.transfers.Add(c) }) // nobody needs the reason
}

// Settle returns when all requests of this node's clients, and all commands that peers sent here,
// have their answers, or when ctx is done.
func (n *Node) Settle(ctx context.Context) {
	const pause = 2 * time.Millisecond
	l := n.loop
	for l.clients.Commands.Load() > 0 || l.clients.Reads.Load() > 0 || l.forwarded.Load() > 0 {
		if n.Wait(ctx, nil, pause) != base.ErrTimeout {
			return
		}
	}
}

// Trim releases the memory that many or large commands needed.
func (n *Node) Trim() {
	l := n.loop
	n.inbox.add(func(b *batch) bool {
		if len(b.data) == 0 {
			b.data, b.packets = nil, nil
		}
		return false
	})
	n.inbox.call(func() {
		if l.replica.IsOpen() {
			l.replica.Trim()
		}
		l.spare = new(batch)
		l.machine.Trim()
		l.storage.Journal.Trim()
	})
}

// Rewrite replaces all snapshots and all closed files of the log by one snapshot.
func (n *Node) Rewrite(ctx context.Context) error {
	return n.ask(ctx, func(c *request.Call) {
		n.loop.storage.Snapshots.Rewrite(func(err error) { c.Answer(nil, err) })
	})
}
