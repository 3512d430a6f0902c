package fuzz

import (
	"slices"

	"github.com/synodlab/synod/core/trace"
)

// traceObserver counts the faults in a run, and the messages that each fault affected. It uses only
// the trace, so a fault that was planned but did not happen is not counted.
type traceObserver struct {
	log                  *trace.Log
	messageCoverage      *Matrix
	faultCounts          Faults
	pastRecoveryDeadline bool
	hasRevivedDisk       bool                          // a replaced disk is in use again
	noteKindCache        map[trace.Value]traceNoteKind // cache of classifyTraceNote; never iterated
	nodes                [trace.MaxNodes]nodeState
	links                []linkState            // by sender and receiver
	messages             []inFlightMessageState // by message ID
	commands             []commandState         // by value
	lastReplyTime        [trace.MaxNodes]int64
	lastSend             trace.Record // the most recent Send record
	randomFaults         []randomMessageFault
	chosenConfigs        []voterConfig // the membership changes that were chosen, oldest first
}

// nodeState is the state of a node, as observed in the trace.
type nodeState struct {
	crashCount     uint8
	role           Role
	ballot         int64 // ballot of the last round that the node started
	chosenPrefix   int64 // highest slot that the node knows to be chosen
	down           bool  // if set, role holds the role before the crash
	resumedAt      int64 // time at which it resumed after a pause, plus 1
	unsyncedWrites int   // writes that are not durable
}

// linkState is the observed state of the link from one node to another.
type linkState struct {
	cut             bool
	lastArrivedID   uint32 // ID of the newest message that has arrived
	sentCountByKind [32]uint32
}

// inFlightMessageState is the observed state of a message in flight.
type inFlightMessageState struct {
	senderCrashes, receiverCrashes uint8 // the counts when it was sent
	duplicated                     bool
	held                           bool
	ordinalOnLink                  uint32 // its position among the messages of its kind on its link
}

// commandState records when and by whom a command was issued, and whether it was answered.
type commandState struct {
	issuedAt         int64
	client           trace.Node
	issued, answered bool
}

// randomMessageFault identifies a message that the network randomly lost or duplicated, as the nth
// message of its kind on its link.
type randomMessageFault struct {
	from, to      trace.Node
	messageKind   uint8
	ordinalOnLink uint32
	duplicated    bool
}

// A traceNoteKind classifies an annotation in the trace, such as one that reports a cut
// link or a wiped disk.
type traceNoteKind uint8

const (
	unrecognizedNote traceNoteKind = iota
	linkCutNote
	linkRestoredNote
	messageHeldNote
	messageCorruptedNote
	nodePausedNote
	nodeResumedNote
	diskWipedNote
	commandIssuedNote
	ballotStartedNote
	leaderDoubtedNote
	recoveryDeadlineNote
	diskAlarmNote
)

var traceNoteKindsByText = map[string]traceNoteKind{
	trace.Cuts:           linkCutNote,
	trace.Mends:          linkRestoredNote,
	trace.Holds:          messageHeldNote,
	trace.Corrupts:       messageCorruptedNote,
	trace.Pauses:         nodePausedNote,
	trace.Resumes:        nodeResumedNote,
	trace.Wiped:          diskWipedNote,
	trace.Proposes:       commandIssuedNote,
	trace.Round:          ballotStartedNote,
	trace.Doubts:         leaderDoubtedNote,
	recoveryDeadlineText: recoveryDeadlineNote,
	trace.Alarm:          diskAlarmNote,
}

func (o *traceObserver) resetForRun(log *trace.Log, m *Matrix) {
	links := slices.Grow(o.links[:0], len(log.Nodes)*len(log.Nodes))
	links = links[:len(log.Nodes)*len(log.Nodes)]
	clear(links)
	*o = traceObserver{
		log:             log,
		messageCoverage: m,
		noteKindCache:   map[trace.Value]traceNoteKind{},
		links:           links,
		messages:        append(o.messages[:0], inFlightMessageState{}),
		commands:        o.commands[:0],
		randomFaults:    o.randomFaults[:0],
	}
	if m != nil {
		m.Kinds = log.Kinds[:len(log.Kinds)-1] // omit the last kind, the failure detector's ping
	}
}

// observe processes one trace record.
func (o *traceObserver) observe(r *trace.Record) {
	switch r.Kind {
	case trace.Send:
		o.onSend(r)
	case trace.Deliver:
		o.onDeliver(r)
	case trace.Lose:
		o.onMessageLost(r)
	case trace.Duplicate:
		o.onDuplicate(r)
	case trace.Write:
		o.nodes[r.Node].unsyncedWrites++
	case trace.Sync:
		o.nodes[r.Node].unsyncedWrites = max(0, o.nodes[r.Node].unsyncedWrites-1)
	case trace.Crash:
		o.onCrash(r.Node)
	case trace.Restart:
		o.faultCounts[Restarts]++
		n := &o.nodes[r.Node]
		n.down = false
		n.role = Follower
	case trace.Reply:
		o.commandState(r.Value).answered = true
		o.lastReplyTime[r.Node] = r.At
	case trace.Chosen:
		o.nodes[r.Node].chosenPrefix = max(o.nodes[r.Node].chosenPrefix, r.Slot)
	case trace.Configure:
		o.onConfigure(r)
	case trace.Lead:
		o.nodes[r.Node].role = Leader
	case trace.StepDown:
		o.nodes[r.Node].role = Follower
	case trace.Promise, trace.Accept:
		if n := &o.nodes[r.Node]; n.role == Candidate && r.Ballot > n.ballot {
			n.role = Follower
		}
	case trace.Note:
		o.onAnnotation(r)
	}
}

func (o *traceObserver) linkState(from, to trace.Node) *linkState {
	return &o.links[int(from)*len(o.log.Nodes)+int(to)]
}

func (o *traceObserver) onSend(r *trace.Record) {
	o.lastSend = *r
	l := o.linkState(r.From, r.To)
	l.sentCountByKind[r.Type&31]++
	o.messages = append(o.messages, inFlightMessageState{
		senderCrashes:   o.nodes[r.From].crashCount,
		receiverCrashes: o.nodes[r.To].crashCount,
		ordinalOnLink:   l.sentCountByKind[r.Type&31],
	})
}

func (o *traceObserver) onDeliver(r *trace.Record) {
	n := &o.nodes[r.Node]
	m := o.messageState(r.Message)
	l := o.linkState(r.From, r.To)
	met := Plain
	switch {
	case n.resumedAt == r.At+1:
		met = Paused
	case m.receiverCrashes != n.crashCount:
		met = Reborn
	case m.senderCrashes != o.nodes[r.From].crashCount:
		met = Orphan
	case m.duplicated && r.Message <= l.lastArrivedID:
		met = Copied
	case m.held:
		met = Held
	case r.Message < l.lastArrivedID:
		met = Overtaken
	}
	l.lastArrivedID = max(l.lastArrivedID, r.Message)
	if met == Overtaken || met == Copied {
		o.faultCounts[Reordered]++
	}
	o.countMessageOutcome(r, met)
}

// messageState returns the state of a message, or a placeholder if the message was sent
// before the trace began.
func (o *traceObserver) messageState(id uint32) *inFlightMessageState {
	if int(id) >= len(o.messages) {
		return &o.messages[0]
	}
	return &o.messages[id]
}

func (o *traceObserver) onMessageLost(r *trace.Record) {
	switch n := &o.nodes[r.To]; {
	case o.linkState(r.From, r.To).cut:
		o.faultCounts[Severed]++
		o.countMessageOutcome(r, Cut)
	case n.down && r.Node == r.To:
		o.countMessageOutcome(r, Down)
	default:
		o.faultCounts[Lost]++
		o.countMessageOutcome(r, Gone)
		o.recordRandomFault(r, false)
	}
}

func (o *traceObserver) onDuplicate(r *trace.Record) {
	o.faultCounts[Duplicated]++
	o.messageState(r.Message).duplicated = true
	o.recordRandomFault(r, true)
}

// recordRandomFault records a random loss or duplication, so that shrinking can replace it with an
// explicit step. A fault counts as random if it affects the message that was just sent, and no step
// of the scenario caused it.
func (o *traceObserver) recordRandomFault(r *trace.Record, copied bool) {
	if r.Message == o.lastSend.Message && r.Line == o.lastSend.Line && r.Node == r.From &&
		r.Type > 0 {
		o.randomFaults = append(o.randomFaults,
			randomMessageFault{
				from:          r.From,
				to:            r.To,
				messageKind:   r.Type - 1,
				ordinalOnLink: o.messageState(r.Message).ordinalOnLink,
				duplicated:    copied,
			})
	}
}

func (o *traceObserver) countMessageOutcome(r *trace.Record, met Met) {
	if o.messageCoverage != nil {
		o.messageCoverage.countMessage(r.Type, o.roleOf(r.To), met)
	}
}

func (o *traceObserver) roleOf(n trace.Node) Role {
	if o.log.Nodes[n][0] == 'C' {
		return Client
	}
	return o.nodes[n].role
}

func (o *traceObserver) onCrash(node trace.Node) {
	n := &o.nodes[node]
	o.faultCounts[Crashes]++
	if n.unsyncedWrites > 0 {
		o.faultCounts[Unsaved]++
	}
	*n = nodeState{crashCount: n.crashCount + 1, down: true, role: n.role}
}

func (o *traceObserver) commandState(v trace.Value) *commandState {
	for int(v) >= len(o.commands) {
		o.commands = append(o.commands, commandState{})
	}
	return &o.commands[v]
}

// answeredCount returns the number of commands that have been answered.
func (o *traceObserver) answeredCount() (n int) {
	for i := range o.commands {
		if o.commands[i].answered {
			n++
		}
	}
	return n
}

// onAnnotation processes an annotation in the trace. It counts the fault, or records the
// change of state, that the annotation reports.
func (o *traceObserver) onAnnotation(r *trace.Record) {
	what, known := o.noteKindCache[r.Note]
	if !known {
		what = traceNoteKindsByText[o.log.Names.Text(r.Note)]
		o.noteKindCache[r.Note] = what
	}

	switch what {
	case linkCutNote:
		o.faultCounts[Cuts]++
		o.linkState(r.From, r.To).cut = true
	case linkRestoredNote:
		o.linkState(r.From, r.To).cut = false
	case messageHeldNote:
		o.faultCounts[Holds]++
		o.messageState(r.Message).held = true
	case messageCorruptedNote:
		o.faultCounts[Corrupted]++
	case nodePausedNote:
		o.faultCounts[Pauses]++
	case nodeResumedNote:
		o.nodes[r.Node].resumedAt = r.At + 1
	case diskWipedNote:
		o.faultCounts[Wipes]++
	case commandIssuedNote:
		x := o.commandState(r.Value)
		x.issuedAt = r.At
		x.client = r.Node
		x.issued = true
	case ballotStartedNote:
		o.faultCounts[Rounds]++
		o.nodes[r.Node].role = Candidate
		o.nodes[r.Node].ballot = r.Ballot
	case leaderDoubtedNote:
		o.faultCounts[Doubts]++
	case recoveryDeadlineNote:
		o.pastRecoveryDeadline = true
	case diskAlarmNote:
		o.faultCounts[Alarms]++
	case unrecognizedNote:
		o.onFact(o.log.Fact(r))
	}
}

// onFact counts a fault of a disk or a clock.
func (o *traceObserver) onFact(f trace.Fact) {
	switch f.Kind {
	case trace.DiskKeeps:
		o.faultCounts[Kept]++
	case trace.TornWrite:
		o.faultCounts[Torn]++
	case trace.DiskSync, trace.DiskStalls:
		o.faultCounts[SlowDisks]++
	case trace.ClockRate, trace.ClockJump:
		o.faultCounts[Drifts]++
	case trace.DiskRestored:
		o.hasRevivedDisk = true
	}
}
