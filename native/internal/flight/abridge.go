package flight

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
)

// maxEventsInShareURL is an upper bound on the number of events that fit into a playground link.
const maxEventsInShareURL = 4096

// Abridge returns part of the trace as JSON lines. It includes as many events as the callback fits
// accepts. Election and fault events are selected first, starting with the newest. Next come the
// events closest to one of those, or to the end of the trace. A message's send and delivery are
// kept or dropped together. The result missing counts the election and fault events that did not
// fit.
func (t *Trace) Abridge(fits func(lines []byte) bool) (lines []byte, missing int) {
	records := t.Log.Records
	ranked := t.recordsByPriority()

	first := func(n int) (lines []byte, missing int) {
		taken := make([]bool, len(records))
		for _, i := range ranked[:n] {
			taken[i] = true
		}

		for i := range records {
			if x := &records[i]; taken[i] || (x.Cause != 0 && taken[x.Cause-1]) {
				lines = t.Log.AppendJSON(lines, i)
			} else if t.isElectionOrFault(x) {
				missing++
			}
		}

		if n < len(ranked) { // note in the trace itself that events were left out
			lines = fmt.Appendf(lines, `{"event":%d,"at":%d,"kind":"note","note":%q}`+"\n",
				len(records), records[len(records)-1].At, "abridged: the file has more")
		}
		return lines, missing
	}

	return first(sort.Search(min(len(ranked), maxEventsInShareURL), func(n int) bool {
		lines, _ := first(n + 1)
		return !fits(lines)
	}))
}

// recordsByPriority returns the indexes of the records in the order in which Abridge selects them.
// It omits records that have a Cause, such as deliveries, because they are kept or dropped with
// their cause.
func (t *Trace) recordsByPriority() (ranked []int) {
	records := t.Log.Records
	distance := make([]int, len(records))
	for i, next := len(records)-1, len(records); i >= 0; i-- {
		if t.isElectionOrFault(&records[i]) {
			next = i
		}
		distance[i] = next - i
	}
	for i := range records {
		if i > 0 {
			distance[i] = min(distance[i], distance[i-1]+1)
		}
		if records[i].Cause == 0 {
			ranked = append(ranked, i)
		}
	}
	slices.SortFunc(ranked, func(a, b int) int { return cmp.Or(distance[a]-distance[b], b-a) })
	return ranked
}
