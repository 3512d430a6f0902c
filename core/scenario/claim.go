package scenario

import (
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// This file evaluates the assertions (claims) of a scenario's `expect` lines. Each function also
// returns a text that describes what actually happened.

// evalCondition evaluates `[not] CONDITION`.
func (r *Run) evalCondition(o *Outcome, c *Holds) (met bool, detail string, err *Error) {
	if o.first == nil {
		if o.first, err = r.newWatch(&c.Condition); err != nil {
			o.first = nil
			return false, "", err
		}
	}
	w := o.first
	if met = r.conditionHolds(w) != c.Not; met || r.beforeDeadline {
		return met, "", nil
	}
	return false, r.describeActual(w), nil
}

// describeActual explains why an expectation about a condition failed. It describes the actual
// state, or names the event at which the condition became true.
func (r *Run) describeActual(w *watch) string {
	c := w.cond
	switch {
	case c.Kind == RowIs:
		return r.rowText(w.node, w.row, c.Row)
	case c.Kind == Leads:
		_, text := r.evalLeaders(&LeadersAre{})
		return text
	case c.Kind == Chosen && w.firstTrueAt < 0, c.Kind == NothingChosen:
		return r.chosenText()
	case isStateCondition(c):
		return "the condition is false"
	case w.firstTrueAt >= 0:
		return "it happened at event " + strconv.Itoa(w.firstTrueAt)
	case c.Kind == Executed:
		return c.Node + " executed " + r.stateText(r.histories[w.node])
	case c.Kind == Heard:
		return r.repliesText(w.node)
	}
	return "it did not happen"
}

// chosenText describes the chosen values.
func (r *Run) chosenText() string {
	if r.Protocol.Judged == nil {
		return "no node executed it"
	}
	if text := r.chosenValues(); text != "" {
		return "chosen: " + text
	}
	return "nothing is chosen"
}

// evalBefore evaluates `CONDITION before CONDITION`.
func (r *Run) evalBefore(o *Outcome, c *Before) (met bool, detail string, err *Error) {
	for i, w := range [...]*watch{o.first, o.second} {
		if w.cond.Kind != RowIs && w.cond.Kind != Quiet {
			r.updateWatch(w)
		}
		if _, err = r.newWatch([...]*Condition{&c.First, &c.Second}[i]); err != nil {
			return false, "", err
		}
	}
	a, b := o.first.firstTrueAt, o.second.firstTrueAt
	switch {
	case a < 0:
		detail = "the first condition never became true"
	case b < 0:
		detail = "the second condition never became true"
	default:
		detail = "they happened at events " + strconv.Itoa(a) + " and " + strconv.Itoa(b)
	}
	met = a >= 0 && b >= 0 && a < b
	return met != c.Not, detail, nil
}

func (r *Run) evalExecuted(c *ExecutedIs) (met bool, detail string) {
	state := r.histories[r.node(c.Node)]
	if r.beforeDeadline {
		return r.stateIs(state, c.Commands), ""
	}
	return r.stateIs(state, c.Commands), c.Node + " executed " + r.stateText(state)
}

// stateIs reports whether h is exactly these commands, in this order.
func (r *Run) stateIs(h sim.History, commands []string) bool {
	if int(r.Log.Histories.Len(h)) != len(commands) {
		return false
	}
	// A history is a linked list that starts at its last command.
	for i := len(commands) - 1; i >= 0; i-- {
		var v sim.Value
		if v, h = r.Log.Histories.Last(h); !r.refersTo(commands[i], v) {
			return false
		}
	}
	return true
}

func (r *Run) stateText(h sim.History) string {
	if h == 0 {
		return "nothing"
	}
	return r.Log.StateText(h)
}

// replyTracker tracks how far a client's replies have been compared with the expected ones, so that
// evalReplies examines each reply only once.
type replyTracker struct {
	cursor   int
	n        int  // the number of replies so far
	mismatch bool // whether any reply differed from the expectation
}

// evalReplies evaluates an expectation such as `C2 heard m2, m1 m2`. Each reply to the client lists
// the commands executed so far, and these lists must match the expected ones. A reply without such
// a list counts as a list of the one command that it answers. In the example, the comma separates
// two replies.
func (r *Run) evalReplies(o *Outcome, c *HeardIs) (met bool, detail string) {
	n, x := r.node(c.Node), &o.replies
	for ; x.cursor < len(r.Log.Records); x.cursor++ {
		rec := &r.Log.Records[x.cursor]
		if rec.Kind != trace.Reply || rec.Node != n {
			continue
		}
		x.mismatch = x.mismatch || x.n >= len(c.States) || !r.replyMatches(rec, c.States[x.n])
		x.n++
	}
	if met = !x.mismatch && x.n == len(c.States); r.beforeDeadline {
		return met, ""
	}
	return met, r.repliesText(n)
}

func (r *Run) replyMatches(rec *trace.Record, commands []string) bool {
	if rec.State == 0 {
		return len(commands) == 1 && r.refersTo(commands[0], rec.Value)
	}
	return r.stateIs(rec.State, commands)
}

// maxShownStates is the maximum number of states that a detail text lists.
const maxShownStates = 12

// repliesText describes the replies that client n received, each as a list of executed commands.
func (r *Run) repliesText(n sim.Node) string {
	var shown []string
	for i := range r.Log.Records {
		rec := &r.Log.Records[i]
		if rec.Kind != trace.Reply || rec.Node != n {
			continue
		}
		if len(shown) == maxShownStates {
			shown = append(shown, "…")
			break
		}
		if text := r.Log.StateText(rec.State); text != "" {
			shown = append(shown, text)
		} else {
			shown = append(shown, r.Log.Names.Text(rec.Value))
		}
	}
	if len(shown) == 0 {
		return r.place.Nodes[n] + " heard nothing"
	}
	return r.place.Nodes[n] + " heard " + strings.Join(shown, ", ")
}

// evalRows evaluates a claim about a state variable, at one node or at every node that has it.
func (r *Run) evalRows(c *RowsAre) (met bool, detail string, err *Error) {
	row := r.rowIndex(c.Row)
	if row < 0 {
		return false, "", r.unknownRowError(Pos{}, c.Row)
	}
	if !c.Every {
		n := r.node(c.Node)
		met = r.rowIs(n, row, c.Row, c.Op, strings.Join(c.Values, " "))
		return met != c.Not, r.rowText(n, row, c.Row), nil
	}
	var have []sim.Node
	for i := range r.place.Nodes {
		if r.cell(sim.Node(i), row) != trace.Absent {
			have = append(have, sim.Node(i))
		}
	}
	met = len(have) > 0 && (len(c.Values) == 1 || len(c.Values) == len(have))
	var found []string
	for i, n := range have {
		if met {
			value := c.Values[min(i, len(c.Values)-1)]
			met = value == "_" || r.rowIs(n, row, c.Row, c.Op, value)
		}
		found = append(found, r.cellText(r.cell(n, row), row, c.Row))
	}
	if len(have) == 0 {
		return false, "no node has a state variable " + c.Row, nil
	}
	return met != c.Not, c.Row + " is " + strings.Join(found, " "), nil
}

func (r *Run) evalLeaders(c *LeadersAre) (met bool, detail string) {
	lead := r.Judge.Leaders()
	var names []string
	for i, name := range r.place.Nodes {
		if lead.Has(trace.Node(i)) {
			names = append(names, name)
		}
	}
	detail = "leaders: " + strings.Join(names, " ")
	if len(names) == 0 {
		detail = "there is no leader"
	}
	return lead == check.SetOf(r.nodes(c.Nodes)...), detail
}
