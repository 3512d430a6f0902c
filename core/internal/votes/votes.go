// Package votes answers questions about the acceptors' last votes in correct single-value Paxos:
// whether a run can end with them, and which values can still be chosen. It reasons about the votes
// alone, and so needs a few steps where a search of the nodes' states needs millions.
//
// # Why the votes suffice
//
// A promise reports the acceptor's last vote below the ballot, whenever it is sent. Every run thus
// ends with the same votes as one that takes its ballots one at a time, in increasing order.
//
// In that order, sort the acceptors by their last votes, highest first. Of n acceptors, a quorum of
// q can leave out any n-q, but not the first n-q+1. Call those votes the top. A ballot can propose
// exactly the values in the top, or any value while the top is not full. A vote that has dropped out
// of the top never returns, so the top is all that a search must remember.
//
// A vote that is later replaced matters only if some ballot adopts its value. That has three
// consequences:
//
//   - A ballot that an acceptor still shows needs no other voters, because a later ballot can adopt
//     the value from that acceptor instead.
//   - A hidden ballot, which no acceptor still shows, needs only one voter: the one whose vote is
//     adopted last.
//   - No hidden ballot is needed below the lowest shown one. Without such ballots, a quorum that
//     reported only their votes reports none, and leaves the proposer free.
//
// The search in search.go therefore tries every way to put hidden ballots between the shown ones.
// obstacle.go explains a "no", future.go finds the values that can still be chosen, and words.go
// puts the answers into English.
package votes

import (
	"math/bits"
	"slices"
)

// MaxAcceptors is the size of the largest cluster.
const MaxAcceptors = 16

// Vote is an acceptor's last vote. If Value is empty, the acceptor has never voted.
type Vote struct {
	Ballot int64
	Value  string
}

// IsNone reports whether the acceptor has never voted.
func (v Vote) IsNone() bool { return v.Value == "" }

// Set is a set of acceptors, by their indexes.
type Set uint16

// Has reports whether acceptor a is in the set.
func (s Set) Has(a int) bool { return s>>a&1 == 1 }

// Len returns the number of acceptors in the set.
func (s Set) Len() int { return bits.OnesCount16(uint16(s)) }

// Cluster describes the acceptors and their quorums. Every quorum of promises must overlap every
// quorum of votes.
type Cluster struct {
	Acceptors     []string // their names
	PromiseQuorum int
	VoteQuorum    int
	// IsUsable reports whether some proposer may use a ballot number. If it is nil, all are usable.
	IsUsable func(ballot int64) bool
}

// topSize returns the size of the smallest set of acceptors that no quorum of promises can avoid.
func (c *Cluster) topSize() int { return len(c.Acceptors) - c.PromiseQuorum + 1 }

// nextUsable returns the lowest usable number between two ballots.
func (c *Cluster) nextUsable(above, below int64) (ballot int64, ok bool) {
	for ballot = above + 1; ballot < below; ballot++ {
		if c.IsUsable == nil || c.IsUsable(ballot) {
			return ballot, true
		}
	}
	return 0, false
}

// Quorum is a quorum of promises, and the value that it forces on a proposer.
type Quorum struct {
	Members Set
	// Highest is the highest vote that the members report. If it is none, the proposer is free.
	Highest  Vote
	Reporter int // the member that reports Highest
}

// Ballot is one ballot of a run.
type Ballot struct {
	Number int64
	Value  string
	Quorum Quorum
	Voters Set
	Hidden bool // all its votes are replaced later
}

// Proposable returns a quorum for each value that a new ballot can propose, from the highest vote
// down. If the ballot can propose anything, the result is a single quorum that reports no vote.
func (c *Cluster) Proposable(last []Vote) (quorums []Quorum) {
	if q, ok := c.quorumFor("", last, 0); ok {
		return []Quorum{q}
	}
	shown := shownBallots(last)
	slices.Reverse(shown)
	for _, value := range valuesOf(shown) {
		if q, ok := c.quorumFor(value, last, 0); ok {
			quorums = append(quorums, q)
		}
	}
	return quorums
}

// quorumFor returns a quorum whose highest vote has the given value, or which reports no vote if the
// value is empty. It includes the preferred acceptors if it can.
func (c *Cluster) quorumFor(value string, last []Vote, preferred Set) (q Quorum, ok bool) {
	if value != "" {
		for a, v := range last {
			if v.Value == value && (q.Highest.IsNone() || v.Ballot > q.Highest.Ballot) {
				q = Quorum{Members: 1 << a, Highest: v, Reporter: a}
			}
		}
		if q.Highest.IsNone() {
			return q, false
		}
	}

	for _, candidates := range [...]Set{preferred, ^preferred} {
		for a, v := range last {
			fits := v.IsNone() || (value != "" && v.Ballot <= q.Highest.Ballot)
			if fits && candidates.Has(a) && q.Members.Len() < c.PromiseQuorum {
				q.Members |= 1 << a
			}
		}
	}
	return q, q.Members.Len() == c.PromiseQuorum
}

// shownBallot is a ballot that is the last one of some acceptors, its holders.
type shownBallot struct {
	Vote
	holders Set
}

// shownBallots groups the last votes by ballot, in increasing order. A ballot with two values
// appears twice.
func shownBallots(last []Vote) (shown []shownBallot) {
	var grouped Set
	for {
		var lowest shownBallot
		for a, v := range last {
			switch {
			case v.IsNone() || grouped.Has(a):
			case v == lowest.Vote:
				lowest.holders |= 1 << a
			case lowest.holders == 0 || v.Ballot < lowest.Ballot:
				lowest = shownBallot{v, 1 << a}
			}
		}
		if lowest.holders == 0 {
			return shown
		}
		shown = append(shown, lowest)
		grouped |= lowest.holders
	}
}

// valuesOf returns the different values of some ballots, in their order.
func valuesOf(ballots []shownBallot) (values []string) {
	for _, b := range ballots {
		if !slices.Contains(values, b.Value) {
			values = append(values, b.Value)
		}
	}
	return values
}

// holdersOf returns the acceptors whose last vote is in one of the ballots.
func holdersOf(ballots []shownBallot) (holders Set) {
	for _, b := range ballots {
		holders |= b.holders
	}
	return holders
}
