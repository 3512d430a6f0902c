package node

import (
	"math"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// CompactionHorizon returns the revision below which the history is compacted, or may soon be.
// Package etcd uses it to tell whether a watch could resume at another node.
func (m *runningStateMachine) CompactionHorizon() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	stats := &m.latestSummary.Load().stats
	s, now := &m.compactor.schedule, m.cfg.Now()
	horizon := max(stats.CompactRevision, s.horizon(now, stats.Revision))
	// The others' stores may grow while this node is cut off, so half of the quota counts as close.
	if s.keepAtLeast > 0 && m.node.quota.exceeds(stats, 0.5) {
		return max(horizon, s.recent.horizon(s.keepAtLeast, now, stats.Revision))
	}
	return horizon
}

// horizon returns the revision up to which the leader may soon compact, given the store's current
// revision. It counts the older half of the retained history, because the leader measures the ages
// separately, and goes on while this node is cut off.
func (s *compactionSchedule) horizon(now paxos.Time, revision int64) int64 {
	switch {
	case s.keepPeriod > 0:
		return s.samples.horizon(s.keepPeriod, now, revision)
	case s.keepRevisions > 0:
		return revision - s.keepRevisions/2
	}
	return 0
}

// horizon returns the first revision of the younger half of a period.
func (s *revisionSamples) horizon(period, now paxos.Time, revision int64) int64 {
	// Even revisions that this node has never seen can expire before it notices that it is cut off.
	if period < paxos.Time(base.LeaderWait) {
		return math.MaxInt64
	}
	for _, sample := range *s {
		if sample.at >= now-period/2 {
			return sample.revision
		}
	}
	return revision
}
