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
	next     int   // the first record that is not applied
	now      int64 // the time that is being shown
	nodes    []node
	flights  []flight
	members  check.Set
	eras     int   // the number of changes of members so far
	chosen   int64 // the highest slot that any node knows to be chosen, plus 1
	choice   int   // the first Chosen record for the highest slot that is not a no-op
	news     news
	activity int   // in a real cluster, the last record that is worth describing
	broken   []int // the Violation records
}

// news is the last event that is important enough to be described in the caption.
type news struct {
	record     int
	topic      topic
	entry, old cell
}

type topic uint8

const (
	event    topic = iota // the record speaks for itself
	inherits              // a new leader proposes news.entry, which a promise reported
	replaces              // news.entry takes the place of news.old, which the node had accepted
)

type role uint8

const (
	follower role = iota
	candidate
	leader
)

type node struct {
	down, paused bool
	role         role
	ballot       int64      // the highest ballot that it has promised, accepted or started
	owner        trace.Node // the node that started that ballot
	promises     check.Set  // for a candidate, the nodes that have promised its ballot
	inherited    int64      // the highest slot that those promises reported, plus 1
	prompted     bool       // whether the scenario, and not a timer, started its last ballot
	heard        int64      // when its election timer last started, on its own clock
	cut          check.Set  // the nodes that its messages cannot reach
	clock        clock

	wiped     bool // its disk has been replaced
	blank     bool // it has made no promise or vote since then
	forgetful bool // its disk may have lost writes that it reported as durable

	cells    [keptSlots]cell
	top      int64 // the highest slot in cells, plus 1
	executed trace.History

	request int // for a client, the record of its last command
	reply   int // for a client, the record of the last reply
	waiting int // for a client, the number of commands without a reply
}

func newState(nodes int, members check.Set) state {
	s := state{nodes: make([]node, nodes), members: members, choice: none, activity: none,
		news: news{record: none}}
	for i := range s.nodes {
		s.nodes[i] = node{ballot: trace.NoNumber, owner: trace.NoNode, request: none, reply: none}
	}
	return s
}

func (s *state) clone() state {
	c := *s
	c.nodes, c.flights = slices.Clone(s.nodes), slices.Clone(s.flights)
	c.broken = slices.Clone(s.broken)
	return c
}

// quorum returns the size of a majority of the members.
func (s *state) quorum() int { return s.members.Len()/2 + 1 }

// shows reports whether Play draws a node. A spare server is hidden until it is started.
func (s *state) shows(n trace.Node) bool { return s.members.Has(n) || !s.nodes[n].down }

// announce makes the record that is being applied the subject of the caption.
func (s *state) announce() { s.news = news{record: s.next - 1} }

// apply applies the next record of the log to s.
func (t *Timeline) apply(s *state) {
	i := s.next
	r := &t.log.Records[i]
	s.next++
	if r.Kind == trace.Violation {
		s.broken = append(s.broken, i)
	}
	if !t.isValid(r) {
		return
	}
	switch n := &s.nodes[r.Node]; r.Kind {
	case trace.Send, trace.Duplicate:
		t.send(s, r)
	case trace.Deliver:
		t.deliver(s, r)
	case trace.Lose:
		t.lose(s, r)
	case trace.Note:
		t.note(s, r)
	case trace.Crash, trace.Restart:
		t.power(s, r)
	case trace.Promise:
		n.blank = false
		n.follow(r.Ballot, t.ownerIn(r), r.At)
	case trace.Accept:
		n.blank = false
		t.accept(s, r)
	case trace.Chosen:
		if slotOf(r) >= s.chosen {
			s.chosen = slotOf(r) + 1
			if t.kindOfEntry(t.credited(s, cellOf(r))) != noOpEntry {
				s.choice = i
			}
		}
		t.store(s, n, cellOf(r))
	case trace.Execute:
		n.executed = r.State
		t.store(s, n, cellOf(r))
		// A replica executes slots in order, so all earlier slots are chosen. The trace omits those
		// that arrived as no-ops in a snapshot, and those that a busy node left out.
		if t.real || t.replicas.Has(r.Node) {
			t.chooseUpTo(s, n, slotOf(r))
		}
	case trace.Lead:
		n.role, n.ballot, n.owner = leader, r.Ballot, r.Node
		n.inherited = max(n.inherited, n.top) // its own promise counts too
		s.announce()
	case trace.StepDown:
		// A leader that starts a higher ballot has already become a candidate.
		if n.role == leader {
			n.role, n.heard = follower, n.clock.at(r.At)
			s.announce()
		}
	case trace.Configure:
		if s.eras < len(t.eras) && t.eras[s.eras].record == i {
			s.members = t.eras[s.eras].members
			s.eras++
			s.announce()
		}
	case trace.Reply:
		n.reply = i
		if c, known := t.commands[r.Value]; known && c.reply == i { // several servers may reply
			n.waiting--
		}
		if _, reads := t.readKey(r.Value); reads {
			s.announce()
		}
	}
	if t.real {
		t.followReal(s, r)
	}
}

// power applies a Crash or Restart record.
func (t *Timeline) power(s *state, r *trace.Record) {
	n := &s.nodes[r.Node]
	n.down, n.paused, n.role, n.heard = r.Kind == trace.Crash, false, follower, n.clock.at(r.At)
	if r.Kind == trace.Restart {
		// Its next promise, vote or heartbeat shows which ballot it follows now.
		n.ballot, n.owner, n.executed = trace.NoNumber, trace.NoNode, 0
		t.recoverLog(s, n)
	}
	if r.At > 0 { // a crash at time 0 is part of the setup, not news
		s.announce()
	}
}

// follow records that a node takes part in a ballot. If the node is a candidate with a lower
// ballot, it becomes a follower, although the trace does not report that.
func (n *node) follow(ballot int64, owner trace.Node, at int64) {
	if rank(ballot) > rank(n.ballot) && n.role == candidate {
		n.role = follower
	}
	if rank(ballot) >= rank(n.ballot) {
		n.ballot, n.owner = ballot, owner
	}
	n.heard = n.clock.at(at)
}

// rank returns a number by which ballots are ordered. The trace negates those of real nodes.
func rank(ballot int64) int64 {
	if _, negated := trace.OwnerOf(ballot); negated {
		return -ballot
	}
	return ballot
}

// campaign records that the node of r starts the ballot of r.
func (n *node) campaign(r *trace.Record) {
	n.role, n.ballot, n.owner, n.heard = candidate, r.Ballot, r.Node, n.clock.at(r.At)
	n.promises, n.inherited, n.prompted = check.SetOf(r.Node), 0, r.Line != 0
}

func (t *Timeline) note(s *state, r *trace.Record) {
	switch n, text := &s.nodes[r.Node], t.log.Names.Text(r.Note); text {
	case trace.Round:
		n.campaign(r)
	case trace.Proposes:
		if t.Clients.Has(r.Node) {
			n.request = s.next - 1
			n.waiting++
		}
	case trace.Pauses, trace.Resumes:
		n.paused = text == trace.Pauses
	case trace.Wiped:
		n.cells, n.top, n.executed = [keptSlots]cell{}, 0, 0
		n.wiped, n.blank, n.ballot, n.owner = true, true, trace.NoNumber, trace.NoNode
	case "disk lies", "disk is the backup":
		n.forgetful = true
	case trace.Cuts, trace.Mends:
		n.cut = n.cut.With(r.To)
		if text == trace.Mends {
			n.cut = n.cut.Without(r.To)
		}
		if t.timed && s.shows(r.From) && s.shows(r.To) {
			s.announce()
		}
	case trace.Holds, trace.Releases:
		if f := s.flightOf(r); f != nil {
			f.from, f.since, f.held = t.position(f, r.At), r.At, text == trace.Holds
			if f.held {
				s.announce()
			}
		}
	default:
		n.forgetful = n.forgetful || strings.HasPrefix(text, "disk forgets ")
		n.clock.adjust(text, r.At)
	}
}
