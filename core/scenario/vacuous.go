package scenario

import (
	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
)

// rejectVacuousClaim returns an error if a claim is about something that cannot happen in this run,
// because such an expectation can never fail. For example, `S1 executed nothing` always holds in a
// protocol that executes no commands.
func (r *Run) rejectVacuousClaim(c syntax.Claim) *Error {
	switch c := c.(type) {
	case *syntax.Holds:
		return r.rejectVacuousCondition(&c.Condition)
	case *syntax.Before:
		if err := r.rejectVacuousCondition(&c.First); err != nil {
			return err
		}
		return r.rejectVacuousCondition(&c.Second)
	case *syntax.ExecutedIs:
		return r.rejectVacuousCondition(&syntax.Condition{Kind: syntax.Executed, Node: c.Node})
	case *syntax.HeardIs:
		return r.rejectVacuousCondition(&syntax.Condition{Kind: syntax.Heard, Node: c.Node})
	case *syntax.LeadersAre:
		return r.checkProtocolPerforms(Pos{}, protocols.Leads, "no node ever leads")
	case *syntax.FigureIs:
		if c.Figure.Name == "rounds" || c.Figure.Name == "preempted" {
			return r.checkProtocolPerforms(Pos{}, protocols.Rounds, "there are no rounds")
		}
	case *syntax.SameState:
		for _, n := range r.nodesByName(c.Nodes) {
			if _, has := r.World.AppendMachine(nil, n); !has && c.Case == "" {
				return r.neverHappensInProtocolError(Pos{},
					r.cluster.Nodes[n]+" has no state machine")
			}
		}
	}

	return nil
}

// rejectVacuousCondition is like rejectVacuousClaim, but for a single condition.
func (r *Run) rejectVacuousCondition(c *syntax.Condition) *Error {
	acts := r.Protocol.Acts
	switch c.Kind {
	case syntax.Chosen, syntax.NothingChosen:
		if r.Protocol.Judged == nil {
			return r.checkProtocolPerforms(c.Pos, protocols.Executes, "nothing is chosen")
		}
		if r.Protocol.Judged(&r.cluster, r.protocolOptions).Quorum == 0 {
			return r.neverHappensInProtocolError(c.Pos, "nothing is chosen with these options")
		}
	case syntax.Executed:
		if !acts.Has(protocols.Executes) && !acts.Has(protocols.Learns) {
			return r.neverHappensInProtocolError(c.Pos, "no node executes anything")
		}
		if r.cluster.Roles[r.nodeByName(c.Node)] == sim.Client {
			return r.errorAt(c.Pos, "`"+c.Node+"` is a client, which executes nothing",
				"a server, or `"+c.Node+" heard …`")
		}
	case syntax.Heard:
		if !r.Protocol.Client {
			return r.neverHappensInProtocolError(c.Pos, "no client gets a reply")
		}
		if r.cluster.Roles[r.nodeByName(c.Node)]&sim.Client == 0 {
			return r.errorAt(c.Pos, "`"+c.Node+"` is not a client, so it gets no replies",
				"a client, or `"+c.Node+" executed …`")
		}
	case syntax.Accepted:
		return r.checkProtocolPerforms(c.Pos, protocols.Accepts,
			"no node accepts numbered proposals")
	case syntax.Promised:
		return r.checkProtocolPerforms(c.Pos, protocols.Promises, "no node makes promises")
	case syntax.Leads:
		return r.checkProtocolPerforms(c.Pos, protocols.Leads, "no node ever leads")
	}

	return nil
}

// checkProtocolPerforms returns an error if the protocol's nodes never perform act.
func (r *Run) checkProtocolPerforms(at Pos, act protocols.Acts, why string) *Error {
	if r.Protocol.Acts.Has(act) {
		return nil
	}
	return r.neverHappensInProtocolError(at, why)
}

// neverHappensInProtocolError returns the error for an expectation about something that never
// happens in the protocol. The error suggests the protocol's state variables instead.
func (r *Run) neverHappensInProtocolError(at Pos, why string) *Error {
	names := make([]string, len(r.stateVars))
	for i := range names {
		names[i] = r.stateVars[i].Name
	}
	return r.errorAt(at, "this expectation proves nothing: in `"+r.Protocol.Name+"` "+why,
		"one of its state variables, "+syntax.QuoteAll(names))
}
