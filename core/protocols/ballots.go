package protocols

import (
	"slices"
	"strconv"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// ballotNumbering is a scheme for proposal numbers. A ballot of core/paxos consists of a round and
// a node, whereas scenarios and diagrams use a single number, as most descriptions of Paxos do. A
// numbering converts between the two, and determines which node owns each number (K-17, M-40,
// L-04). Every scheme preserves the order of ballots.
//
//	plain    proposers take turns (1, 2, …), but a scenario may assign any unused number
//	karp     the round, followed by the node's digit: 10, 11, 14, then 20, 21, …
//	modular  node i of N uses i+1, i+1+N, …: S1 1 4 7, S2 2 5 8, S3 3 6 9
type ballotNumbering struct {
	runConfig     *sim.Place
	scheme        string
	proposers     []sim.Node
	ownerByNumber map[int64]sim.Node // plain: the owner of each number; never iterated
	highestRound  int64              // modular: highest round converted so far
	// first round with separate numbers for each incarnation; -1 if none
	firstPerIncarnationRound int64
}

// maxIncarnationsPerRound is how many incarnations of a node get their own proposal numbers in each
// round from ballotNumbering.firstPerIncarnationRound on.
const maxIncarnationsPerRound = 16

const firstIncarnation paxos.Life = 1

// maxBallotNumber is the highest proposal number that a scenario may assign or forge. It is low
// enough that the higher numbers that proposers choose afterward still fit in a ballot.
const maxBallotNumber = 1 << 32

func newBallotNumbering(p *sim.Place, scheme string) (*ballotNumbering, error) {
	s := &ballotNumbering{
		runConfig:                p,
		scheme:                   scheme,
		proposers:                p.With(sim.Proposer),
		ownerByNumber:            map[int64]sim.Node{},
		firstPerIncarnationRound: -1,
	}
	// The last digit identifies the node, so an eleventh node would share numbers with the first.
	if scheme == "karp" && len(p.Nodes) > 10 {
		return nil, Error("numbers=karp uses one digit for the node, so it allows at most 10 nodes")
	}
	return s, nil
}

// MayUseBallot reports whether a proposer of single-value Paxos may use a number that no other has used.
func MayUseBallot(p *sim.Place, o Options, proposer sim.Node, n int64) bool {
	numbering, err := newBallotNumbering(p, o.Word("numbers"))
	return err == nil && numbering.checkNumberUsable(n, proposer) == ""
}

// toBallot converts node's proposal number n to a ballot. It adds 1 to the round, because
// core/paxos reserves ballot 0 to mean "no ballot".
func (bn *ballotNumbering) toBallot(n int64, node sim.Node) paxos.Ballot {
	round := n
	switch bn.scheme {
	case "karp":
		round = n / 10
	case "modular":
		round = (n - 1) / int64(len(bn.proposers))
	}
	return paxos.NewBallot(uint64(round)+1, firstIncarnation, paxos.NodeID(node))
}

// toNumber converts ballot b to a proposal number.
func (bn *ballotNumbering) toNumber(b paxos.Ballot) int64 {
	if b == 0 {
		return sim.NoNumber
	}
	round := int64(b.Round()) - 1
	switch bn.scheme {
	case "karp":
		return round*10 + int64(b.Node())
	case "modular":
		incarnation := int64(min(b.Life(), maxIncarnationsPerRound)) - 1
		return bn.roundRobinNumber(round, incarnation, int64(bn.proposerIndex(sim.Node(b.Node()))))
	}
	return round
}

// roundRobinNumber converts a ballot to a proposal number in the scheme in which the nodes take
// turns (S1 uses 1, 4, 7, …). Ballots are ordered by round, then by incarnation, then by node.
//
// Two incarnations of a node must not share a number. So once a second incarnation of any node
// appears, each incarnation gets its own numbers, starting with the highest round so far. The
// numbers of earlier rounds do not change.
func (bn *ballotNumbering) roundRobinNumber(round, incarnation, index int64) int64 {
	bn.highestRound = max(bn.highestRound, round)
	if incarnation > 0 && bn.firstPerIncarnationRound < 0 {
		bn.firstPerIncarnationRound = bn.highestRound
	}
	n := int64(len(bn.proposers))
	if bn.firstPerIncarnationRound < 0 || round < bn.firstPerIncarnationRound {
		return round*n + index + 1
	}
	return bn.firstPerIncarnationRound*n +
		(round-bn.firstPerIncarnationRound)*maxIncarnationsPerRound*n + incarnation*n + index + 1
}

func (bn *ballotNumbering) proposerIndex(node sim.Node) int {
	return slices.Index(bn.proposers, node)
}

// nextFreeProposalNumber returns node's lowest number that is higher than ballot b and that no
// other node has claimed.
func (bn *ballotNumbering) nextFreeProposalNumber(b paxos.Ballot, node sim.Node) int64 {
	n := bn.lowestProposalNumberAbove(b, node)
	// A scenario may have assigned the number to another node. If two proposers shared a number,
	// two values could be chosen under it (B-18).
	if bn.scheme == "plain" {
		for bn.reserveProposalNumber(n, node) != "" {
			n += int64(len(bn.proposers))
		}
	}
	return n
}

// owner returns the node that owns proposal number n. If n does not identify an owner, it returns
// the argument node.
func (bn *ballotNumbering) owner(n int64, node sim.Node) sim.Node {
	switch {
	case bn.scheme == "karp" && n%10 < int64(len(bn.runConfig.Nodes)):
		return sim.Node(n % 10)
	case bn.scheme == "modular" && n > 0:
		return bn.proposers[(n-1)%int64(len(bn.proposers))]
	case bn.scheme == "plain":
		if first, ok := bn.ownerByNumber[n]; ok {
			return first
		}
	}
	return node
}

// lowestProposalNumberAbove returns node's lowest number that is higher than ballot b.
func (bn *ballotNumbering) lowestProposalNumberAbove(b paxos.Ballot, node sim.Node) int64 {
	seen := bn.toNumber(b)
	switch bn.scheme {
	case "karp":
		return max(seen/10+1, 1)*10 + int64(node)
	default:
		n := int64(bn.proposerIndex(node)) + 1
		step := int64(len(bn.proposers))
		if seen >= n {
			n += (seen-n)/step*step + step
		}
		return n
	}
}

// checkNumberUsable returns the reason why node may not use number n, or "" if it may.
func (bn *ballotNumbering) checkNumberUsable(n int64, node sim.Node) string {
	text := strconv.FormatInt(n, 10)
	switch {
	case n < 0 || n > maxBallotNumber:
		return "the number " + text + " is not between 0 and " +
			strconv.FormatInt(maxBallotNumber, 10)
	case bn.scheme == "karp" && n%10 != int64(node):
		return text + " does not end in the digit of node " + bn.runConfig.Nodes[node] +
			", which is " + strconv.Itoa(int(node))
	case bn.scheme == "modular" &&
		(n < 1 || (n-1)%int64(len(bn.proposers)) != int64(bn.proposerIndex(node))):
		return text + " is not one of the numbers of " + bn.runConfig.Nodes[node] + ": " +
			strconv.FormatInt(int64(bn.proposerIndex(node))+1, 10) + " plus any multiple of " +
			strconv.Itoa(len(bn.proposers))
	case bn.scheme == "plain":
		return bn.reserveProposalNumber(n, node)
	}
	return ""
}

// reserveProposalNumber assigns a number of the plain scheme to the first node that uses it. For
// any other node it returns an error message, because two proposers with the same number could have
// two values chosen (B-18).
func (bn *ballotNumbering) reserveProposalNumber(n int64, node sim.Node) string {
	first, ok := bn.ownerByNumber[n]
	if !ok {
		bn.ownerByNumber[n] = node
	} else if first != node {
		return "the number " + strconv.FormatInt(n, 10) + " is already used by " +
			bn.runConfig.Nodes[first] + ": numbers must be unique"
	}
	return ""
}
