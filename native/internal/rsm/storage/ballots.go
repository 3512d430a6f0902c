package storage

import (
	"cmp"
	"slices"
	"sort"

	"github.com/synodlab/synod/core/paxos"
)

// ballots maps each slot to a ballot, which is 0 by default. It stores only the slots at which the
// ballot changes, so a log that was written under one leader needs two steps.
type ballots []step

// A step gives the ballot of the slots from its own up to that of the next step.
type step struct {
	from   paxos.Slot
	ballot paxos.Ballot
}

// after returns the index of the first step above slot s.
func (m ballots) after(s paxos.Slot) int {
	return sort.Search(len(m), func(i int) bool { return m[i].from > s })
}

func (m ballots) at(s paxos.Slot) paxos.Ballot {
	if i := m.after(s); i > 0 {
		return m[i-1].ballot
	}
	return 0
}

// set gives the ballot b to all slots of a span, which must not be empty or include slot 0.
func (m *ballots) set(span paxos.Span, b paxos.Ballot) {
	steps := make([]step, 0, 2)
	if m.at(span.Lo-1) != b {
		steps = append(steps, step{span.Lo, b})
	}
	if next := m.at(span.Hi); next != b {
		steps = append(steps, step{span.Hi, next})
	}
	*m = slices.Replace(*m, m.after(span.Lo-1), m.after(span.Hi), steps...)
}

// note gives the slots of a record its ballot, or paxos.Certain if the entries arrived as chosen.
// It reports whether the record has any slots.
func (m *ballots) note(rec *paxos.Record) bool {
	switch {
	case rec.Span.Lo == 0 || rec.Span.Lo >= rec.Span.Hi:
		return false
	case rec.Kind == paxos.Chosen:
		m.set(rec.Span, paxos.Certain)
	default:
		m.set(rec.Span, rec.Ballot)
	}
	return true
}

// higher returns the map that gives each slot the higher of its ballots in a and b.
func higher(a, b ballots) (m ballots) {
	all := slices.Concat(a, b)
	slices.SortFunc(all, func(x, y step) int { return cmp.Compare(x.from, y.from) })
	last := paxos.Ballot(0)
	for _, s := range all {
		if ballot := max(a.at(s.from), b.at(s.from)); ballot != last {
			m, last = append(m, step{s.from, ballot}), ballot
		}
	}
	return m
}
