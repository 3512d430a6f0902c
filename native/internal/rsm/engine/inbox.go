package engine

import (
	"sync"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/request"
	"github.com/synodlab/synod/native/wire"
)

const (
	// inboxBytes is how much of what peers sent may wait before their connections wait too. One
	// message is admitted whatever its size.
	inboxBytes = 16 << 20
	// inboxMessages bounds the number of those messages.
	inboxMessages = 1 << 16
	// fewAnswers cost less to give than a goroutine costs to wake.
	fewAnswers = 16
)

// inbox holds the inputs of the loop, and decides which goroutine takes the next turn. Everything
// in it is bounded: messages by making their connections wait, requests before they are added, and
// jobs by their number.
type inbox struct {
	env base.Env

	mu        sync.Mutex // held only to add to the batch or to swap it
	space     sync.Cond
	filling   *batch // gets the inputs until the loop takes it
	closed    bool   // only finished jobs are admitted
	turn      func() turnResult
	turning   bool      // a goroutine is taking a turn
	due       bool      // an input needs a turn
	woken     bool      // a goroutine is on its way to take it
	gathering gathering // as the last turn left it

	onWake func()
}

// batch is everything that arrived since the last turn.
type batch struct {
	packets   []packet
	data      []byte // of the packets
	proposals []*request.Proposal
	reads     []*request.Read
	hellos    []wire.Hello
	finished  []*base.Job
	calls     []func() // rare requests, which the loop runs
}

// packet is a frame from a peer: data[lo:hi] of its batch.
type packet struct {
	from   paxos.NodeID
	life   paxos.Life
	lo, hi int
}

// gathering says which requests are being held back. One more of their kind needs no turn.
type gathering struct{ commands, reads bool }

// turnResult is the work that a turn leaves to the goroutine that took it.
type turnResult struct {
	jobs      *base.Job
	answers   *request.Answers
	gathering gathering
}

func newInbox(env base.Env) *inbox {
	in := &inbox{env: env, filling: new(batch)}
	in.space.L = &in.mu
	in.onWake = func() {
		in.mu.Lock()
		in.woken = false
		in.mu.Unlock()
		in.work(true)
	}
	return in
}

// open lets turns be taken.
func (in *inbox) open(turn func() turnResult) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.turn, in.due = turn, true
	in.signal()
}

// close refuses all further requests and messages, and releases the connections that wait.
func (in *inbox) close() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.closed = true
	in.space.Broadcast()
}

// take returns all inputs, and puts an emptied batch in their place.
func (in *inbox) take(empty *batch) *batch {
	empty.reset()
	in.mu.Lock()
	defer in.mu.Unlock()
	full := in.filling
	in.filling, in.due = empty, false
	in.space.Broadcast()
	return full
}

func (b *batch) reset() {
	clear(b.proposals)
	clear(b.reads)
	*b = batch{packets: b.packets[:0], data: b.data[:0], proposals: b.proposals[:0],
		reads: b.reads[:0], finished: b.finished[:0]}
}

// add changes the batch. It reports false if the node stops. The caller then calls work or wake.
func (in *inbox) add(change func(*batch) (due bool)) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	if !in.closed && change(in.filling) {
		in.due = true
	}
	return !in.closed
}

func (in *inbox) addProposal(p *request.Proposal) bool {
	return in.add(func(b *batch) bool {
		b.proposals = append(b.proposals, p)
		return !in.gathering.commands || len(b.proposals) >= request.MaxBatch
	})
}

func (in *inbox) addRead(r *request.Read) bool {
	return in.add(func(b *batch) bool {
		b.reads = append(b.reads, r)
		return !in.gathering.reads || len(b.reads) >= request.MaxBatch
	})
}

// call has the loop run f. It reports false if the node stops.
func (in *inbox) call(f func()) bool {
	defer in.wake()
	return in.add(func(b *batch) bool { b.calls = append(b.calls, f); return true })
}

func (in *inbox) onHello(h wire.Hello) {
	in.add(func(b *batch) bool { b.hellos = append(b.hellos, h); return true })
	in.wake()
}

// onAwake releases the commands that have waited for the callers of the last batch to come back.
func (in *inbox) onAwake() {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.gathering.commands || in.turning { // a turn in progress may be about to hold some back
		in.due = true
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
	// A connection that waits stops reading. The peer's own queue then fills, which is bounded too.
	for !in.closed && in.filling.full() {
		in.signal()
		in.space.Wait()
	}
	if in.closed {
		return
	}
	b := in.filling
	lo := len(b.data)
	b.data = append(b.data, msg...)
	b.packets = append(b.packets, packet{paxos.NodeID(from), paxos.Life(life), lo, len(b.data)})
	in.due = true
}

func (b *batch) full() bool { return len(b.data) >= inboxBytes || len(b.packets) >= inboxMessages }

// onFrame has a turn taken for the frames that receive got. The connection for heartbeats takes
// none itself, because it must answer pings whatever happens.
func (in *inbox) onFrame(connection wire.Purpose) {
	if connection == wire.ForBulk {
		in.work(false)
	} else {
		in.wake()
	}
}

// wake has another goroutine take a turn if one is due.
func (in *inbox) wake() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.signal()
}

// signal is wake for a caller that holds mu. A goroutine that takes a turn calls it afterwards.
func (in *inbox) signal() {
	if in.due && !in.turning && !in.woken && in.turn != nil {
		in.woken = true
		in.env.Run(base.NoWait, in.onWake)
	}
}

// work takes a turn on the caller's goroutine, if one is due and nobody else is taking one. Waking
// another goroutine would cost more than most turns do.
//
// For the same reason the caller then does one of the jobs that the turn has started, and takes the
// next turn. Any other goroutine can take turns meanwhile. A free caller is one that nothing else
// depends on; a client or a connection is not free, and does at most one quick job.
func (in *inbox) work(free bool) {
	for first := true; ; first = false {
		result := in.takeTurn()
		var own *base.Job
		if in.env.Inline() && (free || first) {
			own = chooseJob(result.jobs, free)
		}
		for j := result.jobs; j != nil; {
			next := j.Next // the job may be started again as soon as it has run
			if j != own {
				in.runElsewhere(j)
			}
			j = next
		}
		if a := result.answers; a != nil && a.Len() > fewAnswers {
			in.env.Run(base.NoWait, a.Give)
		} else if a != nil {
			a.Give()
		}
		if own == nil {
			return
		}
		in.run(own)
	}
}

// chooseJob returns the job that the caller of work should do itself, or nil.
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

// takeTurn returns an empty result if no turn is due, or another goroutine is taking one.
func (in *inbox) takeTurn() turnResult {
	in.mu.Lock()
	turn := in.turn
	if turn == nil || in.turning || !in.due {
		in.mu.Unlock()
		return turnResult{}
	}
	in.turning, in.gathering = true, gathering{}
	in.mu.Unlock()

	result := turn()

	in.mu.Lock()
	defer in.mu.Unlock()
	in.turning, in.gathering = false, result.gathering
	in.signal() // the caller has its own work, so later inputs are left to another goroutine
	return result
}

func (in *inbox) runElsewhere(j *base.Job) {
	in.env.Run(j.Kind, func() {
		if in.run(j); in.env.Inline() {
			in.work(true)
		} else {
			in.wake()
		}
	})
}

// run does a job, and makes its completion an input.
func (in *inbox) run(j *base.Job) {
	j.Work()
	in.mu.Lock()
	defer in.mu.Unlock()
	in.filling.finished, in.due = append(in.filling.finished, j), true
}
