package models

import (
	"math/bits"

	"github.com/synodlab/synod/core/explore"
)

// Paxos models Lamport's Paxos.tla. It has acceptors with the variables maxBal, maxVBal and maxVal,
// and a set of messages that only grows, which models loss, duplication and delay. Ballots and
// values are numbered from 1, with 0 meaning none; acceptors are numbered from 0.
//
// A state has one global word and one word for each acceptor, which holds the acceptor's variables
// and all messages that it has sent:
//
//	word 0    bits  0..     1a, one for each ballot
//	          then          2a, one for each ballot and value
//	          bits 56..57   the decision, if there is one
//	          bits 60..63   restarts left
//	word 1+a  bits  0..11   maxBal, maxVBal, maxVal, four bits each
//	          then          2b, one for each ballot and value
//	          then          1b, for each ballot one for each possible report
type Paxos struct {
	Acceptors, Ballots, Values int

	Prepare, Accept int // quorum sizes; 0 means a majority
	Defect          Defect
	Restarts        int  // maximum number of restarts; Defect says which state they lose
	Decision        bool // add a variable that holds the decided value

	SortAcceptors, SortValues bool // the symmetries to use

	nextStateBuf  []uint64
	emitSuccessor func(explore.Action, []uint64)
	canonicalizer canonicalizer
}

// Defect selects a rule of Paxos to break.
type Defect int

// The defects. An ID in parentheses names a library scenario that shows the defect; run it with
// `synod run B-20`, for example.
const (
	Sound          Defect = iota
	AcceptEqual           // an acceptor accepts only the ballot that it promised; safe
	AcceptNoRaise         // an accept does not raise the promise (T-12)
	AcceptHighest         // like AcceptNoRaise, but the highest vote is kept; safe
	AcceptAny             // an acceptor accepts regardless of its promise
	AcceptAbove           // an accept must exceed the promise; safe, but nothing is chosen
	PrepareForgets        // a prepare is answered but the promise is not recorded
	PrepareAgain          // a prepare equal to the promise is answered again; safe
	ReportsIgnored        // the proposer takes any value
	ReportsNothing        // promises report nothing
	PickAny               // the proposer takes any reported value
	PickLowest            // the proposer takes the value reported with the lowest ballot
	TwoValues             // a proposer may propose two values in one ballot
	PromiseLower          // promises for lower ballots are counted
	CountAcross           // a learner adds up votes of different ballots (B-20)
	LosePromise           // a restart forgets the promise (K-35)
	LowerPromise          // a restart lowers the promise to the ballot of the last vote
	LoseVote              // a restart forgets the last vote (K-34)
	LoseAll               // a restart forgets everything
)

// Words implements explore.Model.
func (p *Paxos) Words() int { return 1 + p.Acceptors }

// Start emits the initial state, in which no message has been sent.
func (p *Paxos) Start(emit func([]uint64)) {
	p.nextStateBuf = make([]uint64, p.Words())
	p.canonicalizer = canonicalizer{permutations: permutations(1), sortsNodes: p.SortAcceptors}
	if p.SortValues {
		p.canonicalizer.permutations = permutations(p.Values)
	}
	p.nextStateBuf[0] = uint64(p.Restarts) << 60
	emit(p.nextStateBuf)
}

// Fork returns a Reader for a copy of the model that has its own scratch space.
func (p *Paxos) Fork() explore.Reader {
	copied := *p
	copied.Start(func([]uint64) {})
	return explore.Whole(&copied)
}

// bitForPrepareMessage and bitForAcceptMessage return the position of the bit in state[0] that
// represents a prepare (1a) or an accept (2a) message.
func (p *Paxos) bitForPrepareMessage(b int) int   { return b - 1 }
func (p *Paxos) bitForAcceptMessage(b, v int) int { return p.Ballots + (b-1)*p.Values + v - 1 }

// bitForVoteMessage and bitForPromiseMessage return the position of the bit in an acceptor's
// encoded state that represents a vote (2b) or a promise (1b) message.
func (p *Paxos) bitForVoteMessage(b, v int) int { return 12 + (b-1)*p.Values + v - 1 }
func (p *Paxos) bitForPromiseMessage(b, report int) int {
	return 12 + p.Ballots*p.Values + (b-1)*(1+p.Ballots*p.Values) + report
}

// encodeVote encodes the vote that a promise reports. 0 means that nothing was accepted.
func (p *Paxos) encodeVote(ballot, value int) int {
	if ballot == 0 {
		return 0
	}
	return 1 + (ballot-1)*p.Values + value - 1
}

func hasBit(word uint64, bit int) bool { return word>>bit&1 != 0 }

// decodeAcceptorState decodes an acceptor's state into the ballot that it promised, and the ballot
// and value of its last vote. Paxos.tla calls them maxBal, maxVBal and maxVal.
func decodeAcceptorState(word uint64) (promise, ballot, value int) {
	return int(word & 15), int(word >> 4 & 15), int(word >> 8 & 15)
}

// Next emits the transitions that send a prepare, accept, promise or vote, and those that restart
// an acceptor. If Decision is set, it also emits those that decide a value.
func (p *Paxos) Next(state []uint64, emit func(explore.Action, []uint64)) {
	p.emitSuccessor = emit
	for b := 1; b <= p.Ballots; b++ {
		p.emitProposerSend(state, p.bitForPrepareMessage(b))
		for v := 1; v <= p.Values; v++ {
			p.propose(state, b, v)
		}
	}
	for a := range p.Acceptors {
		for b := 1; b <= p.Ballots; b++ {
			if hasBit(state[0], p.bitForPrepareMessage(b)) {
				p.promise(state, a, b)
			}
			for v := 1; v <= p.Values; v++ {
				if hasBit(state[0], p.bitForAcceptMessage(b, v)) {
					p.vote(state, a, b, v)
				}
			}
		}
		p.restartAcceptor(state, a)
	}
	if p.Decision {
		p.decide(state)
	}
}

// emitProposerSend emits the transition that sends a prepare or an accept message, by setting the
// given bit in state[0].
func (p *Paxos) emitProposerSend(state []uint64, bit int) {
	copy(p.nextStateBuf, state)
	p.nextStateBuf[0] |= 1 << bit
	p.emitSuccessor(explore.Action(bit), p.nextStateBuf)
}

// acceptorSend emits the transition in which acceptor a sets its variables and sends a message. bit
// is the position of that message in the acceptor's encoded state, or negative to send no message.
func (p *Paxos) acceptorSend(state []uint64, a, promise, ballot, value, bit int) {
	copy(p.nextStateBuf, state)
	own := state[1+a]&^0xFFF | uint64(promise|ballot<<4|value<<8)
	if bit >= 0 {
		own |= 1 << bit
	}
	p.nextStateBuf[1+a] = own
	p.emitSuccessor(explore.Action(64*(1+a)+bit), p.nextStateBuf)
}

// promise emits the transition in which acceptor a promises ballot b, if it may (Phase1b in
// Paxos.tla).
func (p *Paxos) promise(state []uint64, a, b int) {
	promise, ballot, value := decodeAcceptorState(state[1+a])
	if b < promise || (b == promise && p.Defect != PrepareAgain) {
		return
	}
	report := p.encodeVote(ballot, value)
	if p.Defect == ReportsNothing {
		report = 0
	}
	if p.Defect != PrepareForgets {
		promise = b
	}
	p.acceptorSend(state, a, promise, ballot, value, p.bitForPromiseMessage(b, report))
}

// mayVote reports whether an acceptor with the given promise accepts a proposal in ballot b.
func (p *Paxos) mayVote(promise, b int) bool {
	switch p.Defect {
	case AcceptEqual:
		return b == promise
	case AcceptAbove:
		return b > promise
	case AcceptAny:
		return true
	}
	return b >= promise
}

// vote emits the transition in which acceptor a accepts value v in ballot b, if it may (Phase2b in
// Paxos.tla).
func (p *Paxos) vote(state []uint64, a, b, v int) {
	promise, ballot, value := decodeAcceptorState(state[1+a])
	if !p.mayVote(promise, b) {
		return
	}
	if p.Defect != AcceptNoRaise && p.Defect != AcceptHighest {
		promise = b
	}
	if p.Defect != AcceptHighest || b >= ballot {
		ballot = b
		value = v
	}
	p.acceptorSend(state, a, promise, ballot, value, p.bitForVoteMessage(b, v))
}

func (p *Paxos) restartAcceptor(state []uint64, a int) {
	if state[0]>>60 == 0 {
		return
	}

	promise, ballot, value := decodeAcceptorState(state[1+a])
	switch p.Defect {
	case LosePromise:
		promise = 0
	case LowerPromise:
		promise = ballot
	case LoseVote:
		ballot = 0
		value = 0
	case LoseAll:
		promise = 0
		ballot = 0
		value = 0
	}

	lighter := state[0] - 1<<60
	emit := p.emitSuccessor
	p.emitSuccessor = func(a explore.Action, next []uint64) {
		next[0] = lighter
		emit(a, next)
	}
	p.acceptorSend(state, a, promise, ballot, value, -1)
	p.emitSuccessor = emit
}

func quorumSize(size, members int) int {
	if size == 0 {
		return members/2 + 1
	}
	return size
}

// propose emits the transition that proposes value v in ballot b (Phase2a in Paxos.tla). It emits
// it once for each quorum of promises and each promise in it that justifies v.
func (p *Paxos) propose(state []uint64, b, v int) {
	for w := 1; w <= p.Values; w++ {
		if hasBit(state[0], p.bitForAcceptMessage(b, w)) && (p.Defect != TwoValues || w == v) {
			return
		}
	}
	for q := range 1 << p.Acceptors {
		if bits.OnesCount(uint(q)) != quorumSize(p.Prepare, p.Acceptors) {
			continue
		}
		witnesses := p.collectPromises(state, q, b).supportForValue(v, p.Defect)
		if p.Decision {
			witnesses = min(witnesses, 1)
		}
		for range witnesses {
			p.emitProposerSend(state, p.bitForAcceptMessage(b, v))
		}
	}
}

// reportedVotes summarizes the votes that a quorum's promises report.
type reportedVotes struct {
	quorumPromised              bool
	lowestBallot, highestBallot int         // range of the reported ballots; 0 if there are none
	countByVote                 [16][16]int // by ballot and value: how many promises report it
}

func (p *Paxos) collectPromises(state []uint64, q, b int) (r reportedVotes) {
	from := b
	if p.Defect == PromiseLower {
		from = 1
	}
	for a := range p.Acceptors {
		if q>>a&1 != 0 && !p.addPromises(state[1+a], from, b, &r) {
			return r
		}
	}
	r.quorumPromised = true
	return r
}

// addPromises adds one acceptor's promises for ballots from..b to r, and reports whether there are
// any.
func (p *Paxos) addPromises(word uint64, from, b int, r *reportedVotes) (promised bool) {
	for ; from <= b; from++ {
		promised = promised || hasBit(word, p.bitForPromiseMessage(from, 0))
		for ballot := 1; ballot <= p.Ballots; ballot++ {
			for value := 1; value <= p.Values; value++ {
				if !hasBit(word, p.bitForPromiseMessage(from, p.encodeVote(ballot, value))) {
					continue
				}
				promised = true
				r.countByVote[ballot][value]++
				r.highestBallot = max(r.highestBallot, ballot)
				if r.lowestBallot == 0 || ballot < r.lowestBallot {
					r.lowestBallot = ballot
				}
			}
		}
	}
	return promised
}

// supportForValue returns how many of the reported votes justify proposing v. It returns 1 if no
// vote was reported, because any value may then be proposed.
func (r reportedVotes) supportForValue(v int, defect Defect) (witnesses int) {
	switch {
	case !r.quorumPromised:
		return 0
	case r.highestBallot == 0 || defect == ReportsIgnored:
		return 1
	case defect == PickLowest:
		return r.countByVote[r.lowestBallot][v]
	case defect == PickAny:
		for _, values := range r.countByVote {
			witnesses += values[v]
		}
		return witnesses
	}
	return r.countByVote[r.highestBallot][v]
}

// chosenValues returns the set of values that a quorum has voted for.
func (p *Paxos) chosenValues(state []uint64) (values int) {
	for v := 1; v <= p.Values; v++ {
		across := 0
		for b := 1; b <= p.Ballots; b++ {
			votes := p.voters(state, b, v)
			across |= votes
			if p.Defect == CountAcross {
				votes = across
			}
			if bits.OnesCount(uint(votes)) >= quorumSize(p.Accept, p.Acceptors) {
				values |= 1 << v
			}
		}
	}
	return values
}

func (p *Paxos) voters(state []uint64, b, v int) (set int) {
	for a := range p.Acceptors {
		if hasBit(state[1+a], p.bitForVoteMessage(b, v)) {
			set |= 1 << a
		}
	}
	return set
}

// decide emits the transitions that set the decision, one for each quorum and each vote in it.
func (p *Paxos) decide(state []uint64) {
	size := quorumSize(p.Accept, p.Acceptors)
	for b := 1; b <= p.Ballots; b++ {
		for v := 1; v <= p.Values; v++ {
			n := bits.OnesCount(uint(p.voters(state, b, v)))
			for range binomial(n, size) * size {
				copy(p.nextStateBuf, state)
				p.nextStateBuf[0] = state[0]&^(3<<56) | uint64(v)<<56
				p.emitSuccessor(explore.Action(56+v), p.nextStateBuf)
			}
		}
	}
}

func binomial(n, k int) int {
	if k > n {
		return 0
	}
	b := 1
	for i := 1; i <= k; i++ {
		b = b * (n - k + i) / i
	}
	return b
}

// Judge returns 1 if two values are chosen.
func (p *Paxos) Judge(state []uint64) uint32 {
	if bits.OnesCount(uint(p.chosenValues(state))) > 1 {
		return 1
	}
	return 0
}

// Decided reports whether a value is chosen.
func (p *Paxos) Decided(state []uint64) bool { return p.chosenValues(state) != 0 }

// Canonical implements explore.Symmetric for the symmetries that SortAcceptors and SortValues
// enable.
func (p *Paxos) Canonical(state []uint64) {
	if p.SortAcceptors || p.SortValues {
		p.canonicalizer.canonicalize(state, 1, p.permuteValues)
	}
}

func (p *Paxos) permuteValues(out, state []uint64, order []int) {
	out[0] = state[0]&^(1<<60-1) | state[0]&(1<<p.Ballots-1)
	out[0] |= uint64(order[state[0]>>56&3]) << 56
	for i := range p.Acceptors {
		promise, ballot, value := decodeAcceptorState(state[1+i])
		out[1+i] = uint64(promise | ballot<<4 | order[value]<<8)
	}
	for b := 1; b <= p.Ballots; b++ {
		p.copyBitForEachAcceptor(out, state,
			p.bitForPromiseMessage(b, 0), p.bitForPromiseMessage(b, 0))
		for v, w := range order[1:] {
			out[0] |= state[0] >> p.bitForAcceptMessage(b, v+1) & 1 << p.bitForAcceptMessage(b, w)
			p.copyBitForEachAcceptor(out, state,
				p.bitForVoteMessage(b, v+1), p.bitForVoteMessage(b, w))
			for c := 1; c <= p.Ballots; c++ {
				p.copyBitForEachAcceptor(out, state,
					p.bitForPromiseMessage(b, p.encodeVote(c, v+1)),
					p.bitForPromiseMessage(b, p.encodeVote(c, w)))
			}
		}
	}
}

// copyBitForEachAcceptor copies one bit of each acceptor's encoded state from state to out. from
// and to are the bit's positions in state and in out.
func (p *Paxos) copyBitForEachAcceptor(out, state []uint64, from, to int) {
	for i := 1; i <= p.Acceptors; i++ {
		out[i] |= state[i] >> from & 1 << to
	}
}
