package request

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
)

func TestTableOfCommandsInFlightAgreesWithAMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	table := new(inFlightTable)
	model := map[uint64]*Proposal{}
	remove := func(seq uint64) {
		table.remove(seq)
		delete(model, seq)
	}

	for seq := uint64(1); seq < 3*base.PendingCommands; seq++ {
		remove(seq - base.PendingCommands) // admission waits for this answer
		model[seq] = new(Proposal)
		model[seq].id = frame.ID{Client: 7, Seq: seq}
		table.add(model[seq])
		remove(random.Uint64N(seq + 1))

		asked := random.Uint64N(2 * seq)
		require.Same(t, model[asked], table.get(asked))
		require.Equal(t, len(model), table.count)
		if seq%1000 == 0 {
			require.Equal(t, slices.SortedFunc(maps.Values(model), bySeq), slices.SortedFunc(table.all(), bySeq))
		}
	}
}
