package node

import (
	"slices"
	"time"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

const (
	// compactionSweepsPerBatch is the number of commands in one batch of the commands that free
	// compacted versions (sweeps). Each frees the old versions of 64 changes on every node, which
	// takes about 0.05 ms. Clients have to wait for the whole batch, so the leader then pauses for
	// as long as the batch took.
	compactionSweepsPerBatch = 32
	// maxOwedSweepsAtOnce is the number of sweeps up to which one batch makes up for all the
	// changes that writes have created. A larger debt is spread over several batches, so that no
	// batch delays clients for much longer than those writes did.
	maxOwedSweepsAtOnce = 1024
	// revisionCompactionInterval is the compaction interval with Config.KeepRevisions, and
	// maxCompactionInterval is the longest interval with Config.KeepFor. Both values are the same
	// as etcd's.
	revisionCompactionInterval = 5 * paxos.Time(time.Minute)
	maxCompactionInterval      = paxos.Time(time.Hour)
	// revisionSamplesPerInterval is how often the revision is sampled during one compaction
	// interval.
	revisionSamplesPerInterval = 10
)

// compactor compacts the store automatically if Config asks for that. It also sweeps (frees)
// compacted versions, faster than clients create new ones. The leader proposes both as commands,
// because every replica must free the same data at the same position in the log. Every node samples
// the revisions, so that a new leader can continue the schedule.
type compactor struct {
	schedule compactionSchedule

	sweepPending bool       // commands that free compacted versions may still be pending
	lastSweepAt  paxos.Time // when they were proposed
	nextSweepAt  paxos.Time // the earliest time for the next ones
}

// tick returns the compaction commands that the leader should propose now, and the time at which to
// call tick again. owed is the result of kv.Store.SweepsOwed.
func (c *compactor) tick(
	v *base.View, state *storeSummary, owed int,
) (commands [][]byte, next paxos.Time) {
	now := v.Now
	stats := &state.stats

	rev := c.schedule.dueRevision(now, stats.Revision, v.Leads)
	if rev > max(stats.CompactRevision, 0) {
		// If this compaction fails, the next one covers it.
		return [][]byte{compactCommand(rev)}, c.schedule.nextCheckAt
	}

	if c.sweepPending && v.Idle {
		c.sweepPending = false
		c.nextSweepAt = now + (now - c.lastSweepAt)
	}
	if !v.Leads || !v.Idle || !state.compactionInProgress {
		return nil, c.schedule.nextCheckAt
	}
	// Do not pause while clients create changes faster than their own commands sweep them.
	if now < c.nextSweepAt && owed == 0 {
		return nil, min(c.schedule.nextCheckAt, c.nextSweepAt)
	}

	c.sweepPending = true
	c.lastSweepAt = now
	// Propose commands that free compacted versions. Every command frees some as a side effect, so
	// repeat the last compaction, which has no other effect.
	sweep := compactCommand(stats.CompactRevision)
	count := compactionSweepsPerBatch + max(min(owed, maxOwedSweepsAtOnce), owed/4)
	return slices.Repeat([][]byte{sweep}, count), c.schedule.nextCheckAt
}

func compactCommand(rev int64) []byte {
	return kv.AppendRequest(nil, &kv.Request{Op: kv.OpCompact, Revision: rev})
}

// compactionSchedule decides when to compact and at which revision. As in etcd, it retains either a
// number of revisions or the history of a period of time.
type compactionSchedule struct {
	keepRevisions int64      // the number of revisions to retain
	keepPeriod    paxos.Time // the period to retain, or 0

	nextCheckAt      paxos.Time // when dueRevision must be called next
	lastRevision     int64      // the last compaction revision that dueRevision returned
	nextCompactionAt paxos.Time // the earliest time for the next periodic compaction
	interval         paxos.Time // between two compactions

	samples    revisionSamples // they cover keepPeriod
	nextSaveAt paxos.Time      // when to save them
	resumed    bool            // some are from an earlier process, and this one has not led yet

	// Early compaction has finer samples of its own, which cover keepAtLeast.
	keepAtLeast  paxos.Time
	recent       revisionSamples
	nextRecentAt paxos.Time
}

func newCompactionSchedule(c *Config, now paxos.Time) compactionSchedule {
	s := compactionSchedule{
		keepRevisions: c.KeepRevisions,
		keepPeriod:    paxos.Time(c.KeepFor),
		keepAtLeast:   paxos.Time(c.KeepAtLeast),
		nextCheckAt:   paxos.Never,
	}
	switch {
	case s.keepPeriod > 0:
		s.interval = min(s.keepPeriod, maxCompactionInterval)
		s.nextCheckAt = now
	case s.keepRevisions > 0:
		s.nextCheckAt = now + revisionCompactionInterval
	}
	return s
}

func (s *compactionSchedule) enabled() bool { return s.measuresAges() || s.keepRevisions > 0 }

func (s *compactionSchedule) sampleInterval() paxos.Time {
	return s.interval / revisionSamplesPerInterval
}

// dueRevision returns the revision to compact at now, or 0 if no compaction is due. It must be
// called by s.nextCheckAt at the latest.
func (s *compactionSchedule) dueRevision(now paxos.Time, revision int64, leads bool) int64 {
	if s.resumed && leads { // the node may restart again before its next regular check
		s.resumed = false
		s.nextCheckAt = now
	}
	if now < s.nextCheckAt {
		return 0
	}
	if s.keepPeriod == 0 {
		s.nextCheckAt = now + revisionCompactionInterval
		return s.recordCompaction(now, revision-s.keepRevisions, leads)
	}
	s.nextCheckAt = now + s.sampleInterval()
	s.samples.add(revision, now)
	expired := s.samples.advanceTo(now - s.keepPeriod)
	if now < s.nextCompactionAt {
		return 0
	}
	return s.recordCompaction(now, expired, leads)
}

// recordCompaction records a compaction at rev and returns rev. It returns 0 if this node is not
// the leader or has already requested that revision.
func (s *compactionSchedule) recordCompaction(now paxos.Time, rev int64, leads bool) int64 {
	if !leads || rev <= s.lastRevision {
		return 0
	}
	s.lastRevision = rev
	s.nextCompactionAt = now + s.interval
	return rev
}
