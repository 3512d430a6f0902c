package scenario

import "github.com/synodlab/synod/core/scenario/internal/syntax"

// A concrete run, as File.Expand makes it.
type (
	// Scenario is one run: no variable, range or list is left unexpanded in it. A caller may keep
	// it, and never changes it.
	Scenario = syntax.Scenario
	// Variant is a control of the run: the same steps on another protocol, then its own.
	Variant = syntax.Variant
	// Binding is the value of one variable.
	Binding = syntax.Binding
	// Statement is a line that does or claims something: *Step, *Expect, *Measure or *Explore.
	Statement = syntax.Statement
	Origin    = syntax.Origin  // place and text of a statement
	Step      = syntax.Step    // when something is done, and what: an Action
	Expect    = syntax.Expect  // when something is expected, in which runs, and what: a Claim
	Measure   = syntax.Measure // `measure latency m1`
	Explore   = syntax.Explore // `explore numbers 0..2 crashes 1`
	Numbers   = syntax.Numbers // `0..2`
)

// Unbounded is a bound of Explore that was not named.
const Unbounded = syntax.Unbounded

// Micros is a length or a point of virtual time, in microseconds.
type Micros = syntax.Micros

// Lengths of virtual time.
const (
	Microsecond = syntax.Microsecond
	Millisecond = syntax.Millisecond
	Second      = syntax.Second
)

// The header of a run, with the defaults for what no line says.
type (
	Header       = syntax.Header
	Span         = syntax.Span         // `5ms..20ms`
	Protocol     = syntax.Protocol     // `protocol paxos refuse=nack`
	Option       = syntax.Option       // `refuse=nack`
	Role         = syntax.Role         // `acceptors A1 A2 A3`
	Machine      = syntax.Machine      // `machine register x=0`
	Network      = syntax.Network      // `network delay 10ms loss 2%`
	Link         = syntax.Link         // `link S1 -> S3 delay 80ms`
	Bits         = syntax.Bits         // `40mbit`, what a link carries in a second
	Detector     = syntax.Detector     // `detector pings 10ms`
	DetectorKind = syntax.DetectorKind // how nodes come to suspect each other
	Retry        = syntax.Retry        // `retry 50ms next`
	RetryKind    = syntax.RetryKind    // to whom a client resends
)

// The detectors, and to whom clients resend.
const (
	DetectorNone     = syntax.DetectorNone     // by `suspects` alone
	DetectorAccurate = syntax.DetectorAccurate // a fixed time after a crash
	DetectorPings    = syntax.DetectorPings    // by silence

	RetryNever = syntax.RetryNever
	RetrySame  = syntax.RetrySame
	RetryNext  = syntax.RetryNext
	RetryAll   = syntax.RetryAll
)

// When a step is done.
type (
	When     = syntax.When
	WhenKind = syntax.WhenKind
)

// What a step waits for.
const (
	Next     = syntax.Next     // the step before it
	At       = syntax.At       // `at 40ms`
	After    = syntax.After    // `after 5ms`
	Once     = syntax.Once     // `when chosen m1`
	Whenever = syntax.Whenever // `whenever S1 leads`
	AtEvent  = syntax.AtEvent  // `at event 57`
)

// What a step does. Lists are expanded: a step on an empty list does nothing.
type (
	Action    = syntax.Action    // one of the types below, as a pointer
	Command   = syntax.Command   // `transfer(A,B,5)`
	Send      = syntax.Send      // `C1 sends m1 m2 to S1`
	Resend    = syntax.Resend    // `C1 resends m1`
	Propose   = syntax.Propose   // `P1 proposes red with 3`
	Lead      = syntax.Lead      // `S2 leads with 11`
	Suspect   = syntax.Suspect   // `S2 suspects S1`, `S2 trusts S1`
	Vote      = syntax.Vote      // `P2 votes no`
	Fire      = syntax.Fire      // `timeout S2 retransmit`
	Crash     = syntax.Crash     // `crash S1 after sending accept to S3`
	Restart   = syntax.Restart   // `restart S1 losing promised`
	Wipe      = syntax.Wipe      // `wipe S1`
	Pause     = syntax.Pause     // `pause S1`
	Resume    = syntax.Resume    // `resume S1`
	Sync      = syntax.Sync      // `sync S1`
	Wear      = syntax.Wear      // `disk S1 lies`
	Clock     = syntax.Clock     // `clock S1 rate 110%`
	Partition = syntax.Partition // `partition S1 S2 | S3 S4`
	Heal      = syntax.Heal      // `heal`
	Cut       = syntax.Cut       // `cut S1 -> S3`
	Mend      = syntax.Mend      // `mend S1 -> S3`
	Topology  = syntax.Topology  // `topology chained`
	Calm      = syntax.Calm      // `calm`
	Rest      = syntax.Rest      // `rest`
	Move      = syntax.Move      // `deliver all accept S1 -> S3`
	Forge     = syntax.Forge     // `forge promise(n=2) A1 -> P1`
	Proceed   = syntax.Proceed   // `run until chosen m1`
	Advance   = syntax.Advance   // `step 3`
	Note      = syntax.Note      // `note "text"`
	Open      = syntax.Open      // `open here`
	Join      = syntax.Join      // `join S4`
	Leave     = syntax.Leave     // `leave S1`
	Members   = syntax.Members   // `members S2 S3 S4`
	Transfer  = syntax.Transfer  // `transfer S1 to S2`
)

// Which messages, and what is done to them.
type (
	Selector  = syntax.Selector // `accept(m1) #2 S1 -> *`
	Field     = syntax.Field    // `n=2`
	Verb      = syntax.Verb
	Reach     = syntax.Reach
	UntilKind = syntax.UntilKind
)

// What is done to messages, to how many of them, and until when.
const (
	Deliver   = syntax.Deliver
	Lose      = syntax.Lose
	Duplicate = syntax.Duplicate
	Hold      = syntax.Hold
	Release   = syntax.Release
	Corrupt   = syntax.Corrupt
	DelayBy   = syntax.DelayBy

	One   = syntax.One   // the oldest in flight for each pair, else the next that is sent
	All   = syntax.All   // those in flight
	Every = syntax.Every // those in flight and those to come

	UntilNothing   = syntax.UntilNothing
	UntilTime      = syntax.UntilTime
	UntilCondition = syntax.UntilCondition
)

// At which moment a crash cuts, and what is left on the disk.
type (
	SendingKind = syntax.SendingKind
	WritingKind = syntax.WritingKind
	KeepKind    = syntax.KeepKind
	Records     = syntax.Records // `all`, `2 records`, `promised accepted #2`
	Pick        = syntax.Pick    // `accepted #2`
	WearKind    = syntax.WearKind
)

// Where a crash cuts, what it leaves of the writes that wait, and what a disk does.
const (
	NotSending    = syntax.NotSending
	BeforeSending = syntax.BeforeSending
	AfterSending  = syntax.AfterSending

	NotWriting    = syntax.NotWriting
	BeforeWriting = syntax.BeforeWriting
	WhileWriting  = syntax.WhileWriting
	AfterWriting  = syntax.AfterWriting

	KeepingNone = syntax.KeepingNone
	Keeping     = syntax.Keeping
	Losing      = syntax.Losing

	DiskSyncs    = syntax.DiskSyncs
	DiskStalls   = syntax.DiskStalls
	DiskLies     = syntax.DiskLies
	DiskBehaves  = syntax.DiskBehaves
	DiskCorrupts = syntax.DiskCorrupts
	DiskBackup   = syntax.DiskBackup
)

// A claim about one moment of a run.
type (
	Condition     = syntax.Condition
	ConditionKind = syntax.ConditionKind
	Op            = syntax.Op // `<=`
)

// What a condition is about, and the comparisons.
const (
	NoCondition   = syntax.NoCondition
	Chosen        = syntax.Chosen        // `chosen m1 at 2`
	NothingChosen = syntax.NothingChosen // `nothing chosen`
	Executed      = syntax.Executed      // `S1 executed m1`
	Accepted      = syntax.Accepted      // `S1 accepted m1`
	Promised      = syntax.Promised      // `S1 promised 3`
	Heard         = syntax.Heard         // `C1 heard m1`
	Sent          = syntax.Sent          // `S1 sent accept #2 to S3`
	Received      = syntax.Received      // `S1 received accept from S3`
	Leads         = syntax.Leads         // `S1 leads`
	Suspects      = syntax.Suspects      // `S2 suspects S1`
	RowIs         = syntax.RowIs         // `S1.n_h = 11`
	Quiet         = syntax.Quiet         // `quiet`
	Is            = syntax.Is            // `S1 is down`
	Alarmed       = syntax.Alarmed       // `S1 alarmed`

	Equal          = syntax.Equal
	NotEqual       = syntax.NotEqual
	Less           = syntax.Less
	LessOrEqual    = syntax.LessOrEqual
	Greater        = syntax.Greater
	GreaterOrEqual = syntax.GreaterOrEqual
)

// What is expected.
type (
	Claim      = syntax.Claim      // one of the types below, as a pointer
	CheckIs    = syntax.CheckIs    // `agree`, `breaks agree`
	Holds      = syntax.Holds      // `not S1 leads`
	Before     = syntax.Before     // `chosen m1 before S2 leads`
	ExecutedIs = syntax.ExecutedIs // `S1 executed m2 m1`
	HeardIs    = syntax.HeardIs    // `C2 heard m2, m1 m2`
	RowsAre    = syntax.RowsAre    // `*.n_a = 11 11 _`
	LeadersAre = syntax.LeadersAre // `leader S2`
	FigureIs   = syntax.FigureIs   // `sent accept = 2`
	Figure     = syntax.Figure     // `sent accept`, what a measure is of
	SameState  = syntax.SameState  // `same-state S1 S2`
	SameChosen = syntax.SameChosen // `same-chosen with case a`
	Safe       = syntax.Safe       // `safe`, of a search
	Violation  = syntax.Violation  // `violation agree`, of a search
	Count      = syntax.Count      // `states 3921`, of a search
	Ends       = syntax.Ends       // `every end chosen m1`, of a search
	Reachable  = syntax.Reachable  // `reachable chosen m1 and S1 is down`, of a search
	Asked      = syntax.Asked      // one condition of a Reachable
	Runs       = syntax.Runs       // `in at least 990 runs`
	RunsKind   = syntax.RunsKind
)

// In how many runs of a family a claim must hold.
const (
	AllRuns     = syntax.AllRuns
	ExactRuns   = syntax.ExactRuns
	AtLeastRuns = syntax.AtLeastRuns
	SomeRun     = syntax.SomeRun
	NoRun       = syntax.NoRun
)
