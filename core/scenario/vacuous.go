package scenario

import (
	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
)

// rejectVacuous returns an error if a claim is about something that cannot happen in this run,
// because such an expectation can never fail. For example, `S1 executed nothing` always holds in a
// protocol that executes no commands.
func (r *Run) rejectVacuous(c Claim) *Error {
	switch c := c.(type) {
	case *Holds:
		return r.vacuousCondition(&c.Condition)
	case *Before:
		if err := r.vacuousCondition(&c.First); err != nil {
			return err
		}
		return r.vacuousCondition(&c.Second)
	case *ExecutedIs:
		return r.vacuousCondition(&Condition{Kind: Executed, Node: c.Node})
	case *HeardIs:
		return r.vacuousCondition(&Condition{Kind: Heard, Node: c.Node})
	case *LeadersAre:
		return r.requireAct(Pos{}, protocols.Leads, "no node ever leads")
	case *FigureIs:
		if c.Figure.Name == "rounds" || c.Figure.Name == "preempted" {
			return r.requireAct(Pos{}, protocols.Rounds, "there are no rounds")
		}
	case *SameState:
		for _, n := range r.nodes(c.Nodes) {
			if _, has := r.World.AppendMachine(nil, n); !has && c.Case == "" {
				return r.neverHappens(Pos{}, r.place.Nodes[n]+" has no state machine")
			}
		}
	}
	return nil
}

// vacuousCondition is like rejectVacuous, but for a single condition.
func (r *Run) vacuousCondition(c *Condition) *Error {
	acts := r.Protocol.Acts
	switch c.Kind {
	case Chosen, NothingChosen:
		if r.Protocol.Judged == nil {
			return r.requireAct(c.Pos, protocols.Executes, "nothing is chosen")
		}
		if r.Protocol.Judged(&r.place, r.options).Quorum == 0 {
			return r.neverHappens(c.Pos, "nothing is chosen with these options")
		}
	case Executed:
		if !acts.Has(protocols.Executes) && !acts.Has(protocols.Learns) {
			return r.neverHappens(c.Pos, "no node executes anything")
		}
		if r.place.Roles[r.node(c.Node)] == sim.Client {
			return r.errorAt(c.Pos, "`"+c.Node+"` is a client, which executes nothing",
				"a server, or `"+c.Node+" heard …`")
		}
	case Heard:
		if !r.Protocol.Client {
			return r.neverHappens(c.Pos, "no client gets a reply")
		}
		if r.place.Roles[r.node(c.Node)]&sim.Client == 0 {
			return r.errorAt(c.Pos, "`"+c.Node+"` is not a client, so it gets no replies",
				"a client, or `"+c.Node+" executed …`")
		}
	case Accepted:
		return r.requireAct(c.Pos, protocols.Accepts, "no node accepts numbered proposals")
	case Promised:
		return r.requireAct(c.Pos, protocols.Promises, "no node makes promises")
	case Leads:
		return r.requireAct(c.Pos, protocols.Leads, "no node ever leads")
	}
	return nil
}

// requireAct returns an error if the protocol's nodes never perform act.
func (r *Run) requireAct(at Pos, act protocols.Acts, why string) *Error {
	if r.Protocol.Acts.Has(act) {
		return nil
	}
	return r.neverHappens(at, why)
}

// neverHappens returns the error for an expectation about something that never happens in the
// protocol. The error suggests the protocol's state variables instead.
func (r *Run) neverHappens(at Pos, why string) *Error {
	names := make([]string, len(r.rows))
	for i := range names {
		names[i] = r.rows[i].Name
	}
	return r.errorAt(at, "this expectation proves nothing: in `"+r.Protocol.Name+"` "+why,
		"one of its state variables, "+syntax.QuoteAll(names))
}
