//go:build wasip1

package main

import "github.com/synodlab/synod/core/narrator"

// accountJSON tells the open run as far as it has advanced, in the notation of its diagram.
// firstAction is the first line of the scenario that a visitor has added, or 0.
//
//go:wasmexport account
func accountJSON(firstAction uint32) uint32 {
	if session.simulation == nil {
		return setErrorResult(notFoundError("no run is open"))
	}
	options := narrator.Options{
		FirstAction: firstAction,
		Words:       session.diagramOptions.Words,
		Shown:       session.displayedTrace,
	}
	if session.liveTimeline != nil {
		options.Shorten = session.liveTimeline.ShortenCommand
	}
	session.out = narrator.Of(session.simulation, options).AppendJSON(session.out[:0])
	return 1
}
