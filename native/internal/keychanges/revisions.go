package keychanges

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
)

// A span is the revisions from first to last, inclusive.
type span struct{ first, last int64 }

// String formats s as ParseRevisions reads it.
func (s span) String() string {
	if s.first == s.last {
		return strconv.FormatInt(s.first, 10)
	}
	return fmt.Sprintf("%d-%d", s.first, s.last)
}

// describe formats s for a sentence.
func (s span) describe() string {
	if s.first == s.last {
		return "revision " + s.String()
	}
	return "revisions " + s.String()
}

// Revisions is a set of revisions. Its spans ascend, and neither overlap nor touch.
type Revisions []span

// ParseRevisions reads a list of revisions and spans, such as "7,10-20". The list may have several
// lines.
func ParseRevisions(text string) (Revisions, error) {
	var spans []span
	lines := slices.DeleteFunc(strings.Split(text, "\n"),
		func(line string) bool { return strings.TrimSpace(line) == "" })
	for part := range strings.SplitSeq(strings.Join(lines, ","), ",") {
		from, to, isSpan := strings.Cut(strings.TrimSpace(part), "-")
		if !isSpan {
			to = from
		}
		first, err1 := strconv.ParseUint(from, 10, 62)
		last, err2 := strconv.ParseUint(to, 10, 62)
		if err1 != nil || err2 != nil || first == 0 || last < first {
			return nil, fmt.Errorf("%.40q is neither a revision like 7 nor a span like 10-20", part)
		}
		spans = append(spans, span{int64(first), int64(last)})
	}
	return union(spans), nil
}

func union(spans []span) (r Revisions) {
	slices.SortFunc(spans, func(a, b span) int { return cmp.Compare(a.first, b.first) })
	for _, s := range spans {
		if n := len(r); n > 0 && s.first <= r[n-1].last+1 {
			r[n-1].last = max(r[n-1].last, s.last)
		} else {
			r = append(r, s)
		}
	}
	return r
}

// String formats r as ParseRevisions reads it.
func (r Revisions) String() string {
	parts := make([]string, len(r))
	for i, s := range r {
		parts[i] = s.String()
	}
	return strings.Join(parts, ",")
}

// bounds returns the lowest and the highest revision, or zeros if r is empty.
func (r Revisions) bounds() span {
	if len(r) == 0 {
		return span{}
	}
	return span{r[0].first, r[len(r)-1].last}
}

// next returns the first span that ends at or after a revision.
func (r Revisions) next(revision int64) (span, bool) {
	if i := sort.Search(len(r), func(i int) bool { return r[i].last >= revision }); i < len(r) {
		return r[i], true
	}
	return span{}, false
}

func (r Revisions) has(revision int64) bool { return r.hasAll(revision, revision) }

func (r Revisions) hasAll(first, last int64) bool {
	s, ok := r.next(last)
	return ok && s.first <= first
}

func (r Revisions) hasAny(first, last int64) bool {
	s, ok := r.next(first)
	return ok && first <= last && s.first <= last
}
