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
	return max(stats.CompactRevision, m.compactor.schedule.horizon(m.cfg.Now(), stats.Revision))
}

// horizon returns the revision up to which the leader may soon compact, given the store's current
// revision. It counts the older half of the retained history, because the leader measures the ages
// separately, and goes on while this node is cut off.
func (s *compactionSchedule) horizon(now paxos.Time, revision int64) int64 {
	switch {
	case !s.enabled():
		return 0
	case s.keepPeriod == 0:
		return revision - s.keepRevisions/2
	// Even revisions that this node has never seen can expire before it notices that it is cut off.
	case s.keepPeriod < paxos.Time(base.LeaderWait):
		return math.MaxInt64
	}
	for _, sample := range s.samples {
		if sample.at >= now-s.keepPeriod/2 {
			return sample.revision
		}
	}
	return revision
}
