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
	"github.com/synodlab/synod/wasm/internal/heap"
)

// isShareLink reports whether the input is a link rather than a scenario. It also recognizes links
// that an email or chat client has wrapped or escaped.
//
//go:wasmexport islink
func isShareLink(n uint32) bool { return links.Holds(inputText(n)) }

// decodeShareLink decodes the link in the input. The result's first line is "t" for a trace or "s"
// for a scenario, followed by the link's view fields. The remaining lines are the text of the trace
// or scenario.
//
// Links are decompressed here rather than with JavaScript's DecompressionStream, because Deno's
// implementation silently accepts a truncated stream, and not every link has a checksum.
//
//go:wasmexport openLink
func decodeShareLink(n uint32) uint32 {
	target, err := links.Read(inputText(n))
	var unknown *links.UnknownError
	if errors.As(err, &unknown) {
		err = notFoundError("the library has no " + unknown.Kind + " " + unknown.Name)
	}
	if err != nil {
		return setErrorResult(err)
	}
	kind := "s"
	if target.Events {
		kind = "t"
	}
	session.out = append(session.out[:0], kind+target.View.String()+"\n"+target.Text...)
	return 1
}

// eventsPerYield is the number of events that one call to advanceScenarioFile executes. During a
// search, the call explores as many states as take about the same time.
const eventsPerYield = 32

// resumeScenarioCoroutine resumes the coroutine that openScenarioFile started, and lets it do a
// small amount of work.
var resumeScenarioCoroutine func() (runStatus, bool)

// openScenarioFile prepares to execute all runs of a scenario. The input is the optional name of
// one `case` section to run, a zero byte, and the scenario's text. If the caller stops calling
// advanceScenarioFile before the end, the instance never frees that scenario's memory. With
// mustSearch, a scenario without an `explore` line is searched too.
//
//go:wasmexport openFile
func openScenarioFile(n, states, bytes uint32, actors, symmetry, mustSearch bool) uint32 {
	name, rest, _ := strings.Cut(inputText(n), "\x00")
	f, err := scenario.Parse("", rest, scenario.Known())
	if err != nil {
		return setErrorResult(err)
	}

	bounds := scenario.Bounds{States: int(states), Bytes: int(bytes), Actors: actors}
	if symmetry {
		bounds.Fold = func(m *explore.Soup) scenario.Folded {
			return explore.NewFold(m, true, true)
		}
	}

	// RunFile blocks until all runs have ended. Run it as a coroutine, so that control can return
	// to JavaScript between slices.
	resumeScenarioCoroutine, _ = iter.Pull(func(yield func(runStatus) bool) {
		advance := func(r *scenario.Run) {
			session.simulation = r // lets the exported function searches report progress
			for yield(statusRunning) && !r.Advance(eventsPerYield) {
			}
		}

		choice := scenario.Choice{Case: name, Search: bounds, Advance: advance}
		v, err := scenario.RunFile(f, choice)
		// A run that passes says nothing about other orders of events, so a search must decide.
		if err == nil && mustSearch && v.Passed && !hasSearches(v) {
			err = searchEachCase(f, choice, v)
		}
		session.simulation = nil
		if err != nil {
			setErrorResult(err)
			yield(statusFailed)
			return
		}
		session.out = v.AppendJSON(session.out[:0])
		yield(statusEnded)
	})

	return 1
}

// advanceScenarioFile executes a small part of the scenario and returns its progress, like
// advanceSimulation. Once the scenario has ended, the result is the verdict.
//
//go:wasmexport advanceFile
func advanceScenarioFile() uint32 {
	if hasMemoryLimit {
		heap.Poll()
	}
	p, _ := resumeScenarioCoroutine()
	if p != statusRunning {
		resumeScenarioCoroutine() // lets the coroutine return
	}
	return uint32(p)
}

// correctRunHeading applies links.CorrectHeading to the open run, whose scenario is the input.
//
//go:wasmexport correctHeading
func correctRunHeading(n uint32, isControl bool) {
	if r := session.simulation; r != nil {
		links.CorrectHeading(&r.Scenario.Header, inputText(n), isControl)
	}
}

// runAndRenderSVG renders the open run or external trace as SVG. It first executes a run to its
// end, skipping any searches. The input is an optional vocabulary (the author whose names the
// labels use), a zero byte, and the link to embed in the image.
//
//go:wasmexport draw
func runAndRenderSVG(
	n, theme, detail uint32, spacing, from, to int32, vertical, heading bool,
) uint32 {
	words, url, _ := strings.Cut(inputText(n), "\x00")
	options := diagram.Options{
		RowHeight: spacing,
		Vertical:  vertical,
		Detail:    [...]diagram.Detail{diagram.All, diagram.Messages, diagram.Story}[detail],
	}

	picture := &diagram.SVG{Title: "A recorded run", Link: url}
	if r := session.simulation; r == nil {
		options.Words = scenario.WordsOfTrace(session.externalTrace, words)
		options.Beats = scenario.BeatsOfTrace(session.externalTrace)
	} else {
		for !r.Searching() && !r.Advance(1) {
		}
		r.StopSearches()
		if err := r.Finish(); err != nil {
			return setErrorResult(err)
		}
		options.Words = r.Words(words)
		options.Beats = r.Beats()
		picture = r.Picture(url)
	}

	if len(currentTrace().Records) == 0 && session.simulation == nil {
		return setErrorResult(
			notFoundError("the trace has no events; each line must be a JSON object"))
	}
	if from > 0 && int(from) >= len(currentTrace().Records) {
		return setErrorResult(notFoundError("the option `from` is past the last event of the run"))
	}

	if options.Detail == diagram.All {
		options.Beats = 0
	}
	if !heading {
		picture = &diagram.SVG{}
	}
	picture.Theme = diagram.Theme(theme)
	picture.From = int(from)
	picture.To = int(to)

	session.out = diagram.AppendSVG(session.out[:0], &diagram.Diagram{}, currentTrace(), &options,
		picture)
	return 1
}
