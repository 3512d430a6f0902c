package syntax

// Step is a statement that performs an action.
type Step struct {
	Origin
	When   When
	Try    bool // `try`: it is not an error if the action is impossible
	Action Action
	// NamesLeader is true if the action uses the word `leader` in place of a list of nodes.
	NamesLeader bool
}

// WhenKind says what a step waits for.
type WhenKind uint8

// The values of WhenKind.
const (
	Next     WhenKind = iota // immediately after the previous step
	At                       // at the virtual time When.Time
	After                    // When.Time after the previous step
	Once                     // the first moment at which Condition holds
	Whenever                 // each time that Condition becomes true
	AtEvent                  // after event number Event
)

// When is the prefix of a step.
type When struct {
	Kind      WhenKind
	Time      Micros
	Event     uint64
	Condition Condition // for Once and Whenever
}

// Action is the action of a step. It is a pointer to one of the action types in this file or in
// fault.go.
type Action interface{ action() }

// Command is a command word with its arguments: `add(1)`, `transfer(A,B,5)`, `m1`.
type Command struct {
	Text string // canonical, without spaces: `transfer(A,B,5)`
	Name string // `transfer`
	Args []string
}

// The action types. Their lists are fully expanded, and a step on an empty list does nothing.
type (
	// Send is `C1 sends m1 m2 of 4KiB to S1 S2`. Without `to`, HasTo is false and the protocol
	// picks the receivers.
	Send struct {
		Clients  []string
		Commands []Command
		HasTo    bool
		To       []string
		Bytes    int // the size of each command, as in `of 4KiB`; 0 means the length of its text
		// Every is the pause in `to S1 every 5s`. If it is not 0, the client cycles through the
		// commands forever, and sends each one this long after the reply to the previous one.
		Every Micros
	}
	// Resend is `C1 resends m1 to S2`. If Commands is empty, the client resends its oldest
	// unanswered command.
	Resend struct {
		Clients  []string
		Commands []Command
		HasTo    bool
		To       []string
	}
	// Propose is `P1 proposes red with 3`.
	Propose struct {
		Nodes     []string
		Value     string // if empty, the node proposes its previous value again
		HasNumber bool
		Number    uint64
	}
	// Lead is `S2 leads with 11`.
	Lead struct {
		Nodes     []string
		HasNumber bool
		Number    uint64
	}
	// Fire is `timeout S2 retransmit`. If Timer is empty, the next timer that is due fires.
	Fire struct {
		Nodes []string
		Timer string
	}
	// Suspect is `S2 suspects S1`, `S2 suspects S1 of silence`, or `S2 trusts S1`.
	Suspect struct {
		Nodes     []string
		Others    []string
		Trusts    bool
		OfSilence bool
	}
	// Vote is `P2 votes no`.
	Vote struct {
		Nodes []string
		Yes   bool
	}
	// Crash is `crash S1 S2`, `crash S1 after sending accept to S3`, `crash S1 while writing
	// accepted`, or `crash S1 keeping 2 records`.
	Crash struct {
		Nodes   []string
		Sending SendingKind
		Message Selector // for Sending; uses Kind, Fields and N, and To if Ends is set
		Writing WritingKind
		Record  Pick // for Writing: the N-th matching record from now on, or the first if N is 0
		Keep    KeepKind
		Records Records // for Keep
	}
	// Restart is `restart S1 losing promised`, `restart S1 losing 2 records`, or `restart S1 from
	// backup`.
	Restart struct {
		Nodes  []string
		Losing []string
		Last   int // the number of records lost from the end of the log
		Backup bool
	}
	// Wipe is a crash that empties the disk.
	Wipe struct{ Nodes []string }
	// Pause is `pause S1`. The node's incoming messages and timers wait until it resumes.
	Pause struct{ Nodes []string }
	// Resume ends a pause.
	Resume struct{ Nodes []string }
	// Sync completes the pending writes of Nodes, or of all nodes if All is set.
	Sync struct {
		All   bool
		Nodes []string
	}
	// Partition is `partition S1 | S2 S3`. It replaces any earlier partition. Nodes that are in no
	// group keep all their links.
	Partition struct{ Groups [][]string }
	// Heal ends the partition and every cut.
	Heal struct{}
	// Cut is `cut S1 -> S3`. It cuts the link from each node in From to each node in To.
	Cut struct {
		From, To []string
		Both     bool
	}
	// Mend undoes Cut.
	Mend struct {
		From, To []string
		Both     bool
	}
	// Move is a step that acts on messages, such as `deliver all accept S1 -> S3`.
	Move struct {
		Verb      Verb
		Reach     Reach
		Message   Selector
		By        Micros // for DelayBy
		Until     UntilKind
		UntilTime Micros
		Condition Condition // for UntilCondition
	}
	// Forge injects a message that the named sender never sent.
	Forge struct{ Message Selector }
	// Proceed is `run`, `run 100ms` or `run until CONDITION`. It lets virtual time pass.
	Proceed struct {
		Until     UntilKind // UntilNothing means until the cluster is idle
		For       Micros
		Condition Condition
	}
	// Advance is `step 3`, which lets that many events happen.
	Advance struct{ Events int }
	// Note is an annotation on the timeline.
	Note struct{ Text string }
	// Open is `open here`, which marks the moment at which a link to the scenario opens, paused.
	Open struct{}
	// Join is `join S4`.
	Join struct{ Nodes []string }
	// Leave is `leave S1`.
	Leave struct{ Nodes []string }
	// Members is `members S2 S3 S4`.
	Members struct{ Nodes []string }
	// Transfer is `transfer S1 to S2`.
	Transfer struct {
		Nodes []string
		To    string
	}
)

// SendingKind says when a node crashes, relative to sending a message.
type SendingKind uint8

// The values of SendingKind.
const (
	NotSending SendingKind = iota // the crash does not wait for a message
	BeforeSending
	AfterSending
)

// Verb is the operation that a Move applies to a message.
type Verb uint8

// The values of Verb.
const (
	Deliver Verb = iota
	Lose
	Duplicate
	Hold
	Release
	Corrupt
	DelayBy
)

var messageActionVerbs = []string{
	"deliver", "lose", "duplicate", "hold", "release", "corrupt", "delay",
}

// String returns the verb's keyword.
func (v Verb) String() string { return messageActionVerbs[v] }

// Reach says how many of the matching messages a step such as `deliver` or `lose` affects.
type Reach uint8

// The values of Reach.
const (
	One   Reach = iota // for each pair of nodes, the oldest in flight, or else the next one sent
	All                // all that are in flight
	Every              // all that are in flight, and all that are sent later
)

// UntilKind says what ends an ongoing step, such as `run` or `hold every`.
type UntilKind uint8

// The values of UntilKind.
const (
	UntilNothing UntilKind = iota
	UntilTime
	UntilCondition
)

func (*Send) action()      {}
func (*Resend) action()    {}
func (*Propose) action()   {}
func (*Lead) action()      {}
func (*Fire) action()      {}
func (*Suspect) action()   {}
func (*Vote) action()      {}
func (*Crash) action()     {}
func (*Restart) action()   {}
func (*Wipe) action()      {}
func (*Pause) action()     {}
func (*Resume) action()    {}
func (*Sync) action()      {}
func (*Partition) action() {}
func (*Heal) action()      {}
func (*Cut) action()       {}
func (*Mend) action()      {}
func (*Move) action()      {}
func (*Forge) action()     {}
func (*Proceed) action()   {}
func (*Advance) action()   {}
func (*Note) action()      {}
func (*Open) action()      {}
func (*Join) action()      {}
func (*Leave) action()     {}
func (*Members) action()   {}
func (*Transfer) action()  {}
