package scenario

import (
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// maxHintMessages is the maximum number of messages that a hint lists.
const maxHintMessages = 5

// describeInFlight returns a hint for a step whose matcher m matched no message. It lists the
// messages in flight between the same nodes or, failing that, those to the same receiver, or else
// any messages.
func (r *Run) describeInFlight(m *matcher, v Verb) string {
	between, near, any := *m, *m, matcher{kinds: anyKind, from: anyNode, to: anyNode}
	between.kinds, between.fields, between.n = anyKind, nil, 0
	near = between
	if near.to != anyNode {
		near.from = anyNode
	}
	want, what := func(*sim.Flight) bool { return true }, "in flight"
	if v == Release {
		want, what = (*sim.Flight).Held, "held"
	}
	for _, wide := range [...]matcher{between, near, any} {
		if texts := r.listFlights(&wide, want); texts != "" {
			return what + ": " + texts
		}
	}
	return "nothing is " + what
}

// listFlights lists the matching messages in flight, oldest first.
func (r *Run) listFlights(m *matcher, want func(*sim.Flight) bool) string {
	var texts []string
	more := 0
	r.World.Flights(func(_ int, f *sim.Flight) bool {
		r.cost += costOfPoll
		x := messageFromFlight(&f.Message)
		switch {
		case !want(f) || !r.matches(m, &x):
		case len(texts) == maxHintMessages:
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
func (r *Run) messageText(m *message) string {
	kind := r.kind(m.kind).Name
	return kind + " " + r.place.Nodes[m.from] + " -> " + r.place.Nodes[m.to]
}

// warnOfWildcard warns if a step with `*` affects only one of several matching messages, because
// users often expect `*` to mean every node.
func (r *Run) warnOfWildcard(s *Step, a *Move, m *matcher) {
	sel := &a.Message
	if !sel.Ends || !sel.AnyFrom && !sel.AnyTo || m.n > 0 || len(r.warnings) == syntax.MaxErrors {
		return
	}
	for _, w := range r.warnings {
		if w.Pos == s.Pos {
			return
		}
	}
	want, fit := flightFilter(a.Verb), 0
	r.World.Flights(func(_ int, f *sim.Flight) bool {
		r.cost += costOfPoll
		if x := messageFromFlight(&f.Message); want(f) && r.matches(m, &x) {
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

// explainMissed explains why a step that waited for a message never ran.
func (r *Run) explainMissed(x *rule) string {
	before := x.match.n > 0 && r.nthMessageID(&x.match) != 0
	for i := 0; i < len(r.Log.Records) && x.match.n == 0 && !before; i++ {
		before = r.isMatchingEvent(&x.match, trace.Send, &r.Log.Records[i])
	}
	if before {
		return "a matching message was sent before this step was reached, but none after"
	}
	return "no such message was sent"
}
