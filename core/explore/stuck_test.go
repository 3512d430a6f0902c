package explore_test

import (
	"math/rand"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/explore"
)

// digraph is a model of a directed graph of numbered states, some of which are goals.
type digraph struct {
	initial []uint64
	edges   [][]uint64
	goal    []bool
}

// randomDigraph returns a random graph with mostly forward edges, some backward edges, and few
// goals.
func randomDigraph(r *rand.Rand) *digraph {
	n := 1 + r.Intn(3000)
	g := &digraph{initial: []uint64{0, uint64(r.Intn(n))}, edges: make([][]uint64, n),
		goal: make([]bool, n)}
	back, goals := r.Intn(40)+2, r.Intn(200)+1
	for i := range g.edges {
		g.goal[i] = r.Intn(goals) == 0
		for range r.Intn(4) {
			to := min(i+r.Intn(30), n-1)
			if r.Intn(back) == 0 {
				to = r.Intn(n)
			}
			g.edges[i] = append(g.edges[i], uint64(to))
		}
	}
	return g
}

func (g *digraph) Words() int { return 1 }

func (g *digraph) Start(emit func([]uint64)) {
	for _, s := range g.initial {
		emit([]uint64{s})
	}
}

func (g *digraph) Next(state []uint64, emit func(explore.Action, []uint64)) {
	for i, to := range g.edges[state[0]] {
		emit(explore.Action(i), []uint64{to})
	}
}

func (g *digraph) Judge([]uint64) uint32       { return 0 }
func (g *digraph) Decided(state []uint64) bool { return g.goal[state[0]] }
func (g *digraph) Fork() explore.Reader        { return explore.Whole(g) }

// canReachGoal finds the states that can reach a goal, by iterating over all edges until nothing
// changes.
func (g *digraph) canReachGoal() []bool {
	leads := append([]bool(nil), g.goal...)
	for changed := true; changed; {
		changed = false
		for i, all := range g.edges {
			for _, to := range all {
				if leads[to] && !leads[i] {
					leads[i], changed = true, true
				}
			}
		}
	}
	return leads
}

// For any graph and any number of workers, Result.Stuck must count exactly the states that cannot
// reach a goal.
func TestSearchCountsExactlyTheStatesThatCannotReachAGoal(t *testing.T) {
	both := 0
	for seed := range int64(200) {
		g := randomDigraph(rand.New(rand.NewSource(seed)))
		leads := g.canReachGoal()
		for _, workers := range []int{1, 2, 5} {
			s := explore.New(g, explore.Limits{})
			s.Share(workers)
			for tasks := s.Tasks(); tasks > 0; tasks = s.Tasks() {
				for i := range tasks {
					s.Do(i%workers, i)
				}
			}
			stuck, at := 0, -1
			s.Each(func(i int, state []uint64) {
				if !leads[state[0]] {
					stuck++
					if at < 0 {
						at = i
					}
				}
			})
			r := s.Result()
			require.True(t, r.Settled)
			require.Equal(t, []int{stuck, at}, []int{r.Stuck, r.StuckAt}, "seed %d", seed)
			if stuck > 0 && stuck < r.Distinct {
				both++
			}
		}
	}
	require.Greater(t, both, 100, "graphs with both kinds")
}
