package scenario_test

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/explore"
	"github.com/synodlab/synod/core/internal/votes"
	"github.com/synodlab/synod/core/scenario"
)

// oracleValues are the values of the full model. In a set of them, bit i stands for the i-th.
var oracleValues = []string{"x", "y", "z"}

const everyOracleValue = 0b111

// lastVotes holds the last votes of up to four acceptors.
type lastVotes [4]votes.Vote

// prospects are the sets of values that have a future in a state or in any later one.
type prospects struct {
	chosen     uint8 // a quorum votes for them in one of the model's ballots
	proposable uint8 // some quorum would let a ballot above the model's propose them
}

func (p *prospects) add(other prospects) {
	p.chosen |= other.chosen
	p.proposable |= other.proposable
}

// fullModel visits the states of the production core's acceptors and proposers, with every message
// that has been sent.
type fullModel struct {
	search    *scenario.Search
	acceptors int
	initial   []uint64
	byState   map[string]prospects
	byVotes   map[lastVotes]prospects
}

// visit returns the prospects of a state. Messages only accumulate, so no path returns to a state.
func (m *fullModel) visit(state []uint64) prospects {
	key, _ := binary.Append(nil, binary.LittleEndian, state)
	if p, ok := m.byState[string(key)]; ok {
		return p
	}

	last, p := m.read(state)
	var successors [][]uint64
	model, _, _ := m.search.Graph()
	model.Next(state, func(_ explore.Action, next []uint64) {
		if !slices.Equal(next, state) {
			successors = append(successors, slices.Clone(next))
		}
	})
	for _, next := range successors {
		p.add(m.visit(next))
	}

	m.byState[string(key)] = p
	all := m.byVotes[last]
	all.add(p)
	m.byVotes[last] = all
	return p
}

// read returns the last votes of a state, and the prospects that it has without any further event.
func (m *fullModel) read(state []uint64) (last lastVotes, p prospects) {
	model, _, kinds := m.search.Graph()
	quorum := m.acceptors/2 + 1
	bit := func(v votes.Vote) uint8 { return 1 << slices.Index(oracleValues, v.Value) }

	voters := map[votes.Vote]uint{}
	for _, id := range model.Sent(m.initial, state) {
		message := model.Message(id)
		if message.Kind != kinds.Accepted {
			continue
		}
		v := votes.Vote{Ballot: message.N, Value: m.search.ValueName(message.V)}
		if v.Ballot > last[message.From].Ballot {
			last[message.From] = v
		}
		voters[v] |= 1 << message.From
		if bits.OnesCount(voters[v]) >= quorum {
			p.chosen |= bit(v)
		}
	}

	for members := range uint(1) << m.acceptors {
		var highest votes.Vote
		for a, v := range last {
			if members>>a&1 == 1 && v.Ballot > highest.Ballot {
				highest = v
			}
		}
		switch {
		case bits.OnesCount(members) != quorum:
		case highest.IsNone():
			p.proposable = everyOracleValue
		default:
			p.proposable |= bit(highest)
		}
	}
	return last, p
}

// enumerateVotes returns the last votes that the full model reaches, with their prospects.
func enumerateVotes(t *testing.T, header string, acceptors, ballots int) map[lastVotes]prospects {
	text := fmt.Sprintf("%sexplore numbers 1..%d values x y z\nexpect safe\n", header, ballots)
	f, err := scenario.Parse("", text, scenario.Known())
	require.NoError(t, err)
	r, err := scenario.First(f, scenario.Choice{})
	require.NoError(t, err)
	require.True(t, r.Verdict().Passed)

	m := fullModel{
		search:    r.Searches()[0],
		acceptors: acceptors,
		byState:   map[string]prospects{},
		byVotes:   map[lastVotes]prospects{},
	}
	_, graph, _ := m.search.Graph()
	graph.Walk(0, func(_ explore.Action, state []uint64) { m.initial = slices.Clone(state) })
	m.visit(m.initial)
	require.Len(t, m.byState, m.search.Result.Distinct)
	t.Logf("%d states have %d combinations of last votes", len(m.byState), len(m.byVotes))
	return m.byVotes
}

// choosableValues returns the set of values that a future allows.
func choosableValues(f *votes.Future) (set uint8) {
	var values []string
	for _, q := range f.New {
		values = append(values, q.Highest.Value)
	}
	for _, v := range f.Late {
		values = append(values, v.Value)
	}
	for i, value := range oracleValues {
		if slices.Contains(values, value) || slices.Contains(values, "") {
			set |= 1 << i
		}
	}
	return set
}

func requireVotesAgreeWithFullModel(t *testing.T, acceptors, ballots int) {
	// The acceptors come first, so that their nodes have the same numbers as their votes.
	header := fmt.Sprintf("protocol paxos\nacceptors A1..A%d\nproposers P1..P%d\n", acceptors, ballots)
	reachable := enumerateVotes(t, header, acceptors, ballots)

	var last lastVotes
	var fill func(words []string)
	fill = func(words []string) {
		if a := len(words); a < acceptors {
			last[a] = votes.Vote{}
			fill(append(words, "none"))
			for i := range ballots * len(oracleValues) {
				last[a] = votes.Vote{Ballot: int64(1 + i%ballots), Value: oracleValues[i/ballots]}
				fill(append(words, fmt.Sprintf("(%d,%s)", last[a].Ballot, last[a].Value)))
			}
			return
		}

		line := "explore votes " + strings.Join(words, " ")
		v := runSearch(t, header+line+"\nexpect reachable\nexpect unreachable\n")
		want, isReachable := reachable[last]
		require.True(t, v.First.Searches[0].UsedVotes(), line)
		require.Equal(t, []bool{isReachable, !isReachable}, expectationsMet(v), line)
		if !isReachable {
			return
		}

		values := choosableValues(v.First.Searches[0].Future())
		require.Equal(t, want.proposable, values, line)
		// The model itself can choose all those values only if it has a ballot left.
		if slices.ContainsFunc(last[:], func(v votes.Vote) bool { return v.Ballot == int64(ballots) }) {
			require.Zero(t, want.chosen&^values, line)
		} else {
			require.Equal(t, want.chosen, values, line)
		}
	}
	fill(nil)
}

func TestVotesOfThreeAcceptorsAgreeWithTheFullModel(t *testing.T) {
	testenv.Soak(t)
	requireVotesAgreeWithFullModel(t, 3, 3)
}

func TestVotesOfFourAcceptorsAgreeWithTheFullModel(t *testing.T) {
	testenv.Soak(t)
	requireVotesAgreeWithFullModel(t, 4, 2)
}

func TestVotesInTwoBallotsAgreeWithTheFullModel(t *testing.T) {
	testenv.Slow(t)
	requireVotesAgreeWithFullModel(t, 3, 2)
}
