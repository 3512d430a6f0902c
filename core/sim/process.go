package sim

import "github.com/synodlab/synod/core/trace"

// These aliases for types of package trace let a protocol import only this package.
//
//revive:disable:exported
type (
	Node    = trace.Node
	Value   = trace.Value
	History = trace.History
	Cell    = trace.Cell
	Record  = trace.Record
	Log     = trace.Log
)

//revive:enable:exported

// NumberCell, ValueCell and HistoryCell create the cells of the table that shows a node's state to
// users.
var (
	NumberCell  = trace.NumberCell
	ValueCell   = trace.ValueCell
	HistoryCell = trace.HistoryCell
)

// Empty is a state table cell that holds no value.
const Empty = trace.Empty

// NoNode and NoNumber stand for the absence of a node and of a number.
const (
	NoNode   = trace.NoNode
	NoNumber = trace.NoNumber
)

// Micros is virtual time: microseconds since the run began.
type Micros int64

// Range is an interval of durations from which one is drawn uniformly. Both ends are inclusive.
type Range struct{ Lo, Hi Micros }

// Process is one node of a protocol: a state machine that takes one event at a time and produces
// effects. It must not use a clock or randomness of its own, and can affect the simulation only
// through the Out passed to Step.
type Process interface {
	// Step handles one event and appends its effects to out. It normally returns "". If the event
	// asks for something that this node cannot do, Step must change nothing and return the reason,
	// phrased to complete "cannot, because …". Step must not retain the Input or anything that it
	// points to.
	Step(in *Input, out *Out) (refusal string)

	// AppendState appends a canonical encoding of all state that can affect a later Step. Equal
	// states must give equal bytes in every run, so encode a text by its contents, never by its
	// number in trace.Names.
	AppendState(dst []byte) []byte

	// Rows fills in the node's state table, which is shown to users. There is one cell for each of
	// Schema.Rows. All cells start as trace.Absent; leave a cell so if the node lacks that row.
	Rows(cells []Cell)
}

// Message is a message of any protocol. Each kind of message uses some of the fields, and the
// others hold their absent values (NoNumber, 0 or nil). Create one with NewMessage.
type Message struct {
	N    int64   // proposal number
	NA   int64   // accepted number
	Seq  int64   // sequence number, slot, instance
	Max  int64   // highest proposal number, as reported by a refusal
	V    Value   // value or command
	VA   Value   // accepted value
	H    History // state shown by a reply, or the commands that the sender has executed
	Body []byte  // any further fields, encoded by the protocol; copied when sent
	ID   uint32  // unique id, from 1, assigned by the simulator when the message is sent
	Kind uint8   // index into Schema.Kinds
	From Node
	To   Node
}

// NewMessage returns a message of which all fields but the kind are absent.
func NewMessage(kind uint8) Message {
	return Message{Kind: kind, N: NoNumber, NA: NoNumber, Seq: NoNumber, Max: NoNumber}
}

// Salvager is implemented by a Process that can boot from a damaged disk. If Salvages returns true,
// the process is given the intact records. Otherwise the node stays down and raises an alarm
// (B-07).
type Salvager interface{ Salvages() bool }

// Believer is implemented by a Process that does not verify checksums. If Believes returns true, a
// corrupted message is delivered with the lowest bit of Seq flipped, or that of N if it has no Seq.
// For other processes, a corrupted message is lost (B-55).
type Believer interface{ Believes() bool }

// Heir is implemented by a Process that can reuse the memory of the process that previously ran on
// its node. Inherit is called before the new process boots, and the simulator never uses old again.
type Heir interface{ Inherit(old Process) }

// InputKind is the kind of an event at one node.
type InputKind uint8

// The events that a Process may receive. The simulator generates Boot, Deliver, Fired and Durable,
// and its failure detector generates Suspect and Trust. The others come from a user or a scenario.
// A protocol refuses events that it does not support.
const (
	Boot     InputKind = iota // the node starts; Input.Disk is its disk, which may be empty
	Deliver                   // Input.Message arrives
	Fired                     // timer Input.Timer fires
	Durable                   // everything written up to Input.LSN is durable
	Request                   // a client is to issue command Input.Value, to Input.Peers if any
	Resend                    // a client sends Input.Value again (0: the oldest unanswered)
	Propose                   // propose Input.Value (0: the last one), with number Input.N if set
	Lead                      // start to lead now, with number Input.N if set
	Suspect                   // the detector suspects Input.Peers
	Trust                     // the detector trusts Input.Peers again
	Refuse                    // vote no from now on
	Agree                     // vote yes from now on
	Join                      // reconfigure: this node joins
	Leave                     // reconfigure: this node leaves
	Members                   // reconfigure: Input.Peers are the members
	Transfer                  // hand the leadership over to Input.Peers[0]
	Doubt                     // give up on a silent leader, if it is among Input.Peers
)

// Input is one event at one node.
type Input struct {
	Kind    InputKind
	Now     Micros
	Message *Message
	Timer   uint8 // index into Schema.Timers
	LSN     LSN
	Value   Value
	N       int64 // proposal number that the node must use, or NoNumber
	Peers   []Node
	Disk    *Disk
	// Conveyed is true if messages from other simulations have been injected into this one (see
	// World.Convey). The senders of those messages ran elsewhere, so a process must not draw
	// conclusions about them from the state of this simulation's other nodes.
	Conveyed bool
	// Queued is true if the input has waited for the end of a pause. Others may follow at once.
	Queued bool
}

// LSN is the position of a write among all writes of one node, starting at 1. It is never reused.
type LSN uint64

// Schema describes a protocol to the simulator: the names of its messages, timers and state.
type Schema struct {
	Kinds  []string // kinds of messages
	Timers []string // names of timers
	Fields []string // names of durable fields
	Rows   []string // names of the rows of the state table
	Beats  []uint8  // kinds of heartbeat messages, which World.Quiet ignores
	Signs  []uint8  // kinds that, like heartbeats, overtake data on a bandwidth-limited link
	// Record returns a display name for the kind of a record in the disk's append-only log. If it
	// is nil, the records are unnamed.
	Record func(record []byte) string
}

// Role is a set of roles that a node plays.
type Role uint16

// The roles that a scenario's header can give.
const (
	Server Role = 1 << iota
	Proposer
	Acceptor
	Learner
	Client
	Coordinator
	Participant
	Spare
)

// Place is the static configuration of a run, which every node knows from the start.
type Place struct {
	Nodes   []string // names, in the order in which the scenario declares them
	Roles   []Role   // by node; a server is also proposer, acceptor and learner
	Log     *trace.Log
	Timeout Range // duration of the protocol's timeouts
	Retry   Range // time until a client retries; if Hi is 0, it never does
	RetryTo RetryTo
	Machine Machine
	Seed    uint64
	Reborn  bool // a node may restart with a wiped disk, so ballots need an incarnation
	Forgets bool // a disk may lose records that it reported as durable, and stay in use
	Largest int  // size in bytes of the largest command, if the scenario declares sizes
	// Observer is nil, except in runs of Synod's own fuzzer. Its type is private to the protocol.
	Observer any
	// Command returns the client that issued command v and the command's sequence number, from 1.
	// For a value that is not a command, client is NoNode.
	Command func(v Value) (client Node, seq int64)
	// Word returns the text of command v as the scenario wrote it, without the additions that
	// distinguish it from other commands with the same text.
	Word func(v Value) string
	// Bytes returns the declared size of command v. If it is nil, the size is that of the text.
	Bytes func(v Value) int
}

// RetryTo says where a client sends a command again.
type RetryTo uint8

// Where a client may send a command again.
const (
	RetrySame RetryTo = iota
	RetryNext
	RetryAll
)

// Machine describes the replicated state machine of a run: its name, and the settings that the
// scenario gives it.
type Machine struct {
	Name  string // log, register, lock, bank, kv, dice
	Start []Setting
	Keys  []string // keys or accounts that the run's commands name, each once
}

// Setting is the initial value of one variable of a Machine, such as `x=0`.
type Setting struct {
	Name  string
	Value int64
}

// With returns the nodes that have one of roles, in order.
func (p *Place) With(roles Role) []Node {
	var nodes []Node
	for i, r := range p.Roles {
		if r&roles != 0 {
			nodes = append(nodes, Node(i))
		}
	}
	return nodes
}
