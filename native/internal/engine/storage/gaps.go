package storage

import (
	"fmt"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/datafile"
)

// This file handles the gaps in a log of which the summaries say nothing, usually because an
// earlier release wrote the lost records. It assumes the worst that the rest of the log allows.

// A logGap is a run of unreadable records, with the bounds that the rest of the log gives
// for them.
type logGap struct {
	disk.Gap
	// The lost records held no slot up to priorChosenPrefix or above maxSlot.
	priorChosenPrefix, maxSlot paxos.Slot
	laterPromiseKnown          bool // a later promise is known, which implies any that was lost
}

// checkForLostLogTail returns a *disk.CorruptError if anything shows that the end of the log is
// lost. It is for a log without an up-to-date summary, in which case nothing says how much is lost.
func (sv *Survey) checkForLostLogTail(log *disk.Log, history *logWritersFile) error {
	status := log.Status()

	// A trailer that follows the gap says where the log ended, unless an earlier release went on.
	n := len(sv.lostRanges)
	endsInGap := n > 0 && sv.lostRanges[n-1].Next > status.Durable
	if endsInGap && !sv.lostRanges[n-1].laterPromiseKnown && !history.Summarized {
		return sv.lostRanges[n-1].Err
	}

	if n := len(history.Writers); n > 0 && history.Writers[n-1].After > status.Durable {
		return &disk.CorruptError{
			File: log.Segments()[status.Files-1].Name,
			What: fmt.Sprintf(
				"the log ends with record %d, but %s says that it had record %d", status.Durable,
				datafile.Writers, history.Writers[n-1].After),
		}
	}
	return status.LostEnd
}

// clampLogSummaryLSN notes that a later process has kept the records that f describes only up to
// end. An earlier release ignores the facts, so it may have cut off a damaged end of the log and
// reused the numbers of those records. The facts still say what was lost then, but not what the
// numbers hold now.
func (sv *Survey) clampLogSummaryLSN(f *logSummary, end paxos.LSN) {
	if end >= f.lastLSN {
		return
	}

	// If the log has not grown back to its old length, the last gap is just the part that was cut.
	n := len(sv.lostRanges)
	endsInGap := n > 0 && sv.lostRanges[n-1].Next == uint64(f.lastLSN)+1
	if endsInGap && f.lastLSN == sv.expectedLog.lastLSN {
		sv.lostRanges = sv.lostRanges[:n-1]
	}
	f.lastLSN = end
}

// assumeLogGapsHeldVotes adds to the known facts whatever the gaps may have held, for the slots of
// which the sources say nothing. That is needed only if the summaries are missing or out of date,
// as in a directory of an earlier release.
func (sv *Survey) assumeLogGapsHeldVotes(sources []*logSummary) error {
	k := &sv.expectedLog
	for i := range sv.lostRanges {
		g := &sv.lostRanges[i]
		for _, f := range sources {
			if f.includesLogGap(g) {
				g.maxSlot = min(g.maxSlot, f.maxSlot)
				g.laterPromiseKnown = true
			}
		}
		if !g.laterPromiseKnown {
			return g.Err
		}
		if g.maxSlot == paxos.Forever { // the gap held the first record, which gives the window
			g.maxSlot = k.chosenUpTo + sv.windowSlots
		}
	}

	for i := range sv.lostRanges {
		sv.reduceMaxSlotOfLogGap(&sv.lostRanges[i])
		k.maxSlot = max(k.maxSlot, sv.lostRanges[i].maxSlot)
	}
	k.chosenUpTo = max(k.chosenUpTo, k.maxSlot-min(k.maxSlot, sv.windowSlots))

	for i := range sv.lostRanges {
		g := &sv.lostRanges[i]
		for s := max(g.priorChosenPrefix, k.truncatedUpTo) + 1; s <= g.maxSlot; s++ {
			// A record after the gap replaces whatever was lost.
			replaced := uint64(sv.slotIndex.Of(s)) >= g.Next
			if replaced || sources[0].includesLogGapForSlot(g, s) ||
				sources[1].includesLogGapForSlot(g, s) {
				continue
			}
			// Assume the worst: the gap held a vote at the promised ballot or, if the slot is
			// chosen, an entry that replaced the readable vote.
			worst := k.promised
			if s <= k.chosenUpTo {
				worst = paxos.Certain
			}
			k.ballots.set(paxos.Span{Lo: s, Hi: s + 1}, worst)
		}
	}
	return nil
}

// reduceMaxSlotOfLogGap lowers the bound for a gap of a single record. A record holds consecutive
// slots. If a chosen slot has no other record, it was in this one, whose size limits how many later
// slots it held.
func (sv *Survey) reduceMaxSlotOfLogGap(g *logGap) {
	most := (g.Bytes - paxos.RecordHeaderBytes) / paxos.EntryHeaderBytes
	if g.Next != g.First+1 || most < 1 {
		return
	}

	first := max(g.priorChosenPrefix, sv.maxRemovedSlot, sv.expectedLog.truncatedUpTo) + 1
	for s := first; s <= min(g.maxSlot, sv.expectedLog.chosenUpTo); s++ {
		// An installed snapshot, whose mark another gap may have held, also skips slots.
		mayExplainSlot := func(other logGap) bool {
			return other.First != g.First && other.priorChosenPrefix < s
		}
		hasNoRecord := sv.expectedLog.ballots.at(s) == 0
		if hasNoRecord && !slices.ContainsFunc(sv.lostRanges, mayExplainSlot) {
			g.maxSlot = min(g.maxSlot, s+paxos.Slot(most)-1)
			return
		}
	}
}

// includesLogGap reports whether the facts include all records of a gap.
func (ls *logSummary) includesLogGap(g *logGap) bool {
	return uint64(ls.lastLSN) >= g.Next-1
}

// includesLogGapForSlot reports whether the facts include anything that a gap held for slot s. No
// record changes a slot after it is known to be chosen.
func (ls *logSummary) includesLogGapForSlot(g *logGap, s paxos.Slot) bool {
	return s > ls.ballotsOmittedUpTo && (ls.includesLogGap(g) || s <= ls.chosenUpTo)
}
