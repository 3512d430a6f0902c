package scenario

import (
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// maxMessagesPerHint is the maximum number of messages that a hint lists.
const maxMessagesPerHint = 5

// loopbackHint explains why a step cannot act on a node's message to itself.
const loopbackHint = "a node's message to itself arrives at once and is never lost, so leave that receiver out; with the line `network self`, steps can deliver or delay it"

// bypassesNetwork reports whether m selects only messages that are never in flight.
func (r *Run) bypassesNetwork(m *messageMatcher) bool {
	return m.matchesOnlyLoopbackMessages() && !r.Scenario.Header.Network.Self
}

// noMatchingMessageHint returns a hint for a step whose matcher m matched no message. It lists the
// messages in flight between the same nodes or, failing that, those to the same receiver, or else
// any messages.
func (r *Run) noMatchingMessageHint(m *messageMatcher, v syntax.Verb) string {
	if r.bypassesNetwork(m) {
		return loopbackHint
	}

	between := *m
	near := *m
	any := messageMatcher{kinds: allMessageKindsMask, from: allNodesMask, to: allNodesMask}
	between.kinds = allMessageKindsMask
	between.fields = nil
	between.ordinal = 0
	near = between
	if near.to != allNodesMask {
		near.from = allNodesMask
	}

	want := func(*sim.Flight) bool { return true }
	what := "in flight"
	if v == syntax.Release {
		want = (*sim.Flight).Held
		what = "held"
	}

	for _, wide := range [...]messageMatcher{between, near, any} {
		if texts := r.listMessagesInFlight(&wide, want); texts != "" {
			return what + ": " + texts
		}
	}
	return "nothing is " + what
}

// listMessagesInFlight lists the matching messages in flight, oldest first.
func (r *Run) listMessagesInFlight(m *messageMatcher, want func(*sim.Flight) bool) string {
	var texts []string
	more := 0
	r.World.Flights(func(_ int, f *sim.Flight) bool {
		r.evalCost += costPerPolledStatement
		x := fieldsOfMessage(&f.Message)
		switch {
		case !want(f) || !r.matchesMessage(m, &x):
		case len(texts) == maxMessagesPerHint:
			more++
		default:
			texts = append(texts, r.messageText(&x))
		}
		return true
	})
	if more > 0 {
		texts = append(texts, strconv.Itoa(more)+" more")
	}
	return strings.Join(texts, ", ")
}

// messageText formats a message the way a step would select it.
func (r *Run) messageText(m *messageFields) string {
	kind := r.messageKind(m.kind).Name
	return kind + " " + r.cluster.Nodes[m.from] + " -> " + r.cluster.Nodes[m.to]
}

// warnIfWildcardAmbiguous warns if a step with `*` affects only one of several matching messages,
// because users often expect `*` to mean every node.
func (r *Run) warnIfWildcardAmbiguous(s *Step, a *syntax.Move, m *messageMatcher) {
	sel := &a.Message
	if !sel.Ends || (!sel.AnyFrom && !sel.AnyTo) || m.ordinal > 0 ||
		len(r.warnings) == syntax.MaxErrors {
		return
	}
	for _, w := range r.warnings {
		if w.Pos == s.Pos {
			return
		}
	}

	want := messageFilterForVerb(a.Verb)
	fit := 0
	r.World.Flights(func(_ int, f *sim.Flight) bool {
		r.evalCost += costPerPolledStatement
		if x := fieldsOfMessage(&f.Message); want(f) && r.matchesMessage(m, &x) {
			fit++
		}
		return true
	})
	if fit < 2 {
		return
	}

	w := r.errorAt(s.Pos, "`*` matches any one node, not every node: this step affects one of "+
		strconv.Itoa(fit)+" messages", "")
	verb := a.Verb.String() + " "
	w.Suggest = strings.Replace(s.Text, verb, verb+"all ", 1)
	r.warnings = append(r.warnings, w)
}

// explainUnmatchedRule explains why a step that waited for a message never ran.
func (r *Run) explainUnmatchedRule(x *messageRule) string {
	if r.bypassesNetwork(&x.matcher) {
		return loopbackHint
	}
	before := x.matcher.ordinal > 0 && r.nthMessageID(&x.matcher) != 0
	for i := 0; i < len(r.Log.Records) && x.matcher.ordinal == 0 && !before; i++ {
		before = r.isMatchingEvent(&x.matcher, trace.Send, &r.Log.Records[i])
	}
	if before {
		return "a matching message was sent before this step was reached, but none after"
	}
	return "no such message was sent"
}
