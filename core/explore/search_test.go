package explore_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/explore"
	"github.com/synodlab/synod/core/explore/models"
)

func runSearch(m explore.Model, limits explore.Limits, slice int) *explore.Search {
	s := explore.New(m, limits)
	for !s.Run(slice) {
	}
	return s
}

func twoBallotPaxos() *models.Paxos { return &models.Paxos{Acceptors: 3, Ballots: 2, Values: 2} }

func TestIncrementalSearchMatchesASingleRun(t *testing.T) {
	whole := runSearch(twoBallotPaxos(), explore.Limits{}, 1<<30).Result()
	require.Equal(t, whole, runSearch(twoBallotPaxos(), explore.Limits{}, 1).Result())
	require.Equal(t, 3921, whole.Distinct)
	require.Zero(t, whole.Frontier)
	require.True(t, explore.New(twoBallotPaxos(), explore.Limits{}).Result().Distinct == 0)
}

func TestSearchReportsWhichLimitStoppedIt(t *testing.T) {
	r := runSearch(twoBallotPaxos(), explore.Limits{States: 1000}, 100).Result()
	require.Equal(t, 1000, r.Distinct)
	require.Equal(t, explore.BoundedStates, r.Bounded)
	require.False(t, r.Settled)
	require.Positive(t, r.Frontier)

	r = runSearch(twoBallotPaxos(), explore.Limits{Bytes: 1 << 10}, 100).Result()
	require.Equal(t, explore.BoundedMemory, r.Bounded)
}

func TestDepthLimitedSearchExaminesItsLastLevel(t *testing.T) {
	r := runSearch(twoBallotPaxos(), explore.Limits{Depth: 16}, 100).Result()
	require.Equal(t, explore.BoundedDepth, r.Bounded)
	require.Equal(t, 16, r.Depth)
	require.Zero(t, r.Frontier)
	require.Less(t, r.Distinct, 3921)

	r = runSearch(twoBallotPaxos(), explore.Limits{Depth: 17}, 100).Result()
	require.Empty(t, r.Bounded, "nothing lies beyond the seventeenth level")
	require.Equal(t, 3921, r.Distinct)
	require.Equal(t, 23563, r.Generated)
}

func TestSearchCompletesExactlyAtItsStateLimit(t *testing.T) {
	r := runSearch(twoBallotPaxos(), explore.Limits{States: 3921}, 100).Result()
	require.Empty(t, r.Bounded)
	require.True(t, r.Settled)
}

func TestReplayingTheRecordedPathOfAStateReachesThatState(t *testing.T) {
	for _, sorted := range []bool{false, true} {
		m := twoBallotPaxos()
		m.SortAcceptors, m.SortValues = sorted, sorted
		s := runSearch(m, explore.Limits{}, 1000)
		last := 0
		s.Each(func(i int, state []uint64) {
			if i%97 != 0 {
				return
			}
			var end []uint64
			steps := -1
			s.Walk(i, func(_ explore.Action, state []uint64) {
				requireStep(t, m, end, state)
				end = append(end[:0], state...)
				steps++
			})
			m.Canonical(end)
			require.Equal(t, state, end)
			require.GreaterOrEqual(t, steps, last, "states are in order of depth")
			require.Len(t, s.Path(i), steps)
			last = steps
		})
	}
}

// requireStep requires that m has a transition that leads from the first state to exactly the
// second, not just to a symmetric equivalent of it.
func requireStep(t *testing.T, m explore.Model, from, to []uint64) {
	t.Helper()
	if from == nil {
		return
	}
	found := false
	m.Next(from, func(_ explore.Action, next []uint64) {
		equal := true
		for i, w := range next {
			equal = equal && to[i] == w
		}
		found = found || equal
	})
	require.True(t, found)
}

// A trapChainModel is a chain of numbered states in which every third state also leads to a dead
// end.
type trapChainModel struct{ length uint64 }

func (trapChainModel) Words() int                    { return 1 }
func (trapChainModel) Start(emit func([]uint64))     { emit([]uint64{0}) }
func (trapChainModel) Judge([]uint64) uint32         { return 0 }
func (m trapChainModel) Decided(state []uint64) bool { return state[0] == m.length }
func (m trapChainModel) Next(state []uint64, emit func(explore.Action, []uint64)) {
	if state[0] < m.length {
		emit(1, []uint64{state[0] + 1})
	}
	if state[0]%3 == 2 && state[0] <= m.length {
		emit(2, []uint64{state[0] | 1<<32})
	}
	emit(3, state)
}

func TestSearchReportsStatesThatCannotReachADecision(t *testing.T) {
	r := runSearch(trapChainModel{10}, explore.Limits{}, 3).Result()
	require.True(t, r.Settled)
	require.Equal(t, 3, r.Stuck)
	require.Equal(t, 4, r.StuckAt, "2 leads to 3 and to the first exit")
	require.Equal(t, 4, r.Terminal, "the exits and the end only stay as they are")
	require.Equal(t, 14, r.Distinct)
	require.Equal(t, 1+10+3+14, r.Generated)
}

// A wideningModel increments two counters. It starts with four bits for each in a single
// word, and grows on demand to eight bits and then to one word for each.
type wideningModel struct {
	counterLimit uint64
	width        uint
	maxWritten   uint64 // the highest counter value written so far
}

func (m *wideningModel) Words() int {
	if m.width > 8 {
		return 2
	}
	return 1
}

func (m *wideningModel) read(state []uint64) (a, b uint64) {
	if len(state) == 2 {
		return state[0], state[1]
	}
	return state[0] & (1<<m.width - 1), state[0] >> m.width
}

func (m *wideningModel) write(out []uint64, a, b uint64) {
	m.maxWritten = max(m.maxWritten, a, b)
	out[0] = a
	if len(out) == 2 {
		out[1] = b
	} else {
		out[0] = a&(1<<m.width-1) | b<<m.width
	}
}

func (m *wideningModel) Start(emit func([]uint64)) { emit(make([]uint64, m.Words())) }
func (m *wideningModel) Judge([]uint64) uint32     { return 0 }
func (m *wideningModel) Next(state []uint64, emit func(explore.Action, []uint64)) {
	a, b := m.read(state)
	next := make([]uint64, m.Words())
	if a < m.counterLimit {
		m.write(next, a+1, b)
		emit(1, next)
	}
	if b < m.counterLimit {
		m.write(next, a, b+1)
		emit(2, next)
	}
}

func (m *wideningModel) Narrow() bool { return m.maxWritten >= 1<<m.width }

func (m *wideningModel) Grow() func(out, state []uint64) {
	if !m.Narrow() {
		return nil
	}
	old := *m
	m.width *= 2
	return func(out, state []uint64) {
		a, b := old.read(state)
		m.write(out, a, b)
	}
}

func (m *wideningModel) Canonical(state []uint64) {
	if a, b := m.read(state); a > b {
		m.write(state, b, a)
	}
}

// withoutSymmetry wraps a model so that it no longer implements Symmetric.
type withoutSymmetry struct {
	explore.Model
	explore.Grower
}

func TestSearchLosesNoStatesWhenTheirEncodingGrows(t *testing.T) {
	m := &wideningModel{counterLimit: 300, width: 4}
	s := runSearch(withoutSymmetry{m, m}, explore.Limits{}, 100)
	require.Equal(t, 301*301, s.Result().Distinct)
	require.Equal(t, 1+2*300*301, s.Result().Generated)
	require.Equal(t, 601, s.Result().Depth)
	require.Len(t, s.Path(s.Result().Distinct-1), 600)
	require.Equal(t, 2, m.Words())

	m = &wideningModel{counterLimit: 300, width: 4}
	require.Equal(t, 301*302/2, runSearch(m, explore.Limits{}, 100).Result().Distinct)
}

// oversizedMemory is a Memory that allocates more than was requested.
type oversizedMemory struct{}

func (oversizedMemory) States(words int) []uint64 { return make([]uint64, 2*words+words/2+1) }
func (oversizedMemory) Table(slots int) []uint32  { return make([]uint32, slots, 8*slots) }

// A table that repeatedly grows in place gives the same result as one that is copied.
func TestHashTableGrownInPlaceMatchesOneGrownByCopying(t *testing.T) {
	fresh := func() explore.Model { return &models.Paxos{Acceptors: 3, Ballots: 3, Values: 2} }
	plain := runSearch(fresh(), explore.Limits{}, 1<<20)
	s := explore.New(fresh(), explore.Limits{})
	s.Keep(oversizedMemory{})
	for !s.Run(1 << 20) {
	}
	require.Equal(t, 185_369, s.Result().Distinct)
	require.Equal(t, plain.Result(), s.Result())
	require.Equal(t, plain.Bytes(), s.Bytes())
	s.Each(func(i int, state []uint64) {
		if !slices.Equal(plain.State(i), state) {
			t.Fatal(i)
		}
	})
}

// largeTablesModel is a model whose own tables are large.
type largeTablesModel struct{ *models.Paxos }

func (largeTablesModel) Kept() int { return 1 << 30 }

func TestModelMemoryCountsAgainstTheMemoryLimit(t *testing.T) {
	require.Empty(t,
		runSearch(twoBallotPaxos(), explore.Limits{Bytes: 1 << 29}, 100).Result().Bounded)
	require.Equal(t, explore.BoundedMemory,
		runSearch(largeTablesModel{twoBallotPaxos()}, explore.Limits{Bytes: 1 << 29}, 100).
			Result().Bounded)
}

// emptyModel has no state at all.
type emptyModel struct{ *models.Paxos }

func (emptyModel) Start(func([]uint64)) {}

func TestSearchOfAnEmptyModelCompletes(t *testing.T) {
	r := runSearch(emptyModel{twoBallotPaxos()}, explore.Limits{}, 10).Result()
	require.True(t, r.Settled)
	require.Zero(t, r.Distinct+r.Generated+r.Stuck)
}
