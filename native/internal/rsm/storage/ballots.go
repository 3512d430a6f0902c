package storage

import (
	"cmp"
	"slices"
	"sort"

	"github.com/synodlab/synod/core/paxos"
)

// ballots maps each slot to a ballot, which is 0 by default. It stores only the slots at which the
// ballot changes, so a log that was written under one leader needs two steps.
type ballots []ballotRun

// A ballotRun gives the ballot of the slots from its own up to that of the next step.
type ballotRun struct {
	from   paxos.Slot
	ballot paxos.Ballot
}

// indexAfter returns the index of the first step above slot s.
func (m ballots) indexAfter(s paxos.Slot) int {
	return sort.Search(len(m), func(i int) bool { return m[i].from > s })
}

func (m ballots) at(s paxos.Slot) paxos.Ballot {
	if i := m.indexAfter(s); i > 0 {
		return m[i-1].ballot
	}
	return 0
}

// set gives the ballot b to all slots of a span, which must not be empty or include slot 0.
func (m *ballots) set(span paxos.Span, b paxos.Ballot) {
	steps := make([]ballotRun, 0, 2)
	if m.at(span.Lo-1) != b {
		steps = append(steps, ballotRun{span.Lo, b})
	}
	if next := m.at(span.Hi); next != b {
		steps = append(steps, ballotRun{span.Hi, next})
	}
	*m = slices.Replace(*m, m.indexAfter(span.Lo-1), m.indexAfter(span.Hi), steps...)
}

// addRecord gives the slots of a record its ballot, or paxos.Certain if the entries arrived as
// chosen. It reports whether the record has any slots.
func (m *ballots) addRecord(rec *paxos.Record) bool {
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

// maxBallots returns the map that gives each slot the higher of its ballots in a and b.
func maxBallots(a, b ballots) (m ballots) {
	all := slices.Concat(a, b)
	slices.SortFunc(all, func(x, y ballotRun) int { return cmp.Compare(x.from, y.from) })
	last := paxos.Ballot(0)
	for _, s := range all {
		if ballot := max(a.at(s.from), b.at(s.from)); ballot != last {
			m, last = append(m, ballotRun{s.from, ballot}), ballot
		}
	}
	return m
}
