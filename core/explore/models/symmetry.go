// Package models is a supporting package that implements published specifications as models for
// package explore. They test the search, not Synod: TLC and Stateright report known state counts
// for them, and the tests of this package require the same counts.
//
// To search the runs of a protocol, use [github.com/synodlab/synod/core/scenario].
//
//	model      description                                             source
//	Paxos      Lamport's Paxos.tla, with optional defects;             tlaplus/Examples
//	           with Decision, SimplifiedFastPaxos/Paxos.tla
//	Voting     the abstract algorithm that Paxos implements;           tlaplus/Examples
//	           with Recursive, VoteProof.tla
//	Consensus  the specification that Voting and Paxos implement       tlaplus/Examples
//	TwoPhase   two-phase commit                                        tlaplus/Examples
//	TCommit    the specification that two-phase commit implements      tlaplus/Examples
//	Register   a register on single-decree Paxos, with its clients     Stateright
//	Tickets    Wattenhofer's Algorithm 1.13 (Paxos with tickets)       scenario E-28
//
// The models count transitions as TLC does: one for each way in which an action is enabled (each
// quorum, and each witness of an existential quantifier), including steps that change nothing.
package models

import "slices"

// permutations returns all permutations of 1..n, starting with the identity. Each also maps 0,
// which means no value, to itself.
func permutations(n int) [][]int {
	all := [][]int{{0}}
	for v := 1; v <= n; v++ {
		var longer [][]int
		for at := v; at > 0; at-- {
			for _, p := range all {
				longer = append(longer, slices.Insert(slices.Clone(p), at, v))
			}
		}
		all = longer
	}
	return all
}

// A canonicalizer implements symmetry reduction. Of all states that differ only by a renaming of
// the values, it finds the smallest. If sortsNodes is set, it also renames the nodes. Each node's
// state is a single uint64, so sorting those numbers gives the same result however the nodes are
// named.
type canonicalizer struct {
	permutations   [][]int
	sortsNodes     bool
	candidateState []uint64
	smallestState  []uint64
}

// canonicalize replaces state with the smallest state that differs from it only by a renaming of
// values or nodes. state[from:] must hold one element for each node. The function rename must write
// to out a copy of state with its values permuted.
func (c *canonicalizer) canonicalize(state []uint64, from int,
	rename func(out, state []uint64, order []int)) {
	c.smallestState = append(c.smallestState[:0], state...)
	c.sortNodeStatesIfEnabled(c.smallestState[from:])
	if len(c.permutations) > 1 {
		c.candidateState = append(c.candidateState[:0], state...)
		for _, order := range c.permutations[1:] {
			rename(c.candidateState, state, order)
			c.sortNodeStatesIfEnabled(c.candidateState[from:])
			if slices.Compare(c.candidateState, c.smallestState) < 0 {
				c.candidateState, c.smallestState = c.smallestState, c.candidateState
			}
		}
	}
	copy(state, c.smallestState)
}

func (c *canonicalizer) sortNodeStatesIfEnabled(members []uint64) {
	if c.sortsNodes {
		slices.Sort(members)
	}
}
