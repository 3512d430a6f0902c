package lab

import (
	"fmt"
	"slices"
	"strings"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

const (
	// maxStorySentences is the number of sentences above which a story leaves out its middle.
	maxStorySentences = 12
	// maxListedNames is the number of names above which a list counts the remaining ones.
	maxListedNames = 5
)

// story describes a finished run in plain sentences.
type story struct {
	events     []string // the main events, in order
	ending     []string // the state at the end
	violations []string // a sentence for each violated property
	// conditions marks each node as "stopped", "paused" or "unanswered", or is empty for it.
	conditions []string
}

func storyOf(r *scenario.Run) story {
	s := story{events: mainEvents(r), conditions: make([]string, r.Nodes())}
	if len(s.events) > 0 && triesToChoose(r) && len(r.Judge.Chosen()) == 0 {
		s.ending = append(s.ending, "No value is chosen.")
	}
	s.addUndecidedTransactions(r)
	s.addLosses(r.Log)
	s.addUnansweredCommands(r)

	for n := range s.conditions {
		if !r.World.Up(sim.Node(n)) {
			s.conditions[n] = "stopped"
		} else if r.World.Paused(sim.Node(n)) {
			s.conditions[n] = "paused"
		}
	}

	h := &r.Scenario.Header
	// In a run by hand, no timer would trigger a retry anyway.
	couldRetry := h.Retry.Kind == scenario.RetryNever && !h.ByHand
	if couldRetry && slices.Contains(s.conditions, "unanswered") {
		s.ending = append(s.ending,
			"To make clients resend their commands, add a line such as `retry 50ms next`.")
	}

	for _, c := range r.Judge.Results(nil) {
		if c.Status == check.Breaks {
			s.violations = append(s.violations,
				fmt.Sprintf("The run violates %s: %s.", c.Name, c.Detail))
		}
	}

	return s
}

// choosesOneValue reports whether a protocol's nodes learn a value instead of executing commands.
func choosesOneValue(p *protocols.Protocol) bool {
	return p.Acts.Has(protocols.Learns) && !p.Acts.Has(protocols.Executes)
}

// triesToChoose reports whether a run's outcome is the choice of a value. The outcome of a client's
// command is its reply instead, and some protocols execute commands without choosing them.
func triesToChoose(r *scenario.Run) bool {
	wantedByServer := func(e trace.Record) bool {
		return isNodeNote(r.Log, &e, trace.Proposes) && !isClient(r, e.Node)
	}
	return r.Protocol.Acts.Has(protocols.Learns) &&
		(choosesOneValue(r.Protocol) || slices.ContainsFunc(r.Log.Records, wantedByServer))
}

// isNodeNote reports whether e is a node's note with the given text.
func isNodeNote(log *trace.Log, e *trace.Record, text string) bool {
	return e.Kind == trace.Note && e.Node != trace.NoNode && log.Names.Text(e.Note) == text
}

// storyStep is one sentence of a story.
type storyStep struct {
	sentence string
	decisive bool // even a long story keeps it
}

// mainEvents returns a sentence for each request, fault, election and decision of a run. In
// single-value Paxos, it adds the first rejection of each ballot.
func mainEvents(r *scenario.Run) []string {
	choices := map[int]check.Choice{}
	for _, c := range r.Judge.Chosen() {
		choices[c.Event] = c
	}
	oneValue := choosesOneValue(r.Protocol)
	rejected := map[rejection]bool{}
	var steps []storyStep
	for i := range r.Log.Records {
		e := &r.Log.Records[i]
		if c, ok := choices[i]; ok {
			steps = append(steps, storyStep{describeChoice(r.Log, c), oneValue})
		} else if x, ok := rejectionIn(r.Log, e); ok && oneValue && !rejected[x] {
			rejected[x] = true
			steps = append(steps, storyStep{sentence: describeRejection(r.Log, e)})
		} else if sentence := describeEvent(r, e); sentence != "" {
			steps = append(steps, storyStep{sentence: sentence})
		}
	}
	// A broadcast or a partition has an event for every link.
	return abridge(slices.Compact(steps))
}

// abridge leaves out the middle of a long story, except for its decisive steps.
func abridge(steps []storyStep) (sentences []string) {
	const half = maxStorySentences / 2
	omitted := 0
	for i, step := range steps {
		if half <= i && i < len(steps)-half && !step.decisive {
			omitted++
			continue
		}
		if omitted == 1 { // a remark would be no shorter
			sentences = append(sentences, steps[i-1].sentence)
		} else if omitted > 1 {
			sentences = append(sentences, fmt.Sprintf("(%d events are left out here.)", omitted))
		}
		sentences = append(sentences, step.sentence)
		omitted = 0
	}
	return sentences
}

// rejection identifies the rejections that one sentence stands for. A late prepare can be rejected
// without a higher promise, which must not hide that the ballot is then overtaken.
type rejection struct {
	ballot    int64
	proposer  trace.Node
	overtaken bool
}

func rejectionIn(log *trace.Log, e *trace.Record) (_ rejection, ok bool) {
	ok = e.Kind == trace.Note && e.To != trace.NoNode && log.Names.Text(e.Note) == trace.Refuses
	return rejection{e.Ballot, e.To, e.VBallot > e.Ballot}, ok && e.Ballot != trace.NoNumber
}

func describeRejection(log *trace.Log, e *trace.Record) string {
	reason := "which it has not promised"
	if e.VBallot > e.Ballot {
		reason = fmt.Sprintf("because it has promised ballot %d", e.VBallot)
	} else if e.VBallot == e.Ballot {
		reason = "having already promised that ballot"
	}
	proposer := strings.Replace(subjectFor(log.Nodes[e.To]), "Node ", "node ", 1)
	return fmt.Sprintf("%s rejects ballot %d from %s, %s.",
		subjectFor(log.Nodes[e.Node]), e.Ballot, proposer, reason)
}

func describeChoice(log *trace.Log, c check.Choice) string {
	sentence := log.Names.Text(c.Value) + " is chosen"
	if c.Slot != trace.NoNumber {
		return fmt.Sprintf("%s for slot %d.", sentence, c.Slot)
	}
	return sentence + "."
}

// describeEvent returns the sentence for an event, or "" if a short story can do without it.
func describeEvent(r *scenario.Run, e *trace.Record) string {
	note := r.Log.Names.Text(e.Note)
	value := r.Log.Names.Text(e.Value)
	switch isLinkNote := e.Kind == trace.Note && e.From != trace.NoNode; {
	case isLinkNote && note == trace.Cuts:
		return "Part of the network is cut."
	case isLinkNote && note == trace.Mends:
		return "A cut in the network is repaired."
	case e.Node == trace.NoNode:
		return ""
	}

	node := subjectFor(r.Log.Nodes[e.Node])
	switch e.Kind {
	case trace.Crash:
		return node + " crashes."
	case trace.Restart:
		return node + " restarts."
	case trace.Lead:
		// In single-value Paxos, the proposal that follows says more.
		if !choosesOneValue(r.Protocol) {
			return node + " takes the lead."
		}
	case trace.Send:
		if choosesOneValue(r.Protocol) && r.Log.Kinds[e.Type-1] == "accept" {
			return fmt.Sprintf("%s proposes %s in ballot %d.", node, value, e.Ballot)
		}
	case trace.Execute:
		// Where values are chosen, every server would only repeat that sentence.
		if len(r.Judge.Chosen()) == 0 {
			return node + " executes " + value + "."
		}
	case trace.Reply:
		if result := r.Log.Names.Text(e.VValue); result != "" {
			return node + " gets the reply " + result + " to " + value + "."
		}
		return node + " gets a reply to " + value + "."
	case trace.Note:
		if note == trace.Doubts {
			return node + " gives up on its silent leader, " + r.Log.Nodes[e.To] + "."
		}
		return describeNote(node, note, value, isClient(r, e.Node))
	}
	return ""
}

func describeNote(node, note, value string, byClient bool) string {
	switch note {
	case trace.Proposes:
		if byClient {
			return node + " requests " + value + "."
		}
		// The proposer may have to adopt another value, and so never propose this one.
		return node + " wants " + value + "."
	case trace.Pauses, trace.Resumes, trace.Commits, trace.Aborts:
		return node + " " + note + "."
	case trace.Wiped:
		return node + " loses its disk."
	}
	return ""
}

// subjectFor returns a node's name as the beginning of a sentence.
func subjectFor(node string) string {
	if strings.Trim(node, "0123456789") == "" {
		return "Node " + node
	}
	return node
}

func isClient(r *scenario.Run, n trace.Node) bool {
	return slices.Contains(r.Scenario.Header.Role("clients"), r.Log.Nodes[n])
}

func (s *story) addLosses(log *trace.Log) {
	lost := 0
	for i := range log.Records {
		if log.Records[i].Kind == trace.Lose {
			lost++
		}
	}
	if lost == 1 {
		s.events = append(s.events, "One message is lost along the way.")
	} else if lost > 1 {
		s.events = append(s.events, fmt.Sprintf("%d messages are lost along the way.", lost))
	}
}

// addUndecidedTransactions names the transactions that no node decides. For the others, it names
// the running nodes that still wait for the decision.
func (s *story) addUndecidedTransactions(r *scenario.Run) {
	if !slices.Contains(r.Protocol.Checks, "atomic") {
		return
	}
	var open []string
	decided := map[string]bool{}
	waitsFor := make([][]string, r.Nodes())
	for i := range r.Log.Records {
		e := &r.Log.Records[i]
		if e.Kind != trace.Note || e.Node == trace.NoNode {
			continue
		}
		name := r.Log.Names.Text(e.Value)
		switch r.Log.Names.Text(e.Note) {
		case trace.Proposes:
			open = appendIfMissing(open, name)
		case trace.Waits:
			waitsFor[e.Node] = appendIfMissing(waitsFor[e.Node], name)
		case trace.Commits, trace.Aborts:
			decided[name] = true
			waitsFor[e.Node] = slices.DeleteFunc(waitsFor[e.Node],
				func(other string) bool { return other == name })
		}
	}

	open = slices.DeleteFunc(open, func(name string) bool { return decided[name] })
	if len(open) > 0 {
		s.ending = append(s.ending, "No node commits or aborts "+listNames(open)+".")
	}
	for n, names := range waitsFor {
		names = slices.DeleteFunc(names, func(name string) bool { return !decided[name] })
		if len(names) > 0 && r.World.Up(sim.Node(n)) {
			s.ending = append(s.ending, subjectFor(r.Log.Nodes[n])+
				" is still waiting for the outcome of "+listNames(names)+".")
		}
	}
}

func appendIfMissing(names []string, name string) []string {
	if slices.Contains(names, name) {
		return names
	}
	return append(names, name)
}

func (s *story) addUnansweredCommands(r *scenario.Run) {
	answered := map[trace.Value]bool{}
	for i := range r.Log.Records {
		if e := &r.Log.Records[i]; e.Kind == trace.Reply {
			answered[e.Value] = true
		}
	}
	unanswered := make([][]string, r.Nodes())
	for i := range r.Log.Records {
		e := &r.Log.Records[i]
		isRequest := isNodeNote(r.Log, e, trace.Proposes) && isClient(r, e.Node)
		if isRequest && !answered[e.Value] {
			unanswered[e.Node] = append(unanswered[e.Node], r.Log.Names.Text(e.Value))
		}
	}
	for n, commands := range unanswered {
		if len(commands) > 0 {
			s.conditions[n] = "unanswered"
			s.ending = append(s.ending,
				subjectFor(r.Log.Nodes[n])+" has no reply to "+listNames(commands)+".")
		}
	}
}

// listNames joins one or more names, as in "a, b and c".
func listNames(names []string) string {
	if more := len(names) - maxListedNames; more > 1 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxListedNames], ", "), more)
	}
	last := len(names) - 1
	if last == 0 {
		return names[0]
	}
	return strings.Join(names[:last], ", ") + " and " + names[last]
}
