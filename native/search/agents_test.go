package search_test

import (
	"context"
	"math/bits"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/explore"
	"github.com/synodlab/synod/core/protocols"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/search"
)

// agentsModel returns a model of two production proposers and three acceptors, with the proposal
// numbers 0 and 1.
func agentsModel(t *testing.T) *explore.Actors {
	paxos := protocols.Find("paxos")
	options := paxos.Given(func(string) []string { return nil })
	place := &sim.Place{
		Log:     &trace.Log{},
		Timeout: sim.Range{Lo: 1000, Hi: 2000},
		Nodes:   []string{"P1", "P2", "A1", "A2", "A3"},
		Roles: []sim.Role{sim.Proposer, sim.Proposer,
			sim.Acceptor, sim.Acceptor, sim.Acceptor},
		Command: func(sim.Value) (sim.Node, int64) { return sim.NoNode, 0 },
	}
	judged := paxos.Judged(place, options)
	goals := []string{"chosen-once"}
	return explore.NewActors(&explore.Scene{
		Place: place, Goals: goals,
		Judge: check.Config{Log: place.Log, Checks: goals, Quorum: judged.Quorum,
			Acceptors:  check.SetOf(judged.Acceptors...),
			AcceptKind: judged.Accept, AcceptPromises: judged.AcceptPromises},
		Bounds: explore.Bounds{Numbers: []int64{0, 1},
			Values: []sim.Value{place.Log.Names.Of("red")}},
		Begin: func(*sim.World) *sim.World {
			place.Log.Records = place.Log.Records[:0]
			boot, err := paxos.Open(place, options)
			require.NoError(t, err)
			w := sim.New(place, paxos.Schema(&place.Machine), sim.Settings{ByHand: true}, boot)
			w.Start()
			return w
		},
	})
}

// The model assigns IDs to node states and messages as it discovers them, and its state encoding
// grows accordingly. The result must still be the same for any number of workers.
func TestParallelSearchDiscoversTheSameStatesAsSerial(t *testing.T) {
	requireSameAsOneWorker(t, func() explore.Model { return agentsModel(t) }, explore.Limits{})
}

// More workers mean that the set of states is split into more shards, each of which allocates
// memory. A search with 64 workers must still finish with the same result.
func TestSearchWithManyWorkersFinishesWithinTheMemoryLimit(t *testing.T) {
	alone := explore.New(agentsModel(t), explore.Limits{})
	for !alone.Run(1 << 20) {
	}
	s := explore.New(agentsModel(t), explore.Limits{})
	require.NoError(t, search.Run(context.Background(), s, 64, nil))
	require.Equal(t, alone.Result(), s.Result())
}

// alwaysViolatedModel is a model in which every state has one of many different violations.
type alwaysViolatedModel struct{ *explore.Actors }

func (m alwaysViolatedModel) Judge(state []uint64) (violation uint32) {
	ones := 0
	for _, word := range state {
		ones += bits.OnesCount64(word)
	}
	return 1 << (ones % 32)
}

func (m alwaysViolatedModel) Fork() explore.Reader {
	return alwaysViolatedModel{m.Actors.Fork().(*explore.Actors)}
}

// If the transitions of a state are not cached yet, a parallel worker skips the state, and its
// successors are generated later. The violations must still be found in the same order as with one
// worker.
func TestParallelSearchFindsTheSameViolationsAsSerial(t *testing.T) {
	alone := explore.New(alwaysViolatedModel{agentsModel(t)}, explore.Limits{})
	alone.Seek(^uint32(0))
	for !alone.Run(1 << 20) {
	}
	require.Greater(t, len(alone.Findings()), 20)
	for _, workers := range []int{2, 3, 5} {
		s := explore.New(alwaysViolatedModel{agentsModel(t)}, explore.Limits{})
		s.Seek(^uint32(0))
		require.NoError(t, search.Run(context.Background(), s, workers, nil))
		require.Equal(t, alone.Findings(), s.Findings())
	}
}
