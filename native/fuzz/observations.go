package fuzz

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// observations counts the faults in a run, and the messages that each fault affected. It uses only
// the trace, so a fault that was planned but did not happen is not counted.
type observations struct {
	log            *trace.Log
	matrix         *Matrix
	faults         Faults
	deadlinePassed bool
	notes          map[trace.Value]noteKind // cache of classifyNote; never iterated
	nodes          [trace.MaxNodes]nodeState
	links          []linkState    // by sender and receiver
	messages       []messageState // by message ID
	commands       []commandState // by value
	lastReply      [trace.MaxNodes]int64
	lastSend       trace.Record // the most recent Send record
	randomFaults   []randomFault
	changes        []configuration // the membership changes that were chosen, oldest first
}

// nodeState is the state of a node, as observed in the trace.
type nodeState struct {
	crashes   uint8 // crashes so far
	role      Role
	ballot    int64 // ballot of the last round that the node started
	prefix    int64 // highest slot that the node knows to be chosen
	down      bool  // if set, role holds the role before the crash
	resumedAt int64 // time at which it resumed after a pause, plus 1
	unsynced  int   // writes that are not durable
}

// linkState is the observed state of the link from one node to another.
type linkState struct {
	cut         bool
	lastArrived uint32 // ID of the newest message that has arrived
	sent        [32]uint32
}

// messageState is the observed state of a message in flight.
type messageState struct {
	senderCrashes, receiverCrashes uint8 // the counts when it was sent
	duplicated                     bool
	held                           bool
	nth                            uint32 // its position among the messages of its kind on its link
}

// commandState records when and by whom a command was issued, and whether it was answered.
type commandState struct {
	issuedAt         int64
	client           trace.Node
	issued, answered bool
}

// randomFault identifies a message that the network randomly lost or duplicated, as the nth message
// of its kind on its link.
type randomFault struct {
	from, to   trace.Node
	kind       uint8
	nth        uint32
	duplicated bool
}

// A noteKind classifies a free-text annotation in the trace, such as one that reports a cut link or
// a wiped disk.
type noteKind uint8

const (
	noteOther noteKind = iota
	noteCuts
	noteRepairs
	noteHolds
	noteCorrupts
	notePauses
	noteResumes
	noteWiped
	noteProposes
	noteRound
	noteDeadline
	noteKeeps
	noteTears
	noteSlows
	noteDrifts
	noteAlarms
)

var notesByText = map[string]noteKind{trace.Cuts: noteCuts, trace.Mends: noteRepairs,
	trace.Holds:    noteHolds,
	trace.Corrupts: noteCorrupts, trace.Pauses: notePauses, trace.Resumes: noteResumes,
	trace.Wiped: noteWiped, trace.Proposes: noteProposes, trace.Round: noteRound,
	deadlineNote: noteDeadline, "torn record": noteTears, "disk stalls": noteSlows,
	trace.Alarm: noteAlarms}

// notesByPrefix classifies the trace annotations that end in a number, by the text before the
// number.
var notesByPrefix = map[string]noteKind{"disk sync ": noteSlows, "disk keeps ": noteKeeps,
	"clock ": noteDrifts}

// classifyNote classifies the text of a trace annotation.
func classifyNote(text string) noteKind {
	for before, n := range notesByPrefix {
		if strings.HasPrefix(text, before) {
			return n
		}
	}
	return notesByText[text]
}

func (c *observations) begin(log *trace.Log, m *Matrix) {
	links := slices.Grow(c.links[:0], len(log.Nodes)*len(log.Nodes))
	links = links[:len(log.Nodes)*len(log.Nodes)]
	clear(links)
	*c = observations{log: log, matrix: m, notes: map[trace.Value]noteKind{}, links: links,
		messages: append(c.messages[:0], messageState{}), commands: c.commands[:0],
		randomFaults: c.randomFaults[:0]}
	if m != nil {
		m.Kinds = log.Kinds[:len(log.Kinds)-1] // omit the last kind, the failure detector's ping
	}
}

// observe processes one trace record.
func (c *observations) observe(r *trace.Record) {
	switch r.Kind {
	case trace.Send:
		c.onSend(r)
	case trace.Deliver:
		c.onDeliver(r)
	case trace.Lose:
		c.onLose(r)
	case trace.Duplicate:
		c.onDuplicate(r)
	case trace.Write:
		c.nodes[r.Node].unsynced++
	case trace.Sync:
		c.nodes[r.Node].unsynced = max(0, c.nodes[r.Node].unsynced-1)
	case trace.Crash:
		c.onCrash(r.Node)
	case trace.Restart:
		c.faults[Restarts]++
		n := &c.nodes[r.Node]
		n.down, n.role = false, Follower
	case trace.Reply:
		c.command(r.Value).answered = true
		c.lastReply[r.Node] = r.At
	case trace.Chosen:
		c.nodes[r.Node].prefix = max(c.nodes[r.Node].prefix, r.Slot)
	case trace.Configure:
		c.onConfigure(r)
	case trace.Lead:
		c.nodes[r.Node].role = Leader
	case trace.StepDown:
		c.nodes[r.Node].role = Follower
	case trace.Promise, trace.Accept:
		if n := &c.nodes[r.Node]; n.role == Candidate && r.Ballot > n.ballot {
			n.role = Follower
		}
	case trace.Note:
		c.onNote(r)
	}
}

func (c *observations) link(from, to trace.Node) *linkState {
	return &c.links[int(from)*len(c.log.Nodes)+int(to)]
}

func (c *observations) onSend(r *trace.Record) {
	c.lastSend = *r
	l := c.link(r.From, r.To)
	l.sent[r.Type&31]++
	c.messages = append(c.messages, messageState{senderCrashes: c.nodes[r.From].crashes,
		receiverCrashes: c.nodes[r.To].crashes, nth: l.sent[r.Type&31]})
}

func (c *observations) onDeliver(r *trace.Record) {
	n, m, l := &c.nodes[r.Node], c.message(r.Message), c.link(r.From, r.To)
	met := Plain
	switch {
	case n.resumedAt == r.At+1:
		met = Paused
	case m.receiverCrashes != n.crashes:
		met = Reborn
	case m.senderCrashes != c.nodes[r.From].crashes:
		met = Orphan
	case m.duplicated && r.Message <= l.lastArrived:
		met = Copied
	case m.held:
		met = Held
	case r.Message < l.lastArrived:
		met = Overtaken
	}
	l.lastArrived = max(l.lastArrived, r.Message)
	if met == Overtaken || met == Copied {
		c.faults[Reordered]++
	}
	c.count(r, met)
}

// message returns the state of a message, or a placeholder if the message was sent before the trace
// began.
func (c *observations) message(id uint32) *messageState {
	if int(id) >= len(c.messages) {
		return &c.messages[0]
	}
	return &c.messages[id]
}

func (c *observations) onLose(r *trace.Record) {
	switch n := &c.nodes[r.To]; {
	case c.link(r.From, r.To).cut:
		c.faults[Severed]++
		c.count(r, Cut)
	case n.down && r.Node == r.To:
		c.count(r, Down)
	default:
		c.faults[Lost]++
		c.count(r, Gone)
		c.recordRandomFault(r, false)
	}
}

func (c *observations) onDuplicate(r *trace.Record) {
	c.faults[Duplicated]++
	c.message(r.Message).duplicated = true
	c.recordRandomFault(r, true)
}

// recordRandomFault records a random loss or duplication, so that shrinking can replace it with an
// explicit step. A fault counts as random if it affects the message that was just sent, and no step
// of the scenario caused it.
func (c *observations) recordRandomFault(r *trace.Record, copied bool) {
	if r.Message == c.lastSend.Message && r.Line == c.lastSend.Line && r.Node == r.From &&
		r.Type > 0 {
		c.randomFaults = append(c.randomFaults,
			randomFault{from: r.From, to: r.To, kind: r.Type - 1,
				nth: c.message(r.Message).nth, duplicated: copied})
	}
}

func (c *observations) count(r *trace.Record, met Met) {
	if c.matrix != nil {
		c.matrix.add(r.Type, c.roleOf(r.To), met)
	}
}

func (c *observations) roleOf(n trace.Node) Role {
	if c.log.Nodes[n][0] == 'C' {
		return Client
	}
	return c.nodes[n].role
}

func (c *observations) onCrash(node trace.Node) {
	n := &c.nodes[node]
	c.faults[Crashes]++
	if n.unsynced > 0 {
		c.faults[Unsaved]++
	}
	*n = nodeState{crashes: n.crashes + 1, down: true, role: n.role}
}

func (c *observations) command(v trace.Value) *commandState {
	for int(v) >= len(c.commands) {
		c.commands = append(c.commands, commandState{})
	}
	return &c.commands[v]
}

// answeredCount returns the number of commands that have been answered.
func (c *observations) answeredCount() (n int) {
	for i := range c.commands {
		if c.commands[i].answered {
			n++
		}
	}
	return n
}

// onNote processes a free-text annotation in the trace. It counts the fault, or records the change
// of state, that the annotation reports.
func (c *observations) onNote(r *trace.Record) {
	what, known := c.notes[r.Note]
	if !known {
		what = classifyNote(c.log.Names.Text(r.Note))
		c.notes[r.Note] = what
	}
	switch what {
	case noteCuts:
		c.faults[Cuts]++
		c.link(r.From, r.To).cut = true
	case noteRepairs:
		c.link(r.From, r.To).cut = false
	case noteHolds:
		c.faults[Holds]++
		c.message(r.Message).held = true
	case noteCorrupts:
		c.faults[Corrupted]++
	case notePauses:
		c.faults[Pauses]++
	case noteResumes:
		c.nodes[r.Node].resumedAt = r.At + 1
	case noteWiped:
		c.faults[Wipes]++
	case noteProposes:
		x := c.command(r.Value)
		x.issuedAt, x.client, x.issued = r.At, r.Node, true
	case noteRound:
		c.faults[Rounds]++
		c.nodes[r.Node].role, c.nodes[r.Node].ballot = Candidate, r.Ballot
	case noteDeadline:
		c.deadlinePassed = true
	case noteKeeps:
		c.faults[Kept]++
	case noteTears:
		c.faults[Torn]++
	case noteSlows:
		c.faults[SlowDisks]++
	case noteDrifts:
		c.faults[Drifts]++
	case noteAlarms:
		c.faults[Alarms]++
	}
}
