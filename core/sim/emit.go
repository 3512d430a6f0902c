package sim

import "github.com/synodlab/synod/core/trace"

// This file holds the methods by which a process emits trace records. Like Send, each waits until
// the node's earlier writes are durable.

// The texts of the trace.Note records that the checks and diagrams interpret; see package trace.
const (
	Proposes = trace.Proposes
	Resends  = trace.Resends
	Waits    = trace.Waits
	Settled  = trace.Settled
	Commits  = trace.Commits
	Aborts   = trace.Aborts
	Alarm    = trace.Alarm
)

// NoOp is the value of an entry that holds no command.
const NoOp = trace.NoOp

func (o *Out) emitTraceRecord(r Record) {
	if o.displayTracker != nil {
		o.displayTracker.captureBeforeTraceRecord(len(o.traceRecords))
	}
	o.effects = append(o.effects,
		requestedEffect{
			kind:                 effectEmitTrace,
			messageOrRecordIndex: len(o.traceRecords),
			immediate:            o.sendsBeforeDiskSync,
		})
	o.traceRecords = append(o.traceRecords, r)
}

// Promise records that this node promises number n in slot, or in every slot if slot is NoNumber.
func (o *Out) Promise(n, slot int64) {
	r := trace.New(trace.Promise, NoNode)
	r.Ballot = n
	r.Slot = slot
	o.emitTraceRecord(r)
}

// Accept records that this node accepts v with number n in slot.
func (o *Out) Accept(n, slot int64, v Value) {
	r := trace.New(trace.Accept, NoNode)
	r.Ballot = n
	r.Slot = slot
	r.Value = v
	o.emitTraceRecord(r)
}

// Chosen records that this node learns that v is chosen in slot.
func (o *Out) Chosen(slot int64, v Value) {
	r := trace.New(trace.Chosen, NoNode)
	r.Slot = slot
	r.Value = v
	o.emitTraceRecord(r)
}

// Execute records that this node executes v in slot, with the result text. h is the sequence of all
// commands that it has executed, including v.
func (o *Out) Execute(slot int64, v Value, h History, text Value) {
	r := trace.New(trace.Execute, NoNode)
	r.Slot = slot
	r.Value = v
	r.State = h
	r.VValue = text
	o.emitTraceRecord(r)
}

// Hear records that this client receives a reply to command v. text is the result, and h is the
// sequence of commands that the server had executed when it replied.
func (o *Out) Hear(v Value, h History, text Value) {
	r := trace.New(trace.Reply, NoNode)
	r.Value = v
	r.State = h
	r.VValue = text
	o.emitTraceRecord(r)
}

// Lead records that this node starts acting as leader or primary. n is its proposal number or view,
// or NoNumber.
func (o *Out) Lead(n int64) {
	r := trace.New(trace.Lead, NoNode)
	r.Ballot = n
	o.emitTraceRecord(r)
}

// StepDown records that this node stops acting as leader or primary.
func (o *Out) StepDown(n int64) {
	r := trace.New(trace.StepDown, NoNode)
	r.Ballot = n
	o.emitTraceRecord(r)
}

// Round records that this node starts a round with number n.
func (o *Out) Round(n int64) {
	r := trace.New(trace.Note, NoNode)
	r.Note = o.internedNames.Of(trace.Round)
	r.Ballot = n
	o.emitTraceRecord(r)
}

// Refuse records that this acceptor refuses or ignores proposal number n from the proposer owner.
// The argument higher is the greater number that the acceptor has already promised.
func (o *Out) Refuse(owner Node, n, higher int64) {
	r := trace.New(trace.Note, NoNode)
	r.Note = o.internedNames.Of(trace.Refuses)
	r.Ballot = n
	r.VBallot = higher
	r.To = owner
	o.emitTraceRecord(r)
}

// Doubt records that this node gives up on its leader, which has fallen silent.
func (o *Out) Doubt(leader Node) {
	r := trace.New(trace.Note, NoNode)
	r.Note = o.internedNames.Of(trace.Doubts)
	r.To = leader
	o.emitTraceRecord(r)
}

// Configure records a new configuration, which applies from the given slot on or in view number n.
// members is a space-separated list of node names.
func (o *Out) Configure(slot, n int64, members Value) {
	o.ConfigureQuorum(slot, n, members, NoNumber, 0)
}

// ConfigureQuorum is Configure with the size of the accept quorum, where NoNumber means a majority,
// and with the disk of the configuration's witness, which [trace.Record] describes.
func (o *Out) ConfigureQuorum(slot, n int64, members Value, quorum int64, witnessDisk uint32) {
	r := trace.New(trace.Configure, NoNode)
	r.Slot = slot
	r.Ballot = n
	r.Value = members
	r.VBallot = quorum
	r.WitnessDisk = witnessDisk
	o.emitTraceRecord(r)
}

// Note records any other event, described by word. v is the value that it concerns, or 0.
func (o *Out) Note(word string, v Value) {
	r := trace.New(trace.Note, NoNode)
	r.Note = o.internedNames.Of(word)
	r.Value = v
	o.emitTraceRecord(r)
}

// Fact records an event that programs need to recognize, and that has numbers of its own.
func (o *Out) Fact(f trace.Fact) {
	r := trace.New(trace.Note, NoNode)
	r.Note = o.internedNames.OfFact(f)
	o.emitTraceRecord(r)
}

// BreakInvariant records that the node violates the named invariant. problem says how, as a clause
// whose subject is the node.
func (o *Out) BreakInvariant(name, problem string) {
	r := trace.New(trace.Note, NoNode)
	r.Note = o.internedNames.Of(trace.Violates)
	r.Value = o.internedNames.Of(problem)
	r.VValue = o.internedNames.Of(name)
	o.emitTraceRecord(r)
}
