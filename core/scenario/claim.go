package scenario

import (
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// This file evaluates the assertions (claims) of a scenario's `expect` lines. Each function also
// returns a text that describes what actually happened.

// evalCondition evaluates `[not] CONDITION`.
func (r *Run) evalCondition(o *Outcome, c *syntax.Holds) (met bool, detail string, err *Error) {
	if o.firstCondition == nil {
		if o.firstCondition, err = r.trackCondition(&c.Condition); err != nil {
			o.firstCondition = nil
			return false, "", err
		}
	}
	w := o.firstCondition
	met = r.conditionHolds(w) != c.Not
	if met || r.evaluatingClaimEarly {
		return met, "", nil
	}
	return false, r.explainUnmetCondition(w), nil
}

// explainUnmetCondition explains why an expectation about a condition failed. It describes the
// actual state, or names the event at which the condition became true.
func (r *Run) explainUnmetCondition(w *conditionTracker) string {
	c := w.cond
	switch {
	case c.Kind == syntax.RowIs:
		return r.describeStateVar(w.node, w.stateVar, c.Row)
	case c.Kind == syntax.Leads:
		_, text := r.evalLeadersClaim(&syntax.LeadersAre{})
		return text
	case c.Kind == syntax.Chosen && w.firstTrueAt < 0, c.Kind == syntax.NothingChosen:
		return r.describeChosenValues()
	case canBecomeFalseAgain(c):
		return "the condition is false"
	case w.firstTrueAt >= 0:
		return "it happened at event " + strconv.Itoa(w.firstTrueAt)
	case c.Kind == syntax.Executed:
		return c.Node + " executed " + r.historyText(r.executedByNode[w.node])
	case c.Kind == syntax.Heard:
		return r.repliesText(w.node)
	}
	return "it did not happen"
}

// describeChosenValues describes the chosen values.
func (r *Run) describeChosenValues() string {
	if r.Protocol.Judged == nil {
		return "no node executed it"
	}
	switch len(r.Judge.Chosen()) {
	case 0:
		return "nothing is chosen"
	case 1:
		return r.chosenValues() + " is chosen"
	}
	return "the chosen values are " + r.chosenValues()
}

// evalHappensBefore evaluates `CONDITION before CONDITION`.
func (r *Run) evalHappensBefore(o *Outcome, c *syntax.Before) (met bool, detail string, err *Error) {
	for i, w := range [...]*conditionTracker{o.firstCondition, o.secondCondition} {
		if w.cond.Kind != syntax.RowIs && w.cond.Kind != syntax.Quiet {
			r.updateConditionTracker(w)
		}
		if _, err = r.trackCondition([...]*syntax.Condition{&c.First, &c.Second}[i]); err != nil {
			return false, "", err
		}
	}
	a, b := o.firstCondition.firstTrueAt, o.secondCondition.firstTrueAt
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

func (r *Run) evalExecutedClaim(c *syntax.ExecutedIs) (met bool, detail string) {
	state := r.executedByNode[r.nodeByName(c.Node)]
	if r.evaluatingClaimEarly {
		return r.historyMatchesCommands(state, c.Commands), ""
	}
	return r.historyMatchesCommands(state, c.Commands), c.Node + " executed " + r.historyText(state)
}

// historyMatchesCommands reports whether h is exactly these commands, in this order.
func (r *Run) historyMatchesCommands(h sim.History, commands []string) bool {
	if int(r.Log.Histories.Len(h)) != len(commands) {
		return false
	}
	// A history is a linked list that starts at its last command.
	for i := len(commands) - 1; i >= 0; i-- {
		var v sim.Value
		v, h = r.Log.Histories.Last(h)
		if !r.isNameOfValue(commands[i], v) {
			return false
		}
	}
	return true
}

func (r *Run) historyText(h sim.History) string {
	if h == 0 {
		return "nothing"
	}
	return r.Log.StateText(h)
}

// replyTracker tracks how far a client's replies have been compared with the expected ones, so that
// evalClientRepliesClaim examines each reply only once.
type replyTracker struct {
	traceCursor        int
	count              int  // the number of replies so far
	sawUnexpectedReply bool // whether any reply differed from the expectation
}

// evalClientRepliesClaim evaluates an expectation such as `C2 heard m2, m1 m2`. Each reply to the
// client lists the commands executed so far, and these lists must match the expected ones. A reply
// without such a list counts as a list of the one command that it answers. In the example, the
// comma separates two replies.
func (r *Run) evalClientRepliesClaim(o *Outcome, c *syntax.HeardIs) (met bool, detail string) {
	n := r.nodeByName(c.Node)
	x := &o.replyTracker
	for ; x.traceCursor < len(r.Log.Records); x.traceCursor++ {
		rec := &r.Log.Records[x.traceCursor]
		if rec.Kind != trace.Reply || rec.Node != n {
			continue
		}
		x.sawUnexpectedReply = x.sawUnexpectedReply || x.count >= len(c.States) ||
			!r.replyMatchesCommands(rec, c.States[x.count])
		x.count++
	}
	met = !x.sawUnexpectedReply && x.count == len(c.States)
	if r.evaluatingClaimEarly {
		return met, ""
	}
	return met, r.repliesText(n)
}

func (r *Run) replyMatchesCommands(rec *trace.Record, commands []string) bool {
	if rec.State == 0 {
		return len(commands) == 1 && r.isNameOfValue(commands[0], rec.Value)
	}
	return r.historyMatchesCommands(rec.State, commands)
}

// maxShownReplies is the maximum number of states that a detail text lists.
const maxShownReplies = 12

// repliesText describes the replies that client n received, each as a list of executed commands.
func (r *Run) repliesText(n sim.Node) string {
	var shown []string
	for i := range r.Log.Records {
		rec := &r.Log.Records[i]
		if rec.Kind != trace.Reply || rec.Node != n {
			continue
		}
		if len(shown) == maxShownReplies {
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
		return r.cluster.Nodes[n] + " heard nothing"
	}
	return r.cluster.Nodes[n] + " heard " + strings.Join(shown, ", ")
}

// evalStateVarClaim evaluates a claim about a state variable, at one node or at every node that has
// it.
func (r *Run) evalStateVarClaim(c *syntax.RowsAre) (met bool, detail string, err *Error) {
	row := r.stateVarIndex(c.Row)
	if row < 0 {
		return false, "", r.unknownStateVarError(Pos{}, c.Row)
	}
	if !c.Every {
		n := r.nodeByName(c.Node)
		met = r.compareStateVar(n, row, c.Row, c.Op, strings.Join(c.Values, " "))
		return met != c.Not, r.describeStateVar(n, row, c.Row), nil
	}

	var have []sim.Node
	for i := range r.cluster.Nodes {
		if r.readStateVar(sim.Node(i), row) != trace.Absent {
			have = append(have, sim.Node(i))
		}
	}

	met = len(have) > 0 && (len(c.Values) == 1 || len(c.Values) == len(have))
	var found []string
	for i, n := range have {
		if met {
			value := c.Values[min(i, len(c.Values)-1)]
			met = value == "_" || r.compareStateVar(n, row, c.Row, c.Op, value)
		}
		found = append(found, r.formatStateValue(r.readStateVar(n, row), row, c.Row))
	}

	if len(have) == 0 {
		return false, "no node has a state variable " + c.Row, nil
	}
	return met != c.Not, c.Row + " is " + strings.Join(found, " "), nil
}

func (r *Run) evalLeadersClaim(c *syntax.LeadersAre) (met bool, detail string) {
	lead := r.Judge.Leaders()
	var names []string
	for i, name := range r.cluster.Nodes {
		if lead.Has(trace.Node(i)) {
			names = append(names, name)
		}
	}
	switch len(names) {
	case 0:
		detail = "there is no leader"
	case 1:
		detail = "the leader is " + names[0]
	default:
		detail = "the leaders are " + strings.Join(names, " ")
	}
	return lead == check.SetOf(r.nodesByName(c.Nodes)...), detail
}
