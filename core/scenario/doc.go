// Package scenario runs texts in the scenario language. One text is one reproducible run, or a
// family of runs, and what is expected of them; it is the same on the command line, in the page and
// at the edge.
//
//	f, err := scenario.Parse("two.synod", text, scenario.Known())
//	verdict, err := scenario.RunFile(f, scenario.Choice{})
//
// # How a text becomes a run
//
//	text ── Parse ──> File ── Expand ──> Scenario ── Begin ──> Run ── Finish ──> RunVerdict
//
// The first half, up to the Scenario, is the language. It is a package of its own,
// core/scenario/internal/syntax, which knows no protocol and no run; file.go and statement.go offer
// its names here. `synod help scenario` prints the language line by line.
//
// The second half is this package. Begin makes the world of the run from the header: protocol,
// nodes, network, disks. Run.Advance then lets one thing after the other happen. After each, the
// checks of core/check look at the trace, steps that waited have their turn, and expectations are
// judged. When nothing is left to happen, the searches of the run begin, if it has any. RunFile
// does this for every run of every case, and for the controls of each.
//
// The text decides all of it: no clock, no order of a map and no chance but the seed's. A run goes
// the same way whatever the slices that Advance is called with.
//
// # What to read first
//
//   - run.go: Run, Begin and Advance, the loop that all else hangs on; world.go: what Begin makes.
//   - script.go and schedule.go: when each statement has its turn, timed or by hand; live.go: how
//     a run takes more steps while a person watches it.
//   - action.go, then fault.go and rule.go: what a step does, at once or to messages yet to come.
//   - condition.go and match.go: what a `when` waits for, and which messages a step means.
//   - outcome.go and claim.go: expectations; runs.go and verdict.go: all runs of a file.
//   - search.go and actors.go, then ends.go, reach.go and counterexample.go: `explore` lines, on
//     core/explore.
//
// # Limits
//
// A text is data, whoever wrote it: a run has at most MaxEvents events, a file MaxFileEvents, and
// what the waiting lines of a run may ask is bounded too (cost.go). Past a limit there is an
// error with a place, never a panic.
package scenario
