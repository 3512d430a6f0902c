package diagram

import (
	"slices"

	"github.com/synodlab/synod/core/trace"
)

// noteKind identifies one of the standard annotations in a trace, such as "suspects".
type noteKind uint8

const (
	noteOther noteKind = iota // any other text
	noteProposes
	noteResends
	noteRound
	noteRefuses
	noteSuspects
	noteTrusts
	noteWaits
	noteSettled
	noteCommits
	noteAborts
	noteAlarm
	notePauses
	noteResumes
	noteWiped
	noteCuts
	noteHeals
	noteHolds
	noteReleases
	noteCorrupts
	noteStuck
	noteNotQuiet
	numNoteKinds
)

var noteTexts = [numNoteKinds]string{"", trace.Proposes, trace.Resends, trace.Round, trace.Refuses,
	trace.Suspects, trace.Trusts, trace.Waits, trace.Settled, trace.Commits, trace.Aborts,
	trace.Alarm, trace.Pauses, trace.Resumes, trace.Wiped, trace.Cuts, trace.Mends, trace.Holds,
	trace.Releases, trace.Corrupts, trace.Hopeless, trace.NotQuiet}

// noteIDs maps each standard annotation, such as "suspects", to its ID in one trace. Annotations
// can then be compared as integers instead of strings.
type noteIDs [numNoteKinds]trace.Value

func (w *noteIDs) find(log *trace.Log) {
	for k := noteProposes; k < numNoteKinds; k++ {
		w[k], _ = log.Names.Find(noteTexts[k])
	}
}

func (w *noteIDs) kindOf(v trace.Value) noteKind {
	if v == 0 {
		return noteOther
	}
	for k := noteProposes; k < numNoteKinds; k++ {
		if w[k] == v {
			return k
		}
	}
	return noteOther
}

// noteMarks gives the symbol to draw for each kind of annotation in a trace. Annotations that are
// not listed are drawn as an outage, are drawn on a message's arrow, or are not drawn at all.
var noteMarks = [numNoteKinds]MarkKind{noteOther: Note, noteProposes: Proposes,
	noteResends: Proposes, noteRefuses: Refuses, noteSuspects: Suspects, noteTrusts: Trusts,
	noteWaits: Waits, noteCommits: Commits, noteAborts: Aborts, noteAlarm: Alarm, noteWiped: Note,
	noteStuck: Note, noteNotQuiet: Note}

// addNote lays out an annotation record, and returns its position on the time axis.
func (d *Diagram) addNote(log *trace.Log, i int, r *trace.Record) int32 {
	if d.opt.Words != nil {
		if _, withheld := slices.BinarySearch(d.opt.Words.Withheld, i); withheld {
			return d.column.base
		}
	}
	w := d.noteIDs.kindOf(r.Note)
	switch w {
	case noteHolds, noteReleases, noteCorrupts:
		d.flagArrow(log, r, w)
		return d.column.base
	case noteCuts, noteHeals:
		d.addCut(r, w, i)
		return d.column.base
	case notePauses, noteResumes:
		return d.addPause(r, w, i)
	}
	kind := noteMarks[w]
	if kind == NoMark || kind != Note && kind != Alarm && !d.hasLifeline(r.Node) {
		return d.column.base
	}
	return d.addMark(log, i, r, kind)
}

// flagArrow handles a record r that says that a message was held or corrupted. It sets the
// corresponding flag on the message's arrow.
func (d *Diagram) flagArrow(log *trace.Log, r *trace.Record, w noteKind) {
	k := d.arrowIndex(log, r)
	if k < 0 || w == noteReleases {
		return
	}
	if w == noteHolds {
		d.Arrows[d.inFlightCopy(k)].Flags |= Held
	} else {
		d.Arrows[d.inFlightCopy(k)].Flags |= Corrupt
	}
}

func (d *Diagram) addCut(r *trace.Record, w noteKind, i int) {
	switch {
	case !d.hasLifeline(r.From) || !d.hasLifeline(r.To):
	case w == noteCuts:
		d.openGap(Cut, r.From, r.To, d.column.base, i)
	default:
		d.closeGap(Cut, r.From, r.To, d.column.base)
	}
}

func (d *Diagram) addPause(r *trace.Record, w noteKind, i int) int32 {
	if !d.hasLifeline(r.Node) {
		return d.column.base
	}
	x := d.earliestX(r.Node, true)
	if w == notePauses {
		d.openGap(Paused, r.Node, 0, x, i)
	} else {
		d.closeGap(Paused, r.Node, 0, x)
	}
	d.setLastEvent(r.Node, x)
	return x
}
