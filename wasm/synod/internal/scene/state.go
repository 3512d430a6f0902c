package scene

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// none marks a record index, a slot or a time as absent.
const none = -1

// state is the state of the cluster after some number of trace records have been applied.
type state struct {
	nextRecord       int   // the first record that is not applied
	now              int64 // the time that is being shown
	nodes            []node
	flights          []flight
	members          check.Set
	eras             int   // the number of changes of members so far
	chosen           int64 // the highest slot that any node knows to be chosen, plus 1
	lastChosenRecord int   // the first Chosen record for the highest slot that is not a no-op
	caption          captionEvent
	activity         int   // in a real cluster, the last record that is worth describing
	violations       []int // the Violation records
}

// captionEvent is the last event that is important enough to be described in the caption.
type captionEvent struct {
	record     int
	topic      captionTopic
	entry, old cell
}

type captionTopic uint8

const (
	topicEvent     captionTopic = iota // the record speaks for itself
	topicInherited                     // a new leader proposes the entry, which a promise reported
	topicReplaced                      // the entry replaces old, which the node had accepted
)

type role uint8

const (
	follower role = iota
	candidate
	leader
)

type node struct {
	down, paused   bool
	role           role
	ballot         int64      // the highest ballot that it has promised, accepted or started
	ballotOwner    trace.Node // the node that started that ballot
	promises       check.Set  // for a candidate, the nodes that have promised its ballot
	inheritedEnd   int64      // the highest slot that those promises reported, plus 1
	scriptedBallot bool       // whether the scenario, and not a timer, started its last ballot
	timerStart     int64      // when its election timer last started, on its own clock
	cutLinks       check.Set  // the nodes that its messages cannot reach
	clock          clock

	wiped      bool // its disk has been replaced
	diskBlank  bool // it has made no promise or vote since then
	lostWrites bool // its disk may have lost writes that it reported as durable

	cells    [keptSlots]cell
	logEnd   int64 // the highest slot in cells, plus 1
	executed trace.History

	request         int // for a client, the record of its last command
	reply           int // for a client, the record of the last reply
	pendingCommands int // for a client, the number of commands without a reply
}

func newState(nodes int, members check.Set) state {
	s := state{nodes: make([]node, nodes), members: members, lastChosenRecord: none, activity: none,
		caption: captionEvent{record: none}}
	for i := range s.nodes {
		s.nodes[i] = node{ballot: trace.NoNumber, ballotOwner: trace.NoNode, request: none,
			reply: none}
	}
	return s
}

func (s *state) clone() state {
	c := *s
	c.nodes, c.flights = slices.Clone(s.nodes), slices.Clone(s.flights)
	c.violations = slices.Clone(s.violations)
	return c
}

// quorum returns the size of a majority of the members.
func (s *state) quorum() int { return s.members.Len()/2 + 1 }

// isVisible reports whether Play draws a node. A spare server is hidden until it is started.
func (s *state) isVisible(n trace.Node) bool { return s.members.Has(n) || !s.nodes[n].down }

// setCaption makes the record that is being applied the subject of the caption.
func (s *state) setCaption() { s.caption = captionEvent{record: s.nextRecord - 1} }

// apply applies the next record of the log to s.
func (t *Timeline) apply(s *state) {
	i := s.nextRecord
	r := &t.log.Records[i]
	s.nextRecord++
	if r.Kind == trace.Violation {
		s.violations = append(s.violations, i)
	}
	if !t.isValid(r) {
		return
	}
	switch n := &s.nodes[r.Node]; r.Kind {
	case trace.Send, trace.Duplicate:
		t.applySend(s, r)
	case trace.Deliver:
		t.applyDeliver(s, r)
	case trace.Lose:
		t.applyLoss(s, r)
	case trace.Note:
		t.applyNote(s, r)
	case trace.Crash, trace.Restart:
		t.applyCrashOrRestart(s, r)
	case trace.Promise:
		n.diskBlank = false
		n.followBallot(r.Ballot, t.ballotOwnerIn(r), r.At)
	case trace.Accept:
		n.diskBlank = false
		t.applyAccept(s, r)
	case trace.Chosen:
		if slotOf(r) >= s.chosen {
			s.chosen = slotOf(r) + 1
			if t.kindOfEntry(t.withChosenBallot(s, cellOf(r))) != noOpEntry {
				s.lastChosenRecord = i
			}
		}
		t.storeEntry(s, n, cellOf(r))
	case trace.Execute:
		n.executed = r.State
		t.storeEntry(s, n, cellOf(r))
		// A replica executes slots in order, so all earlier slots are chosen. The trace omits those
		// that arrived as no-ops in a snapshot, and those that a busy node left out.
		if t.realCluster || t.replicas.Has(r.Node) {
			t.chooseUpTo(s, n, slotOf(r))
		}
	case trace.Lead:
		n.role, n.ballot, n.ballotOwner = leader, r.Ballot, r.Node
		n.inheritedEnd = max(n.inheritedEnd, n.logEnd) // its own promise counts too
		s.setCaption()
	case trace.StepDown:
		// A leader that starts a higher ballot has already become a candidate.
		if n.role == leader {
			n.role, n.timerStart = follower, n.clock.localTime(r.At)
			s.setCaption()
		}
	case trace.Configure:
		if s.eras < len(t.eras) && t.eras[s.eras].record == i {
			s.members = t.eras[s.eras].members
			s.eras++
			s.setCaption()
		}
	case trace.Reply:
		n.reply = i
		if c, known := t.commands[r.Value]; known && c.reply == i { // several servers may reply
			n.pendingCommands--
		}
		if _, reads := t.readKey(r.Value); reads {
			s.setCaption()
		}
	}
	if t.realCluster {
		t.applyRealRecord(s, r)
	}
}

// applyCrashOrRestart applies a Crash or Restart record.
func (t *Timeline) applyCrashOrRestart(s *state, r *trace.Record) {
	n := &s.nodes[r.Node]
	n.down, n.paused, n.role, n.timerStart = r.Kind == trace.Crash, false, follower,
		n.clock.localTime(r.At)
	if r.Kind == trace.Restart {
		// Its next promise, vote or heartbeat shows which ballot it follows now.
		n.ballot, n.ballotOwner, n.executed = trace.NoNumber, trace.NoNode, 0
		t.recoverLog(s, n)
	}
	if r.At > 0 { // a crash at time 0 is part of the setup, not news
		s.setCaption()
	}
}

// followBallot records that a node takes part in a ballot. If the node is a candidate with a lower
// ballot, it becomes a follower, although the trace does not report that.
func (n *node) followBallot(ballot int64, owner trace.Node, at int64) {
	if ballotRank(ballot) > ballotRank(n.ballot) && n.role == candidate {
		n.role = follower
	}
	if ballotRank(ballot) >= ballotRank(n.ballot) {
		n.ballot, n.ballotOwner = ballot, owner
	}
	n.timerStart = n.clock.localTime(at)
}

// ballotRank returns a number by which ballots are ordered. The trace negates those of real nodes.
func ballotRank(ballot int64) int64 {
	if _, negated := trace.OwnerOf(ballot); negated {
		return -ballot
	}
	return ballot
}

// campaign records that the node of r starts the ballot of r.
func (n *node) campaign(r *trace.Record) {
	n.role, n.ballot, n.ballotOwner, n.timerStart = candidate, r.Ballot, r.Node,
		n.clock.localTime(r.At)
	n.promises, n.inheritedEnd, n.scriptedBallot = check.SetOf(r.Node), 0, r.Line != 0
}

func (t *Timeline) applyNote(s *state, r *trace.Record) {
	switch n, text := &s.nodes[r.Node], t.log.Names.Text(r.Note); text {
	case trace.Round:
		n.campaign(r)
	case trace.Proposes:
		if t.Clients.Has(r.Node) {
			n.request = s.nextRecord - 1
			n.pendingCommands++
		}
	case trace.Pauses, trace.Resumes:
		n.paused = text == trace.Pauses
	case trace.Wiped:
		n.cells, n.logEnd, n.executed = [keptSlots]cell{}, 0, 0
		n.wiped, n.diskBlank, n.ballot, n.ballotOwner = true, true, trace.NoNumber, trace.NoNode
	case "disk lies", "disk is the backup":
		n.lostWrites = true
	case trace.Cuts, trace.Mends:
		n.cutLinks = n.cutLinks.With(r.To)
		if text == trace.Mends {
			n.cutLinks = n.cutLinks.Without(r.To)
		}
		if t.clockDriven && s.isVisible(r.From) && s.isVisible(r.To) {
			s.setCaption()
		}
	case trace.Holds, trace.Releases:
		if f := s.flightOf(r); f != nil {
			f.startPosition, f.startTime, f.held = t.flightPosition(f, r.At), r.At,
				text == trace.Holds
			if f.held {
				s.setCaption()
			}
		}
	default:
		n.lostWrites = n.lostWrites || strings.HasPrefix(text, "disk forgets ")
		n.clock.adjust(text, r.At)
	}
}
