package scenario

import (
	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
)

// vacuous returns an error if a claim says nothing in this run, since what it is about cannot
// happen there. `S1 executed nothing` holds in a protocol that executes nothing, whatever the run
// does: a test that cannot fail.
func (r *Run) vacuous(c Claim) *Error {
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

// vacuousCondition is vacuous for one condition.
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
			return r.fault(c.Pos, "`"+c.Node+"` is a client, which executes nothing",
				"a server, or `"+c.Node+" heard …`")
		}
	case Heard:
		if !r.Protocol.Client {
			return r.neverHappens(c.Pos, "no client gets a reply")
		}
		if r.place.Roles[r.node(c.Node)]&sim.Client == 0 {
			return r.fault(c.Pos, "`"+c.Node+"` is not a client, so it gets no replies",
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

// requireAct returns an error if the nodes of the protocol never do something.
func (r *Run) requireAct(at Pos, act protocols.Acts, why string) *Error {
	if r.Protocol.Acts.Has(act) {
		return nil
	}
	return r.neverHappens(at, why)
}

// neverHappens returns the error that something never happens in the protocol. It lists what can be
// claimed instead.
func (r *Run) neverHappens(at Pos, why string) *Error {
	names := make([]string, len(r.rows))
	for i := range names {
		names[i] = r.rows[i].Name
	}
	return r.fault(at, "this expectation proves nothing: in `"+r.Protocol.Name+"` "+why,
		"one of its state variables, "+syntax.QuoteAll(names))
}
