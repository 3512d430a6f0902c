package scenario

import (
	"slices"
	"strconv"

	"github.com/synodlab/synod/core/internal/votes"
	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// This file answers `explore votes`, and `reachable` claims about last votes, with package votes
// instead of a search of states. That package knows only correct Paxos. Its "no" thus counts only if
// every run within the bounds follows the rules, and its "yes" only if the scenario's protocol
// replays the run (votes_run.go). A search of states answers everything else.

// The state variables that hold an acceptor's last vote.
const (
	voteBallotVar = "accepted"
	voteValueVar  = "accepted_value"
)

// maxVoteStepsPerRun limits the work for all questions of a run, which nobody can interrupt.
const maxVoteStepsPerRun = 10 * votes.MaxSteps

// voteQuestion is a claim that the votes have decided.
type voteQuestion struct {
	claim  *syntax.Reachable
	last   []votes.Vote // nil unless the claim gives every acceptor's vote
	answer votes.Answer
	future *votes.Future // nil unless last is reachable
	// delaysOwnMessages is set if the run needs the line `network self`.
	delaysOwnMessages bool
}

// newSearchForVotes prepares the search of an `explore votes` line, which is r.statements[at].
func (r *Run) newSearchForVotes(x *syntax.Explore, at int) (*Search, error) {
	claim, problem := r.claimOfVotes(x)
	if problem != nil {
		return nil, problem
	}
	s, err := r.newSearch(x, at, forVotes, []*Expect{{Origin: x.Origin, Claim: claim}})
	if err != nil {
		return nil, err
	}

	s.askedVotes = claim
	if s.answerFromVotes() {
		return s, nil
	}
	s.purpose = forFullStates
	if s.hasTooManyNumbers() {
		s.Full = "ballot numbers for a search, which takes at most 63"
		s.Over = true
	}
	return s, nil
}

// claimOfVotes returns the claim that the acceptors can have the votes of an `explore votes` line.
func (r *Run) claimOfVotes(x *syntax.Explore) (*syntax.Reachable, *Error) {
	if r.Protocol.Decree == nil {
		return nil, r.errorAt(x.Pos, "`explore votes` does not apply to `"+r.Protocol.Name+"`",
			"the protocol `paxos` or `textbook`")
	}
	acceptors := r.acceptorNames()
	if len(x.Votes) != len(acceptors) {
		return nil, r.errorAt(x.Pos, "the line does not have one vote for each acceptor",
			"a vote or `none` for each of "+strconv.Itoa(len(acceptors))+" acceptors, in their order")
	}

	claim := &syntax.Reachable{}
	require := func(node, row, value string) {
		c := syntax.Condition{Pos: x.Pos, Kind: syntax.RowIs, Node: node, Row: row, Value: value}
		text := node + "." + row + " = " + value
		claim.Parts = append(claim.Parts, syntax.Asked{Condition: c, Text: text})
	}
	for a, v := range x.Votes {
		if v.Value == "" {
			require(acceptors[a], voteBallotVar, "nil")
			continue
		}
		require(acceptors[a], voteBallotVar, strconv.Itoa(v.Ballot))
		require(acceptors[a], voteValueVar, v.Value)
	}
	return claim, nil
}

func (r *Run) acceptorNames() (names []string) {
	for _, n := range r.cluster.With(sim.Acceptor) {
		names = append(names, r.cluster.Nodes[n])
	}
	return names
}

// answerFromVotes reports whether the votes decide any of the search's claims. If so, the search is
// over, and has dropped its other claims.
func (s *Search) answerFromVotes() bool {
	if len(s.reachabilityClaims) == 0 || !s.votesModelAllRuns() {
		return false
	}

	var decided []*syntax.Reachable
	for _, claim := range s.reachabilityClaims {
		if q, ok := s.decideFromVotes(claim); ok {
			s.voteQuestions = append(s.voteQuestions, q)
			decided = append(decided, claim)
		}
	}
	if len(decided) == 0 {
		return false
	}

	s.reachabilityClaims = decided
	s.Actors = true // no proposer is reduced to its messages
	s.Over = true
	return true
}

// votesModelAllRuns reports whether the protocol and the bounds are those that package votes assumes.
func (s *Search) votesModelAllRuns() bool {
	r := s.run
	if r.searchBounds.Actors || !r.runsCorrectPaxos() || len(s.stepsAbove()) > 0 ||
		s.settingArguments()&correctRules == 0 {
		return false
	}

	// These options keep the rules, but proposers pick values or numbers outside the bounds.
	if s.optionValue("value") == "view" || s.optionValue("leader") == "elected" {
		return false
	}

	// Package votes lets the network do anything, but knows no crash, timer or limit on a run's length.
	modeled := []string{"numbers", "values", "messages", "losses", "duplicates"}
	isModeled := !slices.ContainsFunc(describeSearchBounds(s.Explore), func(bound [2]string) bool {
		return !slices.Contains(modeled, bound[0])
	})
	return isModeled && syntax.UnknownSearchBound(s.Explore) == ""
}

// runsCorrectPaxos reports whether the nodes follow the rules that package votes assumes.
func (r *Run) runsCorrectPaxos() bool {
	if r.Protocol.Decree == nil || len(r.cluster.With(sim.Acceptor)) > votes.MaxAcceptors {
		return false
	}
	// These options are safe, but acceptors refuse ballots that could choose a value.
	if r.ChangedOption("answer") == "once" || r.ChangedOption("accept") == "above" {
		return false
	}
	return r.optionArguments()&correctRules != 0 &&
		r.Protocol.Mistake(&r.cluster, r.protocolOptions) == nil
}

// ChoosableValues returns the values that a new ballot can choose, if it hears the present votes of
// the acceptors that are up. It returns none if the ballot can choose any value. The result is valid
// only if the protocol is correct single-value Paxos, a quorum is up, and its votes are durable.
func (r *Run) ChoosableValues() (values []sim.Value, ok bool) {
	if !r.runsCorrectPaxos() {
		return nil, false
	}

	var last []votes.Vote
	for _, n := range r.cluster.With(sim.Acceptor) {
		if !r.World.Up(n) {
			continue
		}
		// A crash could still undo this acceptor's vote, and so free a new ballot from its value.
		if len(r.World.Unsynced(nil, n)) > 0 {
			return nil, false
		}

		var v votes.Vote
		if value, hasVoted := r.readStateVar(n, r.stateVarIndex(voteValueVar)).Value(); hasVoted {
			v.Value = r.Log.Names.Text(value)
			v.Ballot, _ = r.readStateVar(n, r.stateVarIndex(voteBallotVar)).Number()
		}
		last = append(last, v)
	}

	var cluster votes.Cluster
	cluster.PromiseQuorum, cluster.VoteQuorum = r.quorumSizes()
	if len(last) < max(cluster.PromiseQuorum, cluster.VoteQuorum) {
		return nil, false
	}

	for _, q := range cluster.Proposable(last) {
		if !q.Highest.IsNone() {
			values = append(values, r.Log.Names.Of(q.Highest.Value))
		}
	}
	slices.Reverse(values) // the older vote first
	return values, true
}

// voteCluster describes the acceptors for package votes.
func (s *Search) voteCluster() *votes.Cluster {
	cluster := &votes.Cluster{Acceptors: s.run.acceptorNames(), IsUsable: s.isUsableBallot()}
	cluster.PromiseQuorum, cluster.VoteQuorum = s.run.quorumSizes()
	return cluster
}

// isUsableBallot returns a function that reports whether any proposer may use a number.
func (s *Search) isUsableBallot() func(int64) bool {
	known := map[int64]bool{} // a search asks about the same few numbers at every step
	return func(ballot int64) bool {
		if _, ok := known[ballot]; !ok {
			known[ballot] = len(s.run.possibleOwners(ballot)) > 0
		}
		return known[ballot]
	}
}

// possibleOwners returns the proposers that may use a ballot number.
func (r *Run) possibleOwners(ballot int64) []sim.Node {
	return slices.DeleteFunc(r.cluster.With(sim.Proposer), func(n sim.Node) bool {
		return !protocols.MayUseBallot(&r.cluster, r.protocolOptions, n, ballot)
	})
}

// decideFromVotes answers a claim, and reports whether it could.
func (s *Search) decideFromVotes(claim *syntax.Reachable) (q voteQuestion, ok bool) {
	solver := &votes.Solver{Cluster: *s.voteCluster()}
	patterns, ok := s.votePatterns(claim, solver.IsUsable)
	if !ok {
		return q, false
	}
	defer func() {
		s.run.voteSteps += solver.Steps
		s.Result.Distinct += solver.Steps
	}()

	q = voteQuestion{claim: claim, last: votes.Exactly(patterns)}
	if s.run.voteSteps < maxVoteStepsPerRun {
		q.answer = solver.Solve(patterns)
	}
	switch q.answer.Verdict {
	case votes.Unknown:
		// A search of states stands no chance against votes that exhaust the solver, but it may
		// against loose conditions.
		if claim != s.askedVotes {
			return q, false
		}
		s.Full = "ways to reach these votes"
	case votes.Reachable:
		if !s.replayBallots(&q) {
			return q, false
		}
		if q.last != nil {
			q.future = new(solver.Future(q.last))
		}
	}
	return q, true
}

// votePatterns returns the last votes that a claim and the bounds allow for each acceptor. It
// reports whether the claim is about nothing else.
func (s *Search) votePatterns(
	claim *syntax.Reachable, isUsable func(int64) bool,
) (patterns []votes.Pattern, ok bool) {
	if claim == s.askedVotes {
		for _, v := range s.Explore.Votes {
			patterns = append(patterns, s.patternOfVote(v, isUsable))
		}
		return patterns, true
	}

	// The replay has the search's log, so the values get no names in the run's own.
	r, err := s.replaySetupSteps(nil)
	if err != nil {
		return nil, false
	}
	names := r.acceptorNames()
	for range names {
		patterns = append(patterns, votes.Pattern{Any: true})
	}
	for i := range claim.Parts {
		part := &claim.Parts[i]
		a := slices.Index(names, part.Condition.Node)
		if a < 0 || part.Condition.Kind != syntax.RowIs {
			return nil, false
		}
		if patterns[a].Any {
			patterns[a] = s.patternOfAllVotes(isUsable)
		}
		if !r.narrowPattern(&patterns[a], part) {
			return nil, false
		}
	}
	return patterns, true
}

// patternOfVote returns the pattern for one vote. It is empty if the bounds exclude that vote.
func (s *Search) patternOfVote(v syntax.LastVote, isUsable func(int64) bool) votes.Pattern {
	x := s.Explore
	switch {
	case v.Value == "":
		return votes.Pattern{None: true}
	case v.Ballot < x.Numbers.Lo || v.Ballot > x.Numbers.Hi || !isUsable(int64(v.Ballot)),
		!slices.Contains(x.Values, v.Value):
		return votes.Pattern{}
	}
	return votes.Pattern{Ballots: []int64{int64(v.Ballot)}, Values: []string{v.Value}}
}

// patternOfAllVotes returns the pattern for every vote within the bounds.
func (s *Search) patternOfAllVotes(isUsable func(int64) bool) votes.Pattern {
	ballots := slices.DeleteFunc(slices.Clone(s.modelConfig.Numbers), func(ballot int64) bool {
		return !isUsable(ballot)
	})
	return votes.Pattern{None: true, Ballots: ballots, Values: slices.Clone(s.Explore.Values)}
}

// narrowPattern removes the votes that fail a condition on a state variable. It reports whether
// that variable is part of the vote.
func (r *Run) narrowPattern(p *votes.Pattern, part *syntax.Asked) bool {
	c := &part.Condition
	row := r.stateVarIndex(c.Row)
	fails := func(value sim.Cell) bool {
		return r.compareStateValue(value, row, c.Row, c.Op, c.Value) == part.Not
	}

	switch row {
	case r.stateVarIndex(voteBallotVar):
		p.Ballots = slices.DeleteFunc(p.Ballots, func(n int64) bool { return fails(sim.NumberCell(n)) })
	case r.stateVarIndex(voteValueVar):
		p.Values = slices.DeleteFunc(p.Values, func(v string) bool {
			return fails(sim.ValueCell(r.Log.Names.Of(v)))
		})
	default:
		return false
	}
	p.None = p.None && !fails(trace.Empty)
	return true
}

// voteQuestionOf returns the question for a claim, or nil if the votes have not decided it.
func (s *Search) voteQuestionOf(claim *syntax.Reachable) *voteQuestion {
	for i := range s.voteQuestions {
		if s.voteQuestions[i].claim == claim {
			return &s.voteQuestions[i]
		}
	}
	return nil
}
