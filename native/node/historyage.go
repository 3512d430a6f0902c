package node

import (
	"cmp"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/datafile"
)

const (
	// maxSavedAges is the number of ages per retention period that the file holds.
	maxSavedAges = 256
	// The file is saved with each sample, within these bounds. A crash loses the time since then.
	minAgeSaveInterval = paxos.Time(500 * time.Millisecond)
	maxAgeSaveInterval = paxos.Time(30 * time.Second)
	// recentSamples is the number of samples per Config.KeepAtLeast.
	recentSamples = 60
)

// A revisionAge says that a revision has existed for at least some time. datafile.History holds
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
		*s = rest
		revision = rest[0].revision
	}
	return revision
}

// sampleRecent records the store's revision if a sample is due. It returns the newest revision that
// is known to be as old as keepAtLeast, or 0.
func (s *compactionSchedule) sampleRecent(now paxos.Time, revision int64) int64 {
	if now >= s.nextRecentAt {
		s.nextRecentAt = now + s.keepAtLeast/recentSamples
		s.recent.add(revision, now)
	}
	return s.recent.advanceTo(now - s.keepAtLeast)
}

// HistoryAge returns a lower bound for the age of the oldest revision that can still be read. It is
// 0 if the node measures no ages.
func (n *Node) HistoryAge() time.Duration {
	return time.Duration(n.historyAge.Load())
}

// ageOf returns a lower bound for the age of a revision.
func (s *compactionSchedule) ageOf(revision int64, now paxos.Time) (age paxos.Time) {
	covers := func(r revisionSample) bool { return r.revision >= revision }
	for _, samples := range [...]revisionSamples{s.samples, s.recent} {
		if i := slices.IndexFunc(samples, covers); i >= 0 {
			age = max(age, now-samples[i].at)
		}
	}
	return age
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
	for _, sample := range s.recent {
		age := min(now-sample.at, max(s.keepPeriod, s.keepAtLeast))
		ages = append(ages, revisionAge{sample.revision, int64(age)})
	}
	slices.SortFunc(ages, func(a, b revisionAge) int {
		return cmp.Or(cmp.Compare(a.Revision, b.Revision), cmp.Compare(b.Nanos, a.Nanos))
	})
	return ages
}

// resume continues from the ages that an earlier process has saved. The store is at revision.
func (s *compactionSchedule) resume(now paxos.Time, ages []revisionAge, revision int64) {
	for _, a := range ages {
		// If the log has lost revisions, new writes may use their numbers again.
		known := min(a.Revision, revision)
		age := paxos.Time(max(a.Nanos, 0))
		if s.keepPeriod > 0 {
			s.samples.add(known, now-min(age, s.keepPeriod))
		}
		if s.keepAtLeast > 0 {
			s.recent.add(known, now-min(age, s.keepAtLeast))
		}
	}
	s.resumed = len(s.samples) > 0
}

func (s *compactionSchedule) measuresAges() bool { return s.keepPeriod > 0 || s.keepAtLeast > 0 }

// loadHistoryAge reads the file. It must be called before the node runs.
func (n *Node) loadHistoryAge() {
	if s := &n.machine.compactor.schedule; s.measuresAges() {
		ages := loadSideFile[[]revisionAge](n, datafile.History)
		s.resume(n.cfg.Now(), ages, n.Stats().Revision)
	}
}

// saveHistoryAge publishes the age. It writes the file if that is due, or if the node is stopping.
func (n *Node) saveHistoryAge(now paxos.Time, stopping bool) {
	s := &n.machine.compactor.schedule
	if !s.measuresAges() {
		return
	}
	n.machine.mu.Lock()
	defer n.machine.mu.Unlock()
	n.historyAge.Store(int64(s.ageOf(n.Stats().CompactRevision, now)))
	if now >= s.nextSaveAt || stopping {
		interval := min(cmp.Or(s.sampleInterval(), paxos.Never),
			cmp.Or(s.keepAtLeast/revisionSamplesPerInterval, paxos.Never))
		s.nextSaveAt = now + min(max(interval, minAgeSaveInterval), maxAgeSaveInterval)
		n.saveSideFile(datafile.History, s.ages(now))
	}
}
