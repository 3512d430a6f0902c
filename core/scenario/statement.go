package scenario

import "github.com/synodlab/synod/core/scenario/internal/syntax"

// The tools outside this package cannot import package syntax, so this file names the parts of a
// scenario that they inspect or build.

//revive:disable:exported These aliases are documented in groups, and in full in package syntax.

// Types for a concrete run, as File.Expand builds it.
type (
	// Scenario describes one run, with all variables, ranges and lists expanded. A caller may keep
	// it, but must not modify it.
	Scenario = syntax.Scenario
	// Variant is an expanded `control` block: the scenario's steps with another protocol, followed
	// by the block's own statements.
	Variant = syntax.Variant
	// Statement is a line of the body, such as a *Step or an *Expect.
	Statement = syntax.Statement
	Origin    = syntax.Origin // the position and text of a statement
	Step      = syntax.Step   // an action, and when to perform it
	Expect    = syntax.Expect // a claim, when to check it, and in which runs
)

// Micros is a duration or an instant of virtual time, in microseconds.
type Micros = syntax.Micros

// Millisecond is a unit of virtual time.
const Millisecond = syntax.Millisecond

// Types for the settings in a run's header.
type (
	Header   = syntax.Header
	Protocol = syntax.Protocol // `protocol paxos refuse=nack`
	Option   = syntax.Option   // `refuse=nack`
)

// RetryNever is the policy of clients that do not resend.
const RetryNever = syntax.RetryNever

// Prefixes of a step, which say when it runs.
const (
	Next    = syntax.Next    // no prefix: right after the previous step
	AtEvent = syntax.AtEvent // `at event 57`
)

// Actions of steps. Their lists are fully expanded, and a step on an empty list does nothing.
type (
	Send      = syntax.Send      // `C1 sends m1 m2 to S1`
	Propose   = syntax.Propose   // `P1 proposes red with 3`
	Lead      = syntax.Lead      // `S2 leads with 11`
	Crash     = syntax.Crash     // `crash S1 after sending accept to S3`
	Restart   = syntax.Restart   // `restart S1 losing promised`
	Wipe      = syntax.Wipe      // `wipe S1`
	Pause     = syntax.Pause     // `pause S1`
	Resume    = syntax.Resume    // `resume S1`
	Sync      = syntax.Sync      // `sync S1`
	Partition = syntax.Partition // `partition S1 S2 | S3 S4`
	Heal      = syntax.Heal      // `heal`
	Move      = syntax.Move      // `deliver all accept S1 -> S3`
)

// Types for selecting messages and acting on them.
type (
	Selector = syntax.Selector // `accept(m1) #2 S1 -> *`
	Verb     = syntax.Verb
)

// Operations on messages.
const (
	Deliver   = syntax.Deliver
	Lose      = syntax.Lose
	Duplicate = syntax.Duplicate
	Hold      = syntax.Hold
)

// Every makes an operation affect all messages that are in flight, and all that are sent later.
const Every = syntax.Every

// Claims that an expectation can make.
type (
	CheckIs   = syntax.CheckIs   // `agree`, `breaks agree`
	Violation = syntax.Violation // `violation agree`, after a search
)

// Values that say in how many runs an expectation must hold.
const (
	AllRuns = syntax.AllRuns
	NoRun   = syntax.NoRun
)
