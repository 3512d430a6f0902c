package storage

import (
	"cmp"
	"slices"
	"sort"

	"github.com/synodlab/synod/core/paxos"
)

// ballotsBySlot maps each slot to a ballot, which is 0 by default. It stores only the slots at
// which the ballot changes, so a log that was written under one leader needs two runs.
type ballotsBySlot []ballotSlotRange

// A ballotSlotRange gives the ballot of the slots from its own up to that of the next run.
type ballotSlotRange struct {
	firstSlot paxos.Slot
	ballot    paxos.Ballot
}

// indexOfRangeAfterSlot returns the index of the first run above slot s.
func (bs ballotsBySlot) indexOfRangeAfterSlot(s paxos.Slot) int {
	return sort.Search(len(bs), func(i int) bool { return bs[i].firstSlot > s })
}

func (bs ballotsBySlot) at(s paxos.Slot) paxos.Ballot {
	if i := bs.indexOfRangeAfterSlot(s); i > 0 {
		return bs[i-1].ballot
	}
	return 0
}

// set gives the ballot b to all slots of a span, which must not be empty or include slot 0.
func (bs *ballotsBySlot) set(span paxos.Span, b paxos.Ballot) {
	runs := make([]ballotSlotRange, 0, 2)
	if bs.at(span.Lo-1) != b {
		runs = append(runs, ballotSlotRange{span.Lo, b})
	}
	if next := bs.at(span.Hi); next != b {
		runs = append(runs, ballotSlotRange{span.Hi, next})
	}

	from := bs.indexOfRangeAfterSlot(span.Lo - 1)
	to := bs.indexOfRangeAfterSlot(span.Hi)
	*bs = slices.Replace(*bs, from, to, runs...)
}

// addRecord gives the slots of a record its ballot, or paxos.Certain if the entries arrived as
// chosen. It reports whether the record has any slots.
func (bs *ballotsBySlot) addRecord(rec *paxos.Record) bool {
	switch {
	case rec.Span.Lo == 0 || rec.Span.Lo >= rec.Span.Hi:
		return false
	case rec.Kind == paxos.Chosen:
		bs.set(rec.Span, paxos.Certain)
	default:
		bs.set(rec.Span, rec.Ballot)
	}
	return true
}

// maxBallotPerSlot returns the map that gives each slot the higher of its ballots in a and b.
func maxBallotPerSlot(a, b ballotsBySlot) (m ballotsBySlot) {
	all := slices.Concat(a, b)
	slices.SortFunc(all, func(x, y ballotSlotRange) int {
		return cmp.Compare(x.firstSlot, y.firstSlot)
	})

	last := paxos.Ballot(0)
	for _, s := range all {
		if ballot := max(a.at(s.firstSlot), b.at(s.firstSlot)); ballot != last {
			m = append(m, ballotSlotRange{s.firstSlot, ballot})
			last = ballot
		}
	}
	return m
}
