package sim

import (
	"context"
	"fmt"
	"iter"
	"runtime/debug"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/memfs"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/engine"
)

// A Machine is a simulated host with a node ID and a disk. It outlives the processes that run on
// it.
type Machine struct {
	ID paxos.NodeID

	disk     *memfs.Disk
	process  *Process // nil while the machine is down
	startAt  time.Duration
	join     bool // a new data directory joins the cluster instead of bootstrapping it
	retired  bool // the node was removed and is permanently switched off
	removals int  // the number of removal requests for this node that were not refused
	wiped    bool // the disk is new and has not yet replaced the old one as a voter
	votes    bool // the node was a voter when it last served
	absent   bool // the node stays down for as long as the others must serve without it

	listsNoPeers bool           // the node's list of peers has only the node itself
	onStart      func(*Process) // if not nil, is called before a process opens the disk

	journal    journal
	diskCopies []*memfs.Disk // earlier copies of the disk, oldest first
	torn       bool          // a power cut has torn a write since the node last started
	restored   bool          // the disk is an earlier copy, so the node may have forgotten anything
	damaged    bool          // the disk has been damaged at some time
	loss       *loss         // nil unless the disk may have damage that is not repaired
	refusal    error         // why the node last refused to run with a damaged disk
	repairedAt time.Duration // when the last repair ended

	stalledUntil, slowUntil time.Duration
	events                  []byte // the node's trace events, one JSON object per line
}

func (m *Machine) address() string { return fmt.Sprintf("node%d.test:2380", m.ID) }

// A Process is one execution of a node, from its start until it stops or is killed. It implements
// base.Env.
type Process struct {
	// Node is the node that Service.Open created, and Engine is the engine inside that node.
	Node   any
	Engine *engine.Node

	w        *World
	machine  *Machine
	files    *memfs.FS
	network  *network
	observer *observer

	startedAt      time.Duration
	dead, paused   bool
	repairing      bool
	stopping       bool     // a clean shutdown is in progress
	deferredEvents []func() // events that became due while the process was paused
	tasks          []*task  // the coroutines that have not finished
	current        *task
	stallsAfter    paxos.Era // see stallAtSwitch; 0 if no stall is planned

	diskWork, machineWork time.Duration // the time that the next job of each kind must spend
}

// ID returns the node ID.
func (p *Process) ID() paxos.NodeID { return p.machine.ID }

// Serves reports whether the process accepts requests. A paused process counts as accepting them.
func (p *Process) Serves() bool { return !p.dead && !p.stopping }

// Now implements base.Env.
func (p *Process) Now() time.Time { return epoch.Add(p.w.now) }

// Random implements base.Env.
func (p *Process) Random() uint64 { return p.w.Random.Uint64() }

// Inline implements base.Env. It returns false, so that every background job is a separate
// simulated event, and other events can run before it.
func (p *Process) Inline() bool { return false }

// Close implements base.Env.
func (p *Process) Close() {}

// Run implements base.Env.
func (p *Process) Run(kind base.JobKind, f func()) {
	w, m := p.w, p.machine
	delay := w.Between(2*time.Microsecond, 60*time.Microsecond)
	switch kind {
	case base.DiskJob:
		p.stallIfSwitched()
		if p.diskWork > 0 {
			m.stalledUntil, p.diskWork = max(m.stalledUntil, w.now)+p.diskWork, 0
		}
		delay = max(m.stalledUntil-w.now, 0) + w.Between(w.Plan.DiskTime/4, w.Plan.DiskTime)
	case base.MachineJob:
		delay += max(m.slowUntil-w.now, 0) + p.machineWork
		p.machineWork = 0
	}
	if !w.Plan.noJitter && w.Chance(200) { // simulate a goroutine that the scheduler delays
		delay += w.Between(0, 20*time.Millisecond)
	}
	w.schedule(p, delay, f)
}

// chargeWorkTime adds up the time that the disk and the state machine need for the replica's
// output.
func (p *Process) chargeWorkTime(out *paxos.Output) {
	plan := &p.w.Plan
	for i := 0; i < len(out.Write) && plan.DiskRate > 0; i++ {
		for _, e := range out.Write[i].Entries {
			p.diskWork += time.Duration(len(e.Data)) * time.Second / time.Duration(plan.DiskRate)
		}
	}
	for i := range out.Chosen {
		if out.Chosen[i].Kind == paxos.Value {
			p.machineWork += plan.ApplyTime
		}
	}
}

// AfterFunc implements base.Env.
func (p *Process) AfterFunc(d time.Duration, f func()) base.Timer {
	t := &timer{p: p, f: f}
	t.Reset(d)
	return t
}

// timer implements base.Timer. The engine's loop resets its timer in most iterations, so the timer
// reuses an already scheduled event where possible.
type timer struct {
	p       *Process
	f       func()
	set     bool
	at      time.Duration // when the timer is due
	eventAt time.Duration // the time of its earliest scheduled event; 0 if there is none
}

func (t *timer) Reset(d time.Duration) bool {
	w, wasSet := t.p.w, t.set
	t.set, t.at = true, w.now+max(d, time.Microsecond)
	if at := t.at; t.eventAt == 0 || at < t.eventAt {
		t.eventAt = at
		w.schedule(t.p, at-w.now, func() { t.onEvent(at) })
	}
	return wasSet
}

func (t *timer) onEvent(at time.Duration) {
	if at != t.eventAt {
		return
	}
	t.eventAt = 0
	if left := t.at - t.p.w.now; t.set && left > 0 {
		t.Reset(left)
	} else if t.Stop() {
		t.f()
	}
}

func (t *timer) Stop() (wasSet bool) {
	wasSet, t.set = t.set, false
	return wasSet
}

// WithTimeout implements base.Env.
func (p *Process) WithTimeout(ctx context.Context, d time.Duration) (context.Context,
	context.CancelFunc) {
	inner, cancel := context.WithCancelCause(ctx)
	p.w.schedule(p, d, func() { cancel(context.DeadlineExceeded) })
	return timeoutContext{inner, p.Now().Add(d)}, func() { cancel(nil) }
}

// timeoutContext reports its cause as its error, so that it can end with DeadlineExceeded.
type timeoutContext struct {
	context.Context
	deadline time.Time
}

func (c timeoutContext) Deadline() (time.Time, bool) { return c.deadline, true }

func (c timeoutContext) Err() error {
	if c.Context.Err() == nil {
		return nil
	}
	return context.Cause(c.Context)
}

// A task is a coroutine that runs blocking code.
type task struct {
	resume func() (struct{}, bool)
	cancel func()
	yield  func(struct{}) bool

	ready, stopped, done <-chan struct{}
	until                time.Duration // 0 for no limit
}

// killedPanic is the panic value that unwinds a coroutine whose process has died.
type killedPanic struct{}

// Go implements base.Env. If the process dies, the task's deferred calls run.
func (p *Process) Go(f func()) {
	t := new(task)
	t.resume, t.cancel = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if r := recover(); r != nil && r != (killedPanic{}) {
				p.w.Fail("panic", "%v\n%s", r, debug.Stack())
			}
		}()
		t.yield = yield
		f()
	})
	t.until = p.w.now + time.Microsecond
	p.tasks = append(p.tasks, t)
	p.w.schedule(p, time.Microsecond, func() {})
}

// Wait implements base.Env.
func (p *Process) Wait(ctx context.Context, ready, stopped <-chan struct{},
	limit time.Duration) error {
	t := p.current
	if t == nil {
		panic("sim: code outside a task waits; the loop and its jobs must not")
	}
	t.ready, t.stopped, t.done, t.until = ready, stopped, ctx.Done(), 0
	if limit != 0 {
		t.until = p.w.now + limit
		p.w.schedule(p, limit, func() {})
	}
	if !t.canResume(p.w.now) && !t.yield(struct{}{}) {
		panic(killedPanic{})
	}
	switch {
	case base.Closed(ready):
		return nil
	case base.Closed(stopped):
		return base.ErrStopped
	case ctx.Err() != nil:
		return ctx.Err()
	}
	return base.ErrTimeout
}

// Sleep blocks the current task for d of virtual time.
func (p *Process) Sleep(d time.Duration) { _ = p.Wait(context.Background(), nil, nil, d) }

func (t *task) canResume(now time.Duration) bool {
	// Check the length first, because Closed would receive a buffered value before Wait can.
	return len(t.ready) > 0 || base.Closed(t.ready) || base.Closed(t.stopped) ||
		base.Closed(t.done) || t.until != 0 && now >= t.until
}

// resumeTasks runs the runnable tasks until all remaining tasks are blocked.
func (p *Process) resumeTasks() {
	for i := 0; i < len(p.tasks) && !p.dead && !p.w.ended; i++ {
		t := p.tasks[i]
		if !t.canResume(p.w.now) {
			continue
		}
		p.current = t
		if _, waits := t.resume(); !waits {
			p.tasks = slices.DeleteFunc(p.tasks, func(other *task) bool { return other == t })
		}
		p.current, i = nil, -1 // start over, since t may have unblocked an earlier task
	}
}

// unwind terminates all tasks, which runs their deferred calls.
func (p *Process) unwind() {
	for len(p.tasks) > 0 {
		t := p.tasks[0]
		p.tasks = p.tasks[1:]
		t.cancel()
	}
}

// Call runs f as a coroutine of p, and then calls done outside any simulated process. It calls done
// even if p dies before f starts or finishes.
func (p *Process) Call(f func(), done func()) {
	p.Go(f)
	t := p.tasks[len(p.tasks)-1]
	resume, cancel := t.resume, t.cancel
	t.resume = func() (struct{}, bool) {
		_, waits := resume()
		if !waits {
			p.w.After(0, done)
		}
		return struct{}{}, waits
	}
	t.cancel = func() {
		cancel()
		p.w.After(0, done)
	}
}
