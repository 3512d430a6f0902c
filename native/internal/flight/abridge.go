package flight

import (
	"fmt"
	"slices"
	"sort"

	"github.com/synodlab/synod/core/trace"
)

const (
	// maxExcerptEvents is more than the number of events that fit into a link of the playground.
	maxExcerptEvents = 8192
	// closeToLine is how many events before and after a line of the account show its moment.
	closeToLine = 8
)

// An Excerpt is the part of a trace that Abridge has selected.
type Excerpt struct {
	Lines   []byte // JSON lines
	Events  int    // as counted by CountEvents
	Missing int    // the number of election and fault events that were left out
}

// CountEvents returns the number of records in a log, apart from its account and the note that it
// was abridged.
func CountEvents(log *trace.Log) int {
	count := len(log.Records) - len(AccountOf(log))
	if last := len(log.Records) - 1; last >= 0 && isAbridgedNote(log, last) {
		count--
	}
	return count
}

func isAbridgedNote(log *trace.Log, i int) bool {
	x := &log.Records[i]
	return x.Kind == trace.Note && x.Node == trace.NoNode && log.Names.Text(x.Note) == trace.Abridged
}

// Abridge returns as much of a log as the callback fits accepts. It always keeps the whole account,
// even if that alone does not fit. It then selects, in this order:
//
//  1. the few events just before and after each timed line of the account;
//  2. elections and faults, starting with those closest to such a line or to the end;
//  3. the other events, starting with those closest to such a line or to the end. In a log without
//     an account, elections and faults take the place of the lines.
//
// Both ends of a message, an outage or a leadership are kept or dropped together.
func Abridge(log *trace.Log, fits func(lines []byte) bool) Excerpt {
	a := newAbridger(log)
	return a.excerpt(sort.Search(a.ranks, func(n int) bool {
		return !fits(a.excerpt(n + 1).Lines)
	}))
}

// An abridger holds the records that may fit into an excerpt, so that trying a size takes no longer
// for a full flight recorder than for a short trace.
type abridger struct {
	log        *trace.Log
	candidates []candidate // in the order of the log
	ranks      int         // the highest rank of a candidate
	faults     int         // the number of election and fault events in the log
}

type candidate struct {
	event   int
	rank    int // the record is in every excerpt of at least this size; 0 for the account
	isFault bool
}

func newAbridger(log *trace.Log) *abridger {
	account := AccountOf(log)
	isFault := make([]bool, len(log.Records))
	t := Trace{Log: log}
	for i := range log.Records {
		isFault[i] = t.isElectionOrFault(&log.Records[i])
	}

	first := firstOfEachPair(log)
	ranked := rankEvents(first, priorities(account, isFault))
	rank := make([]int32, len(log.Records))
	for n, i := range ranked {
		rank[i] = int32(n + 1)
	}

	a := &abridger{log: log, ranks: len(ranked)}
	for i := range log.Records {
		if isFault[i] {
			a.faults++
		}
		if len(account) > 0 && account[0].Event == i {
			account = account[1:]
			a.candidates = append(a.candidates, candidate{event: i})
		} else if r := rank[first[i]]; r > 0 {
			a.candidates = append(a.candidates, candidate{i, int(r), isFault[i]})
		}
	}
	return a
}

// excerpt returns the candidates whose rank is at most size.
func (a *abridger) excerpt(size int) Excerpt {
	e := Excerpt{Missing: a.faults}
	kept := 0
	endsAbridged := false
	for _, c := range a.candidates {
		if c.rank > size {
			continue
		}
		e.Lines = a.log.AppendJSON(e.Lines, c.event)
		kept++
		endsAbridged = isAbridgedNote(a.log, c.event)
		if c.rank > 0 && !endsAbridged {
			e.Events++
		}
		if c.isFault {
			e.Missing--
		}
	}

	// Say in the trace itself that events were left out, unless it says so already.
	if records := a.log.Records; kept < len(records) && !endsAbridged {
		e.Lines = fmt.Appendf(e.Lines, `{"event":%d,"at":%d,"kind":"note","note":%q}`+"\n",
			len(records), records[len(records)-1].At, trace.Abridged)
	}
	return e
}

// firstOfEachPair returns, for each record, the record that begins what it ends: the send of a
// message, a crash, or the start of a leadership. For any other record, that is the record itself.
// With only its beginning, a message would stay in flight, and a node would stay down or in charge.
func firstOfEachPair(log *trace.Log) []int32 {
	type beginning struct {
		node trace.Node
		kind trace.Kind
	}
	open := map[beginning]int32{}
	first := make([]int32, len(log.Records))
	end := func(i int, b beginning) {
		if began, found := open[b]; found {
			first[i] = began
			delete(open, b)
		}
	}

	for i := range log.Records {
		first[i] = int32(i)
		switch x := &log.Records[i]; x.Kind {
		case trace.Deliver, trace.Lose, trace.Duplicate:
			if x.Cause != 0 {
				first[i] = first[x.Cause-1]
			}
		case trace.Crash, trace.Lead:
			open[beginning{x.Node, x.Kind}] = int32(i)
		case trace.Restart:
			end(i, beginning{x.Node, trace.Crash})
		case trace.StepDown:
			end(i, beginning{x.Node, trace.Lead})
		}
	}
	return first
}

// A priority orders the records for Abridge, the lowest first. It is the record's group in the top
// two bits, and below them a distance in records.
type priority uint32

const (
	groupCloseToLine priority = iota << 30
	groupElectionOrFault
	groupOther
)

func priorities(account []Line, isFault []bool) []priority {
	isLine := make([]bool, len(isFault))
	for _, line := range account {
		isLine[line.Event] = line.Clock != ""
	}
	toLine := distancesTo(isLine)
	toLandmark := toLine
	if len(account) == 0 {
		toLandmark = distancesTo(isFault)
	}

	all := make([]priority, len(isFault))
	for i := range all {
		toEnd := priority(len(all) - i)
		switch {
		case toLine[i] <= closeToLine:
			all[i] = groupCloseToLine + toLine[i]
		case isFault[i]:
			all[i] = groupElectionOrFault + min(toLine[i], toEnd)
		default:
			all[i] = groupOther + min(toLandmark[i], toEnd)
		}
	}
	return all
}

// distancesTo returns the distance from each record to the nearest marked one.
func distancesTo(isMarked []bool) []priority {
	const far = 1 << 29
	distances := make([]priority, len(isMarked))
	for i, marked := range isMarked {
		switch {
		case marked:
		case i == 0:
			distances[i] = far
		default:
			distances[i] = distances[i-1] + 1
		}
	}
	for i := len(distances) - 2; i >= 0; i-- {
		distances[i] = min(distances[i], distances[i+1]+1)
	}
	return distances
}

// rankEvents returns the records that Abridge considers, the most important first. A pair is as
// important as its more important end, and is represented by its first record.
func rankEvents(first []int32, priorities []priority) []int {
	for i, p := range priorities {
		priorities[first[i]] = min(priorities[first[i]], p)
	}

	// Plain integers sort much faster than with a comparison function. The inverted index puts the
	// newer of two equally important records first.
	keys := make([]uint64, 0, len(first))
	for i, p := range priorities {
		if first[i] == int32(i) {
			keys = append(keys, uint64(p)<<32|uint64(^uint32(i)))
		}
	}
	slices.Sort(keys)

	ranked := make([]int, min(len(keys), maxExcerptEvents))
	for n := range ranked {
		ranked[n] = int(^uint32(keys[n]))
	}
	return ranked
}
