//go:build wasip1

package main

import (
	"runtime"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/wasm/synod/internal/scene"
)

// The exports in this file drive a live run, which advances with the page's clock and applies the
// user's actions as they happen. All times are in milliseconds.

// liveTraceCapacity is the capacity of a live run's log. It has a margin, because the last step may
// exceed the limit on the number of events.
const liveTraceCapacity = scenario.MaxEvents + scenario.MaxEvents/16

// framesPerGC is the number of frames between two garbage collections.
const framesPerGC = 2000

var framesDrawn int

// openLiveSimulation begins a live run of a scenario.
//
//go:wasmexport openlive
func openLiveSimulation(n uint32) uint32 {
	spare := session.simulation
	session.displayedRunState = displayedRunState{}
	s, err := parseFirstScenario(n)
	if err != nil {
		return setErrorResult(err)
	}
	if session.simulation, err = scenario.Begin(s, scenario.Setup{Spare: spare}); err != nil {
		return setErrorResult(err)
	}
	// Reserve the log's full capacity now. WebAssembly memory never shrinks, so growing the log by
	// doubling would waste the space of all earlier copies. Reserved memory costs nothing until it
	// is written.
	if l := session.simulation.Log; cap(l.Records) < liveTraceCapacity {
		l.Records = append(make([]trace.Record, 0, liveTraceCapacity), l.Records...)
	}
	session.liveTimeline = scene.OfRun(session.simulation)
	runtime.GC()
	return 1
}

// parseFirstScenario parses the input, and returns its first run.
func parseFirstScenario(n uint32) (*scenario.Scenario, error) {
	f, err := scenario.Parse("", inputText(n), scenario.Known())
	if err != nil {
		return nil, err
	}
	return f.Expand(0, 0)
}

// addLiveSimulationSteps adds steps to the live run. The input is the scenario's whole text, in
// which the last count statements are new.
//
//go:wasmexport appendlive
func addLiveSimulationSteps(n, count uint32) uint32 {
	s, err := parseFirstScenario(n)
	if err != nil {
		return setErrorResult(err)
	}
	if session.liveTimeline == nil || int(count) > len(s.Body) {
		return setErrorResult(notFoundError("no live run is open"))
	}
	for _, statement := range s.Body[len(s.Body)-int(count):] {
		step, ok := statement.(*scenario.Step)
		if !ok {
			return setErrorResult(notFoundError("only steps can be added to a live run"))
		}
		if err := session.simulation.Append(step); err != nil {
			return setErrorResult(err)
		}
	}
	return 1
}

// advanceLiveSimulation executes all events that are due before the time `to`, and returns the
// run's progress.
//
//go:wasmexport advancelive
func advanceLiveSimulation(to uint32) uint32 {
	if session.liveTimeline == nil {
		setErrorResult(notFoundError("no live run is open"))
		return uint32(statusFailed)
	}
	if session.simulation.AdvanceTo(scenario.Micros(to) * scenario.Millisecond) {
		return uint32(statusEnded)
	}
	return uint32(statusRunning)
}

// eventTimeMillis returns the earliest time at which the result of animationFrameJSON includes the
// given event.
//
//go:wasmexport eventtime
func eventTimeMillis(event uint32) uint32 {
	records := currentTrace().Records
	if len(records) == 0 {
		return 0
	}
	return uint32(records[min(event, uint32(len(records)-1))].At/1000) + 1
}

// animationFrameJSON describes the cluster at the time `at`, and its history between the times
// `from` and `to`. The result is JSON.
//
//go:wasmexport frame
func animationFrameJSON(at, from, to uint32) uint32 {
	if session.liveTimeline == nil {
		return setErrorResult(notFoundError("no live run is open"))
	}
	session.out = session.liveTimeline.AppendFrame(session.out[:0], int64(at)*1000,
		int64(from)*1000, int64(to)*1000)
	framesDrawn++
	// Collect garbage explicitly. The collector counts the reserved log as live memory, so by
	// default it would wait until the garbage was as large as that log.
	if framesDrawn%framesPerGC == 0 {
		runtime.GC()
	}
	return 1
}
