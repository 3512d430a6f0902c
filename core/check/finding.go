package check

import "github.com/synodlab/synod/core/trace"

// A Finding says how a property is violated. Most findings are a conflict between two events, and
// First then describes the one that Second contradicts. A finding about one event uses only Second.
// [Finding.Describe] shows which fields each kind has.
type Finding struct {
	Kind          FindingKind
	First, Second Party

	// Slot is the slot, or trace.NoNumber in a protocol without slots. It is the view for
	// DifferentViews and TwoPrimariesOfView, and the position from 1 for DifferentCommands.
	Slot int64
}

// A Party is one side of a Finding.
type Party struct {
	Node    trace.Node
	Value   trace.Value
	Answer  trace.Value // the reply to the command Value
	Ballot  int64
	History trace.History
}

// FindingKind is a way in which a property can be violated.
type FindingKind uint8

// The kinds of findings, with the properties that they violate.
const (
	NoFinding           FindingKind = iota
	DifferentDecisions              // agree
	DifferentViews                  // agree
	DifferentCommands               // agree, order
	TwoValuesChosen                 // chosen-once
	NeverProposed                   // valid
	LearnedUnchosen                 // learn
	LearnedAnother                  // stable
	HistoryChanged                  // stable
	PromisedLower                   // promise
	AcceptedLower                   // promise
	BallotReused                    // unique
	UnsafeProposal                  // safe-proposal
	ConflictingReplies              // prefix
	ExecutedTwice                   // once
	ReplyRetracted                  // reply-durable
	ReplyNotExecuted                // reply-durable
	TwoLockHolders                  // lock
	TwoPrimaries                    // one-primary
	TwoPrimariesOfView              // one-primary
	AbortedAfterCommit              // atomic
	CommittedAfterAbort             // atomic
	UnorderedReplies                // linearizable
	StaleState                      // linearizable
	TookEffectTwice                 // linearizable
	StaleValue                      // linearizable
	ReversedRead                    // linearizable
	UnexecutedWrite                 // linearizable
	BrokenInvariant                 // invariants
	NotExecutedByAll                // all-execute
	numFindingKinds
)
