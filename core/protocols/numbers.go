package protocols

import (
	"slices"
	"strconv"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// numbering is a scheme of proposal numbers. It prints a ballot of core/paxos, which is a round and
// a node, as one number, and says which numbers belong to which node (K-17, M-40, L-04). All
// schemes keep the order of ballots.
//
//	plain    a proposer may be told to use any free number; by itself it takes turns: 1, 2, …
//	karp     the round, then the node's own digit: 10, 11, 14, then 20, 21, …
//	modular  node i of N takes i+1, i+1+N, …: S1 1 4 7, S2 2 5 8, S3 3 6 9
type numbering struct {
	place        *sim.Place
	scheme       string
	proposers    []sim.Node
	owners       map[int64]sim.Node // plain: who uses a number; looked up, never iterated
	highestRound int64              // modular: highest round printed so far
	wideFrom     int64              // first round with numbers for each incarnation; -1: none yet
}

// incarnationsPerRound is how many incarnations of a node have numbers of their own in a wide
// round.
const incarnationsPerRound = 16

const firstIncarnation paxos.Life = 1

// maxNumber bounds the numbers that a scenario may force or forge. Every number above it that a
// proposer then takes still fits into a ballot.
const maxNumber = 1 << 32

func newNumbering(p *sim.Place, scheme string) (*numbering, error) {
	s := &numbering{place: p, scheme: scheme, proposers: p.With(sim.Proposer),
		owners: map[int64]sim.Node{}, wideFrom: -1}
	// The last digit names the node: an eleventh node would share the numbers of the first.
	if scheme == "karp" && len(p.Nodes) > 10 {
		return nil, Error("numbers=karp has one digit for the node: at most 10 nodes")
	}
	return s, nil
}

// ballot returns the ballot that number n of node stands for. Round 0 of a scheme is round 1 of
// core/paxos, where ballot 0 means none.
func (s *numbering) ballot(n int64, node sim.Node) paxos.Ballot {
	round := n
	switch s.scheme {
	case "karp":
		round = n / 10
	case "modular":
		round = (n - 1) / int64(len(s.proposers))
	}
	return paxos.NewBallot(uint64(round)+1, firstIncarnation, paxos.NodeID(node))
}

// number returns the number that stands for ballot b.
func (s *numbering) number(b paxos.Ballot) int64 {
	if b == 0 {
		return sim.NoNumber
	}
	round := int64(b.Round()) - 1
	switch s.scheme {
	case "karp":
		return round*10 + int64(b.Node())
	case "modular":
		incarnation := int64(min(b.Life(), incarnationsPerRound)) - 1
		return s.modular(round, incarnation, int64(s.index(sim.Node(b.Node()))))
	}
	return round
}

// modular prints a ballot. Ballots are ordered by round, then incarnation, then node. When a node
// first appears in a second incarnation, all later rounds get room for incarnations, because two
// ballots of one round and node would else have one number. Numbers that were printed before stay.
func (s *numbering) modular(round, life, index int64) int64 {
	s.highestRound = max(s.highestRound, round)
	if life > 0 && s.wideFrom < 0 {
		s.wideFrom = s.highestRound
	}
	n := int64(len(s.proposers))
	if s.wideFrom < 0 || round < s.wideFrom {
		return round*n + index + 1
	}
	return s.wideFrom*n + (round-s.wideFrom)*incarnationsPerRound*n + life*n + index + 1
}

func (s *numbering) index(node sim.Node) int { return slices.Index(s.proposers, node) }

// next returns the least number of node that is above every ballot up to b and belongs to no other
// node.
func (s *numbering) next(b paxos.Ballot, node sim.Node) int64 {
	n := s.above(b, node)
	// A scenario may have given the number to another node. Two proposers with one number could
	// have two values chosen under it (B-18).
	if s.scheme == "plain" {
		for s.claim(n, node) != "" {
			n += int64(len(s.proposers))
		}
	}
	return n
}

// owner returns the node that number n belongs to. Where n does not tell, that is node.
func (s *numbering) owner(n int64, node sim.Node) sim.Node {
	switch {
	case s.scheme == "karp" && n%10 < int64(len(s.place.Nodes)):
		return sim.Node(n % 10)
	case s.scheme == "modular" && n > 0:
		return s.proposers[(n-1)%int64(len(s.proposers))]
	case s.scheme == "plain":
		if first, ok := s.owners[n]; ok {
			return first
		}
	}
	return node
}

// above returns the least number of node that is above every ballot up to b.
func (s *numbering) above(b paxos.Ballot, node sim.Node) int64 {
	seen := s.number(b)
	switch s.scheme {
	case "karp":
		return max(seen/10+1, 1)*10 + int64(node)
	default:
		n := int64(s.index(node)) + 1
		step := int64(len(s.proposers))
		if seen >= n {
			n += (seen-n)/step*step + step
		}
		return n
	}
}

// refusal returns why node may not use number n, "" if it may.
func (s *numbering) refusal(n int64, node sim.Node) string {
	text := strconv.FormatInt(n, 10)
	switch {
	case n < 0 || n > maxNumber:
		return "the number " + text + " is not between 0 and " + strconv.FormatInt(maxNumber, 10)
	case s.scheme == "karp" && n%10 != int64(node):
		return text + " does not end in the digit of node " + s.place.Nodes[node] + ", which is " +
			strconv.Itoa(int(node))
	case s.scheme == "modular" && (n < 1 || (n-1)%int64(len(s.proposers)) != int64(s.index(node))):
		return text + " is not one of the numbers of " + s.place.Nodes[node] + ": " +
			strconv.FormatInt(int64(s.index(node))+1, 10) + " and every " +
			strconv.Itoa(len(s.proposers)) + "th number after it"
	case s.scheme == "plain":
		return s.claim(n, node)
	}
	return ""
}

// claim gives a plain number to the first node that uses it, and returns why another may not: one
// number in two hands can choose two values (B-18).
func (s *numbering) claim(n int64, node sim.Node) string {
	first, ok := s.owners[n]
	if !ok {
		s.owners[n] = node
	} else if first != node {
		return "the number " + strconv.FormatInt(n, 10) + " is already used by " +
			s.place.Nodes[first] + ": numbers must be unique"
	}
	return ""
}
