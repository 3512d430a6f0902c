//go:build wasip1

package main

import (
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/trace"
)

// isModelChecking reports whether the open run has executed all its events and is still running its
// searches.
//
//go:wasmexport searching
func isModelChecking() uint32 {
	if session.simulation != nil && session.simulation.Searching() {
		return 1
	}
	return 0
}

// modelCheckProgress reports the progress of the open run's searches. The result is a JSON array.
//
//go:wasmexport searches
func modelCheckProgress() uint32 {
	session.out = session.out[:0]
	if session.simulation != nil {
		session.out = session.simulation.AppendSearches(session.out)
	}
	return resultSize()
}

// stopModelChecks stops the open run's searches. The verdict then uses the findings so far.
//
//go:wasmexport stopsearches
func stopModelChecks() {
	if session.simulation != nil {
		session.simulation.StopSearches()
	}
}

// openModelCheck opens a scenario that was built by buildModelCheckScenario. The scenario's
// search stops after the given number of states.
//
//go:wasmexport openQuestion
func openModelCheck(n uint32, states int32) uint32 { return startSimulation(n, 0, 0, 0, states) }

// buildModelCheckScenario builds a scenario that searches for a violation, starting after an event
// of the open run. The result is JSON with the scenario (text), a description of the search's
// bounds (words), and whether a higher effort level exists (more).
//
//go:wasmexport question
func buildModelCheckScenario(event int32, effort uint32) uint32 {
	if session.simulation == nil || effort >= scenario.Efforts {
		return setErrorResult(notFoundError("no run is open, or the effort level is out of range"))
	}
	asked, words, err := session.simulation.Question(int(event), int(effort))
	if err != nil {
		return setErrorResult(err)
	}
	w := trace.JSONWriter{Buf: session.out[:0]}
	w.Open("", '{')
	w.String("text", asked)
	w.String("words", words)
	w.Bool("more", effort+1 < scenario.Efforts)
	w.Close('}')
	session.out = w.Buf
	return 1
}
