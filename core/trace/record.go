// Package trace is a supporting package that defines Synod's event format, which records what
// happened, at which node, and when. The simulator, the checks, the diagrams and real nodes all use
// it. A log is append-only: a record never changes once the next one has been appended.
//
// To produce a trace, use [github.com/synodlab/synod/core/scenario].
//
// A run is a [Log], whether it comes from a browser tab, the command line, a native node or an edge
// worker. A Log holds fixed-size [Record] values that Go or JavaScript can read in place, and two
// tables that the records refer to: [Names] for texts and [Histories] for sequences of executed
// commands.
//
// In a file, a log is one JSON object per line (see [Log.AppendJSON]). A [Reader] parses such
// lines, and can also merge the event streams of several live nodes. Shared links contain [Log.Hash],
// which covers what happened, but none of the sentences that describe it.
package trace

import "math"

// Kind says what happened.
type Kind uint8

// The kinds of events. Promise and Accept are recorded when the corresponding write is durable,
// which is when the reply may be sent; until then there is only a Write (B-01). Chosen means that a
// node has learned that a value is chosen. The checks use the Accept records to determine whether a
// quorum really accepted it.
const (
	None      Kind = iota
	Send           // a message leaves Node
	Deliver        // a message arrives at Node
	Lose           // a message is lost: on its way, or at a node that is down
	Duplicate      // a message in flight is duplicated
	Timer          // a timer of Node fired; Note is its name
	Write          // a record goes to Node's disk; it is not durable yet
	Sync           // everything that Node wrote so far is durable
	Crash          // Node stops and forgets what is not on its disk
	Restart        // Node starts from its disk
	Promise        // Node promises Ballot
	Accept         // Node accepts Value at Ballot in Slot
	Chosen         // Node learns that Value is chosen in Slot
	Execute        // Node executes Value; State is all it has executed so far
	Reply          // client Node receives a reply, which shows State
	Lead           // Node acts as leader or primary from now on
	StepDown       // Node stops acting as leader or primary
	Configure      // a configuration from Slot on; Ballot is its number, Value its members
	Note           // anything else that a reader should see
	Violation      // a check is violated here; Note is its name, and Value an explanation
	numEventKinds
)

var eventKindNames = [numEventKinds]string{
	"none", "send", "deliver", "lose", "duplicate", "timer",
	"write", "sync", "crash", "restart", "promise", "accept", "chosen", "execute", "reply", "lead",
	"step-down", "configure", "note", "violation",
}

// String returns the name of k as it appears in a trace file.
func (k Kind) String() string {
	if k >= numEventKinds {
		return "none"
	}
	return eventKindNames[k]
}

// Node is the index of a node, in the order in which the scenario's header names them.
type Node uint8

// MaxNodes bounds the nodes of one run.
const MaxNodes = 64

// NoNode is the Node of an event that does not happen at any node.
const NoNode Node = 255

// NoNumber marks an absent number. Zero cannot be used for this, because it is a valid number in
// some protocols.
const NoNumber int64 = math.MinInt64

// Record is one event. It is 72 bytes long and holds no pointers, so JavaScript can read
// [Log.Records] directly from WebAssembly memory. An absent number is NoNumber, and an absent index
// is 0.
type Record struct {
	At      int64   // virtual time in microseconds since the run began
	Ballot  int64   // proposal number as the protocol prints it; see also Parts
	VBallot int64   // accepted number of a promise, or the higher number of a refusal
	Slot    int64   // slot, sequence number, or instance
	Message uint32  // id of the message, from 1 in send order
	Value   Value   // command or value
	VValue  Value   // accepted value of a promise
	State   History // the executed commands that a reply or a state machine reflects
	Note    Value   // name of a timer, durable field or check, or any other text
	Line    uint32  // scenario line that caused the event, from 1; 0 if none did
	Cause   uint32  // 1 + index of the causing record (for a delivery, the send); 0 if none
	Node    Node    // where it happened
	From    Node    // sender and receiver of the message, for events about one
	To      Node
	Kind    Kind
	Type    uint8 // kind of the message plus 1, an index into Log.Kinds
	_       [3]uint8

	// WitnessDisk identifies the disk that a Configure record lists for its witness, as the number
	// of wipes that came before that disk. Only the checker reads it, and a trace's JSON omits it.
	WitnessDisk uint32
}

// blankRecord is a record in which every field is absent.
var blankRecord = Record{
	Ballot:  NoNumber,
	VBallot: NoNumber,
	Slot:    NoNumber,
	Node:    NoNode,
	From:    NoNode,
	To:      NoNode,
}

// New returns a record that has a kind and a node, and no other field.
func New(kind Kind, node Node) Record {
	r := blankRecord
	r.Kind = kind
	r.Node = node
	return r
}
