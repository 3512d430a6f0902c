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

// insertScenarioStatement inserts a statement into a scenario, so that it takes effect after the
// given event, or at the end if event is -1. If the scenario has `case` sections, c is the index of
// the section to change. The input is the statement, a newline, and the scenario's text. The result
// is the new text, as JSON. An action near the end of the run also extends the run.
//
//go:wasmexport record
func insertScenarioStatement(n uint32, c, event int32) uint32 {
	line, rest, _ := strings.Cut(inputText(n), "\n")
	longer, err := scenario.Record(rest, int(c), line, int(event))
	if err == nil {
		longer, err = postponeScenarioEnd(longer, int(c), int(event))
	}
	if err != nil {
		return setErrorResult(err)
	}
	w := trace.JSONWriter{Buf: session.out[:0]}
	w.Open("", '{')
	w.String("text", longer)
	w.Close('}')
	session.out = w.Buf
	return 1
}

// listPossibleSteps lists every step that can happen next in the open run. The result has one
// scenario statement per line.
//
//go:wasmexport choices
func listPossibleSteps() uint32 {
	session.out = session.out[:0]
	if session.simulation != nil {
		session.out = append(session.out, strings.Join(session.simulation.Choices(), "\n")...)
	}
	return resultSize()
}

// listCompletions lists the words that are valid at a cursor position in a scenario, and examples
// of other valid input, each with an explanation. The input is the text before the cursor, a zero
// byte, and the text after the cursor. The result is the JSON written by scenario.AppendOffers.
//
//go:wasmexport offers
func listCompletions(n uint32) uint32 {
	begun, rest, _ := strings.Cut(inputText(n), "\x00")
	session.out = scenario.AppendOffers(session.out[:0], begun, rest, scenario.Known())
	return resultSize()
}

// scenarioLanguageReference returns the scenario language's reference, as the JSON written by
// scenario.AppendReference.
//
//go:wasmexport reference
func scenarioLanguageReference() uint32 {
	session.out = scenario.AppendReference(session.out[:0])
	return resultSize()
}

// listProtocolOptions returns the options of every protocol, as a JSON object whose keys are the
// names of the protocols.
//
//go:wasmexport options
func listProtocolOptions() uint32 {
	w := trace.JSONWriter{Buf: session.out[:0]}
	w.Open("", '{')
	for _, p := range protocols.All {
		w.Open(p.Name, '[')
		for _, o := range p.Options {
			w.Open("", '{')
			w.String("name", o.Name)
			w.Strings("values", o.Values)
			w.String("doc", o.Doc)
			w.Close('}')
		}
		w.Close(']')
	}
	w.Close('}')
	session.out = w.Buf
	return resultSize()
}

// layoutFlags control the layout of the diagram. The bits from layoutFlagsNotationShift upward
// select the vocabulary, which is one author's names for messages. They hold its index plus 1, or 0
// for the scenario's default.
type layoutFlags uint32

const (
	layoutVertical layoutFlags = 1 << iota // time runs down
	layoutNoLabels                         // reserve no space for labels
	layoutMessages                         // omit timers and disk writes
	layoutStory                            // omit timers, disk writes and heartbeats
)

// layoutFlagsNotationShift is the bit position, within the layout flags, of the number that selects
// which author's names the labels use.
const layoutFlagsNotationShift = 8

// updateDiagramLayout adds the records that are new since the last call to the diagram. If the
// vocabulary has changed, it lays out the whole diagram again, because the widths of the labels
// affect all positions.
//
//go:wasmexport layout
func updateDiagramLayout(rowHeight, flags uint32) {
	if session.simulation == nil &&
		(session.externalTrace == nil || len(session.externalTrace.Log.Records) == 0) {
		return // an external trace's labels depend on its source, which its first event reveals
	}

	words := flags >> layoutFlagsNotationShift & 255
	if words != session.notationIndex || session.diagramOptions.Words == nil {
		session.notationIndex = words
		vocabulary := ""
		if words > 0 && int(words) <= len(protocols.Vocabularies) {
			vocabulary = protocols.Vocabularies[words-1]
		}
		session.diagramOptions.Words = messageLabels(vocabulary)
		session.diagram.Reset()
	}

	session.diagramOptions.RowHeight = int32(rowHeight)
	session.diagramOptions.Vertical = layoutFlags(flags)&layoutVertical != 0
	session.diagramOptions.NoLabels = layoutFlags(flags)&layoutNoLabels != 0
	session.diagramOptions.Beats = heartbeatKinds()
	session.diagramOptions.Detail = diagram.All
	switch {
	case layoutFlags(flags)&layoutStory != 0:
		session.diagramOptions.Detail = diagram.Story
	case layoutFlags(flags)&layoutMessages != 0:
		session.diagramOptions.Detail = diagram.Messages
	}

	session.diagram.Layout(displayedTrace(), &session.diagramOptions)
	session.valueHues = session.diagram.ValueHues()
}

// diagramArrayID identifies one of the diagram's arrays in calls from the page.
type diagramArrayID uint32

const (
	layoutArrayX diagramArrayID = iota
	layoutArrayHead
	layoutArrayArrows
	layoutArrayMarks
	layoutArrayGaps
	layoutArrayFolds
	layoutArrayTicks
	layoutArrayLabels         // the labels of all arrows and marks, concatenated
	layoutArrayLabelEnds      // the end offset of each label
	layoutArrayOmitted        // 1 for each record that is not drawn; empty if all are drawn
	layoutArrayFoldHeartbeats // the number of heartbeats in each idle period that is skipped
	layoutArrayValueHues      // the hue of each label; empty unless colors stand for values
)

// diagramArrayAddressAndSize returns the address and the size in bytes of one of the diagram's
// arrays.
func diagramArrayAddressAndSize(i diagramArrayID) (unsafe.Pointer, int) {
	d := &session.diagram
	switch i {
	case layoutArrayX:
		return sliceAddressAndSize(d.X)
	case layoutArrayHead:
		return sliceAddressAndSize(d.Head)
	case layoutArrayArrows:
		return sliceAddressAndSize(d.Arrows)
	case layoutArrayMarks:
		return sliceAddressAndSize(d.Marks)
	case layoutArrayGaps:
		return sliceAddressAndSize(d.Gaps)
	case layoutArrayFolds:
		return sliceAddressAndSize(d.Folds)
	case layoutArrayTicks:
		return sliceAddressAndSize(d.Ticks)
	case layoutArrayOmitted:
		return sliceAddressAndSize(d.Left)
	case layoutArrayFoldHeartbeats:
		return sliceAddressAndSize(d.FoldBeats)
	case layoutArrayValueHues:
		return sliceAddressAndSize(session.valueHues)
	}

	texts, ends := d.Labels.Table()
	switch i {
	case layoutArrayLabels:
		return sliceAddressAndSize(texts)
	case layoutArrayLabelEnds:
		return sliceAddressAndSize(ends)
	}
	return nil, 0
}

// sliceAddressAndSize returns the address and the size in bytes of a slice's elements.
func sliceAddressAndSize[T any](items []T) (unsafe.Pointer, int) {
	var item T
	return unsafe.Pointer(unsafe.SliceData(items)), len(items) * int(unsafe.Sizeof(item))
}

//go:wasmexport layoutarray
func layoutArrayAddress(i uint32) unsafe.Pointer {
	p, _ := diagramArrayAddressAndSize(diagramArrayID(i))
	return p
}

//go:wasmexport layoutbytes
func layoutArrayBytes(i uint32) uint32 {
	_, n := diagramArrayAddressAndSize(diagramArrayID(i))
	return uint32(n)
}

// layoutDimension identifies one of the diagram's dimensions in calls from the page.
type layoutDimension uint32

const (
	diagramWidth layoutDimension = iota // the length of the time axis, in pixels
	diagramLanes                        // the number of lines of text above the lifelines
)

//go:wasmexport layoutfigure
func diagramDimension(i uint32) uint32 {
	if layoutDimension(i) == diagramWidth {
		return uint32(session.diagram.Width)
	}
	return uint32(session.diagram.Lanes)
}

// exportDiagramSVG draws the open run or external trace as SVG, with the labels and the level of
// detail of the current layout. The input has three lines: the link to embed in the image, and the
// title and explanation of a run. The page supplies those, because only it has the library. Only
// the given number of events is drawn, unless that is 0.
//
//go:wasmexport svg
func exportDiagramSVG(n, events uint32) uint32 {
	if session.simulation == nil && session.externalTrace == nil {
		return setErrorResult(notFoundError("no run is open"))
	}
	var d diagram.Diagram
	options := diagram.Options{
		Words:  session.diagramOptions.Words,
		Detail: session.diagramOptions.Detail,
		Beats:  session.diagramOptions.Beats,
	}
	if options.Words == nil {
		options.Words = messageLabels("")
	}
	link, heading, _ := strings.Cut(inputText(n), "\n")
	picture := &diagram.SVG{Link: link}
	if session.simulation != nil {
		picture.Title, picture.About, _ = strings.Cut(heading, "\n")
		picture.To = int(events)
	} else {
		picture.Max = int(events) // a trace with an account is drawn from its last incident
	}
	session.out = diagram.AppendSVG(session.out[:0], &d, displayedTrace(), &options, picture)
	return 1
}
