package node

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

const (
	// maxSavedAges is the number of ages per retention period that the file holds.
	maxSavedAges = 256
	// The file is saved with each sample, within these bounds. A crash loses the time since then.
	minAgeSaveInterval = paxos.Time(500 * time.Millisecond)
	maxAgeSaveInterval = paxos.Time(30 * time.Second)
)

// A revisionAge says that a revision has existed for at least some time. storage.HistoryFile holds
// a list of them. An age counts only the time for which this node has run, so it is a lower bound
// even if the file is out of date or the wall clock has jumped.
type revisionAge struct {
	Revision int64 `json:"revision"`
	Nanos    int64 `json:"age_ns"`
}

// A revisionSample says that a revision existed at some time, which may precede this process.
type revisionSample struct {
	revision int64
	at       paxos.Time
}

// revisionSamples is ordered by revision.
type revisionSamples []revisionSample

// add records a sample, unless an earlier one covers the revision.
func (s *revisionSamples) add(revision int64, at paxos.Time) {
	if n := len(*s); n == 0 || revision > (*s)[n-1].revision {
		*s = append(*s, revisionSample{revision, at})
	}
}

// advanceTo returns the newest revision that is known to have existed at the given time, or 0. It
// discards the samples before that one.
func (s *revisionSamples) advanceTo(at paxos.Time) (revision int64) {
	for rest := *s; len(rest) > 0 && rest[0].at <= at; rest = rest[1:] {
		*s, revision = rest, rest[0].revision
	}
	return revision
}

// ages returns the samples in the form in which they are saved.
func (s *compactionSchedule) ages(now paxos.Time) (ages []revisionAge) {
	var next paxos.Time
	for i, sample := range s.samples {
		// The first sample may have expired, and must not displace the next one.
		if i <= 1 || sample.at >= next {
			// With the limit on the age, the file of an idle store stops changing.
			age := min(now-sample.at, s.keepPeriod)
			ages = append(ages, revisionAge{sample.revision, int64(age)})
			next = sample.at + s.keepPeriod/maxSavedAges
		}
	}
	return ages
}

// resume continues from the ages that an earlier process has saved. The store is at revision.
func (s *compactionSchedule) resume(now paxos.Time, ages []revisionAge, revision int64) {
	for _, a := range ages {
		// If the log has lost revisions, new writes may use their numbers again.
		s.samples.add(min(a.Revision, revision), now-min(paxos.Time(max(a.Nanos, 0)), s.keepPeriod))
	}
	s.resumed = len(ages) > 0
}

// loadHistoryAge reads the file. It must be called before the node runs.
func (n *Node) loadHistoryAge() {
	if s := &n.machine.compactor.schedule; s.keepPeriod > 0 {
		ages := loadSideFile[[]revisionAge](n, storage.HistoryFile)
		s.resume(n.cfg.Now(), ages, n.Stats().Revision)
	}
}

// saveHistoryAge writes the file if that is due, or if the node is stopping.
func (n *Node) saveHistoryAge(now paxos.Time, stopping bool) {
	s := &n.machine.compactor.schedule
	if s.keepPeriod == 0 {
		return
	}
	n.machine.mu.Lock()
	defer n.machine.mu.Unlock()
	if now >= s.nextSaveAt || stopping {
		s.nextSaveAt = now + min(max(s.sampleInterval(), minAgeSaveInterval), maxAgeSaveInterval)
		n.saveSideFile(storage.HistoryFile, s.ages(now))
	}
}
