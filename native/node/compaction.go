package node

import (
	"runtime/debug"
	"slices"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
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
	auto schedule

	sweeping bool       // commands that sweep were proposed, and may not have ended
	sweptAt  paxos.Time // when they were proposed
	sweepAt  paxos.Time // the earliest time for the next ones
	versions int64      // in the store when it began to sweep; 0 if it is not sweeping
}

// tend returns the commands that are due, and when to call it again.
func (k *compaction) tend(v *base.View, state *published) (commands [][]byte, next paxos.Time) {
	now, stats := v.Now, &state.stats
	k.measure(stats.Versions, state.sweeping)
	if rev := k.auto.due(now, stats.Revision, v.Leads); rev > max(stats.CompactRevision, 0) {
		return [][]byte{compactAt(rev)}, k.auto.next // if it is lost, the next one does the same
	}
	if k.sweeping && v.Idle {
		k.sweeping, k.sweepAt = false, now+(now-k.sweptAt)
	}
	if !v.Leads || !v.Idle || !state.sweeping {
		return nil, k.auto.next
	}
	if now < k.sweepAt {
		return nil, min(k.auto.next, k.sweepAt)
	}
	k.sweeping, k.sweptAt = true, now
	// Any command sweeps. This one is refused, because that revision is already compacted.
	return slices.Repeat([][]byte{compactAt(stats.CompactRevision)}, sweepsAtATime), k.auto.next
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
