//go:build wasip1 && npm

package main

import (
	"iter"
	"strings"

	"github.com/synodlab/synod/core/diagram"
	"github.com/synodlab/synod/core/explore"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/address"
	"github.com/synodlab/synod/core/scenario/library"
	"github.com/synodlab/synod/core/scenario/link"
)

// islink tells a link, as mail and chat leave it, from a scenario.
//
//go:wasmexport islink
func islink(n uint32) bool { return address.Holds(text(n)) }

// linkText gives the text of a link. The runtime's DecompressionStream will not do: Deno's takes a
// stream that was cut off for a shorter text, and not every link has a checksum.
//
//go:wasmexport linkText
func linkText(n uint32) uint32 {
	plain, err := link.Decode(text(n))
	if err != nil {
		return fail(err)
	}
	session.out = append(session.out[:0], plain...)
	return 1
}

// libraryText gives the scenario of the library that has this id.
//
//go:wasmexport libraryText
func libraryText(n uint32) uint32 {
	entry, found := library.Find(text(n))
	if !found {
		return fail(missing("the library has no scenario " + text(n)))
	}
	session.out = append(session.out[:0], entry.Text...)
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
	p, _ := nextSlice()
	if p != running {
		nextSlice() // lets the coroutine return
	}
	return uint32(p)
}

// draw ends the run that is open, without its searches, and gives its picture. The input is a
// vocabulary or nothing, a zero byte, and the link to put into the picture.
//
//go:wasmexport draw
func draw(n, theme, detail uint32, spacing, from, to int32, vertical, heading bool) uint32 {
	r := session.run
	for !r.Searching() && !r.Advance(1) {
	}
	r.StopSearches()
	if err := r.Finish(); err != nil {
		return fail(err)
	}
	if from > 0 && int(from) >= len(r.Log.Records) {
		return fail(missing("from is behind the last event of the run"))
	}
	words, url, _ := strings.Cut(text(n), "\x00")
	options := diagram.Options{Words: r.Words(words), RowHeight: spacing, Vertical: vertical,
		Detail: [...]diagram.Detail{diagram.All, diagram.Messages, diagram.Story}[detail]}
	if options.Detail != diagram.All {
		options.Beats = r.Beats()
	}
	picture := &diagram.SVG{}
	if heading {
		picture = r.Picture(url)
	}
	picture.Theme, picture.From, picture.To = diagram.Theme(theme), int(from), int(to)
	session.out = diagram.AppendSVG(session.out[:0], &diagram.Diagram{}, r.Log, &options, picture)
	return 1
}
