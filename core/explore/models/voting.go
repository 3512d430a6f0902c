package models

import (
	"math/bits"

	"github.com/synodlab/synod/core/explore"
)

// Voting models Voting.tla, the abstract algorithm that Paxos implements. Acceptors raise their
// ballots and vote by reading each other's state directly. Ballots and values are numbered from 1.
//
// A state has one word for each acceptor, made of 4-bit fields: maxBal, and then the acceptor's
// vote in each ballot.
type Voting struct {
	Acceptors, Ballots, Values int

	// Recursive selects VoteProof.tla, which defines a safe value recursively over earlier ballots.
	// Each ballot may use a different quorum, which may be larger than a minimal majority.
	Recursive bool
	Sorted    bool // use the symmetry of acceptors and values

	nextStateBuf  []uint64
	canonicalizer canonicalizer
}

// Words implements explore.Model.
func (vt *Voting) Words() int { return vt.Acceptors }

// Start emits the initial state, in which no acceptor has voted.
func (vt *Voting) Start(emit func([]uint64)) {
	vt.nextStateBuf = make([]uint64, vt.Words())
	vt.canonicalizer = canonicalizer{permutations: permutations(1), sortsNodes: vt.Sorted}
	if vt.Sorted {
		vt.canonicalizer.permutations = permutations(vt.Values)
	}
	emit(vt.nextStateBuf)
}

func voteInBallot(state []uint64, a, b int) int { return int(state[a] >> (4 * b) & 15) }

// Next emits the transitions in which an acceptor raises its ballot or votes for a value.
// Voting.tla calls them IncreaseMaxBal and VoteFor.
func (vt *Voting) Next(state []uint64, emit func(explore.Action, []uint64)) {
	for a := range vt.Acceptors {
		for b := 1; b <= vt.Ballots; b++ {
			if b > int(state[a]&15) {
				vt.emitAcceptorStep(state, a, b, 0, emit)
			}
			for v := 1; v <= vt.Values; v++ {
				if vt.mayVote(state, a, b, v) {
					vt.emitAcceptorStep(state, a, b, v, emit)
				}
			}
		}
	}
}

func (vt *Voting) emitAcceptorStep(
	state []uint64, a, b, v int, emit func(explore.Action, []uint64),
) {
	copy(vt.nextStateBuf, state)
	vt.nextStateBuf[a] = state[a]&^15 | uint64(b) | uint64(v)<<(4*b)
	emit(explore.Action(a<<8|b<<4|v), vt.nextStateBuf)
}

func (vt *Voting) mayVote(state []uint64, a, b, v int) bool {
	if int(state[a]&15) > b || voteInBallot(state, a, b) != 0 {
		return false
	}
	for other := range vt.Acceptors {
		if w := voteInBallot(state, other, b); w != 0 && w != v {
			return false
		}
	}
	return vt.isValueSafe(state, b, v)
}

// isValueSafe reports whether some quorum shows that no value but v can be chosen in a ballot below
// b.
func (vt *Voting) isValueSafe(state []uint64, b, v int) bool {
	if b == 1 && vt.Recursive {
		return true
	}
	for q := range 1 << vt.Acceptors {
		size := bits.OnesCount(uint(q))
		if size == vt.Acceptors/2+1 || (vt.Recursive && size > vt.Acceptors/2) {
			if vt.quorumShowsSafeAt(state, q, b, v) {
				return true
			}
		}
	}
	return false
}

// quorumShowsSafeAt reports whether quorum q proves that value v is safe to vote for in ballot b.
// All members of q must have reached b, and their latest vote below b, if any, must be for v.
func (vt *Voting) quorumShowsSafeAt(state []uint64, q, b, v int) bool {
	for a := range vt.Acceptors {
		if q>>a&1 != 0 && int(state[a]&15) < b {
			return false
		}
	}

	for c := b - 1; c >= 1; c-- {
		mine := 0
		others := 0
		for a := range vt.Acceptors {
			switch w := voteInBallot(state, a, c); {
			case q>>a&1 == 0 || w == 0:
			case w == v:
				mine++
			default:
				others++
			}
		}

		switch {
		case vt.Recursive && others == 0 && vt.isValueSafe(state, c, v):
			return true
		case !vt.Recursive && mine > 0:
			return true
		case mine+others > 0:
			return false
		}
	}

	return true
}

// Judge returns a nonzero value if two values are chosen.
func (vt *Voting) Judge(state []uint64) uint32 {
	chosen := 0
	for b := 1; b <= vt.Ballots; b++ {
		for v := 1; v <= vt.Values; v++ {
			votes := 0
			for a := range vt.Acceptors {
				if voteInBallot(state, a, b) == v {
					votes++
				}
			}
			if votes > vt.Acceptors/2 {
				chosen |= 1 << v
			}
		}
	}
	return uint32(bits.OnesCount(uint(chosen)) / 2)
}

// Canonical implements explore.Symmetric. It has no effect unless Sorted is set.
func (vt *Voting) Canonical(state []uint64) {
	if vt.Sorted {
		vt.canonicalizer.canonicalize(state, 0, vt.permuteValues)
	}
}

func (vt *Voting) permuteValues(out, state []uint64, order []int) {
	for a := range state {
		out[a] = state[a] & 15
		for b := 1; b <= vt.Ballots; b++ {
			out[a] |= uint64(order[voteInBallot(state, a, b)]) << (4 * b)
		}
	}
}

// Consensus models the specification that Voting and Paxos implement: one of the values is chosen,
// once.
type Consensus struct{ Values int }

// Words returns 1, because a state is just the chosen value.
func (c Consensus) Words() int { return 1 }

// Start emits the initial state, in which no value is chosen.
func (c Consensus) Start(emit func([]uint64)) { emit([]uint64{0}) }

// Next emits one transition for each value, if none has been chosen yet.
func (c Consensus) Next(state []uint64, emit func(explore.Action, []uint64)) {
	for v := 1; v <= c.Values && state[0] == 0; v++ {
		emit(explore.Action(v), []uint64{uint64(v)})
	}
}

// Judge always returns 0, because the specification is correct by definition.
func (c Consensus) Judge([]uint64) uint32 { return 0 }
