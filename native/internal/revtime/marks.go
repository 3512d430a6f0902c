// Package revtime says when the revisions of a store were written.
//
// The log has no times, so each node samples its store. A [Mark] states only what the node knows:
// that a revision existed by some time, and that no later one existed until some time. The marks on
// either side of a revision thus bound its time, and dropping a mark only widens those bounds. A
// node that was down or behind has wide bounds or none, and a [Clock] then uses those of other nodes.
//
// The times are those of the nodes' wall clocks. If a clock jumps, or differs from the reader's,
// nobody knows which reading is right, so the bounds cover both.
//
// The bounds are also wide in these cases:
//
//   - Old marks are thinned out. After a day, the margin is about 1% of a revision's age.
//   - Each second of the election timeout adds a second to the margin.
//   - A machine that was suspended looks as if its clock had jumped.
//   - A node saves its marks every five seconds. If all nodes crash, the revisions since then may
//     have a margin as long as the outage.
package revtime

import (
	"cmp"
	"slices"
	"time"
)

// A Mark is a sample of a store. Its times are in seconds since 1970.
type Mark struct {
	Revision int64
	Seen     int64 // the revision existed by this time
	Newest   int64 // no later revision existed until this time; 0 if that is unknown
}

// Marks are ordered by revision. There are at most about 4,000 for the last day, and 300 more for a
// year.
type Marks []Mark

// search returns the index of the first mark that has at least the given revision.
func (marks Marks) search(revision int64) (index int, found bool) {
	return slices.BinarySearchFunc(marks, revision,
		func(m Mark, revision int64) int { return cmp.Compare(m.Revision, revision) })
}

// Add records that a revision existed at the time seen, and that it was the newest at the time
// newest, which may be zero. It reports whether the revision had no mark yet.
func (marks *Marks) Add(revision int64, seen, newest time.Time) (added bool) {
	i, found := marks.search(revision)
	if !found {
		m := Mark{Revision: revision, Seen: seen.Unix() + 1}
		if i < len(*marks) {
			m.Seen = min(m.Seen, (*marks)[i].Seen) // it existed before the later revisions
		}
		*marks = slices.Insert(*marks, i, m)
	}
	if !newest.IsZero() {
		m := &(*marks)[i]
		m.Newest = max(m.Newest, newest.Unix())
		// A later revision must not appear older. Only a wrong clock puts that bound after Seen.
		if earliest, _ := marks.bounds(revision); earliest <= m.Seen {
			m.Newest = max(m.Newest, earliest)
		}
	}
	return !found
}

// CoverJump widens the marks from a revision on, after the clock that they used has jumped.
func (marks Marks) CoverJump(from int64, jump time.Duration) {
	seconds := int64(jump.Abs()/time.Second) + 1
	first, _ := marks.search(from)
	for i := first; i < len(marks); i++ {
		if m := &marks[i]; jump > 0 {
			m.Seen += seconds
		} else {
			m.Newest = max(m.Newest-seconds, 0)
		}
	}
}

// Until returns the marks without anything that they say about later revisions.
func (marks Marks) Until(revision int64) Marks {
	i, found := marks.search(revision)
	switch {
	case found:
		return marks[:i+1]
	case i < len(marks):
		return append(marks[:i], Mark{Revision: revision, Seen: marks[i].Seen})
	}
	return marks
}

// spacing returns the time, in seconds, that may separate two marks of the given age.
func spacing(age int64) int64 {
	const hour = 3600
	switch {
	case age <= hour:
		return 2
	case age <= 25*hour:
		return 50
	}
	return age / 48
}

// Thin drops the marks that are closer together than their age requires.
func (marks *Marks) Thin(now time.Time) {
	all := *marks
	if len(all) < 3 {
		return
	}

	kept := all[:1]
	for i := 1; i < len(all)-1; i++ {
		before := kept[len(kept)-1]
		m := all[i]
		after := all[i+1]
		width := after.Seen - max(before.Seen, before.Newest)
		// The first mark after an outage is the only lower bound for the next revisions.
		endsOutage := before.Newest == 0 && m.Newest != 0
		if endsOutage || width > spacing(now.Unix()-after.Seen) {
			kept = append(kept, m)
		}
	}
	*marks = append(kept, all[len(all)-1])
}

// bounds returns the period in which a revision was written, in seconds. A zero is unknown.
func (marks Marks) bounds(revision int64) (earliest, latest int64) {
	i, _ := marks.search(revision)
	if i < len(marks) {
		latest = marks[i].Seen
	}
	for _, m := range slices.Backward(marks[:i]) {
		if m.Newest != 0 {
			return m.Newest, latest
		}
	}
	return 0, latest
}
