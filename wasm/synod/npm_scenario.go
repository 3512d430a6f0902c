//go:build wasip1 && npm

package main

import (
	"errors"
	"iter"
	"strings"

	"github.com/synodlab/synod/core/diagram"
	"github.com/synodlab/synod/core/explore"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/playground/links"
)

// islink tells a link, as mail and chat leave it, from a scenario.
//
//go:wasmexport islink
func islink(n uint32) bool { return links.Holds(text(n)) }

// openLink gives what a link holds or names: a line with "t" for a trace or "s" for a scenario, and
// the fields of the view; then the text. The runtime's DecompressionStream will not do: Deno's
// takes a stream that was cut off for a shorter text, and not every link has a checksum.
//
//go:wasmexport openLink
func openLink(n uint32) uint32 {
	target, err := links.Read(text(n))
	if errors.Is(err, links.ErrUnknown) {
		_, what, _ := strings.Cut(err.Error(), " has no ")
		err = missing("the library has no " + what)
	}
	if err != nil {
		return fail(err)
	}
	kind := "s"
	if target.Events {
		kind = "t"
	}
	session.out = append(session.out[:0], kind+target.View.String()+"\n"+target.Text...)
	return 1
}

// sliceEvents is a slice of a file's runs: so many events, or as many states as take that long.
const sliceEvents = 32

// nextSlice goes on with the file that openFile began.
var nextSlice func() (progress, bool)

// openFile begins all runs of a file. The input is the name of one case or nothing, a zero byte,
// and the text. An instance whose file was not advanced to its end keeps that file's memory.
//
//go:wasmexport openFile
func openFile(n, states, bytes uint32, actors, symmetry bool) uint32 {
	name, rest, _ := strings.Cut(text(n), "\x00")
	f, err := scenario.Parse("", rest, scenario.Known())
	if err != nil {
		return fail(err)
	}
	bounds := scenario.Bounds{States: int(states), Bytes: int(bytes), Actors: actors}
	if symmetry {
		bounds.Fold = func(m *explore.Soup) scenario.Folded {
			return explore.NewFold(m, true, true)
		}
	}
	// RunFile returns only at its end. As a coroutine it lets JavaScript have turns before.
	nextSlice, _ = iter.Pull(func(yield func(progress) bool) {
		advance := func(r *scenario.Run) {
			session.run = r // for searches
			for yield(running) && !r.Advance(sliceEvents) {
			}
		}
		v, err := scenario.RunFile(f, scenario.Choice{Case: name, Search: bounds, Advance: advance})
		session.run = nil
		if err != nil {
			fail(err)
			yield(failed)
			return
		}
		session.out = v.AppendJSON(session.out[:0])
		yield(ended)
	})
	return 1
}

// advanceFile does one slice, and answers as advance does. At the end the result is the verdict.
//
//go:wasmexport advanceFile
func advanceFile() uint32 {
	if heap.bounded {
		collect()
	}
	p, _ := nextSlice()
	if p != running {
		nextSlice() // lets the coroutine return
	}
	return uint32(p)
}

// draw gives the picture of the feed or the run that is open, which it ends without its searches.
// The input is a
// vocabulary or nothing, a zero byte, and the link to put into the picture.
//
//go:wasmexport draw
func draw(n, theme, detail uint32, spacing, from, to int32, vertical, heading bool) uint32 {
	words, url, _ := strings.Cut(text(n), "\x00")
	options := diagram.Options{RowHeight: spacing, Vertical: vertical,
		Detail: [...]diagram.Detail{diagram.All, diagram.Messages, diagram.Story}[detail]}
	picture := &diagram.SVG{Title: "A recorded run", Link: url}
	if r := session.run; r == nil {
		options.Words = scenario.WordsOfTrace(session.feed, words)
		options.Beats = scenario.BeatsOfTrace(session.feed)
	} else {
		for !r.Searching() && !r.Advance(1) {
		}
		r.StopSearches()
		if err := r.Finish(); err != nil {
			return fail(err)
		}
		options.Words, options.Beats, picture = r.Words(words), r.Beats(), r.Picture(url)
	}
	if len(log().Records) == 0 && session.run == nil {
		return fail(missing("the trace has no events; one JSON object a line is expected"))
	}
	if from > 0 && int(from) >= len(log().Records) {
		return fail(missing("from is behind the last event of the run"))
	}
	if options.Detail == diagram.All {
		options.Beats = diagram.Options{}.Beats
	}
	if !heading {
		picture = &diagram.SVG{}
	}
	picture.Theme, picture.From, picture.To = diagram.Theme(theme), int(from), int(to)
	session.out = diagram.AppendSVG(session.out[:0], &diagram.Diagram{}, log(), &options, picture)
	return 1
}
