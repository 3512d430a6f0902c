package revtime

import (
	"sync"
	"time"
)

// A Source is a node's answer, with the reader's times of the request and the response.
type Source struct {
	Answer
	Asked, Answered time.Time
}

// Skew returns how far the node's clock is certainly ahead of the reader's, or behind it if the
// result is negative.
func (s *Source) Skew() time.Duration {
	now := time.UnixMilli(s.UnixMilli)
	return max(now.Sub(s.Answered), 0) + min(now.Sub(s.Asked), 0)
}

// period returns the bounds of a revision, widened to cover the reader's clock too.
func (s *Source) period(revision int64) Period {
	earliest, latest := s.Marks.bounds(revision)
	skew := s.Skew()
	margin := (skew.Abs() + time.Second - 1).Truncate(time.Second)
	var p Period
	if earliest != 0 {
		p.Earliest = time.Unix(earliest, 0)
		if skew > 0 {
			p.Earliest = p.Earliest.Add(-margin)
		}
	}
	if latest != 0 {
		p.Latest = time.Unix(latest, 0)
		if skew < 0 {
			p.Latest = p.Latest.Add(margin)
		}
	}
	return p
}

// A Clock gives the times of revisions. A nil Clock knows none.
type Clock struct {
	first  Source
	others func() []Source
}

// NewClock returns a clock that uses the marks of one node. It calls askOthers at most once, when
// those turn out to be too few.
func NewClock(first Source, askOthers func() []Source) *Clock {
	return &Clock{first, sync.OnceValue(askOthers)}
}

// At returns the period in which a revision was written.
func (c *Clock) At(revision int64) Period {
	if c == nil {
		return Period{}
	}
	own := c.first.period(revision)
	if own.Known() && own.width() <= usualWidth(c.first.Answered.Sub(own.Latest)) {
		return own
	}

	narrowest := own
	widest := own
	for _, s := range c.others() {
		if s.Cluster == c.first.Cluster {
			p := s.period(revision)
			narrowest = narrowest.intersect(p)
			widest = widest.cover(p)
		}
	}

	// The nodes contradict each other if a clock was set while its node was down.
	if narrowest.isEmpty() {
		return widest.ordered()
	}
	return narrowest
}

// usualWidth returns the width of a period that is as precise as a healthy node would make it.
func usualWidth(age time.Duration) time.Duration {
	const margin = 6 // for the uncertainty of the marks themselves
	return time.Duration(spacing(int64(age/time.Second))+margin) * time.Second
}

// Between narrows the revisions from first to last to those that may have been written from since
// to until. Either time may be zero.
func (c *Clock) Between(first, last int64, since, until time.Time) (int64, int64) {
	if !since.IsZero() {
		first = search(first, last+1, func(revision int64) bool {
			latest := c.At(revision).Latest
			return latest.IsZero() || !latest.Before(since)
		})
	}
	if !until.IsZero() {
		last = search(first, last+1,
			func(revision int64) bool { return c.At(revision).Earliest.After(until) }) - 1
	}
	return first, last
}

// search is sort.Search for the revisions from low up to high.
func search(low, high int64, reached func(revision int64) bool) int64 {
	for low < high {
		if middle := low + (high-low)/2; reached(middle) {
			high = middle
		} else {
			low = middle + 1
		}
	}
	return low
}
