package protocols

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/synodlab/synod/core/sim"
)

func newNumbering(t require.TestingT, name string, nodes int) *ballotNumbering {
	p := &sim.Place{Log: &sim.Log{}}
	for i := range nodes {
		p.Nodes = append(p.Nodes, string(rune('A'+i)))
		p.Roles = append(p.Roles, sim.Server|sim.Proposer)
	}
	s, err := newBallotNumbering(p, name)
	require.NoError(t, err)
	return s
}

func TestBallotNumberingMatchesPublishedPaxosExamples(t *testing.T) {
	karp := newNumbering(t, "karp", 5)
	require.Equal(t, int64(11), karp.lowestProposalNumberAbove(0, 1), "K-15: node 1 begins with 11")
	require.Equal(t, int64(23), karp.lowestProposalNumberAbove(karp.toBallot(14, 4), 3), "K-33")
	require.Contains(t, karp.checkNumberUsable(12, 1), "does not end in the digit")
	modular := newNumbering(t, "modular", 3)
	var mine []int64
	b := modular.toBallot(1, 0)
	for range 3 {
		n := modular.nextFreeProposalNumber(b, 1)
		mine = append(mine, n)
		b = modular.toBallot(n, 1)
	}
	require.Equal(t, []int64{2, 5, 8}, mine, "M-40")
	require.Contains(t, modular.checkNumberUsable(4, 1), "not one of the numbers of B")
	require.Empty(t, modular.checkNumberUsable(4, 0))
	plain := newNumbering(t, "plain", 2)
	require.Empty(t, plain.checkNumberUsable(10, 0))
	require.Empty(t, plain.checkNumberUsable(10, 0))
	require.Contains(t, plain.checkNumberUsable(10, 1), "numbers must be unique")
}

func TestBallotNumberUsedByAnotherProposerIsSkipped(t *testing.T) {
	s := newNumbering(t, "plain", 2)
	require.Empty(t, s.checkNumberUsable(2, 0), "A is told to use 2, which would be B's first")
	require.Equal(t, int64(4), s.nextFreeProposalNumber(0, 1))
	require.Contains(t, s.checkNumberUsable(4, 0), "already used by B",
		"what it took by itself is taken too")
	require.Equal(t, sim.Node(0), s.owner(2, 1))
}

func TestProposalNumbersPreserveBallotOrder(t *testing.T) {
	for _, name := range []string{"plain", "karp", "modular"} {
		rapid.Check(t, func(t *rapid.T) {
			s := newNumbering(t, name, rapid.IntRange(1, 10).Draw(t, "nodes"))
			node := sim.Node(rapid.IntRange(0, len(s.proposers)-1).Draw(t, "node"))
			other := sim.Node(rapid.IntRange(0, len(s.proposers)-1).Draw(t, "other"))
			n := s.nextFreeProposalNumber(0, other)
			for range rapid.IntRange(0, 20).Draw(t, "rounds") {
				n = s.nextFreeProposalNumber(s.toBallot(n, other), other)
			}
			seen := s.toBallot(n, other)
			require.Equal(t, n, s.toNumber(seen), "a number is printed as it was given")
			next := s.nextFreeProposalNumber(seen, node)
			require.Greater(t, s.toBallot(next, node), seen)
			require.Greater(t, next, n)
			require.Empty(t, s.checkNumberUsable(next, node),
				"what it takes by itself it may be told to take")
		})
	}
}

func TestBallotNumbersOutOfBoundsAreRefused(t *testing.T) {
	for _, name := range []string{"plain", "karp", "modular"} {
		s := newNumbering(t, name, 3)
		require.NotEmpty(t, s.checkNumberUsable(-1, 0), name)
		require.NotEmpty(t, s.checkNumberUsable(1<<60, 0), name)
	}
	_, err := newBallotNumbering(&sim.Place{Nodes: make([]string, 11), Roles: make([]sim.Role, 11)},
		"karp")
	require.Error(t, err)
}

func TestDelayOptionsAreParsed(t *testing.T) {
	require.Equal(t, delayOption{}, parseDelay("never"))
	require.Equal(t, sim.Range{Lo: 5000, Hi: 5000}, parseDelay("5ms").forNode(3))
	require.Equal(t, sim.Range{Lo: 0, Hi: 100_000}, parseDelay("0ms..100ms").forNode(3))
	require.Equal(t, sim.Range{Lo: 60, Hi: 60}, parseDelay("id*20us").forNode(3))
	require.Equal(t, sim.Range{Lo: 2_000_000, Hi: 2_000_000}, parseDelay("2s").forNode(0))
}

func TestFormattedViewParsesBackToItsNumberAndPrimary(t *testing.T) {
	p := &sim.Place{Nodes: []string{"0", "1", "2"}}
	text := formatView(p, 3, []sim.Node{1, 2})
	require.Equal(t, "{3,{1,2}}", text)
	view, primary, ok := parseViewPrimary(text)
	require.True(t, ok)
	require.Equal(t, int64(3), view)
	require.Equal(t, "1", primary)
	for _, other := range []string{"", "red", "{x,{1}}", "{1,{}}", "{1}", "1,{2}}"} {
		_, _, ok := parseViewPrimary(other)
		require.False(t, ok, other)
	}
}
