package diagram

import (
	"slices"

	"github.com/synodlab/synod/core/trace"
)

// word identifies one of the standard annotations in a trace, such as "suspects".
type word uint8

const (
	sentence word = iota // any other text
	proposes
	resends
	round
	refuses
	suspects
	trusts
	waits
	settled
	commits
	aborts
	alarm
	pauses
	resumes
	wiped
	cuts
	mends
	holds
	releases
	corrupts
	hopeless
	notQuiet
	wordCount
)

var wordTexts = [wordCount]string{"", trace.Proposes, trace.Resends, trace.Round, trace.Refuses,
	trace.Suspects, trace.Trusts, trace.Waits, trace.Settled, trace.Commits, trace.Aborts,
	trace.Alarm, trace.Pauses, trace.Resumes, trace.Wiped, trace.Cuts, trace.Mends, trace.Holds,
	trace.Releases, trace.Corrupts, trace.Hopeless, trace.NotQuiet}

// noteWords maps each standard annotation, such as "suspects", to its ID in one trace. Annotations
// can then be compared as integers instead of strings.
type noteWords [wordCount]trace.Value

func (w *noteWords) find(log *trace.Log) {
	for k := proposes; k < wordCount; k++ {
		w[k], _ = log.Names.Find(wordTexts[k])
	}
}

func (w *noteWords) of(v trace.Value) word {
	if v == 0 {
		return sentence
	}
	for k := proposes; k < wordCount; k++ {
		if w[k] == v {
			return k
		}
	}
	return sentence
}

// noteMarks gives the symbol to draw for each kind of annotation in a trace. Annotations that are
// not listed are drawn as an outage, are drawn on a message's arrow, or are not drawn at all.
var noteMarks = [wordCount]MarkKind{sentence: Note, proposes: Proposes, resends: Proposes,
	refuses: Refuses, suspects: Suspects, trusts: Trusts, waits: Waits, commits: Commits,
	aborts: Aborts, alarm: Alarm, wiped: Note, hopeless: Note, notQuiet: Note}

// addNote lays out an annotation record, and returns its position on the time axis.
func (d *Diagram) addNote(log *trace.Log, i int, r *trace.Record) int32 {
	if d.opt.Words != nil {
		if _, withheld := slices.BinarySearch(d.opt.Words.Withheld, i); withheld {
			return d.column.base
		}
	}
	w := d.words.of(r.Note)
	switch w {
	case holds, releases, corrupts:
		d.flagArrow(log, r, w)
		return d.column.base
	case cuts, mends:
		d.addCut(r, w, i)
		return d.column.base
	case pauses, resumes:
		return d.addPause(r, w, i)
	}
	kind := noteMarks[w]
	if kind == NoMark || kind != Note && kind != Alarm && !d.valid(r.Node) {
		return d.column.base
	}
	return d.addMark(log, i, r, kind)
}

// flagArrow handles a record r that says that a message was held or corrupted. It sets the
// corresponding flag on the message's arrow.
func (d *Diagram) flagArrow(log *trace.Log, r *trace.Record, w word) {
	k := d.arrowIndex(log, r)
	if k < 0 || w == releases {
		return
	}
	if w == holds {
		d.Arrows[d.openCopy(k)].Flags |= Held
	} else {
		d.Arrows[d.openCopy(k)].Flags |= Corrupt
	}
}

func (d *Diagram) addCut(r *trace.Record, w word, i int) {
	switch {
	case !d.valid(r.From) || !d.valid(r.To):
	case w == cuts:
		d.openGap(Cut, r.From, r.To, d.column.base, i)
	default:
		d.closeGap(Cut, r.From, r.To, d.column.base)
	}
}

func (d *Diagram) addPause(r *trace.Record, w word, i int) int32 {
	if !d.valid(r.Node) {
		return d.column.base
	}
	x := d.earliest(r.Node, true)
	if w == pauses {
		d.openGap(Paused, r.Node, 0, x, i)
	} else {
		d.closeGap(Paused, r.Node, 0, x)
	}
	d.occupy(r.Node, x)
	return x
}
