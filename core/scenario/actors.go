package scenario

import (
	"slices"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/explore"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// A search can explore one of two state graphs. The message graph (explore.Soup) represents a
// proposer only by the messages that it has sent, and is far smaller. The actor graph
// (explore.NewActors) holds the full state of every node. This file selects the actor graph
// whenever the message graph cannot represent the running protocol. Both graphs take shortcuts; see
// shortcuts.go.

// searchPurpose says which expectations of an `explore` line a search is for.
type searchPurpose uint8

const (
	forMostClaims searchPurpose = iota
	forVotes                    // those that the acceptors' last votes decide; see votes.go
	forFullStates               // those that need the full state of every node
	forPlainSafe                // `expect safe`, if other lines narrow the properties to check
)

// newExhaustiveSearches returns the exhaustive searches for the `explore` line x, which is
// r.statements[at]. There is usually one. Expectations that need a larger model get a search of
// their own, so that the others can use the smaller one.
func (r *Run) newExhaustiveSearches(x *syntax.Explore, at int) (all []*Search, err error) {
	if x.Votes != nil {
		s, err := r.newSearchForVotes(x, at)
		return []*Search{s}, err
	}

	open := r.expectationsOfSearch(at)
	for purpose := forMostClaims; purpose <= forPlainSafe; purpose++ {
		s, err := r.newSearch(x, at, purpose, reachabilityExpectations(open))
		if err != nil {
			return nil, err
		}
		if purpose == forVotes && !s.answerFromVotes() {
			continue
		}

		before := len(open)
		open = slices.DeleteFunc(open, func(e *Expect) bool { return s.handlesClaim(e.Claim) })
		// A line without any expectation still gets its search.
		if len(open) < before || before == 0 {
			all = append(all, s)
		}
		if len(open) == 0 {
			break
		}
	}
	return all, nil
}

// handlesClaim reports whether search s is responsible for the expectation c. One `explore` line
// may start several searches, which divide its expectations between them.
func (s *Search) handlesClaim(c syntax.Claim) bool {
	if claim, ok := c.(*syntax.Reachable); ok {
		return slices.Contains(s.reachabilityClaims, s.goalOf(claim))
	}
	if s.purpose == forVotes {
		return false
	}
	if isPlainSafe(c) {
		return s.purpose != forFullStates && !s.omitsProperties()
	}
	if s.purpose == forPlainSafe {
		return false
	}
	// An end state is one in which nothing more can happen. Whether a state is one depends on which
	// nodes stay crashed and on which value each proposer was given. A search that models proposers
	// only by their messages records neither.
	ends, ok := c.(*syntax.Ends)
	b := &s.modelConfig.Bounds
	further := ok && s.canModelProposersByMessages() &&
		(!s.canEvalFromAcceptorVotes(&ends.Condition) || b.Attempts+b.Crashes+b.Restarts > 0)
	return further == (s.purpose == forFullStates)
}

// canModelProposersByMessages reports whether this search may model each proposer by the messages
// that it has sent, instead of by its full state.
func (s *Search) canModelProposersByMessages() bool {
	bare := *s.modelConfig
	bare.Whole = false
	return explore.Pure(&bare) && !s.proposerStateNotInMessages()
}

// proposerStateNotInMessages reports whether a proposer has state that cannot be derived from the
// messages that it sends. That can be due to the protocol's options, or to messages that it
// exchanged before the search began.
func (s *Search) proposerStateNotInMessages() bool {
	if s.modelConfig.Kinds == nil || !s.run.protocolOptions.AsSpecified() ||
		len(s.precedingSteps()) == 0 {
		return s.modelConfig.Kinds != nil && !s.run.protocolOptions.AsSpecified()
	}
	// A proposer that has sent or received a message has state that the messages in flight do not
	// show.
	sub, err := s.replaySetupSteps(nil)
	return err == nil && slices.ContainsFunc(sub.Log.Records, func(r trace.Record) bool {
		return r.Kind == trace.Send && (sub.isProposer(r.From) || sub.isProposer(r.To))
	})
}

func (r *Run) isProposer(n trace.Node) bool {
	return int(n) < len(r.cluster.Roles) && r.cluster.Roles[n]&sim.Proposer != 0
}

// inconclusive reports whether the search's result may be wrong because it modeled proposers only
// by their messages.
func (s *Search) inconclusive() bool {
	// Such a search may find a violation that a real run does not reproduce. With the `attempts`
	// bound it may also miss one, because the model then gives each proposer a single value and
	// ignores late promises. That simplification is valid only if the protocol follows the rules of
	// Paxos.
	b := &s.modelConfig.Bounds
	return !s.Actors && (s.spuriousFindings > 0 || (b.Attempts > 0 && s.exploredAll() &&
		(!s.run.protocolOptions.Sound() || len(b.Losing) > 0 || len(s.precedingSteps()) > 0)))
}

// mayFindImpossibleRun reports whether a path of the search must be replayed before it is believed.
// Even with full states, a proposer may pick a number that was dealt to another.
func (s *Search) mayFindImpossibleRun() bool { return s.takenShortcuts()&dealsBallots != 0 }

// violatesCheck reports whether the run violates the named check.
func (r *Run) violatesCheck(name string) bool {
	r.Judge.End(int64(r.World.Now), r.World.Quiet())
	return r.Judge.Result(name).Status == check.Breaks
}

// retryWithFullNodeState restarts the search, this time tracking the full state of every node.
func (s *Search) retryWithFullNodeState() {
	s.retriedWithFullState = true
	s.spuriousFindings = 0
	s.Alike = ""
	s.model = nil
	s.stateGraph = nil
	s.Breaks = nil
	s.numHandledFindings = 0
	s.Result = explore.Result{}
}
