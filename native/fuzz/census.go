package fuzz

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// observations counts the faults in a run, and the messages that each fault affected. It uses only
// the trace, so a fault that was planned but did not happen is not counted.
type observations struct {
	log       *trace.Log
	matrix    *Matrix
	faults    Faults
	rested    bool
	notes     map[trace.Value]note // cache of noteFor; never iterated
	nodes     [trace.MaxNodes]nodeState
	links     []linkState    // by sender and receiver
	messages  []messageState // by message ID
	commands  []commandState // by value
	lastReply [trace.MaxNodes]int64
	sent      trace.Record // the most recent Send record
	byChance  []chanceEvent
	changes   []configuration // the membership changes that were chosen, oldest first
}

// nodeState is the state of a node, as observed in the trace.
type nodeState struct {
	crashes uint8 // crashes so far
	role    Role
	ballot  int64 // ballot of the last round that the node started
	prefix  int64 // highest slot that the node knows to be chosen
	down    bool  // if set, role holds the role before the crash
	resumed int64 // time at which it resumed after a pause, plus 1
	unsaved int   // writes that are not durable
}

// linkState is the observed state of the link from one node to another.
type linkState struct {
	cut  bool
	last uint32 // ID of the newest message that has arrived
	sent [32]uint32
}

// messageState is the observed state of a message in flight.
type messageState struct {
	from, to uint8 // crash counts of the sender and the receiver when it was sent
	copied   bool
	held     bool
	nth      uint32 // its position among the messages of its kind on its link
}

// commandState records when and by whom a command was issued, and whether it was answered.
type commandState struct {
	at              int64
	by              trace.Node
	asked, answered bool
}

// chanceEvent identifies a message that the network randomly lost or duplicated, as the nth message
// of its kind on its link.
type chanceEvent struct {
	from, to trace.Node
	kind     uint8
	nth      uint32
	copied   bool
}

// A note classifies a free-text annotation in the trace, such as one that reports a cut link or a
// wiped disk.
type note uint8

const (
	noteOther note = iota
	noteCuts
	noteMends
	noteHolds
	noteCorrupts
	notePauses
	noteResumes
	noteWiped
	noteProposes
	noteRound
	noteRested
	noteKeeps
	noteTears
	noteSlows
	noteDrifts
	noteAlarms
)

var noteOf = map[string]note{trace.Cuts: noteCuts, trace.Mends: noteMends, trace.Holds: noteHolds,
	trace.Corrupts: noteCorrupts, trace.Pauses: notePauses, trace.Resumes: noteResumes,
	trace.Wiped: noteWiped, trace.Proposes: noteProposes, trace.Round: noteRound,
	restText: noteRested, "torn record": noteTears, "disk stalls": noteSlows,
	trace.Alarm: noteAlarms}

// noteBefore classifies the trace annotations that end in a number, by the text before the number.
var noteBefore = map[string]note{"disk sync ": noteSlows, "disk keeps ": noteKeeps,
	"clock ": noteDrifts}

// noteFor classifies the text of a trace annotation.
func noteFor(text string) note {
	for before, n := range noteBefore {
		if strings.HasPrefix(text, before) {
			return n
		}
	}
	return noteOf[text]
}

func (c *observations) begin(log *trace.Log, m *Matrix) {
	links := slices.Grow(c.links[:0], len(log.Nodes)*len(log.Nodes))
	links = links[:len(log.Nodes)*len(log.Nodes)]
	clear(links)
	*c = observations{log: log, matrix: m, notes: map[trace.Value]note{}, links: links,
		messages: append(c.messages[:0], messageState{}), commands: c.commands[:0],
		byChance: c.byChance[:0]}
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
		c.nodes[r.Node].unsaved++
	case trace.Sync:
		c.nodes[r.Node].unsaved = max(0, c.nodes[r.Node].unsaved-1)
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
	c.sent = *r
	l := c.link(r.From, r.To)
	l.sent[r.Type&31]++
	c.messages = append(c.messages, messageState{from: c.nodes[r.From].crashes,
		to: c.nodes[r.To].crashes, nth: l.sent[r.Type&31]})
}

func (c *observations) onDeliver(r *trace.Record) {
	n, m, l := &c.nodes[r.Node], c.message(r.Message), c.link(r.From, r.To)
	met := Plain
	switch {
	case n.resumed == r.At+1:
		met = Paused
	case m.to != n.crashes:
		met = Reborn
	case m.from != c.nodes[r.From].crashes:
		met = Orphan
	case m.copied && r.Message <= l.last:
		met = Copied
	case m.held:
		met = Held
	case r.Message < l.last:
		met = Overtaken
	}
	l.last = max(l.last, r.Message)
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
		c.noteChance(r, false)
	}
}

func (c *observations) onDuplicate(r *trace.Record) {
	c.faults[Duplicated]++
	c.message(r.Message).copied = true
	c.noteChance(r, true)
}

// noteChance records a random loss or duplication, so that shrinking can replace it with an
// explicit step. A fault counts as random if it affects the message that was just sent, and no step
// of the scenario caused it.
func (c *observations) noteChance(r *trace.Record, copied bool) {
	if r.Message == c.sent.Message && r.Line == c.sent.Line && r.Node == r.From && r.Type > 0 {
		c.byChance = append(c.byChance, chanceEvent{from: r.From, to: r.To, kind: r.Type - 1,
			nth: c.message(r.Message).nth, copied: copied})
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
	if n.unsaved > 0 {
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

// answered returns the number of commands that have been answered.
func (c *observations) answered() (n int) {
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
		what = noteFor(c.log.Names.Text(r.Note))
		c.notes[r.Note] = what
	}
	switch what {
	case noteCuts:
		c.faults[Cuts]++
		c.link(r.From, r.To).cut = true
	case noteMends:
		c.link(r.From, r.To).cut = false
	case noteHolds:
		c.faults[Holds]++
		c.message(r.Message).held = true
	case noteCorrupts:
		c.faults[Corrupted]++
	case notePauses:
		c.faults[Pauses]++
	case noteResumes:
		c.nodes[r.Node].resumed = r.At + 1
	case noteWiped:
		c.faults[Wipes]++
	case noteProposes:
		x := c.command(r.Value)
		x.at, x.by, x.asked = r.At, r.Node, true
	case noteRound:
		c.faults[Rounds]++
		c.nodes[r.Node].role, c.nodes[r.Node].ballot = Candidate, r.Ballot
	case noteRested:
		c.rested = true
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
