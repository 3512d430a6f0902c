//go:build wasip1

package main

import (
	"strings"
	"unsafe"

	"github.com/synodlab/synod/core/diagram"
	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/trace"
)

// record adds a statement to the text: the input is the statement, a newline, and the text of the
// scenario. c is the case that is shown; event the event after which it was done, -1: the end.
// An action near the end of the run also makes the run longer.
//
//go:wasmexport record
func record(n uint32, c, event int32) uint32 {
	line, rest, _ := strings.Cut(text(n), "\n")
	longer, err := scenario.Record(rest, int(c), line, int(event))
	if err == nil {
		longer, err = extend(longer, int(c), int(event))
	}
	if err != nil {
		return fail(err)
	}
	session.out = append(trace.AppendString(append(session.out[:0], `{"text":`...), longer), '}')
	return 1
}

// choices gives all that may happen next in the run that is open, one line of the language each.
//
//go:wasmexport choices
func choices() uint32 {
	session.out = session.out[:0]
	if session.run != nil {
		session.out = append(session.out, strings.Join(session.run.Choices(), "\n")...)
	}
	return outlen()
}

// complete offers the words that may stand at a place of a text. The input is what stands before
// it, a zero byte, and what stands behind it. The result is one word a line.
//
//go:wasmexport complete
func complete(n uint32) uint32 {
	begun, rest, _ := strings.Cut(text(n), "\x00")
	words := scenario.Complete(begun, rest, scenario.Known())
	session.out = append(session.out[:0], strings.Join(words, "\n")...)
	return outlen()
}

// offers is complete with more: what each word says, and examples of what else fits. The result is
// the JSON of scenario.AppendOffers.
//
//go:wasmexport offers
func offers(n uint32) uint32 {
	begun, rest, _ := strings.Cut(text(n), "\x00")
	session.out = scenario.AppendOffers(session.out[:0], begun, rest, scenario.Known())
	return outlen()
}

// reference returns the reference of the language, the JSON of scenario.AppendReference.
//
//go:wasmexport reference
func reference() uint32 {
	session.out = scenario.AppendReference(session.out[:0])
	return outlen()
}

// layoutFlags say how the diagram is laid out. Above them stands the vocabulary of its words, by
// its index plus 1; 0 is the scenario's own.
type layoutFlags uint32

const (
	layoutVertical layoutFlags = 1 << iota // time runs down
	layoutNoLabels                         // labels take no room
	layoutMessages                         // without timers and writes to disks
	layoutStory                            // without heartbeats either
)

// wordsShift is how many bits of the flags lie below the vocabulary.
const wordsShift = 8

// layout lays out the records that came since the last call. Other words change the width of
// labels, and so where everything stands: the diagram begins anew.
//
//go:wasmexport layout
func layout(rowHeight, flags uint32) {
	if session.run == nil && (session.feed == nil || len(session.feed.Log.Records) == 0) {
		return // the words of a feed depend on where it comes from, which its first event tells
	}
	if words := flags >> wordsShift & 255; words != session.words || session.options.Words == nil {
		session.words = words
		vocabulary := ""
		if words > 0 && int(words) <= len(protocols.Vocabularies) {
			vocabulary = protocols.Vocabularies[words-1]
		}
		session.options.Words = wordsOf(vocabulary)
		session.diagram.Reset()
	}
	session.options.RowHeight = int32(rowHeight)
	session.options.Vertical = layoutFlags(flags)&layoutVertical != 0
	session.options.NoLabels = layoutFlags(flags)&layoutNoLabels != 0
	session.options.Beats, session.options.Detail = beats(), diagram.All
	switch {
	case layoutFlags(flags)&layoutStory != 0:
		session.options.Detail = diagram.Story
	case layoutFlags(flags)&layoutMessages != 0:
		session.options.Detail = diagram.Messages
	}
	session.diagram.Layout(log(), &session.options)
}

// layoutArray is an array of the diagram, as the page asks for it.
type layoutArray uint32

const (
	arrayX layoutArray = iota
	arrayHead
	arrayArrows
	arrayMarks
	arrayGaps
	arrayFolds
	arrayTicks
	arrayLabels    // the texts of arrows and marks, one behind the other
	arrayLabelEnds // where each of them ends
	arrayLeft      // by record: 1 if it is left out; empty: none is
	arrayFoldBeats // by fold: how many heartbeats are left out there
)

// array returns where an array of the diagram is, and how many bytes it has.
func array(i layoutArray) (unsafe.Pointer, int) {
	d := &session.diagram
	switch i {
	case arrayX:
		return memory(d.X)
	case arrayHead:
		return memory(d.Head)
	case arrayArrows:
		return memory(d.Arrows)
	case arrayMarks:
		return memory(d.Marks)
	case arrayGaps:
		return memory(d.Gaps)
	case arrayFolds:
		return memory(d.Folds)
	case arrayTicks:
		return memory(d.Ticks)
	case arrayLeft:
		return memory(d.Left)
	case arrayFoldBeats:
		return memory(d.FoldBeats)
	}
	texts, ends := d.Labels.Table()
	switch i {
	case arrayLabels:
		return memory(texts)
	case arrayLabelEnds:
		return memory(ends)
	}
	return nil, 0
}

// memory returns where the items of a slice are, and how many bytes they take.
func memory[T any](items []T) (unsafe.Pointer, int) {
	var item T
	return unsafe.Pointer(unsafe.SliceData(items)), len(items) * int(unsafe.Sizeof(item))
}

//go:wasmexport layoutarray
func layoutarray(i uint32) unsafe.Pointer {
	p, _ := array(layoutArray(i))
	return p
}

//go:wasmexport layoutbytes
func layoutbytes(i uint32) uint32 {
	_, n := array(layoutArray(i))
	return uint32(n)
}

// layoutFigure is a size of the diagram, as the page asks for it.
type layoutFigure uint32

const (
	figureWidth layoutFigure = iota // px along time
	figureLanes                     // header lanes that hold a text
)

//go:wasmexport layoutfigure
func figure(i uint32) uint32 {
	if layoutFigure(i) == figureWidth {
		return uint32(session.diagram.Width)
	}
	return uint32(session.diagram.Lanes)
}

// svg draws what is open, in the words and with the detail in which it is shown; the input is the
// link to put into the picture.
//
//go:wasmexport svg
func svg(n uint32) uint32 {
	if session.run == nil && session.feed == nil {
		return fail(missing("no run is open"))
	}
	var d diagram.Diagram
	options := diagram.Options{Words: session.options.Words, Detail: session.options.Detail,
		Beats: session.options.Beats}
	if options.Words == nil {
		options.Words = wordsOf("")
	}
	picture := &diagram.SVG{Link: text(n)}
	if session.run != nil {
		picture = session.run.Picture(text(n))
	}
	session.out = diagram.AppendSVG(session.out[:0], &d, log(), &options, picture)
	return 1
}
