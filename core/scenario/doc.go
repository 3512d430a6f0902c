// Package scenario lets you run texts in the scenario language from Go. A text describes
// one reproducible run, or a family of runs, together with the expected results. It behaves
// identically on the command line, in the playground and in an edge worker.
//
//	f, err := scenario.Parse("two.synod", text, scenario.Known())
//	verdict, err := scenario.RunFile(f, scenario.Choice{})
//
// # How a text becomes a run
//
//	text ── Parse ──> File ── Expand ──> Scenario ── Begin ──> Run ── Finish ──> RunVerdict
//
// The first half, up to the Scenario, is implemented in core/scenario/internal/syntax, which does
// not depend on any protocol. file.go and statement.go re-export its names. `synod help scenario`
// prints the language reference.
//
// This package implements the second half. Begin builds the simulated world from the header: the
// protocol, the nodes, the network and the disks. Run.Advance then executes steps and events one at
// a time. After each one, the checks of core/check read the trace, waiting steps that are due run,
// and expectations are evaluated. When nothing is left to happen, the run's searches begin, if it
// has any. RunFile does this for every run of every case, and for each of their controls.
//
// A run is fully determined by its text. It does not depend on the wall clock or on map order, and
// all randomness comes from the seed. The sizes of the calls to Advance do not affect the result.
//
// # Terms
//
//   - A family is the set of runs that the `each` lines of one case produce.
//   - A control repeats the steps of a case with another protocol.
//   - A claim is the assertion that an `expect` line makes. A check is a named property, such as
//     `agree`.
//   - A row is a state variable of a node, such as S1.n_h, and a figure is a metric of a run.
//   - A timed run is driven by the virtual clock. In a run that is scheduled by hand, nothing
//     happens unless a step says so.
//
// # What to read first
//
//   - run.go: Run, Begin and the main loop, Advance. world.go: how Begin builds the world.
//   - script.go and schedule.go: when each statement runs, in timed runs and by hand. live.go:
//     adding steps to a run while a user watches it.
//   - action.go, fault.go and message_rule.go: the effects of steps, immediately or on future
//     messages.
//   - condition.go and match.go: evaluating conditions, and matching messages.
//   - outcome.go and claim.go: expectations. run_file.go and verdict.go: running a whole file.
//   - search.go and actors.go, then end_states.go, reach.go and counterexample.go: `explore` lines,
//     which build on core/explore. votes.go answers questions about last votes without it.
//
// # Limits
//
// Texts are untrusted input. A run has at most MaxEvents events and a file at most MaxFileEvents.
// The work of checking waiting statements is limited too (cost.go). Exceeding a limit produces an
// error with a position, never a panic.
package scenario
