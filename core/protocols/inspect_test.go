package protocols

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

func TestMessageWithoutEntriesIsInspectedWithoutAllocating(t *testing.T) {
	accepted := paxos.Message{Kind: paxos.Accepted, Span: paxos.Span{Lo: 1, Hi: 4}}
	m := &sim.Message{Kind: msgReplicaAccepted, Body: paxos.AppendMessage(nil, &accepted)}

	batch, hasMore := entriesInMessage(m)
	require.True(t, hasMore)
	require.EqualValues(t, 3, batch.LastSlot)
	require.Zero(t, testing.AllocsPerRun(10, func() { entriesInMessage(m) }))
}
