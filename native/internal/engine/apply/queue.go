// Package apply executes chosen entries outside the event loop. A Queue holds the state machine's
// pending work in order: entries, snapshots to freeze or install, and read callbacks. One job at a
// time works through the queue, so the machine needs no lock and the loop never waits for it.
//
// The queue reports an entry to the core as applied as soon as it has copied the entry. The
// core uses that report only for flow control, which the queue does itself: see Full and
// Overloaded.
package apply

import (
	"cmp"
	"errors"
	"io"
	"slices"
	"sync/atomic"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/bufpool"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/internal/engine/snapshot"
)

const (
	// entryOverheadBytes is the memory that a queued entry takes in addition to its command.
	entryOverheadBytes = 128
	// maxPooledTasks limits how many finished tasks are kept for reuse, and
	// maxPooledTaskBytes limits the buffer size of each.
	maxPooledTasks, maxPooledTaskBytes = 8, 1 << 20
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

	cfg             *base.Config
	loopTurn        *base.Turn
	core            *recording.Core
	machine         base.Machine
	quickMachine    base.QuickMachine // nil if any call of the machine may be slow
	maxFeatureLevel uint16            // the highest feature level that the machine supports

	durabilityGate  logSyncWaitQueue
	readyTasks      []*applyTask // tasks that the next job will run
	taskPool        []*applyTask
	pendingEntries  int // number of entries in all unfinished tasks
	pendingBytes    int
	pendingRestores int

	clusterView   base.View // the view last passed to Machine.Tick
	machineTickAt paxos.Time

	applyJob base.Job
	stopped  atomic.Bool
	// firstOwnClient is the first client ID of this process, or 0 if it has none yet.
	firstOwnClient atomic.Uint64
	// The remaining fields belong to the background job while it runs.
	runningTasks      []*applyTask
	shouldTickMachine bool
	replaying         bool // the job was started by Flush
	commandsToPropose [][]byte
	requestedTickAt   paxos.Time
	machineSummary    base.Summary
	err               error

	responseBytes  int          // the size of the responses so far
	postponedTasks []*applyTask // tasks that were left out because of maxResponseBytesPerJob
}

// An applyTask is one unit of the queue's work: either a batch of chosen entries or a function to
// call.
type applyTask struct {
	firstSlot   paxos.Slot
	entries     []paxos.Entry
	commandBuf  []byte // holds the small commands; each large one has a buffer from bufpool
	results     []base.Result
	requiredLSN paxos.LSN // the log must be durable up to here before the task runs

	run           func() error // runs in the job
	onDone        func()       // runs in the loop afterwards, if run has succeeded
	finished      bool
	mayRunInline  bool
	takesSnapshot bool // the task takes a view of the state, and so needs a job of its own
}

// NewQueue returns an empty queue for a machine in its initial state.
func NewQueue(c base.Context, m base.Machine) *Queue {
	q := &Queue{
		cfg:             c.Config,
		loopTurn:        c.Turn,
		core:            c.Core,
		machine:         m,
		Summary:         m.Summary(),
		maxFeatureLevel: m.Format().Level,
		durabilityGate:  logSyncWaitQueue{core: c.Core, commandNeedsSync: m.MustHold},
	}
	q.quickMachine, _ = m.(base.QuickMachine)
	q.machineSummary = q.Summary
	if d, ok := m.(base.DiskMachine); ok && d.OnDisk() {
		q.Disk = d
	}
	q.applyJob = base.Job{Kind: base.MachineJob, Work: q.runTasks, Done: q.onTasksDone}
	return q
}

// Drain collects the core's output and queues the chosen entries in it. The caller handles the
// rest of the output, and must call Drain again if more is true.
func (q *Queue) Drain() (o *paxos.Output, more bool) {
	q.durabilityGate.saveSnapshotMeta()
	o = q.core.Drain()
	held := false
	if len(o.Chosen) > 0 {
		s := q.copyEntries(o.First, o.Chosen)
		// If the entries must wait for a log record, the core emits that record in its next
		// output, so ask the caller to drain again.
		held = q.durabilityGate.holdUntilDurable(s)
		if !held {
			q.readyTasks = append(q.readyTasks, s)
		}
		q.core.Applied(o.First + paxos.Slot(len(o.Chosen)) - 1)
	}
	q.readyTasks = q.durabilityGate.releaseTasksUpToLSN(q.readyTasks, q.core.Durable())
	return o, o.More || held
}

// copyEntries copies entries from the core's buffers into a new task.
func (q *Queue) copyEntries(first paxos.Slot, entries []paxos.Entry) *applyTask {
	var s *applyTask
	if n := len(q.taskPool); n > 0 {
		s = q.taskPool[n-1]
		q.taskPool = q.taskPool[:n-1]
	} else {
		s = new(applyTask)
	}

	smallBytes := 0
	for i := range entries {
		if n := len(entries[i].Data); n < bufpool.MinBytes {
			smallBytes += n
		}
	}
	*s = applyTask{
		firstSlot:    first,
		entries:      append(s.entries[:0], entries...),
		commandBuf:   slices.Grow(s.commandBuf[:0], smallBytes),
		results:      s.results[:0],
		mayRunInline: q.Quick(),
	}

	for i := range s.entries {
		e := &s.entries[i]
		at := len(s.commandBuf)
		if len(e.Data) >= bufpool.MinBytes {
			e.Data = bufpool.Append(nil, e.Data)
		} else {
			s.commandBuf = append(s.commandBuf, e.Data...)
			e.Data = s.commandBuf[at:len(s.commandBuf):len(s.commandBuf)]
		}
		q.pendingBytes += len(e.Data)
		s.mayRunInline = s.mayRunInline && (e.Kind != paxos.Value || q.quickMachine.IsQuick(e.Data))
		q.MaxClientID = max(q.MaxClientID, e.Client)
	}

	q.pendingEntries += len(entries)
	return s
}

// NoteOwnClient records a client ID that this process uses for its commands.
func (q *Queue) NoteOwnClient(id uint64) { q.firstOwnClient.CompareAndSwap(0, id) }

// isOwnClient reports whether this process may be waiting for the responses to a client's commands.
// The lowest four bits of a client ID are its node number, and a node's IDs keep rising. A replay
// therefore builds no response for a client of an earlier process.
func (q *Queue) isOwnClient(id uint64) bool {
	first := q.firstOwnClient.Load()
	return first != 0 && id >= first && paxos.NodeID(id&15) == q.cfg.Node
}

// Full reports whether the backlog of unexecuted entries has reached Limits.Window entries or
// Limits.WindowBytes bytes. A leader then proposes nothing more.
func (q *Queue) Full() bool {
	return q.pendingEntries >= q.cfg.Limits.Window || q.pendingBytes >= q.cfg.Limits.WindowBytes
}

// Overloaded reports whether so much is queued that the node must not accept more entries. Peers
// send them again. The bound is generous, because a follower that stops voting may cause an
// election.
func (q *Queue) Overloaded() bool {
	l := &q.cfg.Limits
	return q.pendingBytes+entryOverheadBytes*q.pendingEntries >
		4*(l.WindowBytes+entryOverheadBytes*l.Window)
}

// FirstHeld returns the slot of the first unexecuted command that a restart must not undo (see
// base.Codec.MustHold), or paxos.Forever if there is none.
func (q *Queue) FirstHeld() paxos.Slot {
	if len(q.durabilityGate.heldCommandSlots) == 0 {
		return paxos.Forever
	}
	return q.durabilityGate.heldCommandSlots[0]
}

// Quick reports whether the machine is a base.QuickMachine.
func (q *Queue) Quick() bool { return q.quickMachine != nil }

// Call queues work, a function that uses the state machine. After work has run, the event loop
// calls done. Neither is called if the node stops first. Set quick if work takes only microseconds.
func (q *Queue) Call(work func(), quick bool, done func()) {
	q.readyTasks = append(q.readyTasks, &applyTask{
		mayRunInline: quick,
		onDone:       done,
		run:          func() error { work(); return nil },
	})
}

// Freeze queues a call of Machine.Freeze, and later passes the resulting snapshot to frozen. If the
// snapshot would not be newer than the slot after, Freeze does nothing and reports false.
//
// Once the machine has returned a view, frozen is called even if the node is stopping. It must
// write or release the view without waiting for the machine.
func (q *Queue) Freeze(after paxos.Slot, frozen func(*snapshot.State)) bool {
	return q.FreezeWith(q.machine.Freeze, after, frozen)
}

// FreezeWith is like Freeze, but calls view in place of Machine.Freeze.
func (q *Queue) FreezeWith(view func(paxos.Slot) io.WriterTo, after paxos.Slot,
	frozen func(*snapshot.State)) bool {
	s := &snapshot.State{MaxClientID: q.MaxClientID}
	if !q.durabilityGate.fillSnapshotMeta(&s.Record) || s.Slot() <= after {
		return false
	}
	// The record's entry points into the core's memory, which the next call of the core may
	// overwrite, so copy it.
	entry := s.Record.Entries[0]
	entry.Data = slices.Clone(entry.Data)
	s.Record.Entries = []paxos.Entry{entry}
	s.SetCluster(q.core.Cluster())
	if m, ok := q.machine.(base.UserMachine); ok && m.MustRoundTrip() {
		s.SetMustRoundTrip()
	}
	q.readyTasks = append(q.readyTasks,
		&applyTask{
			takesSnapshot: true,
			onDone:        func() { frozen(s) },
			run:           func() error { s.Frozen = view(s.Slot()); return nil },
		})
	return true
}

// Adopt queues the replacement of the machine's state with a snapshot. The snapshot must be
// durable, and already installed in the core.
func (q *Queue) Adopt(s *snapshot.State) {
	// The snapshot covers all entries that were waiting for a log write, so they need not wait any
	// longer. Execute them first, because their clients are still waiting for answers.
	q.readyTasks = q.durabilityGate.releaseTasksUpToLSN(q.readyTasks, q.core.Written())
	q.MaxClientID = max(q.MaxClientID, s.MaxClientID)
	q.pendingRestores++
	var summary base.Summary
	q.readyTasks = append(q.readyTasks, &applyTask{
		run: func() error {
			err := q.machine.Adopt(s.Slot(), &s.Image)
			summary = q.machine.Summary()
			return err
		},
		onDone: func() {
			q.pendingRestores--
			q.Applied = s.Slot()
			q.OnAdopted(s.Slot(), &summary)
		},
	})
}

// Adopting reports whether the machine may still have to read a snapshot's file.
func (q *Queue) Adopting() bool { return q.pendingRestores > 0 }

// Trim releases the buffers of the queue and of the machine.
func (q *Queue) Trim() {
	q.taskPool = nil
	q.Call(q.machine.Trim, false, func() {})
}

// Stop makes a running job end after its current entry. No further job may be started.
func (q *Queue) Stop() { q.stopped.Store(true) }

// DueAt returns when Work must be called next.
func (q *Queue) DueAt() paxos.Time {
	if q.applyJob.Running() {
		return paxos.Never
	}
	return q.machineTickAt
}

// Work starts the background job that runs the state machine, if work is queued or if it is time to
// call Machine.Tick.
func (q *Queue) Work(view base.View) {
	last := q.clusterView
	last.Now = view.Now
	if !q.applyJob.Running() &&
		(len(q.readyTasks) > 0 || view.Now >= q.machineTickAt || view != last) {
		q.clusterView = view
		q.startJob(true)
	}
}

// Replay passes a record to the core, and executes the entries that it makes chosen. Like Flush,
// it is for use before the event loop runs.
func (q *Queue) Replay(rec *paxos.Record) error {
	if err := q.core.Replay(rec); err != nil {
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
	for len(q.readyTasks) > 0 {
		q.startJob(false)
		if err := q.loopTurn.RunStarted(); err != nil {
			return err
		}
	}
	return q.loopTurn.RunStarted()
}

func (q *Queue) startJob(tick bool) {
	q.runningTasks, q.readyTasks, q.shouldTickMachine = q.readyTasks, q.runningTasks[:0], tick
	q.replaying = !tick
	// Any later call of the machine may wait until a view has been written, which begins only when
	// the job has ended. A freeze therefore runs alone, and Machine.Tick follows in a later job.
	i := slices.IndexFunc(q.runningTasks, func(s *applyTask) bool { return s.takesSnapshot })
	if i >= 0 {
		n := max(i, 1)
		q.readyTasks = append(q.readyTasks, q.runningTasks[n:]...)
		q.runningTasks = slices.Delete(q.runningTasks, n, len(q.runningTasks))
		q.shouldTickMachine = false
		q.machineTickAt = 0
	}
	q.applyJob.Quick = q.Quick() &&
		!slices.ContainsFunc(q.runningTasks, func(s *applyTask) bool { return !s.mayRunInline })
	q.Speed.beginApplyJob(q.loopTurn.Now, countCommands(q.runningTasks))
	q.loopTurn.Start(&q.applyJob)
}

// runTasks runs in the background, and executes the tasks in q.runningTasks.
func (q *Queue) runTasks() {
	for i, s := range q.runningTasks {
		if q.stopped.Load() {
			q.err = q.commitStateMachineWrites(q.runningTasks[:i])
			return
		}

		// Consecutive tasks with entries form one batch, which ends before any other work.
		if s.run == nil {
			q.err = q.applyEntries(s)
			if q.err != nil {
				q.err = cmp.Or(q.commitStateMachineWrites(q.runningTasks[:i+1]), q.err)
			}
		} else {
			q.err = q.commitStateMachineWrites(q.runningTasks[:i])
			if q.err == nil {
				q.err = s.run()
			}
		}
		if q.err != nil {
			return
		}

		s.finished = true
		if s.takesSnapshot {
			return
		}
		if q.responseBytes >= maxResponseBytesPerJob {
			q.postponeRemainingTasks(s)
			break
		}
	}

	if !q.replaying {
		q.err = q.commitStateMachineWrites(q.runningTasks)
	}
	if q.shouldTickMachine {
		q.commandsToPropose, q.requestedTickAt = q.machine.Tick(q.clusterView)
	}
	q.machineSummary = q.machine.Summary()
}

// applyEntries applies the entries of a task. It stops with an error at an entry that raises the
// feature level beyond what this program supports.
func (q *Queue) applyEntries(s *applyTask) error {
	q.machine.BeginBatch()
	defer q.machine.EndBatch()
	for i := 0; i < len(s.entries) && !q.stopped.Load(); i++ {
		e := &s.entries[i]
		r := q.machine.Apply(s.firstSlot+paxos.Slot(i), e, q.isOwnClient(e.Client))
		if r.Level > q.maxFeatureLevel {
			return q.cfg.CheckLevel(r.Level, "the log")
		}
		s.results = append(s.results, r)
		q.responseBytes += responseBytes(&r)
		if q.responseBytes >= maxResponseBytesPerJob {
			break
		}
	}
	return nil
}

// onTasksDone runs in the event loop after runTasks has returned, and handles its results.
func (q *Queue) onTasksDone() error {
	q.Speed.endApplyJob(q.loopTurn.Now, countCommands(q.runningTasks))
	for _, s := range q.runningTasks {
		if s.run == nil {
			q.onEntriesApplied(s)
		} else if s.finished {
			s.onDone()
		}
	}

	q.requeuePostponedTasks()
	clear(q.runningTasks)

	if q.stopped.Load() && errors.Is(q.err, base.ErrStopped) {
		return nil // the shutdown has interrupted the reading of a snapshot
	}
	if q.err != nil || q.stopped.Load() {
		return q.err
	}

	q.Summary = q.machineSummary
	for h := &q.durabilityGate; len(h.heldCommandSlots) > 0 && h.heldCommandSlots[0] <= q.Applied; {
		h.heldCommandSlots = h.heldCommandSlots[1:]
	}
	if q.shouldTickMachine {
		q.machineTickAt = min(q.requestedTickAt, q.clusterView.Now+base.StatusPeriod)
		q.OnCommands(q.clusterView.Ballot, q.commandsToPropose)
	}
	return nil
}

func (q *Queue) onEntriesApplied(s *applyTask) {
	if n := len(s.results); n > 0 {
		q.Applied = s.firstSlot + paxos.Slot(n) - 1
		q.OnExecuted(s.firstSlot, s.entries[:n], s.results)
	}
	q.pendingEntries -= len(s.entries)
	for i := range s.entries {
		e := &s.entries[i]
		q.pendingBytes -= len(e.Data)
		if len(e.Data) >= bufpool.MinBytes {
			bufpool.Put(e.Data)
			e.Data = nil
		}
	}
	if len(q.taskPool) < maxPooledTasks && cap(s.commandBuf) <= maxPooledTaskBytes {
		clear(s.results)
		q.taskPool = append(q.taskPool, s)
	}
}
