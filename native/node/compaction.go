package node

import (
	"runtime/debug"
	"slices"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/recording"
)

const (
	// sweepsAtATime is how many commands that sweep are under way. Each frees the versions of 64
	// changes on every node, which takes some 0.05 ms, and clients wait for all of them. Then
	// nothing is swept for as long as that took.
	sweepsAtATime = 32
	// worthACollection is how many versions must have gone before the memory is given back to the
	// system at once: for fewer, the next collection of garbage comes soon enough.
	worthACollection = 1 << 17
	// revisionsEvery is the time between two compactions that keep a number of revisions, and
	// mostBetween the longest one between two that keep a period. Both are etcd's.
	revisionsEvery = 5 * paxos.Time(time.Minute)
	mostBetween    = paxos.Time(time.Hour)
	// samplesEach is how many revisions are noted in the time between two compactions.
	samplesEach = 10
)

// compaction has the store compacted if Config says so, and its memory given back while nobody
// writes. Both take commands, since every replica must free the same at the same place of the log,
// and the leader proposes them. Every node notes the revisions, so that a new leader goes on.
type compaction struct {
	replica   *recording.Replica
	machine   *stateMachine
	proposals *proposals
	auto      schedule

	sweeps   []*proposal // that sweep, and have no answer yet
	sweptAt  paxos.Time  // when they were proposed
	sweepAt  paxos.Time  // when the next ones are, at the earliest
	versions int64       // in the store when it began to sweep; 0 if it does not
	wakeAt   paxos.Time  // when there is something to do
}

func newCompaction(l *loop) *compaction {
	return &compaction{replica: l.replica, machine: l.machine, proposals: l.proposals,
		auto: newSchedule(l.cfg, l.clock.now()), wakeAt: paxos.Never}
}

// work does what is due.
func (k *compaction) work(now paxos.Time) {
	k.machine.mu.Lock()
	stats, sweeping := k.machine.store.Stats(), k.machine.store.Sweeping()
	k.machine.mu.Unlock()
	k.measure(stats.Versions, sweeping)

	leads := k.replica.Role() == paxos.Leader
	if rev := k.auto.due(now, stats.Revision, leads); rev > max(stats.CompactRevision, 0) {
		k.proposals.addOwn(compactAt(rev)) // if it is lost, the next one does the same
		k.wakeAt = now
		return
	}
	k.wakeAt = k.auto.next
	if len(k.sweeps) > 0 {
		k.sweeps = slices.DeleteFunc(k.sweeps, func(p *proposal) bool { return len(p.answer) > 0 })
		k.sweepAt = now + (now - k.sweptAt)
	}
	if !leads || !sweeping || len(k.sweeps) > 0 {
		return
	}
	if now < k.sweepAt {
		k.wakeAt = min(k.wakeAt, k.sweepAt)
		return
	}
	k.sweptAt = now
	for range sweepsAtATime {
		// Any command sweeps. This one is refused, since that was compacted.
		if p := k.proposals.addOwn(compactAt(stats.CompactRevision)); p != nil {
			k.sweeps = append(k.sweeps, p)
		}
	}
	if len(k.sweeps) > 0 {
		k.wakeAt = now // to have them proposed
	}
}

func compactAt(rev int64) []byte {
	return kv.AppendRequest(nil, &kv.Request{Op: kv.OpCompact, Revision: rev})
}

// measure gives memory back to the system when much was swept. The collector would wait for as much
// new garbage as there was data, or for two minutes.
func (k *compaction) measure(versions int64, sweeping bool) {
	switch {
	case sweeping:
		k.versions = max(k.versions, versions)
	case k.versions > 0:
		if k.versions-versions >= worthACollection {
			go debug.FreeOSMemory()
		}
		k.versions = 0
	}
}

// schedule tells when to compact, and at which revision, as etcd does: either a number of revisions
// is kept, or what the store was during a period.
type schedule struct {
	keep   int64      // revisions
	period paxos.Time // 0 for none

	next     paxos.Time // when there is something to do
	last     int64      // revision that was asked for last
	lastAt   paxos.Time // when that was, or when this node began
	waited   bool       // the first period is over
	sampled  []int64    // the revision at each pause of the period, the oldest first
	interval paxos.Time // between two compactions
}

func newSchedule(c *Config, now paxos.Time) schedule {
	s := schedule{keep: c.KeepRevisions, period: paxos.Time(c.KeepFor), next: paxos.Never,
		lastAt: now}
	switch {
	case s.period > 0:
		s.interval, s.next = min(s.period, mostBetween), now
	case s.keep > 0:
		s.next = now + revisionsEvery
	}
	return s
}

// due returns the revision to compact at now, 0 for none. It is called at next at the latest.
func (s *schedule) due(now paxos.Time, revision int64, leads bool) int64 {
	if now < s.next {
		return 0
	}
	if s.period == 0 {
		s.next = now + revisionsEvery
		return s.ask(now, revision-s.keep, leads)
	}
	pause := s.interval / samplesEach
	s.next = now + pause
	s.sampled = append(s.sampled, revision)
	if most := int(s.period/pause) + 1; len(s.sampled) > most {
		s.sampled = s.sampled[1:]
	}
	wait := s.interval
	if !s.waited {
		wait = s.period
	}
	if now-s.lastAt < wait {
		return 0
	}
	return s.ask(now, s.sampled[0], leads)
}

// ask notes that rev is to be compacted at, unless it was before or another node leads.
func (s *schedule) ask(now paxos.Time, rev int64, leads bool) int64 {
	if !leads || rev <= s.last {
		return 0
	}
	s.last, s.lastAt, s.waited = rev, now, true
	return rev
}
