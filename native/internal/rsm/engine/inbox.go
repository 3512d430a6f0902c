package engine

import (
	"sync"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/request"
	"github.com/synodlab/synod/native/wire"
)

const (
	// inboxBytes is how many bytes from peers may be queued before their connections block. A
	// single message is admitted regardless of its size.
	inboxBytes = 16 << 20
	// inboxMessages is the same limit for the number of messages.
	inboxMessages = 1 << 16
	// maxInlineAnswers is the number of answers up to which delivering them directly is cheaper
	// than waking another goroutine.
	maxInlineAnswers = 16
)

// inbox holds the inputs of the event loop, and decides which goroutine runs the loop's next
// iteration (turn). Its size is bounded. Connections block when too many messages are queued,
// requests are counted before they are added, and the number of background jobs is fixed.
type inbox struct {
	env base.Env

	mu           sync.Mutex // held only to add to the batch or to swap it
	notFull      sync.Cond
	pending      *batch // collects inputs until the loop takes it
	closed       bool   // only the results of background jobs are still admitted
	turn         func() turnResult
	loopRunning  bool     // a goroutine is running the event loop
	inputPending bool     // an input is waiting for the event loop to run
	woken        bool     // a goroutine has been started to run the event loop
	batching     batching // the kinds of requests that are delayed for batching

	onWake func()
}

// batch holds all inputs that have arrived since the last iteration of the event loop.
type batch struct {
	packets   []packet
	data      []byte // the bytes of all packets
	proposals []*request.Proposal
	reads     []*request.Read
	hellos    []wire.Hello
	finished  []*base.Job
	calls     []func() // functions to run in the event loop, for rare requests
}

// packet is a frame from a peer: data[lo:hi] of its batch.
type packet struct {
	from        paxos.NodeID
	incarnation paxos.Life
	lo, hi      int
}

// batching says which kinds of requests are being delayed to form a batch. Another request of such
// a kind does not wake the event loop, unless it fills the batch.
type batching struct{ commands, reads bool }

// turnResult is the work left over from one iteration of the event loop: background jobs to start,
// and answers to deliver. The goroutine that ran the iteration does that work.
type turnResult struct {
	jobs     *base.Job
	answers  *request.Answers
	batching batching
}

func newInbox(env base.Env) *inbox {
	in := &inbox{env: env, pending: new(batch)}
	in.notFull.L = &in.mu
	in.onWake = func() {
		in.mu.Lock()
		in.woken = false
		in.mu.Unlock()
		in.work(true)
	}
	return in
}

// open sets the function that runs one iteration of the event loop, and triggers the first
// iteration.
func (in *inbox) open(turn func() turnResult) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.turn, in.inputPending = turn, true
	in.signal()
}

// close rejects all further requests and messages, and unblocks waiting connections.
func (in *inbox) close() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.closed = true
	in.notFull.Broadcast()
}

// take returns all inputs, and puts an emptied batch in their place.
func (in *inbox) take(empty *batch) *batch {
	empty.reset()
	in.mu.Lock()
	defer in.mu.Unlock()
	full := in.pending
	in.pending, in.inputPending = empty, false
	in.notFull.Broadcast()
	return full
}

func (b *batch) reset() {
	clear(b.proposals)
	clear(b.reads)
	*b = batch{packets: b.packets[:0], data: b.data[:0], proposals: b.proposals[:0],
		reads: b.reads[:0], finished: b.finished[:0]}
}

// add calls change on the current batch under the lock. It reports false if the node is stopping.
// The caller must then call work or wake, so that the event loop processes the input.
func (in *inbox) add(change func(*batch) (due bool)) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	if !in.closed && change(in.pending) {
		in.inputPending = true
	}
	return !in.closed
}

func (in *inbox) addProposal(p *request.Proposal) bool {
	return in.add(func(b *batch) bool {
		b.proposals = append(b.proposals, p)
		return !in.batching.commands || len(b.proposals) >= request.MaxBatch
	})
}

func (in *inbox) addRead(r *request.Read) bool {
	return in.add(func(b *batch) bool {
		b.reads = append(b.reads, r)
		return !in.batching.reads || len(b.reads) >= request.MaxBatch
	})
}

// call schedules f to run in the event loop. It reports false if the node is stopping.
func (in *inbox) call(f func()) bool {
	defer in.wake()
	return in.add(func(b *batch) bool { b.calls = append(b.calls, f); return true })
}

func (in *inbox) onHello(h wire.Hello) {
	in.add(func(b *batch) bool { b.hellos = append(b.hellos, h); return true })
	in.wake()
}

// onCallersResumed wakes the event loop to send the next batch of commands. It is called when all
// clients that were blocked on the previous batch have resumed. The next batch waits for those
// clients, because they usually send another command at once.
func (in *inbox) onCallersResumed() {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.batching.commands || in.loopRunning { // a running event loop may yet delay commands
		in.inputPending = true
		in.signal()
	}
}

func (in *inbox) onTimer() {
	in.add(func(*batch) bool { return true })
	in.work(true)
}

// receive copies a peer's frame into the batch, and first waits for space there.
func (in *inbox) receive(from uint8, life uint16, msg []byte) {
	in.mu.Lock()
	defer in.mu.Unlock()
	// A blocked connection stops reading, which pushes back on the peer's bounded send queue.
	for !in.closed && in.pending.full() {
		in.signal()
		in.notFull.Wait()
	}
	if in.closed {
		return
	}
	b := in.pending
	lo := len(b.data)
	b.data = append(b.data, msg...)
	b.packets = append(b.packets, packet{paxos.NodeID(from), paxos.Life(life), lo, len(b.data)})
	in.inputPending = true
}

func (b *batch) full() bool { return len(b.data) >= inboxBytes || len(b.packets) >= inboxMessages }

// onFrame makes the event loop process the frames that receive has queued. The goroutine of a
// heartbeat connection never runs the loop itself, because it must always be able to answer pings.
func (in *inbox) onFrame(connection wire.Purpose) {
	if connection == wire.ForBulk {
		in.work(false)
	} else {
		in.wake()
	}
}

// wake starts another goroutine to run the event loop, if any input is waiting.
func (in *inbox) wake() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.signal()
}

// signal is like wake, but the caller must hold mu. It does nothing while the event loop is
// running, because tryTurn calls it again afterwards.
func (in *inbox) signal() {
	if in.inputPending && !in.loopRunning && !in.woken && in.turn != nil {
		in.woken = true
		in.env.Run(base.NoWait, in.onWake)
	}
}

// work runs one iteration of the event loop on the caller's goroutine, if input is waiting and no
// other goroutine is running the loop. Waking another goroutine would cost more than most
// iterations do.
//
// For the same reason, the caller then runs one of the background jobs that the iteration started,
// followed by the next iteration. Other goroutines can run the loop while the caller is busy with
// the job.
//
// Pass true for free if the calling goroutine has nothing else to do. The goroutines of clients and
// connections pass false, and then run at most one job, and only if it is quick.
func (in *inbox) work(free bool) {
	for first := true; ; first = false {
		result := in.tryTurn()
		var own *base.Job
		if in.env.Inline() && (free || first) {
			own = chooseJob(result.jobs, free)
		}
		for j := result.jobs; j != nil; {
			next := j.Next // the job may be started again as soon as it has run
			if j != own {
				in.runAsync(j)
			}
			j = next
		}
		if a := result.answers; a != nil && a.Len() > maxInlineAnswers {
			in.env.Run(base.NoWait, a.Deliver)
		} else if a != nil {
			a.Deliver()
		}
		if own == nil {
			return
		}
		in.runJob(own)
	}
}

// chooseJob returns the background job that the current goroutine should run itself, or nil. It
// prefers a quick job, and picks a slow one only if the goroutine is free of other work.
func chooseJob(jobs *base.Job, free bool) *base.Job {
	for j := jobs; j != nil; j = j.Next {
		if j.Quick {
			return j
		}
	}
	if free {
		return jobs
	}
	return nil
}

// tryTurn runs one iteration of the event loop. It returns an empty result instead if none is due,
// or if another goroutine is already running one.
func (in *inbox) tryTurn() turnResult {
	in.mu.Lock()
	turn := in.turn
	if turn == nil || in.loopRunning || !in.inputPending {
		in.mu.Unlock()
		return turnResult{}
	}
	in.loopRunning, in.batching = true, batching{}
	in.mu.Unlock()

	result := turn()

	in.mu.Lock()
	defer in.mu.Unlock()
	in.loopRunning, in.batching = false, result.batching
	in.signal() // the caller has its own work, so later inputs are left to another goroutine
	return result
}

func (in *inbox) runAsync(j *base.Job) {
	if j.Run == nil {
		j.Run = func() {
			if in.runJob(j); in.env.Inline() {
				in.work(true)
			} else {
				in.wake()
			}
		}
	}
	in.env.Run(j.Kind, j.Run)
}

// runJob runs a job, and queues its completion as an input of the loop.
func (in *inbox) runJob(j *base.Job) {
	j.Work()
	in.mu.Lock()
	defer in.mu.Unlock()
	in.pending.finished, in.inputPending = append(in.pending.finished, j), true
}
