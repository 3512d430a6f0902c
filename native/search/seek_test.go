package search_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/explore"
	"github.com/synodlab/synod/core/explore/models"
	"github.com/synodlab/synod/native/search"
)

// The violation bits of decisionModel.
const (
	chosenBit   = 1 << iota // something is chosen
	conflictBit             // a second value is chosen too
	unreachableBit
)

// decisionModel is a Paxos model that reports a chosen value as a violation.
type decisionModel struct{ *models.Paxos }

func (d decisionModel) Judge(state []uint64) (violation uint32) {
	if d.Decided(state) {
		violation |= chosenBit
	}
	if d.Paxos.Judge(state) != 0 {
		violation |= conflictBit
	}
	return violation
}

func (d decisionModel) Fork() explore.Reader {
	clone := *d.Paxos
	clone.Start(func([]uint64) {}) // allocate the clone's own scratch space
	return explore.Whole(decisionModel{&clone})
}

func TestSearchFindsTheShortestPathToEachViolation(t *testing.T) {
	nearest := map[uint32]int{}
	for _, one := range []uint32{chosenBit, conflictBit} {
		s := explore.New(decisionModel{paxosModel(2, models.AcceptAny)}, explore.Limits{})
		s.Seek(one)
		for !s.Run(1 << 20) {
		}
		require.Len(t, s.Findings(), 1)
		require.Equal(t, s.Result(), s.Findings()[0].Then, "the search ends there")
		nearest[one] = len(s.Path(s.Result().At))
	}
	for _, workers := range []int{1, 2, 3, 5} {
		s := explore.New(decisionModel{paxosModel(2, models.AcceptAny)}, explore.Limits{})
		s.Seek(chosenBit | conflictBit)
		require.NoError(t, search.Run(context.Background(), s, workers, nil))
		require.Len(t, s.Findings(), 2)
		for _, f := range s.Findings() {
			require.Len(t, s.Path(f.At), nearest[f.Violation])
			require.Equal(t, f.At+1, f.Then.Distinct)
		}
		require.Equal(t, s.Result().Generated, s.Findings()[1].Then.Generated)
		require.Equal(t, s.Findings()[0].At, s.Result().At)
	}
}

func TestSearchExploresAllStatesIfAViolationIsUnreachable(t *testing.T) {
	whole := explore.New(paxosModel(2, models.Sound), explore.Limits{})
	require.NoError(t, search.Run(context.Background(), whole, 2, nil))
	s := explore.New(decisionModel{paxosModel(2, models.Sound)}, explore.Limits{})
	s.Seek(chosenBit | conflictBit | unreachableBit)
	require.NoError(t, search.Run(context.Background(), s, 2, nil))
	require.Len(t, s.Findings(), 1)
	require.Equal(t, whole.Result().Distinct, s.Result().Distinct)
	require.Equal(t, whole.Result().Generated, s.Result().Generated)
	require.Zero(t, s.Result().Frontier)
}
