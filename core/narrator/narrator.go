package narrator

import (
	"cmp"
	"sort"
	"strconv"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// none stands for an event that does not exist.
const none = -1

// A narrator holds the account that is being written, and what all protocols need to write it.
type narrator struct {
	openState
	*Account
	faultState
	commandState

	run     *scenario.Run
	records []trace.Record
	clients check.Set

	isSingleValue bool // the nodes learn one value, and execute no commands
	hasBallots    bool // it is single-value Paxos, with both phases
	hasLog        bool // the nodes vote on a command for each slot

	choiceAt  map[int]*check.Choice // by the vote that completes its quorum
	stepStart []int32               // for each event, the first event of its step

	toldTopics    map[topic]bool
	chosenEntries []Entry // of a log, in the order of their choice
}

// A topic identifies recurring events of which only the first is worth a line.
type topic struct {
	kind   Kind
	number int64
	key    trace.Value
}

// isFirst reports whether it is called for the first time with these arguments.
//
//go:noinline
func (n *narrator) isFirst(kind Kind, number int64, key trace.Value) bool {
	t := topic{kind, number, key}
	isTold := n.toldTopics[t]
	n.toldTopics[t] = true
	return !isTold
}

func newNarrator(run *scenario.Run) *narrator {
	acts := run.Protocol.Acts
	n := &narrator{
		run:      run,
		records:  run.Log.Records,
		clients:  run.NodesWith(sim.Client),
		choiceAt: map[int]*check.Choice{},
	}
	n.isSingleValue = acts.Has(protocols.Learns) && !acts.Has(protocols.Executes)
	n.hasBallots = n.isSingleValue && acts.Has(protocols.Promises)
	// In view-change, the nodes vote on views instead.
	n.hasLog = acts.Has(protocols.Learns|protocols.Executes) && run.Protocol.Name != "view-change"

	n.messagesByLine = map[uint32]int{}
	n.toldTopics = map[topic]bool{}
	n.commands = map[trace.Value]*command{}

	choices := run.Judge.Chosen()
	for i := range choices {
		n.choiceAt[choices[i].Event] = &choices[i]
	}
	n.findSteps()
	return n
}

// findSteps groups the events into steps. A step is everything that happens at once because of one
// line of the scenario, or one input of a node.
func (n *narrator) findSteps() {
	n.stepStart = make([]int32, len(n.records))
	previous := 0 // the last event that is no violation
	for i := 1; i < len(n.records); i++ {
		r, before := &n.records[i], &n.records[previous]
		cause := n.cause(i)
		arrives := r.Kind == trace.Deliver || r.Kind == trace.Lose
		reacts := cause != none && !arrives && (cause == previous || r.Cause == before.Cause)
		continues := r.At == before.At && r.Line == before.Line && (r.Line != 0 || reacts)

		n.stepStart[i] = int32(i)
		if continues || r.Kind == trace.Violation {
			n.stepStart[i] = n.stepStart[i-1]
		}
		if r.Kind != trace.Violation {
			previous = i
		}
	}
}

// cause returns the event that has caused event i, or none.
func (n *narrator) cause(i int) int { return int(n.records[i].Cause) - 1 }

// isMessage reports whether event i is of a kind, and concerns a message with that name.
func (n *narrator) isMessage(i int, kind trace.Kind, name string) bool {
	if i == none {
		return false
	}
	r := &n.records[i]
	return r.Kind == kind && r.Type != 0 && n.log.Kinds[r.Type-1] == name
}

// hasNote reports whether the Note field of event i is a keyword, or the name of a property.
//
//go:noinline
func (n *narrator) hasNote(i int, keyword string) bool {
	return string(n.log.Names.Bytes(n.records[i].Note)) == keyword
}

// isNote reports whether event i is a node's note with a keyword.
func (n *narrator) isNote(i int, keyword string) bool {
	r := &n.records[i]
	return r.Kind == trace.Note && r.Node != trace.NoNode && n.hasNote(i, keyword)
}

// option returns the value of an option of the protocol, or "" if it has its default.
func (n *narrator) option(name string) string { return n.run.ChangedOption(name) }

// quorums returns how many promises and votes a ballot of single-value Paxos needs.
func (n *narrator) quorums() (promises, votes, acceptors int) {
	acceptors = n.run.NodesWith(sim.Acceptor).Len()
	// A word, such as "majority", counts as 0.
	votes, _ = strconv.Atoi(n.option("quorum"))
	promises, _ = strconv.Atoi(n.option("prepare-quorum"))
	votes = cmp.Or(votes, acceptors/2+1)
	return cmp.Or(promises, votes), votes, acceptors
}

// fact returns a fact with the fields of event i.
//
//go:noinline
func (n *narrator) fact(kind Kind, i int) Fact {
	r := &n.records[i]
	return Fact{
		Kind:        kind,
		Event:       i,
		Node:        r.Node,
		Peer:        r.To,
		Value:       r.Value,
		OtherValue:  r.VValue,
		Ballot:      r.Ballot,
		OtherBallot: r.VBallot,
		Slot:        r.Slot,
	}
}

// add appends a line about event i, unless there are no facts.
//
//go:noinline
func (n *narrator) add(i int, facts ...Fact) {
	if len(facts) > 0 {
		n.Lines = append(n.Lines, Line{Event: i, At: n.records[i].At, Facts: facts})
	}
}

// addAction appends a line about an event that a line of the scenario may have asked for.
//
//go:noinline
func (n *narrator) addAction(i int, facts ...Fact) {
	n.add(i, facts...)
	n.Lines[len(n.Lines)-1].ByHand = n.isByHand(n.records[i].Line)
}

func (n *narrator) isByHand(line uint32) bool {
	return n.options.FirstAction != 0 && line >= n.options.FirstAction
}

// extend is like add, but only adds the entries to the last line if that says the same about
// others. Likewise, it adds the nodes to a last line that says the same about other nodes.
func (n *narrator) extend(i int, facts ...Fact) {
	var last *Line
	if len(n.Lines) > 0 {
		last = &n.Lines[len(n.Lines)-1]
	}
	if last == nil || last.ByHand || !(last.addEntries(facts) || last.addNodes(facts)) {
		// A caption may hold the same facts, and must not grow with the line.
		n.add(i, append([]Fact(nil), facts...)...)
		return
	}
	last.Event = i
	last.At = n.records[i].At
}

func (l *Line) addEntries(facts []Fact) bool {
	if len(l.Facts) != len(facts) {
		return false
	}
	for k := range facts {
		old, f := &l.Facts[k], &facts[k]
		if len(f.Entries) == 0 || old.Nodes != f.Nodes || !old.resembles(f) {
			return false
		}
	}
	for k := range facts {
		l.Facts[k].Entries = append(l.Facts[k].Entries, facts[k].Entries...)
	}
	return true
}

func (l *Line) addNodes(facts []Fact) bool {
	old, f := &l.Facts[0], &facts[0]
	// The subject of a fact without a Node is its Nodes.
	hasNewSubject := f.Node == trace.NoNode && f.Nodes&^old.Nodes != 0
	hasSameEntry := len(old.Entries) == len(f.Entries) &&
		(len(f.Entries) == 0 || len(f.Entries) == 1 && old.Entries[0] == f.Entries[0])
	if !hasNewSubject || !hasSameEntry || !old.resembles(f) {
		return false
	}
	old.Nodes |= f.Nodes
	return true
}

// resembles reports whether two facts differ at most in their entries and their Nodes.
func (f *Fact) resembles(g *Fact) bool {
	return f.Kind == g.Kind && f.Node == g.Node && f.Quorum == g.Quorum && f.Ballot == g.Ballot &&
		f.OtherBallot == g.OtherBallot && f.OtherValue == g.OtherValue && f.Count == g.Count
}

// about returns a fact about some entries, without the other fields of event i.
//
//go:noinline
func about(kind Kind, i int, node trace.Node, entries ...Entry) Fact {
	return Fact{Kind: kind, Event: i, Node: node, Entries: entries}
}

// byNode returns a fact that several nodes can share, about the node of event i.
//
//go:noinline
func (n *narrator) byNode(kind Kind, i int, entries ...Entry) Fact {
	f := about(kind, i, trace.NoNode, entries...)
	f.Nodes = check.SetOf(n.records[i].Node)
	return f
}

// caption explains event i, unless there are no facts.
//
//go:noinline
func (n *narrator) caption(i int, isReason bool, facts ...Fact) {
	if len(facts) > 0 {
		n.Captions = append(n.Captions, Caption{Event: i, Facts: facts, IsReason: isReason})
	}
}

// events is a list of events in their order.
type events []int

// before returns the events before event i.
//
//go:noinline
func (e events) before(i int) events { return e[:sort.SearchInts(e, i)] }

// after returns the events after event i.
func (e events) after(i int) events { return e[sort.SearchInts(e, i+1):] }

// last returns the last event, or none.
func (e events) last() int {
	if len(e) == 0 {
		return none
	}
	return e[len(e)-1]
}
