package engine

import (
	"slices"
	"sync"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/request"
	"github.com/synodlab/synod/native/wire"
)

const (
	// maxInboxBytes is how many bytes from peers may be queued before their connections block. A
	// single message is admitted regardless of its size.
	maxInboxBytes = 16 << 20
	// maxInboxMessages is the same limit for the number of messages.
	maxInboxMessages = 1 << 16
	// maxInlineAnswers is the number of answers up to which delivering them directly is cheaper
	// than waking another goroutine.
	maxInlineAnswers = 16
)

// inbox holds the inputs of the event loop, and decides which goroutine runs the loop's next
// iteration (turn). Its size is bounded. Connections block when too many messages are queued,
// requests are counted before they are added, and the number of background jobs is fixed.
type inbox struct {
	env base.Env

	mu                  sync.Mutex // held only to add to the batch or to swap it
	notFull             sync.Cond
	pending             *inputBatch // collects inputs until the loop takes it
	closed              bool        // only the results of background jobs are still admitted
	runLoopOnce         func() loopTurnResult
	loopRunning         bool               // a goroutine is running the event loop
	inputPending        bool               // an input is waiting for the event loop to run
	wakeScheduled       bool               // a goroutine has been started to run the event loop
	delayedRequestKinds batchingDelayFlags // the kinds of requests that are delayed for batching

	processes [paxos.MaxNodes]peerProcess // from each peer's last handshake; guarded by mu

	onWake func()
}

// peerProcess identifies a peer's process.
type peerProcess struct {
	disk        paxos.DiskID
	incarnation uint64
}

// inputBatch holds all inputs that have arrived since the last iteration of the event loop.
type inputBatch struct {
	frames       []receivedFrame
	frameData    []byte // the bytes of all packets
	proposals    []*request.Proposal
	reads        []*request.Read
	handshakes   []wire.Hello
	stoppedPeers paxos.NodeSet // peers whose processes seem to have stopped
	finishedJobs []*base.Job
	callbacks    []func() // functions to run in the event loop, for rare requests
}

// receivedFrame is a frame from a peer: frameData[dataStart:dataEnd] of its batch.
type receivedFrame struct {
	from               paxos.NodeID
	incarnation        paxos.Life
	dataStart, dataEnd int
}

// batchingDelayFlags says which kinds of requests are being delayed to form a batch. Another
// request of such a kind does not wake the event loop, unless it fills the batch.
type batchingDelayFlags struct{ commands, reads bool }

// loopTurnResult is the work left over from one iteration of the event loop: background jobs to
// start, and answers to deliver. The goroutine that ran the iteration does that work.
type loopTurnResult struct {
	jobsToStart         *base.Job
	clientAnswers       *request.Answers
	delayedRequestKinds batchingDelayFlags
}

func newInbox(env base.Env) *inbox {
	in := &inbox{env: env, pending: new(inputBatch)}
	in.notFull.L = &in.mu
	in.onWake = func() {
		in.mu.Lock()
		in.wakeScheduled = false
		in.mu.Unlock()
		in.runEventLoopOnCaller(true)
	}
	return in
}

// startEventLoop sets the function that runs one iteration of the event loop, and triggers the
// first iteration.
func (in *inbox) startEventLoop(turn func() loopTurnResult) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.runLoopOnce = turn
	in.inputPending = true
	in.wakeLoopLocked()
}

// close rejects all further requests and messages, and unblocks waiting connections.
func (in *inbox) close() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.closed = true
	in.notFull.Broadcast()
}

// takeBatch returns all inputs, and puts an emptied batch in their place.
func (in *inbox) takeBatch(empty *inputBatch) *inputBatch {
	empty.reset()
	in.mu.Lock()
	defer in.mu.Unlock()
	full := in.pending
	in.pending = empty
	in.inputPending = false
	in.notFull.Broadcast()
	return full
}

func (b *inputBatch) reset() {
	clear(b.proposals)
	clear(b.reads)
	*b = inputBatch{
		frames:       b.frames[:0],
		frameData:    b.frameData[:0],
		proposals:    b.proposals[:0],
		reads:        b.reads[:0],
		finishedJobs: b.finishedJobs[:0],
	}
}

// add calls change on the current batch under the lock. It reports false if the node is stopping.
// The caller must then call runEventLoopOnCaller or wakeLoop, so that the event loop processes the
// input.
func (in *inbox) add(change func(*inputBatch) (due bool)) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	if !in.closed && change(in.pending) {
		in.inputPending = true
	}
	return !in.closed
}

func (in *inbox) addProposal(p *request.Proposal) bool {
	return in.add(func(b *inputBatch) bool {
		b.proposals = append(b.proposals, p)
		return !in.delayedRequestKinds.commands || len(b.proposals) >= request.MaxBatch
	})
}

func (in *inbox) addRead(r *request.Read) bool {
	return in.add(func(b *inputBatch) bool {
		b.reads = append(b.reads, r)
		return !in.delayedRequestKinds.reads || len(b.reads) >= request.MaxBatch
	})
}

// queueCall schedules f to run in the event loop. It reports false if the node is stopping.
func (in *inbox) queueCall(f func()) bool {
	defer in.wakeLoop()
	return in.add(func(b *inputBatch) bool { b.callbacks = append(b.callbacks, f); return true })
}

func (in *inbox) onHello(h wire.Hello) {
	in.add(func(b *inputBatch) bool {
		previous := in.processes[h.Node]
		current := peerProcess{h.Disk, h.Incarnation}
		// A turn takes handshakes first, so the old process's inputs would count for the new one.
		if previous != current && previous != (peerProcess{}) {
			b.dropInputsFrom(paxos.NodeID(h.Node))
		}
		in.processes[h.Node] = current
		b.handshakes = append(b.handshakes, h)
		return true
	})
	in.wakeLoop()
}

func (b *inputBatch) dropInputsFrom(id paxos.NodeID) {
	b.frames = slices.DeleteFunc(b.frames, func(f receivedFrame) bool { return f.from == id })
	b.handshakes = slices.DeleteFunc(b.handshakes,
		func(h wire.Hello) bool { return h.Node == uint8(id) })
	b.stoppedPeers = b.stoppedPeers.Without(id)
}

func (in *inbox) onPeerStopped(node uint8) {
	if node < paxos.MaxNodes {
		in.add(func(b *inputBatch) bool {
			b.stoppedPeers = b.stoppedPeers.With(paxos.NodeID(node))
			return true
		})
		in.wakeLoop()
	}
}

// onBatchClientsUnblocked wakes the event loop to send the next batch of commands. It is called
// when all clients that were blocked on the previous batch have resumed. The next batch waits for
// those clients, because they usually send another command at once.
func (in *inbox) onBatchClientsUnblocked() {
	in.mu.Lock()
	defer in.mu.Unlock()
	// A running event loop may yet delay commands.
	if in.delayedRequestKinds.commands || in.loopRunning {
		in.inputPending = true
		in.wakeLoopLocked()
	}
}

func (in *inbox) onTimer() {
	in.add(func(*inputBatch) bool { return true })
	in.runEventLoopOnCaller(true)
}

// addFrame copies a peer's frame into the batch, and first waits for space there.
func (in *inbox) addFrame(from uint8, life uint16, msg []byte) {
	in.mu.Lock()
	defer in.mu.Unlock()
	// A blocked connection stops reading, which pushes back on the peer's bounded send queue.
	for !in.closed && in.pending.full() {
		in.wakeLoopLocked()
		in.notFull.Wait()
	}
	if in.closed {
		return
	}
	b := in.pending
	lo := len(b.frameData)
	b.frameData = append(b.frameData, msg...)
	b.frames = append(b.frames,
		receivedFrame{paxos.NodeID(from), paxos.Life(life), lo, len(b.frameData)})
	in.inputPending = true
}

func (b *inputBatch) full() bool {
	return len(b.frameData) >= maxInboxBytes || len(b.frames) >= maxInboxMessages
}

// onFrame makes the event loop process the frames that addFrame has queued. The goroutine of a
// heartbeat connection never runs the loop itself, because it must always be able to answer pings.
func (in *inbox) onFrame(connection wire.Purpose) {
	if connection == wire.ForBulk {
		in.runEventLoopOnCaller(false)
	} else {
		in.wakeLoop()
	}
}

// wakeLoop starts another goroutine to run the event loop, if any input is waiting.
func (in *inbox) wakeLoop() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.wakeLoopLocked()
}

// wakeLoopLocked is like wakeLoop, but the caller must hold mu. It does nothing while the event
// loop is running, because tryRunEventLoopOnce calls it again afterwards.
func (in *inbox) wakeLoopLocked() {
	loopSleeps := !in.loopRunning && !in.wakeScheduled
	if in.inputPending && loopSleeps && in.runLoopOnce != nil {
		in.wakeScheduled = true
		in.env.Run(base.NoWait, in.onWake)
	}
}

// runEventLoopOnCaller runs one iteration of the event loop on the caller's goroutine, if input is
// waiting and no other goroutine is running the loop. Waking another goroutine would cost more than
// most iterations do.
//
// For the same reason, the caller then runs one of the background jobs that the iteration started,
// followed by the next iteration. Other goroutines can run the loop while the caller is busy with
// the job.
//
// Pass true for free if the calling goroutine has nothing else to do. The goroutines of clients and
// connections pass false, and then run at most one job, and only if it is quick.
func (in *inbox) runEventLoopOnCaller(free bool) {
	for first := true; ; first = false {
		result := in.tryRunEventLoopOnce()
		var own *base.Job
		if in.env.Inline() && (free || first) {
			own = pickJobToRunInline(result.jobsToStart, free)
		}
		for j := result.jobsToStart; j != nil; {
			next := j.Next // the job may be started again as soon as it has run
			if j != own {
				in.runJobAsync(j)
			}
			j = next
		}
		if a := result.clientAnswers; a != nil && a.Len() > maxInlineAnswers {
			in.env.Run(base.NoWait, a.Deliver)
		} else if a != nil {
			a.Deliver()
		}
		if own == nil {
			return
		}
		in.runJobAndQueueCompletion(own)
	}
}

// pickJobToRunInline returns the background job that the current goroutine should run itself, or
// nil. It prefers a quick job, and picks a slow one only if the goroutine is free of other work.
func pickJobToRunInline(jobs *base.Job, free bool) *base.Job {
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

// tryRunEventLoopOnce runs one iteration of the event loop. It returns an empty result instead if
// none is due, or if another goroutine is already running one.
func (in *inbox) tryRunEventLoopOnce() loopTurnResult {
	in.mu.Lock()
	turn := in.runLoopOnce
	if turn == nil || in.loopRunning || !in.inputPending {
		in.mu.Unlock()
		return loopTurnResult{}
	}
	in.loopRunning = true
	in.delayedRequestKinds = batchingDelayFlags{}
	in.mu.Unlock()

	result := turn()

	in.mu.Lock()
	defer in.mu.Unlock()
	in.loopRunning = false
	in.delayedRequestKinds = result.delayedRequestKinds
	in.wakeLoopLocked() // the caller has its own work, so another goroutine takes later inputs
	return result
}

func (in *inbox) runJobAsync(j *base.Job) {
	if j.Run == nil {
		j.Run = func() {
			in.runJobAndQueueCompletion(j)
			if in.env.Inline() {
				in.runEventLoopOnCaller(true)
			} else {
				in.wakeLoop()
			}
		}
	}
	in.env.Run(j.Kind, j.Run)
}

// runJobAndQueueCompletion runs a job, and queues its completion as an input of the loop.
func (in *inbox) runJobAndQueueCompletion(j *base.Job) {
	j.Work()
	in.mu.Lock()
	defer in.mu.Unlock()
	in.pending.finishedJobs = append(in.pending.finishedJobs, j)
	in.inputPending = true
}
