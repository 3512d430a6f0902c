package account

import (
	"cmp"
	"math"
	"slices"
	"sort"
)

// forever is the end of a span that lasts beyond the recordings. Adding to it does not overflow.
const forever Time = math.MaxInt64 / 4

// A span is the time from one moment up to, but not including, another.
type span struct{ from, to Time }

func (s span) length() Time { return s.to - s.from }

func (s span) contains(at Time) bool { return s.from <= at && at < s.to }

func (s span) clip(to span) span { return span{max(s.from, to.from), min(s.to, to.to)} }

func byLength(a, b span) int { return cmp.Compare(a.length(), b.length()) }

func byEnd(a, b span) int { return cmp.Compare(a.to, b.to) }

// spans is a list of spans that are in order, and neither overlap nor touch.
type spans []span

// unite sorts a list of spans, and joins those that overlap or touch.
func unite(all []span) (united spans) {
	all = slices.SortedFunc(slices.Values(all), func(a, b span) int {
		return cmp.Compare(a.from, b.from)
	})
	for _, s := range all {
		last := len(united) - 1
		switch {
		case s.length() <= 0:
		case last >= 0 && s.from <= united[last].to:
			united[last].to = max(united[last].to, s.to)
		default:
			united = append(united, s)
		}
	}
	return united
}

// overlapping returns the spans that share some time with s.
func (all spans) overlapping(s span) spans {
	first := sort.Search(len(all), func(i int) bool { return all[i].to > s.from })
	end := sort.Search(len(all), func(i int) bool { return all[i].from >= s.to })
	return all[first:max(first, end)]
}

// around returns the span that contains a moment.
func (all spans) around(at Time) (s span, ok bool) {
	if found := all.overlapping(span{at, at + 1}); len(found) > 0 {
		return found[0], true
	}
	return s, false
}

func (all spans) contains(at Time) bool {
	_, ok := all.around(at)
	return ok
}

// includes reports whether all of s lies within one of the spans.
func (all spans) includes(s span) bool {
	around, ok := all.around(s.from)
	return ok && around.to >= s.to
}

// without returns the parts of s that lie outside the given spans.
func (s span) without(all spans) (rest spans) {
	for _, other := range all.overlapping(s) {
		if other.from > s.from {
			rest = append(rest, span{s.from, other.from})
		}
		s.from = other.to
	}
	if s.length() > 0 {
		rest = append(rest, s)
	}
	return rest
}
