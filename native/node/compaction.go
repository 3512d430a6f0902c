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
	// sweepsPerBatch is the number of commands in one batch of the commands that free compacted
	// versions (sweeps). Each frees the old versions of 64 changes on every node, which takes about
	// 0.05 ms. Clients have to wait for the whole batch, so the leader then pauses for as long as
	// the batch took.
	sweepsPerBatch = 32
	// minFreedForGC is how many versions a compaction must free for the node to return memory to
	// the operating system at once. For fewer, the next regular garbage collection is soon enough.
	minFreedForGC = 1 << 17
	// revisionModeInterval is the compaction interval with Config.KeepRevisions, and
	// maxCompactionInterval is the longest interval with Config.KeepFor. Both values are the same
	// as etcd's.
	revisionModeInterval  = 5 * paxos.Time(time.Minute)
	maxCompactionInterval = paxos.Time(time.Hour)
	// samplesPerInterval is how often the revision is sampled during one compaction interval.
	samplesPerInterval = 10
)

// compaction compacts the store automatically if Config asks for that. It also sweeps (frees)
// compacted versions while no client is writing. The leader proposes both as commands, because
// every replica must free the same data at the same position in the log. Every node samples the
// revisions, so that a new leader can continue the schedule.
type compaction struct {
	auto compactionSchedule

	sweeping bool       // commands that free compacted versions may still be pending
	sweptAt  paxos.Time // when they were proposed
	sweepAt  paxos.Time // the earliest time for the next ones
	versions int64      // the number of versions when freeing began; 0 if not in progress
}

// tick returns the compaction commands that the leader should propose now, and the time at which to
// call tick again.
func (k *compaction) tick(v *base.View, state *storeSummary) (commands [][]byte, next paxos.Time) {
	now, stats := v.Now, &state.stats
	k.releaseMemory(stats.Versions, state.sweeping)
	if rev := k.auto.due(now, stats.Revision, v.Leads); rev > max(stats.CompactRevision, 0) {
		return [][]byte{compactAt(rev)}, k.auto.next // if this fails, the next one covers it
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
	// Propose commands that free compacted versions. Every command frees some as a side effect, so
	// repeat the last compaction, which has no other effect.
	return slices.Repeat([][]byte{compactAt(stats.CompactRevision)}, sweepsPerBatch), k.auto.next
}

func compactAt(rev int64) []byte {
	return kv.AppendRequest(nil, &kv.Request{Op: kv.OpCompact, Revision: rev})
}

// releaseMemory returns memory to the operating system after a compaction has freed many versions.
// Otherwise the garbage collector would run only after the heap has doubled, or after two minutes.
func (k *compaction) releaseMemory(versions int64, sweeping bool) {
	switch {
	case sweeping:
		k.versions = max(k.versions, versions)
	case k.versions > 0:
		if k.versions-versions >= minFreedForGC {
			go debug.FreeOSMemory()
		}
		k.versions = 0
	}
}

// compactionSchedule decides when to compact and at which revision. As in etcd, it retains either a
// number of revisions or the history of a period of time.
type compactionSchedule struct {
	keepRevisions int64      // the number of revisions to retain
	period        paxos.Time // the period to retain, or 0

	next            paxos.Time // when due must be called next
	last            int64      // the last compaction revision that due returned
	lastAt          paxos.Time // when it did so, or when this node started
	firstPeriodOver bool       // the first period is over
	sampled         []int64    // the revisions sampled during the period, oldest first
	interval        paxos.Time // between two compactions
}

func newSchedule(c *Config, now paxos.Time) compactionSchedule {
	s := compactionSchedule{keepRevisions: c.KeepRevisions, period: paxos.Time(c.KeepFor),
		next:   paxos.Never,
		lastAt: now}
	switch {
	case s.period > 0:
		s.interval, s.next = min(s.period, maxCompactionInterval), now
	case s.keepRevisions > 0:
		s.next = now + revisionModeInterval
	}
	return s
}

// due returns the revision to compact at now, or 0 if no compaction is due. It must be called by
// s.next at the latest.
func (s *compactionSchedule) due(now paxos.Time, revision int64, leads bool) int64 {
	if now < s.next {
		return 0
	}
	if s.period == 0 {
		s.next = now + revisionModeInterval
		return s.recordCompaction(now, revision-s.keepRevisions, leads)
	}
	pause := s.interval / samplesPerInterval
	s.next = now + pause
	s.sampled = append(s.sampled, revision)
	if most := int(s.period/pause) + 1; len(s.sampled) > most {
		s.sampled = s.sampled[1:]
	}
	wait := s.interval
	if !s.firstPeriodOver {
		wait = s.period
	}
	if now-s.lastAt < wait {
		return 0
	}
	return s.recordCompaction(now, s.sampled[0], leads)
}

// recordCompaction records a compaction at rev and returns rev. It returns 0 if this node is not
// the leader or has already requested that revision.
func (s *compactionSchedule) recordCompaction(now paxos.Time, rev int64, leads bool) int64 {
	if !leads || rev <= s.last {
		return 0
	}
	s.last, s.lastAt, s.firstPeriodOver = rev, now, true
	return rev
}
