// Package check is a supporting package that verifies the safety and liveness properties of a run
// as its events happen. For example, it detects that two nodes learned different values, that a
// state shown to a client was lost, or that the run has stopped making progress.
//
// To run a simulation, use [github.com/synodlab/synod/core/scenario].
//
// A [Judge] reads the records of a trace in order, and knows nothing about any protocol. It never
// relies on what a node believes. Instead it derives the chosen values from the nodes' accepts and
// their proposal numbers (a history variable, or "ghost state"). The comment on each check defines
// the property and lists scenarios that violate it, which you can run with a command such as "synod
// run M-05".
//
// The package assumes that records are in the order in which the events happened, that an accept or
// a promise is recorded only once it is durable (B-01), and that equal sequences of commands have
// equal numbers in the log's table of histories. A verdict applies to one run and proves nothing
// about other runs.
//
// Checking a record takes constant time on average, and does not allocate once the Judge has seen a
// run of that size. After the servers' executions have diverged, it may have to walk their
// histories.
package check

// Status is the verdict on a property of a run.
type Status uint8

// The verdicts. NotApplicable means that there was nothing to check: for example, no client
// received a reply, nothing was chosen, or the protocol has no such events.
const (
	NotApplicable Status = iota
	Holds
	Breaks
)

// String returns the status as the command line prints it.
func (s Status) String() string {
	switch s {
	case Holds:
		return "holds"
	case Breaks:
		return "breaks"
	}
	return "not-applicable"
}

// Result is the verdict on one property.
type Result struct {
	Name   string
	Status Status
	Event  int    // index of the record that shows the verdict; -1 if no single one does
	Other  int    // index of the record that Event conflicts with; -1 if there is none
	Detail string // one sentence of explanation, for people only; may be empty

	// Finding says how a safety property or "all-execute" is violated, if it is.
	Finding Finding
}

// Violation describes a violated safety property and the record that violates it.
type Violation struct {
	Name         string
	Event, Other int // as in Result
	Finding      Finding
}

// property identifies a check. It is an index into propertyNames.
type property uint8

const (
	propAgreement property = iota
	propChosenOnce
	propValidity
	propLearnedIsChosen
	propStability
	propPromiseKept
	propUniqueProposal
	propSafeProposal
	propExecutionOrder
	propPrefixConsistency
	propAtMostOnce
	propReplyDurable
	propMutualExclusion
	propOnePrimary
	propAtomicCommit
	propLinearizable
	propInvariants
	propTermination
	propNoProgress
	propLivelock
	propBlocked
	propAllExecute
	numProperties

	lastSafetyProperty = propInvariants
)

var propertyNames = [numProperties]string{
	"agree", "chosen-once", "valid", "learn", "stable",
	"promise", "unique", "safe-proposal", "order", "prefix", "once", "reply-durable", "lock",
	"one-primary", "atomic", "linearizable", "invariants", "decides", "no-progress", "livelock",
	"blocked", "all-execute",
}

// Names returns the names of all properties, in a fixed order, the safety properties first. The
// caller may keep it.
func Names() []string { return append([]string(nil), propertyNames[:]...) }

// Safety reports whether name is a safety property, one that stays violated once a record has
// violated it. The other properties describe a run up to a given moment, and most take a parameter.
func Safety(name string) bool { return findProperty(name) <= lastSafetyProperty }

func findProperty(name string) property {
	for i, n := range propertyNames {
		if n == name {
			return property(i)
		}
	}
	return numProperties
}
