package scenario

import (
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/core/internal/votes"
	"github.com/synodlab/synod/core/sim"
)

// This file turns the ballots that package votes has found into steps, and replays them.

// replayBallots reports whether the scenario's protocol reaches the claimed state through the
// ballots of the answer. If so, it adds that state to s.Reached.
func (s *Search) replayBallots(q *voteQuestion) bool {
	w := ballotWriter{search: s, delaysOwnMessages: s.run.Scenario.Header.Network.Self}
	ok := w.write(q.answer.Run)

	// `explore votes` asks about Paxos, which also lets a server's message to itself be late. A
	// claim with conditions asks about the scenario's own network.
	if !ok && q.claim == s.askedVotes {
		w = ballotWriter{search: s, delaysOwnMessages: true, lines: []string{"network self"}}
		ok = w.write(q.answer.Run)
		q.delaysOwnMessages = true
	}
	if !ok {
		return false
	}

	file, err := Parse(s.run.fileName, s.scenarioFromPath(w.lines), nil)
	if err != nil {
		return false
	}
	replay, err := First(file, Choice{})
	if err != nil || !replay.briefVerdict().Passed || !replay.satisfies(q.claim) {
		return false
	}
	s.Reached = append(s.Reached,
		Reached{Claim: q.claim, Shortest: w.actions, Path: w.lines, parentSearch: s})
	return true
}

// ballotWriter writes ballots as the steps of a run by hand.
type ballotWriter struct {
	search *Search
	// delaysOwnMessages is set if a server's messages to itself wait to be delivered, as others do.
	delaysOwnMessages bool
	lines             []string
	actions           int // the number of proposals and deliveries
}

// write writes the steps of a run, and reports whether each ballot has a suitable proposer.
func (w *ballotWriter) write(run []votes.Ballot) bool {
	for i := range run {
		owner, ok := w.ownerOf(&run[i], i)
		if !ok {
			return false
		}
		w.writeBallot(&run[i], owner)
	}
	return true
}

// ownerOf picks the proposer of the i-th ballot. The proposers take turns, as far as they can.
func (w *ballotWriter) ownerOf(b *votes.Ballot, i int) (owner sim.Node, ok bool) {
	owners := w.search.run.possibleOwners(b.Number)
	for j := range owners {
		owner = owners[(i+j)%len(owners)]
		// A server that hears itself at once cannot help promising, and then voting.
		if own := w.hearsAtOnce(owner); own&b.Quorum.Members&b.Voters == own {
			return owner, true
		}
	}
	return 0, false
}

// hearsAtOnce returns the set of the proposer itself if it is an acceptor that needs no deliveries
// from itself, and otherwise the empty set.
func (w *ballotWriter) hearsAtOnce(proposer sim.Node) votes.Set {
	a := slices.Index(w.search.run.cluster.With(sim.Acceptor), proposer)
	if a < 0 || w.delaysOwnMessages {
		return 0
	}
	return 1 << a
}

func (w *ballotWriter) writeBallot(b *votes.Ballot, owner sim.Node) {
	s := w.search
	cluster := s.voteCluster()
	proposer := s.run.cluster.Nodes[owner]
	number := strconv.FormatInt(b.Number, 10)
	deliver := func(kind string, acceptors votes.Set) {
		names := cluster.Names(acceptors &^ w.hearsAtOnce(owner))
		if len(names) == 0 {
			return
		}
		ends := proposer + " -> " + strings.Join(names, " ")
		if kind == "promise" {
			ends = strings.Join(names, " ") + " -> " + proposer
		}
		// The number tells the message from those of the proposer's earlier ballots.
		w.lines = append(w.lines, "deliver "+kind+"(n="+number+") "+ends)
		w.actions += len(names)
	}

	w.lines = append(w.lines, proposer+" proposes "+b.Value+" with "+number)
	w.actions++
	deliver("prepare", b.Quorum.Members)
	deliver("promise", b.Quorum.Members)
	// With these options, only an acceptor that has promised the ballot can vote in it.
	if s.optionValue("accept-to") == "responders" || s.optionValue("accept") == "equal" {
		deliver("prepare", b.Voters&^b.Quorum.Members)
		deliver("promise", b.Voters&^b.Quorum.Members)
	}
	deliver("accept", b.Voters)
}
