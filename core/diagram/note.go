package diagram

import (
	"slices"

	"github.com/synodlab/synod/core/trace"
)

// traceNoteKind identifies one of the standard annotations in a trace, such as "suspects".
type traceNoteKind uint8

const (
	unrecognizedNote traceNoteKind = iota // any other text
	valueProposedNote
	requestResentNote
	ballotStartedNote
	requestRefusedNote
	peerSuspectedNote
	peerTrustedNote
	leaderDoubtedNote
	nodeWaitingNote
	waitEndedNote
	txnCommittedNote
	txnAbortedNote
	alarmRaisedNote
	nodePausedNote
	nodeResumedNote
	diskWipedNote
	linkCutNote
	linkRestoredNote
	messageHeldNote
	messageReleasedNote
	messageCorruptedNote
	runStuckNote
	runNotQuiescentNote
	numNoteKinds
)

var textByNoteKind = [numNoteKinds]string{
	"", trace.Proposes, trace.Resends, trace.Round, trace.Refuses,
	trace.Suspects, trace.Trusts, trace.Doubts, trace.Waits, trace.Settled, trace.Commits,
	trace.Aborts, trace.Alarm, trace.Pauses, trace.Resumes, trace.Wiped, trace.Cuts, trace.Mends,
	trace.Holds, trace.Releases, trace.Corrupts, trace.Hopeless, trace.NotQuiet,
}

// noteIDsByKind maps each standard annotation, such as "suspects", to its ID in one trace.
// Annotations can then be compared as integers instead of strings.
type noteIDsByKind [numNoteKinds]trace.Value

func (n *noteIDsByKind) loadFromTrace(log *trace.Log) {
	for k := valueProposedNote; k < numNoteKinds; k++ {
		n[k], _ = log.Names.Find(textByNoteKind[k])
	}
}

func (n *noteIDsByKind) kindOf(v trace.Value) traceNoteKind {
	if v == 0 {
		return unrecognizedNote
	}
	for k := valueProposedNote; k < numNoteKinds; k++ {
		if n[k] == v {
			return k
		}
	}
	return unrecognizedNote
}

// eventMarkKindByNoteKind gives the symbol to draw for each kind of annotation in a trace.
// Annotations that are not listed are drawn as an outage, are drawn on a message's arrow, or are
// not drawn at all.
var eventMarkKindByNoteKind = [numNoteKinds]MarkKind{
	unrecognizedNote:    Note,
	valueProposedNote:   Proposes,
	requestResentNote:   Proposes,
	requestRefusedNote:  Refuses,
	peerSuspectedNote:   Suspects,
	peerTrustedNote:     Trusts,
	leaderDoubtedNote:   Suspects,
	nodeWaitingNote:     Waits,
	txnCommittedNote:    Commits,
	txnAbortedNote:      Aborts,
	alarmRaisedNote:     Alarm,
	diskWipedNote:       Note,
	runStuckNote:        Note,
	runNotQuiescentNote: Note,
}

// addTraceNote lays out an annotation record, and returns its position on the time axis.
func (d *Diagram) addTraceNote(log *trace.Log, i int, r *trace.Record) int32 {
	if d.opt.Words != nil {
		if _, withheld := slices.BinarySearch(d.opt.Words.Withheld, i); withheld {
			return d.timeColumn.startX
		}
	}
	// A remark in an account is about the whole trace, and has no place on the time axis.
	if accountMarkOf(log, r) == markOfRemark {
		return d.timeColumn.startX
	}
	w := d.annotationIDs.kindOf(r.Note)
	switch w {
	case messageHeldNote, messageReleasedNote, messageCorruptedNote:
		d.flagHeldOrCorruptArrow(log, r, w)
		return d.timeColumn.startX
	case linkCutNote, linkRestoredNote:
		d.addLinkCut(r, w, i)
		return d.timeColumn.startX
	case nodePausedNote, nodeResumedNote:
		return d.addPauseOrResumeEvent(r, w, i)
	}
	kind := eventMarkKindByNoteKind[w]
	if kind == NoMark || (kind != Note && kind != Alarm && !d.hasLifeline(r.Node)) {
		return d.timeColumn.startX
	}
	return d.addEventMark(log, i, r, kind)
}

// flagHeldOrCorruptArrow handles a record r that says that a message was held or corrupted. It sets
// the corresponding flag on the message's arrow.
func (d *Diagram) flagHeldOrCorruptArrow(log *trace.Log, r *trace.Record, w traceNoteKind) {
	k := d.arrowIndex(log, r)
	if k < 0 || w == messageReleasedNote {
		return
	}
	if w == messageHeldNote {
		d.Arrows[d.inFlightArrowIndex(k)].Flags |= Held
	} else {
		d.Arrows[d.inFlightArrowIndex(k)].Flags |= Corrupt
	}
}

func (d *Diagram) addLinkCut(r *trace.Record, w traceNoteKind, i int) {
	switch {
	case !d.hasLifeline(r.From) || !d.hasLifeline(r.To):
	case w == linkCutNote:
		d.beginOutage(Cut, r.From, r.To, d.timeColumn.startX, i)
	default:
		d.endOutage(Cut, r.From, r.To, d.timeColumn.startX)
	}
}

func (d *Diagram) addPauseOrResumeEvent(r *trace.Record, w traceNoteKind, i int) int32 {
	if !d.hasLifeline(r.Node) {
		return d.timeColumn.startX
	}
	x := d.earliestEventX(r.Node, true)
	if w == nodePausedNote {
		d.beginOutage(Paused, r.Node, 0, x, i)
	} else {
		d.endOutage(Paused, r.Node, 0, x)
	}
	d.setLastEventX(r.Node, x)
	return x
}
