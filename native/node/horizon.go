package node

import (
	"math"
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// CompactionHorizon returns the revision below which the history is compacted, or may soon be.
// Package etcd uses it to tell whether a watch could resume at another node.
func (n *Node) CompactionHorizon() int64 {
	m := n.machine
	m.mu.Lock()
	defer m.mu.Unlock()
	stats := &m.latestSummary.Load().stats
	scheduled := m.compactor.schedule.horizon(n.cfg.Now(), stats.Revision)
	return max(stats.CompactRevision, scheduled)
}

// horizon returns the revision up to which the leader may soon compact, given the store's current
// revision. It counts the oldest tenth of the retained history, because the leader measures the
// ages separately, and goes on while this node is cut off.
func (s *compactionSchedule) horizon(now paxos.Time, revision int64) int64 {
	switch {
	case s.keepPeriod > 0:
		return s.samples.horizon(s.keepPeriod, now, revision)
	case s.keepRevisions > 0:
		return revision - s.keepRevisions + s.keepRevisions/10
	}
	return 0
}

// timeToNoticeACut is roughly how long a node that is cut off takes to send its watches away.
const timeToNoticeACut = paxos.Time(3 * time.Second)

// horizon returns the first revision that is not about to be older than the given period.
func (s *revisionSamples) horizon(period, now paxos.Time, revision int64) int64 {
	// Even revisions that this node has never seen can expire before it notices that it is cut off.
	if period < timeToNoticeACut {
		return math.MaxInt64
	}
	for _, sample := range *s {
		if sample.at >= now-period+max(period/10, timeToNoticeACut) {
			return sample.revision
		}
	}
	return revision
}
