package request

import (
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

const (
	// minWindowBytes may be in flight however slowly the commands finish.
	minWindowBytes = 32 << 10
	// The window starts at initialWindowBytes, plus as much again for each initialWindowRoundTrip
	// of the round-trip time. It grows with each round trip, so only a distant node needs more.
	initialWindowBytes     = 256 << 10
	initialWindowRoundTrip = 25 * paxos.Time(time.Millisecond)
	maxInitialWindowBytes  = 2 << 20
	// windowOverheadBytes is how much a command counts in addition to its size.
	windowOverheadBytes = 512
	// unusedWindowTime is the time after which a window that has not been needed starts over.
	unusedWindowTime = paxos.Time(time.Second)
	// shortLatency is a delay that any disk or scheduler may cause.
	shortLatency = 50 * paxos.Time(time.Millisecond)
)

// A congestionWindow limits the commands in flight: those that a leader has proposed but that are
// not chosen yet, or those that a follower has forwarded but not executed. It admits as many bytes
// as have recently finished within a target time. The target is therefore about how long any new
// command waits for those of other clients, whether a link or a disk is the bottleneck.
//
// Commands have increasing numbers, which are slots at a leader and sequence numbers at a follower.
// The zero value is an empty window.
type congestionWindow struct {
	inFlight                        []sentBatch // in the order of their numbers
	inFlightBytes, inFlightCommands int

	limit            int        // in bytes; 0 until it has been measured
	measuredAt       paxos.Time // when limit was set
	target, targetAt paxos.Time // the shortest target of the recent commands, and when it was set
	progressAt       paxos.Time // when a batch last finished, or the window ceased to be empty

	// baseLatency is how long a batch takes that waits behind no other. No window can shorten it.
	baseLatency paxos.Time
}

// sentBatch describes the commands that were sent in one iteration of the event loop.
type sentBatch struct {
	lastNumber         uint64
	bytes, commands    int
	priorBytes         int // the bytes that were in flight already
	sentAt, progressAt paxos.Time
}

// effectiveTarget returns the target, raised if it is so near the base latency that it would leave
// the links idle.
func (w *congestionWindow) effectiveTarget() paxos.Time {
	return max(w.target, 3*w.baseLatency, shortLatency)
}

// limitAt returns the window's size in bytes, in a cluster with the given round-trip time.
func (w *congestionWindow) limitAt(now, roundTrip paxos.Time) int {
	steps := int(1 + roundTrip/initialWindowRoundTrip)
	initial := min(steps*initialWindowBytes, maxInitialWindowBytes)
	switch {
	case w.limit == 0:
		return initial
	case now-w.measuredAt > unusedWindowTime && w.inFlightBytes < w.limit/4:
		w.limit = 0 // the network may have changed meanwhile
		return initial
	}
	return w.limit
}

// hasRoomFor reports whether a command of the given size may be sent now. It always may if no other
// command is in flight.
func (w *congestionWindow) hasRoomFor(now paxos.Time, bytes int, roundTrip paxos.Time) bool {
	limit := w.limitAt(now, roundTrip)
	target := w.effectiveTarget()
	// A disk reports only at the end of a batch. Assume some progress, so that the next batch has
	// reached the disk by then.
	limit += int(float64(limit) * float64(min(now-w.progressAt, target)) / float64(2*target))
	return w.inFlightBytes == 0 || w.inFlightBytes+windowOverheadBytes+bytes <= limit
}

// noteCommandSent counts a command.
func (w *congestionWindow) noteCommandSent(now paxos.Time, number uint64, bytes int) {
	n := len(w.inFlight)
	if n == 0 {
		w.progressAt = now
	}
	if n == 0 || w.inFlight[n-1].sentAt != now {
		w.inFlight = append(w.inFlight,
			sentBatch{priorBytes: w.inFlightBytes, sentAt: now, progressAt: w.progressAt})
	}
	b := &w.inFlight[len(w.inFlight)-1]
	bytes += windowOverheadBytes
	b.lastNumber = max(b.lastNumber, number)
	b.bytes += bytes
	b.commands++
	w.inFlightBytes += bytes
	w.inFlightCommands++
}

// noteTarget records the time within which a new command should finish once it has been sent.
func (w *congestionWindow) noteTarget(now, target paxos.Time) {
	if target <= w.target || w.target == 0 {
		w.target = target
		w.targetAt = now
	} else if now-w.targetAt > unusedWindowTime {
		// At most double the target, because a jump would release a burst.
		w.target = min(target, 2*w.target)
		w.targetAt = now
	}
}

// noteCommandsFinished records that the commands up to the given number are no longer in flight.
// It returns when the first of them was sent, and whether there were any.
func (w *congestionWindow) noteCommandsFinished(now paxos.Time, number uint64,
	roundTrip paxos.Time) (sentAt paxos.Time, finished bool) {
	n := 0
	for ; n < len(w.inFlight) && w.inFlight[n].lastNumber <= number; n++ {
		w.inFlightBytes -= w.inFlight[n].bytes
		w.inFlightCommands -= w.inFlight[n].commands
	}
	if n > 0 {
		sentAt = w.inFlight[0].sentAt
		// Batches that finish together have shared a sync, and the last has waited least.
		w.measureBaseLatency(now, &w.inFlight[n-1], roundTrip)
		w.resize(now, &w.inFlight[n-1], roundTrip)
		w.inFlight = w.inFlight[:copy(w.inFlight, w.inFlight[n:])]
		w.progressAt = now
	}
	return sentAt, n > 0
}

// measureBaseLatency learns from the time that a finished batch has taken.
func (w *congestionWindow) measureBaseLatency(now paxos.Time, b *sentBatch, roundTrip paxos.Time) {
	most := w.baseLatency
	plausible := 2*roundTrip + shortLatency
	switch {
	case b.priorBytes+b.bytes <= minWindowBytes*3/2:
		// A link or a sync may have become slower. Rise in steps, because this may be one stall.
		most = max(2*most, plausible)
	case b.priorBytes == 0 && b.commands == 1, most == 0:
		most = max(most, plausible) // any time beyond that may be due to the batch's size
	}
	w.baseLatency = max(min(now-b.sentAt, most), 1)
}

// resize sets the limit to the bytes that finish within the target, at the rate that a finished
// batch has seen.
func (w *congestionWindow) resize(now paxos.Time, b *sentBatch, roundTrip paxos.Time) {
	// The earlier bytes have been making progress since before the batch was sent.
	load := b.priorBytes + b.bytes
	took := max(now-b.progressAt, 1)
	target := w.effectiveTarget()
	// Buffers make a link look fast at first, so grow only in steps.
	fits := int(float64(load) * min(float64(target)/float64(took), 4))
	// A load that finishes early may have been too small to show the capacity.
	if limit := w.limitAt(now, roundTrip); fits >= limit || now-b.sentAt > target {
		w.limit = max(fits, minWindowBytes)
		w.measuredAt = now
	}
}

// noteCommandDropped stops counting a command that the leader has not proposed. That says nothing
// about the other commands.
func (w *congestionWindow) noteCommandDropped(number uint64, bytes int) {
	i := slices.IndexFunc(w.inFlight, func(b sentBatch) bool { return b.lastNumber >= number })
	if i < 0 {
		return
	}
	bytes = min(bytes+windowOverheadBytes, w.inFlight[i].bytes)
	w.inFlightBytes -= bytes
	w.inFlightCommands--
	for j := range w.inFlight[i+1:] {
		later := &w.inFlight[i+1+j]
		later.priorBytes = max(later.priorBytes-bytes, 0)
	}
	b := &w.inFlight[i]
	b.bytes -= bytes
	b.commands--
	if b.commands == 0 {
		w.inFlightBytes -= b.bytes
		w.inFlight = slices.Delete(w.inFlight, i, i+1)
	}
}

// forgetCommands empties the window.
func (w *congestionWindow) forgetCommands() {
	w.inFlight = w.inFlight[:0]
	w.inFlightBytes = 0
	w.inFlightCommands = 0
}

const (
	// maxWorkInFlight is how much estimated work one node's commands may have in flight.
	maxWorkInFlight = 50 * paxos.Time(time.Millisecond)
	// workBytesPerMillisecond converts work to bytes, at roughly the rate at which a node
	// replicates them.
	workBytesPerMillisecond = 100 << 10
)

// A workLimit limits the commands in flight that take much longer to execute than their size
// suggests. It counts a command until it is executed, even if its client has given up.
type workLimit struct {
	inFlight paxos.Time
	lastSeq  uint64
	lostAt   paxos.Time // when the last command is assumed to have been lost
}

func (w *workLimit) allows(now, work paxos.Time) bool {
	if now >= w.lostAt {
		w.inFlight = 0
	}
	return work == 0 || w.inFlight == 0 || w.inFlight+work <= maxWorkInFlight
}

func (w *workLimit) noteCommandSent(now paxos.Time, seq uint64, work paxos.Time) {
	if work != 0 {
		w.inFlight += work
		w.lastSeq = seq
		w.lostAt = now + paxos.Time(base.ResendAfter) + 4*w.inFlight
	}
}

func (w *workLimit) noteCommandFinished(seq uint64) {
	if seq >= w.lastSeq {
		w.inFlight = 0
	}
}
