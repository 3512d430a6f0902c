package request

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

// congestionFloorBytes is the size of the commands that may be in flight however slowly they
// finish. Less would only make the batches of a disk with slow syncs smaller.
const congestionFloorBytes = 64 << 10

// congestionWindow limits the bytes of the commands in flight: those that a leader has proposed but
// that are not chosen yet, or those that a follower has forwarded. The replica has a similar limit,
// but only once it knows the throughput of its links, and not for disks. One burst of commands
// could otherwise queue many seconds' worth of data, and a lease renewal would have to wait behind
// all of it.
//
// Commands have increasing numbers, which are slots at a leader and sequence numbers at a follower.
type congestionWindow struct {
	ballot        paxos.Ballot // a new ballot resets the state, as older commands may never finish
	pacer         base.Pacer
	inFlight      []sentBatch // in the order of their numbers
	inFlightBytes int

	throughput     float64    // in bytes per nanosecond; 0 until commands have queued
	minLatency     paxos.Time // how long a batch takes that waits behind no other
	lastLatency    paxos.Time // how long the last batch took
	lastFinishedAt paxos.Time
}

// sentBatch is the total size of the commands that were sent in one iteration of the event loop.
type sentBatch struct {
	lastCommandNumber  uint64 // the number of the last command
	bytes              int
	commands           int
	priorInFlightBytes int // the bytes that were in flight already
	sentAt             paxos.Time
}

// hasRoomFor reports whether a command of the given size may be sent now. It always may if no other
// command is in flight.
func (s *congestionWindow) hasRoomFor(bytes int) bool {
	if s.inFlightBytes == 0 {
		return true
	}
	// Once the limit has grown to its maximum, the links are known to be fast. From then on, only
	// the replica's own limits apply.
	most := s.pacer.InFlight()
	return s.inFlightBytes+bytes <= most+base.MinInFlight || most == base.MaxInFlight
}

func (s *congestionWindow) noteCommandSent(now paxos.Time, number uint64, bytes int) {
	if n := len(s.inFlight); n == 0 || s.inFlight[n-1].sentAt != now {
		s.inFlight = append(s.inFlight, sentBatch{priorInFlightBytes: s.inFlightBytes, sentAt: now})
	}
	b := &s.inFlight[len(s.inFlight)-1]
	b.commands++
	b.lastCommandNumber = max(b.lastCommandNumber, number)
	b.bytes += bytes
	s.inFlightBytes += bytes
}

// noteCommandsFinished records that the commands up to the given number are no longer in flight.
func (s *congestionWindow) noteCommandsFinished(now paxos.Time, ballot paxos.Ballot,
	number uint64) {
	if ballot != s.ballot {
		*s = congestionWindow{ballot: ballot}
	}
	n, load, took := 0, 0, paxos.Time(0)
	for ; n < len(s.inFlight) && s.inFlight[n].lastCommandNumber <= number; n++ {
		s.pacer.Arrived(now, s.inFlight[n].bytes)
		s.inFlightBytes -= s.inFlight[n].bytes
		s.measureLatency(now, &s.inFlight[n])
		load, took = load+s.inFlight[n].priorInFlightBytes+s.inFlight[n].bytes, took+s.lastLatency
	}
	s.pacer.Arrived(now, 0) // so that an idle node starts slowly again
	if n > 0 {
		// Batches that share a sync have waited for different times, so take the mean.
		s.measureThroughput(load/n, took/paxos.Time(n))
		s.inFlight = s.inFlight[:copy(s.inFlight, s.inFlight[n:])]
	}
	if s.inFlightBytes == 0 && now-s.lastFinishedAt > minThroughputPeriod {
		s.throughput = 0
	}
}

// measureLatency records the time that a finished batch has taken.
func (s *congestionWindow) measureLatency(now paxos.Time, b *sentBatch) {
	took, load := max(now-b.sentAt, 1), b.priorInFlightBytes+b.bytes
	s.lastLatency, s.lastFinishedAt = took, now
	// The round trip or the sync may have become slower. Only a small load can show that.
	alone := b.priorInFlightBytes == 0 && b.commands == 1
	if alone || load <= congestionFloorBytes/2 || took < s.minLatency || s.minLatency == 0 {
		s.minLatency = took
	} else if b.priorInFlightBytes < congestionFloorBytes &&
		(b.commands == 1 || load <= congestionFloorBytes*3/2) {
		s.minLatency = max(s.minLatency, took/3) // the load cannot be lowered any further
	}
}

// measureThroughput records how long the given number of bytes in flight took to finish.
func (s *congestionWindow) measureThroughput(load int, took paxos.Time) {
	if rate := float64(load) / float64(took); took > 2*s.minLatency && took > minThroughputPeriod {
		s.throughput = rate
	} else if s.throughput != 0 {
		s.throughput = max(s.throughput, rate) // without a queue, the rate could have been higher
	}
}

// roundTrip estimates how long a small batch takes.
func (s *congestionWindow) roundTrip(now paxos.Time) paxos.Time {
	if s.lastLatency == 0 && len(s.inFlight) > 0 {
		return now - s.inFlight[0].sentAt // the first batch has taken this long so far
	}
	return min(s.lastLatency, 2*s.minLatency)
}

// wouldExceedLatency reports whether a command that is sent now would take longer than target,
// because of the bytes ahead of it.
func (s *congestionWindow) wouldExceedLatency(now, target paxos.Time) bool {
	// A target near the round-trip time would leave the link idle.
	target = max(target, 4*s.minLatency)
	// A disk reports only at the end of a batch. Assume some progress, so that the next batch has
	// reached the disk by then.
	target += min(now-s.lastFinishedAt, target) / 2
	return s.mayBeCongested() && float64(s.inFlightBytes) > s.throughput*float64(target)
}

// mayBeCongested reports whether there is reason to call wouldExceedLatency.
func (s *congestionWindow) mayBeCongested() bool {
	return s.throughput != 0 && s.inFlightBytes >= congestionFloorBytes
}
