package engine

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/request"
)

// errReplacedMeanwhile replaces the result of a request that was in flight when a take-over stopped
// this node.
var errReplacedMeanwhile = fmt.Errorf("%w: %w", base.ErrUnknownOutcome, base.ErrRival)

// Do proposes a command, waits until it is applied, and returns the response of this node's
// machine. The caller may modify command only after Do has succeeded. If ctx ends first, Do
// returns the error of ctx, and the command may still take effect.
func (n *Node) Do(ctx context.Context, command []byte) ([]byte, error) {
	return n.do(ctx, command, n.awaitReady)
}

// do is like Do, but calls await to find out whether the node may take the command.
func (n *Node) do(ctx context.Context, command []byte,
	await func(context.Context) error) ([]byte, error) {
	size := len(command)
	clients := &n.loop.clients
	if limit := n.cfg.Limits.EntryBytes; size > limit {
		return nil, fmt.Errorf("%w: it has %d bytes, and the limit is %d", base.ErrTooLarge, size,
			limit)
	}
	clients.Commands.Add(1)
	call := clients.NewCall(ctx)
	err := await(ctx)
	if err == nil && !n.inbox.addProposal(request.NewProposal(command, call)) {
		err = base.ErrStopped
	}
	if err != nil {
		clients.Commands.Add(-1)
		return nil, err
	}
	n.Work()
	response, err := call.Wait(ctx, n.cfg.Env, nil)
	if err == nil {
		clients.Recycle(call)
	}
	return response, err
}

// Start is the asynchronous form of Do: it passes the result to w. The command must not be modified
// until then. Processing begins no later than the next call of Work. If Do would fail immediately
// or wait for the node to become ready, Start does nothing and reports false.
func (n *Node) Start(command []byte, w request.Waiter) bool {
	size := len(command)
	clients := &n.loop.clients
	if size > n.cfg.Limits.EntryBytes || n.CheckServing() != nil {
		return false
	}
	clients.Commands.Add(1)
	if !n.inbox.addProposal(request.NewProposal(command, w)) {
		clients.Commands.Add(-1)
		return false
	}
	return true
}

// Read waits until the state machine has executed every command that any node answered before the
// call. It then calls read, unless that is nil. No command is executed while read runs, so read may
// access the machine. If Read returns an error, read has not been called and never will be.
func (n *Node) Read(ctx context.Context, read func()) error {
	return n.read(ctx, read, n.awaitReady, func(call *request.Call, then func()) bool {
		if base.IsProbe(ctx) {
			return n.inbox.addRead(request.NewProbe(call, then))
		}
		return n.inbox.addRead(request.NewRead(call, then))
	})
}

// ReadStale is like Read, but asks no other node, so the machine may lack any number of commands.
// The function read must not be nil. A user's machine may be read even if its state is wrong.
func (n *Node) ReadStale(ctx context.Context, read func()) error {
	l := n.loop
	await := n.awaitReady
	if _, ok := l.stateMachine.(base.UserMachine); ok {
		await = n.awaitAvailable
	}
	return n.read(ctx, read, await, func(_ *request.Call, then func()) bool {
		return n.inbox.queueCall(func() { l.applyQueue.Call(then, false, l.clients.ReleaseRead) })
	})
}

// read admits a read, passes it to the event loop with submit, and waits for it.
func (n *Node) read(ctx context.Context, read func(), await func(context.Context) error,
	submit func(call *request.Call, then func()) bool) error {
	clients, call := &n.loop.clients, request.NewCallUntil(ctx)
	if !clients.AdmitRead() {
		n.loop.counters.Refusals.Add(n.cfg.Now(), base.RefusedRead, base.SenderOf(ctx), 1)
		return base.ErrBusy
	}

	// claimed is set either by the goroutine that calls read or by a caller that gives up,
	// whichever comes first.
	var claimed atomic.Bool
	var then func()
	if read != nil {
		then = func() {
			switch {
			case !claimed.CompareAndSwap(false, true):
			case n.loop.succession.Replaced(): // the node has learned that while it was catching up
				call.Answer(nil, base.ErrRival)
			default:
				read()
				call.Answer(nil, nil)
			}
		}
	}

	err := await(ctx)
	if err == nil && !submit(call, then) {
		err = base.ErrStopped
	}
	if err != nil {
		clients.ReleaseRead()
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

// Confirm is the asynchronous form of Read, without a read function. It works like Start.
func (n *Node) Confirm(w request.Waiter) bool {
	clients := &n.loop.clients
	if n.CheckServing() != nil || !clients.AdmitRead() {
		return false
	}
	if !n.inbox.addRead(request.NewRead(w, nil)) {
		clients.ReleaseRead()
		return false
	}
	return true
}

// Work begins processing the requests passed to Start and Confirm. If the node is idle, the work
// happens on the caller's goroutine, and any Waiter may be called before Work returns.
func (n *Node) Work() { n.inbox.runEventLoopOnCaller(false) }

// CheckServing returns the reason why this node must not serve clients, or nil if it may.
func (n *Node) CheckServing() error {
	if err := n.CheckState(); err != nil {
		return err
	}
	return n.CheckAvailable()
}

// CheckState returns an error if this node knows that its state is wrong.
func (n *Node) CheckState() error { return n.loop.hashChecker.CheckState() }

// SoundPeers returns the connected voters that can serve in place of this node, while its state is
// wrong.
func (n *Node) SoundPeers() paxos.NodeSet { return n.loop.hashChecker.SoundPeers() }

// CheckAvailable is like CheckServing, but does not ask whether the state is right.
func (n *Node) CheckAvailable() error {
	switch {
	case n.loop.memberRemovals.selfRemoved():
		return base.ErrRemoved
	case !base.Closed(n.loop.readiness.Reached()):
		return base.ErrNotReady
	case n.loop.stoppedByRival(): // last, because it implies that the state is worth a backup
		return base.ErrRival
	}
	return nil
}

// awaitReady waits up to LeaderWait for a node with a new disk to catch up.
func (n *Node) awaitReady(ctx context.Context) error {
	if err := n.CheckServing(); err != base.ErrNotReady {
		return err
	}
	return cmp.Or(n.awaitAvailable(ctx), n.CheckState())
}

// awaitAvailable is like awaitReady, but does not ask whether the state is right.
func (n *Node) awaitAvailable(ctx context.Context) error {
	if err := n.CheckAvailable(); err != base.ErrNotReady {
		return err
	}
	err := n.Wait(ctx, n.loop.readiness.Reached(), n.cfg.LeaderWait())
	if err == base.ErrTimeout {
		return base.ErrNotReady
	}
	return cmp.Or(err, n.CheckAvailable())
}

// Wait is like Env.Wait, but also returns if the node stops.
func (n *Node) Wait(ctx context.Context, ready <-chan struct{}, limit time.Duration) error {
	return n.cfg.Env.Wait(ctx, ready, n.stopped.Done(), limit)
}

// callInLoop runs f in the event loop and waits for the call to be answered. f must make sure that
// the call is answered eventually.
func (n *Node) callInLoop(ctx context.Context, f func(*request.Call)) error {
	call := request.NewCall()
	if !n.inbox.queueCall(func() { f(call) }) {
		return base.ErrStopped
	}
	_, err := call.Wait(ctx, n.cfg.Env, n.stopped.Done())
	return err
}

// UseLevel raises the cluster's feature level, unless it is already high enough. Older versions can
// no longer take part afterwards, so call it only for a command that needs the level.
func (n *Node) UseLevel(ctx context.Context, level uint16) error {
	for n.Status().Level < level {
		err := n.callInLoop(ctx, func(c *request.Call) {
			l := n.loop
			c.Answer(nil, cmp.Or(l.featureLevel.CheckUsable(level), l.hashChecker.CheckRise()))
		})
		if err != nil {
			return err
		}
		if _, err := n.Do(ctx, n.cfg.Codec.LevelCommand(level)); err != nil {
			return err
		}
	}
	return nil
}

// HandOver transfers leadership to the most suitable voter. It returns when another node is the
// leader and all nodes have had time to learn that, or when ctx is done. It returns immediately if
// this node is not the leader or reaches no other voter.
func (n *Node) HandOver(ctx context.Context) {
	_ = n.callInLoop(ctx, func(c *request.Call) { // best effort
		l := n.loop
		l.leaderPolicy.Leave(l.currentTurn.Now)
		l.reportStatusAt = 0
		l.leaderTransfers.Add(c)
	})
}

// AwaitIdle returns when all requests of this node's clients and all commands forwarded by peers
// have been answered, or when ctx is done.
func (n *Node) AwaitIdle(ctx context.Context) {
	const pause = 2 * time.Millisecond
	l := n.loop
	for l.clients.Commands.Load() > 0 || l.clients.Reads.Load() > 0 ||
		l.numCommandsFromPeers.Load() > 0 {
		if n.Wait(ctx, nil, pause) != base.ErrTimeout {
			return
		}
	}
}

// Trim releases buffers that have grown because of many or large commands.
func (n *Node) Trim() {
	l := n.loop
	n.inbox.add(func(b *inputBatch) bool {
		if len(b.frameData) == 0 {
			b.frameData = nil
			b.frames = nil
		}
		return false
	})
	n.inbox.queueCall(func() {
		if l.core.IsOpen() {
			l.core.Trim()
		}
		l.spareBatch = new(inputBatch)
		l.applyQueue.Trim()
		l.storage.Journal.Trim()
	})
}

// Rewrite replaces all snapshots and all closed log segments with one new snapshot.
func (n *Node) Rewrite(ctx context.Context) error {
	return n.callInLoop(ctx, func(c *request.Call) {
		if n.loop.hashChecker.RollbackNeedsLog() {
			c.Answer(nil, n.CheckState())
			return
		}
		n.loop.storage.Snapshots.Rewrite(func(err error) { c.Answer(nil, err) })
	})
}

// Snapshot is like Rewrite, but fails if the node is not ready or has no space for a new snapshot.
func (n *Node) Snapshot(ctx context.Context) error {
	if err := n.awaitReady(ctx); err != nil {
		return err
	}
	applied := n.Status().Applied
	err := n.Rewrite(ctx)
	if err == nil && n.loop.storage.Files.Inventory().Newest < applied {
		err = fmt.Errorf("the snapshot could not be written: %w", disk.ErrNoRoom)
	}
	return err
}
