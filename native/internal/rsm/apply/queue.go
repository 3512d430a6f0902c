// Package apply executes chosen entries outside the event loop. A Queue holds the state machine's
// pending work in order: entries, snapshots to freeze or install, and read callbacks. One job at a
// time works through the queue, so the machine needs no lock and the loop never waits for it.
//
// The queue reports an entry to the replica as applied as soon as it has copied the entry. The
// replica uses that report only for flow control, which the queue does itself: see Full and
// Overdrawn.
package apply

import (
	"cmp"
	"errors"
	"io"
	"slices"
	"sync/atomic"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/internal/rsm/snapshot"
)

const (
	// entryOverhead is the memory that a queued entry takes in addition to its command.
	entryOverhead = 128
	// maxFreeSteps limits how many finished work items (steps) are kept for reuse, and maxFreeBytes
	// limits the buffer size of each.
	maxFreeSteps, maxFreeBytes = 8, 1 << 20
)

// Queue holds the pending work of the state machine. Only the event loop may use it.
type Queue struct {
	// OnExecuted is called with executed entries and their results, and must not retain the slices.
	// OnAdopted is called when a snapshot has replaced the state. Both must be set.
	OnExecuted func(first paxos.Slot, entries []paxos.Entry, results []base.Result)
	OnAdopted  func(slot paxos.Slot, summary *base.Summary)
	// OnCommands is called with the commands that the state machine itself wants to propose, such
	// as lease expiries, and with the ballot to propose them at. It must be set before Work is
	// called.
	OnCommands func(ballot paxos.Ballot, commands [][]byte)

	// Applied is the last slot that the state machine has executed. Summary describes the machine's
	// state as of the last finished background job.
	Applied paxos.Slot
	Summary base.Summary
	// MaxClientID is the highest client id in any chosen entry.
	MaxClientID uint64
	// Disk is the machine if it keeps its data on disk, and otherwise nil.
	Disk base.DiskMachine
	// Speed tells a leader how many commands the machine can keep up with.
	Speed Speed

	cfg     *base.Config
	turn    *base.Turn
	replica *recording.Replica
	machine base.Machine
	quick   base.QuickMachine // nil if any call of the machine may be slow
	level   uint16            // the highest feature level that the machine supports

	holdback  holdback
	ready     []*step // steps that the next job will run
	freeSteps []*step
	entries   int // number of entries in all unfinished steps
	bytes     int
	adopting  int

	view   base.View // the view last passed to Machine.Tick
	tickAt paxos.Time

	job     base.Job
	stopped atomic.Bool
	// The remaining fields belong to the background job while it runs.
	running    []*step
	ticking    bool
	replaying  bool // the job was started by Flush
	commands   [][]byte
	nextTickAt paxos.Time
	summary    base.Summary
	err        error

	responseBytes int     // the size of the responses so far
	postponed     []*step // steps that were left out because of maxResponseBytes
}

// A step is one unit of the queue's work: either a batch of chosen entries or a function to call.
type step struct {
	first   paxos.Slot
	entries []paxos.Entry
	data    []byte // backing memory for the entries' commands
	results []base.Result
	lsn     paxos.LSN // the log must be durable up to here before the step runs

	work     func() error // runs in the job
	done     func()       // runs in the loop afterwards, if work has succeeded
	finished bool
	quick    bool
	freezes  bool // the step takes a view of the state, and so needs a job of its own
}

// NewQueue returns an empty queue for a machine in its initial state.
func NewQueue(c base.Context, m base.Machine) *Queue {
	q := &Queue{cfg: c.Config, turn: c.Turn, replica: c.Replica, machine: m, Summary: m.Summary(),
		holdback: holdback{replica: c.Replica, isHeld: m.MustHold}, level: m.Format().Level}
	q.quick, _ = m.(base.QuickMachine)
	q.summary = q.Summary
	if d, ok := m.(base.DiskMachine); ok && d.OnDisk() {
		q.Disk = d
	}
	q.job = base.Job{Kind: base.MachineJob, Work: q.runJob, Done: q.finishJob}
	return q
}

// Drain collects the replica's output and queues the chosen entries in it. The caller handles the
// rest of the output, and must call Drain again if more is true.
func (q *Queue) Drain() (o *paxos.Output, more bool) {
	q.holdback.beforeDrain()
	o = q.replica.Drain()
	held := false
	if len(o.Chosen) > 0 {
		s := q.copyEntries(o.First, o.Chosen)
		// If the entries must wait for a log record, the replica emits that record in its next
		// output, so ask the caller to drain again.
		if held = q.holdback.holdIfNeeded(s); !held {
			q.ready = append(q.ready, s)
		}
		q.replica.Applied(o.First + paxos.Slot(len(o.Chosen)) - 1)
	}
	q.ready = q.holdback.release(q.ready, q.replica.Durable())
	return o, o.More || held
}

// copyEntries copies entries from the replica's buffers into a new step.
func (q *Queue) copyEntries(first paxos.Slot, entries []paxos.Entry) *step {
	var s *step
	if n := len(q.freeSteps); n > 0 {
		s, q.freeSteps = q.freeSteps[n-1], q.freeSteps[:n-1]
	} else {
		s = new(step)
	}
	size := 0
	for i := range entries {
		size += len(entries[i].Data)
	}
	*s = step{first: first, entries: append(s.entries[:0], entries...),
		data: slices.Grow(s.data[:0], size), results: s.results[:0], quick: q.Quick()}
	for i := range s.entries {
		e, at := &s.entries[i], len(s.data)
		s.data = append(s.data, e.Data...)
		e.Data = s.data[at:len(s.data):len(s.data)]
		s.quick = s.quick && (e.Kind != paxos.Value || q.quick.IsQuick(e.Data))
		q.MaxClientID = max(q.MaxClientID, e.Client)
	}
	q.entries, q.bytes = q.entries+len(entries), q.bytes+size
	return s
}

// Full reports whether the backlog of unexecuted entries has reached Limits.Window entries or
// Limits.WindowBytes bytes. A leader then proposes nothing more.
func (q *Queue) Full() bool {
	return q.entries >= q.cfg.Limits.Window || q.bytes >= q.cfg.Limits.WindowBytes
}

// Overloaded reports whether so much is queued that the node must not accept more entries. Peers
// send them again. The bound is generous, because a follower that stops voting may cause an
// election.
func (q *Queue) Overloaded() bool {
	l := &q.cfg.Limits
	return q.bytes+entryOverhead*q.entries > 4*(l.WindowBytes+entryOverhead*l.Window)
}

// FirstHeld returns the slot of the first unexecuted command that a restart must not undo (see
// base.Codec.MustHold), or paxos.Forever if there is none.
func (q *Queue) FirstHeld() paxos.Slot {
	if len(q.holdback.commands) == 0 {
		return paxos.Forever
	}
	return q.holdback.commands[0]
}

// Quick reports whether the machine is a base.QuickMachine.
func (q *Queue) Quick() bool { return q.quick != nil }

// Call queues work, a function that uses the state machine. After work has run, the event loop
// calls done. Neither is called if the node stops first. Set quick if work takes only microseconds.
func (q *Queue) Call(work func(), quick bool, done func()) {
	q.ready = append(q.ready, &step{quick: quick, done: done,
		work: func() error { work(); return nil }})
}

// Freeze queues a call of Machine.Freeze, and later passes the resulting snapshot to frozen. If the
// snapshot would not be newer than the slot after, Freeze does nothing and reports false.
//
// Once the machine has returned a view, frozen is called even if the node is stopping. It must
// write or release the view without waiting for the machine.
func (q *Queue) Freeze(after paxos.Slot, frozen func(*snapshot.State)) bool {
	return q.freeze(q.machine.Freeze, after, frozen)
}

func (q *Queue) freeze(view func(paxos.Slot) io.WriterTo, after paxos.Slot,
	frozen func(*snapshot.State)) bool {
	s := &snapshot.State{MaxClientID: q.MaxClientID}
	if !q.holdback.checkpoint(&s.Record) || s.Slot() <= after {
		return false
	}
	// The record's entry points into the replica's memory, which the next call of the replica may
	// overwrite, so copy it.
	entry := s.Record.Entries[0]
	entry.Data = slices.Clone(entry.Data)
	s.Record.Entries = []paxos.Entry{entry}
	q.ready = append(q.ready, &step{freezes: true, done: func() { frozen(s) },
		work: func() error { s.Frozen = view(s.Slot()); return nil }})
	return true
}

// Adopt queues the replacement of the machine's state with a snapshot. The snapshot must be
// durable, and already installed in the replica.
func (q *Queue) Adopt(s *snapshot.State) {
	// The snapshot covers all entries that were waiting for a log write, so they need not wait any
	// longer. Execute them first, because their clients are still waiting for answers.
	q.ready = q.holdback.release(q.ready, q.replica.Written())
	q.MaxClientID = max(q.MaxClientID, s.MaxClientID)
	q.adopting++
	var summary base.Summary
	q.ready = append(q.ready, &step{
		work: func() error {
			err := q.machine.Adopt(s.Slot(), &s.Image)
			summary = q.machine.Summary()
			return err
		},
		done: func() {
			q.adopting--
			q.Applied = s.Slot()
			q.OnAdopted(s.Slot(), &summary)
		},
	})
}

// Adopting reports whether the machine may still have to read a snapshot's file.
func (q *Queue) Adopting() bool { return q.adopting > 0 }

// Trim releases the buffers of the queue and of the machine.
func (q *Queue) Trim() {
	q.freeSteps = nil
	q.Call(q.machine.Trim, false, func() {})
}

// Stop makes a running job end after its current entry. No further job may be started.
func (q *Queue) Stop() { q.stopped.Store(true) }

// DueAt returns when Work must be called next.
func (q *Queue) DueAt() paxos.Time {
	if q.job.Running() {
		return paxos.Never
	}
	return q.tickAt
}

// Work starts the background job that runs the state machine, if work is queued or if it is time to
// call Machine.Tick.
func (q *Queue) Work(view base.View) {
	last := q.view
	last.Now = view.Now
	if !q.job.Running() && (len(q.ready) > 0 || view.Now >= q.tickAt || view != last) {
		q.view = view
		q.startJob(true)
	}
}

// Replay passes a record to the replica, and executes the entries that it makes chosen. Like Flush,
// it is for use before the event loop runs.
func (q *Queue) Replay(rec *paxos.Record) error {
	if err := q.replica.Replay(rec); err != nil {
		return err
	}
	for more := true; more; {
		_, more = q.Drain()
	}
	return q.Flush()
}

// Flush executes all queued work on the caller's goroutine. It is for use before the event loop
// runs.
func (q *Queue) Flush() error {
	for len(q.ready) > 0 {
		q.startJob(false)
		if err := q.turn.RunStarted(); err != nil {
			return err
		}
	}
	return q.turn.RunStarted()
}

func (q *Queue) startJob(tick bool) {
	q.running, q.ready, q.ticking = q.ready, q.running[:0], tick
	q.replaying = !tick
	// Any later call of the machine may wait until a view has been written, which begins only when
	// the job has ended. A freeze therefore runs alone, and Machine.Tick follows in a later job.
	if i := slices.IndexFunc(q.running, func(s *step) bool { return s.freezes }); i >= 0 {
		n := max(i, 1)
		q.ready = append(q.ready, q.running[n:]...)
		q.running, q.ticking, q.tickAt = slices.Delete(q.running, n, len(q.running)), false, 0
	}
	q.job.Quick = q.Quick() &&
		!slices.ContainsFunc(q.running, func(s *step) bool { return !s.quick })
	q.Speed.begin(q.turn.Now, countCommands(q.running))
	q.turn.Start(&q.job)
}

// runJob runs in the background, and executes the work items in q.running.
func (q *Queue) runJob() {
	for i, s := range q.running {
		if q.stopped.Load() {
			q.err = q.commitSteps(q.running[:i])
			return
		}
		// Consecutive steps with entries form one batch, which ends before any other work.
		if s.work == nil {
			if q.err = q.execute(s); q.err != nil {
				q.err = cmp.Or(q.commitSteps(q.running[:i+1]), q.err)
			}
		} else if q.err = q.commitSteps(q.running[:i]); q.err == nil {
			q.err = s.work()
		}
		if q.err != nil {
			return
		}
		if s.finished = true; s.freezes {
			return
		}
		if q.responseBytes >= maxResponseBytes {
			q.postponeAfter(s)
			break
		}
	}
	if !q.replaying {
		q.err = q.commitSteps(q.running)
	}
	if q.ticking {
		q.commands, q.nextTickAt = q.machine.Tick(q.view)
	}
	q.summary = q.machine.Summary()
}

// execute applies the entries of a step. It stops with an error at an entry that raises the feature
// level beyond what this program supports.
func (q *Queue) execute(s *step) error {
	q.machine.BeginBatch()
	defer q.machine.EndBatch()
	for i := 0; i < len(s.entries) && !q.stopped.Load(); i++ {
		e := &s.entries[i]
		// The lowest four bits of a client ID are the number of the node that needs the response.
		r := q.machine.Apply(s.first+paxos.Slot(i), e, paxos.NodeID(e.Client&15) == q.cfg.Node)
		if r.Level > q.level {
			return q.cfg.CheckLevel(r.Level, "the log")
		}
		s.results = append(s.results, r)
		if q.responseBytes += len(r.Response); q.responseBytes >= maxResponseBytes {
			break
		}
	}
	return nil
}

// finishJob runs in the event loop after work has returned, and handles its results.
func (q *Queue) finishJob() error {
	q.Speed.end(q.turn.Now, countCommands(q.running))
	for _, s := range q.running {
		if s.work == nil {
			q.onStepExecuted(s)
		} else if s.finished {
			s.done()
		}
	}
	q.requeuePostponed()
	clear(q.running)
	if q.stopped.Load() && errors.Is(q.err, base.ErrStopped) {
		return nil // the shutdown has interrupted the reading of a snapshot
	}
	if q.err != nil || q.stopped.Load() {
		return q.err
	}
	q.Summary = q.summary
	for h := &q.holdback; len(h.commands) > 0 && h.commands[0] <= q.Applied; {
		h.commands = h.commands[1:]
	}
	if q.ticking {
		q.tickAt = min(q.nextTickAt, q.view.Now+base.StatusPeriod)
		q.OnCommands(q.view.Ballot, q.commands)
	}
	return nil
}

func (q *Queue) onStepExecuted(s *step) {
	if n := len(s.results); n > 0 {
		q.Applied = s.first + paxos.Slot(n) - 1
		q.OnExecuted(s.first, s.entries[:n], s.results)
	}
	q.entries, q.bytes = q.entries-len(s.entries), q.bytes-len(s.data)
	if len(q.freeSteps) < maxFreeSteps && cap(s.data) <= maxFreeBytes {
		clear(s.results)
		q.freeSteps = append(q.freeSteps, s)
	}
}
