package storage

import (
	"fmt"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
)

// This file handles the gaps in a log of which the summaries say nothing, usually because an
// earlier release wrote the lost records. It assumes the worst that the rest of the log allows.

// A gap is a run of unreadable records, with the bounds that the rest of the log gives for them.
type gap struct {
	disk.Gap
	// The lost records held no slot up to chosenBefore or above top.
	chosenBefore, maxSlot paxos.Slot
	promiseKnown          bool // a later promise is known, which implies any that was lost
}

// checkEnd returns a *disk.CorruptError if anything shows that the end of the log is lost. It is
// for a log without an up-to-date summary, in which case nothing says how much is lost.
func (v *Survey) checkEnd(log *disk.Log, history *logHistory) error {
	status := log.Status()
	// A trailer that follows the gap says where the log ended, unless an earlier release went on.
	if n := len(v.gaps); n > 0 && v.gaps[n-1].Next > status.Durable && !v.gaps[n-1].promiseKnown &&
		!history.Summarized {
		return v.gaps[n-1].Err
	}
	if n := len(history.Writers); n > 0 && history.Writers[n-1].After > status.Durable {
		return &disk.CorruptError{File: log.Segments()[status.Files-1].Name, What: fmt.Sprintf(
			"the log ends with record %d, but %s says that it had record %d", status.Durable,
			WritersFile, history.Writers[n-1].After)}
	}
	return status.LostEnd
}

// limitTo notes that a later process has kept the records that f describes only up to end. An
// earlier release ignores the facts, so it may have cut off a damaged end of the log and reused the
// numbers of those records. The facts still say what was lost then, but not what the numbers hold
// now.
func (v *Survey) limitTo(f *logFacts, end paxos.LSN) {
	if end >= f.lsn {
		return
	}
	// If the log has not grown back to its old length, the last gap is just the part that was cut.
	if n := len(v.gaps); n > 0 && f.lsn == v.known.lsn && v.gaps[n-1].Next == uint64(f.lsn)+1 {
		v.gaps = v.gaps[:n-1]
	}
	f.lsn = end
}

// accountForGaps adds to the known facts whatever the gaps may have held, for the slots of which
// the sources say nothing. That is needed only if the summaries are missing or out of date, as in a
// directory of an earlier release.
func (v *Survey) accountForGaps(sources []*logFacts) error {
	k := &v.known
	for i := range v.gaps {
		g := &v.gaps[i]
		for _, f := range sources {
			if f.covers(g) {
				g.maxSlot, g.promiseKnown = min(g.maxSlot, f.maxSlot), true
			}
		}
		if !g.promiseKnown {
			return g.Err
		}
		if g.maxSlot == paxos.Forever { // the gap held the first record, which gives the window
			g.maxSlot = k.chosen + v.window
		}
	}
	for i := range v.gaps {
		v.narrowGap(&v.gaps[i])
		k.maxSlot = max(k.maxSlot, v.gaps[i].maxSlot)
	}
	k.chosen = max(k.chosen, k.maxSlot-min(k.maxSlot, v.window))
	for i := range v.gaps {
		g := &v.gaps[i]
		for s := max(g.chosenBefore, k.floor) + 1; s <= g.maxSlot; s++ {
			// A record after the gap replaces whatever was lost.
			if uint64(v.slots.Of(s)) >= g.Next || sources[0].explains(g, s) ||
				sources[1].explains(g, s) {
				continue
			}
			// Assume the worst: the gap held a vote at the promised ballot or, if the slot is
			// chosen, an entry that replaced the readable vote.
			worst := k.promised
			if s <= k.chosen {
				worst = paxos.Certain
			}
			k.ballots.set(paxos.Span{Lo: s, Hi: s + 1}, worst)
		}
	}
	return nil
}

// narrowGap lowers the bound for a gap of a single record. A record holds consecutive slots. If a
// chosen slot has no other record, it was in this one, whose size limits how many later slots it
// held.
func (v *Survey) narrowGap(g *gap) {
	most := (g.Bytes - paxos.RecordHeaderBytes) / paxos.EntryHeaderBytes
	if g.Next != g.First+1 || most < 1 {
		return
	}
	first := max(g.chosenBefore, v.removedTop, v.known.floor) + 1
	for s := first; s <= min(g.maxSlot, v.known.chosen); s++ {
		if v.known.ballots.at(s) == 0 && !slices.ContainsFunc(v.gaps, func(other gap) bool {
			// An installed snapshot, whose mark another gap may have held, also skips slots.
			return other.First != g.First && other.chosenBefore < s
		}) {
			g.maxSlot = min(g.maxSlot, s+paxos.Slot(most)-1)
			return
		}
	}
}

// covers reports whether the facts include all records of a gap.
func (f *logFacts) covers(g *gap) bool { return uint64(f.lsn) >= g.Next-1 }

// explains reports whether the facts include anything that a gap held for slot s. No record changes
// a slot after it is known to be chosen.
func (f *logFacts) explains(g *gap, s paxos.Slot) bool {
	return s > f.omitted && (f.covers(g) || s <= f.chosen)
}
