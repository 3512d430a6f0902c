package request

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

// minOpenBytes is the size of the commands that may be in flight however slowly they finish. Less
// would only make the batches of a disk with slow syncs smaller.
const minOpenBytes = 64 << 10

// slowStart limits the bytes of the commands in flight: those that a leader has proposed but that
// are not chosen yet, or those that a follower has forwarded. The replica has a similar limit, but
// only once it knows the throughput of its links, and not for disks. One burst of commands could
// otherwise queue many seconds' worth of data, and a lease renewal would have to wait behind all of
// it.
//
// Commands have increasing numbers, which are slots at a leader and sequence numbers at a follower.
type slowStart struct {
	ballot paxos.Ballot // a new ballot resets the state, as older commands may never finish
	pace   base.Pace
	open   []openBytes // in the order of their numbers
	bytes  int

	rate       float64    // in bytes per nanosecond; 0 until commands have queued
	fastest    paxos.Time // how long a batch takes that waits behind no other
	latest     paxos.Time // how long the last batch took
	finishedAt paxos.Time
}

// openBytes is the total size of the commands that were sent in one iteration of the event loop.
type openBytes struct {
	last     uint64 // the number of the last command
	bytes    int
	commands int
	ahead    int // the bytes that were in flight already
	at       paxos.Time
}

// admits reports whether a command of the given size may be sent now. It always may if no other
// command is in flight.
func (s *slowStart) admits(bytes int) bool {
	if s.bytes == 0 {
		return true
	}
	// Once the limit has grown to its maximum, the links are known to be fast. From then on, only
	// the replica's own limits apply.
	most := s.pace.InFlight()
	return s.bytes+bytes <= most+base.MinInFlight || most == base.MaxInFlight
}

func (s *slowStart) noteSent(now paxos.Time, number uint64, bytes int) {
	if n := len(s.open); n == 0 || s.open[n-1].at != now {
		s.open = append(s.open, openBytes{ahead: s.bytes, at: now})
	}
	b := &s.open[len(s.open)-1]
	b.commands++
	b.last, b.bytes, s.bytes = max(b.last, number), b.bytes+bytes, s.bytes+bytes
}

// noteFinished records that the commands up to the given number are no longer in flight.
func (s *slowStart) noteFinished(now paxos.Time, ballot paxos.Ballot, number uint64) {
	if ballot != s.ballot {
		*s = slowStart{ballot: ballot}
	}
	n, load, took := 0, 0, paxos.Time(0)
	for ; n < len(s.open) && s.open[n].last <= number; n++ {
		s.pace.Arrived(now, s.open[n].bytes)
		s.bytes -= s.open[n].bytes
		s.measure(now, &s.open[n])
		load, took = load+s.open[n].ahead+s.open[n].bytes, took+s.latest
	}
	s.pace.Arrived(now, 0) // so that an idle node starts slowly again
	if n > 0 {
		// Batches that share a sync have waited for different times, so take the mean.
		s.measureRate(load/n, took/paxos.Time(n))
		s.open = s.open[:copy(s.open, s.open[n:])]
	}
	if s.bytes == 0 && now-s.finishedAt > minPeriod {
		s.rate = 0
	}
}

// measure records the time that a finished batch has taken.
func (s *slowStart) measure(now paxos.Time, b *openBytes) {
	took, load := max(now-b.at, 1), b.ahead+b.bytes
	s.latest, s.finishedAt = took, now
	// The round trip or the sync may have become slower. Only a small load can show that.
	alone := b.ahead == 0 && b.commands == 1
	if alone || load <= minOpenBytes/2 || took < s.fastest || s.fastest == 0 {
		s.fastest = took
	} else if b.ahead < minOpenBytes && (b.commands == 1 || load <= minOpenBytes*3/2) {
		s.fastest = max(s.fastest, took/3) // the load cannot be lowered any further
	}
}

// measureRate records how long the given number of bytes in flight took to finish.
func (s *slowStart) measureRate(load int, took paxos.Time) {
	if rate := float64(load) / float64(took); took > 2*s.fastest && took > minPeriod {
		s.rate = rate
	} else if s.rate != 0 {
		s.rate = max(s.rate, rate) // without a queue, the rate could have been higher
	}
}

// roundTrip estimates how long a small batch takes.
func (s *slowStart) roundTrip(now paxos.Time) paxos.Time {
	if s.latest == 0 && len(s.open) > 0 {
		return now - s.open[0].at // the first batch has taken this long so far
	}
	return min(s.latest, 2*s.fastest)
}

// delays reports whether a command that is sent now would take longer than target, because of the
// bytes ahead of it.
func (s *slowStart) delays(now, target paxos.Time) bool {
	// A target near the round-trip time would leave the link idle.
	target = max(target, 4*s.fastest)
	// A disk reports only at the end of a batch. Assume some progress, so that the next batch has
	// reached the disk by then.
	target += min(now-s.finishedAt, target) / 2
	return s.queues() && float64(s.bytes) > s.rate*float64(target)
}

// queues reports whether there is reason to call delays.
func (s *slowStart) queues() bool { return s.rate != 0 && s.bytes >= minOpenBytes }
