package peer

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
)

func TestLargeRetransmissionWaitsUntilThePeerStopsMakingProgress(t *testing.T) {
	const patience = 500
	var f RepeatFilter
	drops := func(now paxos.Time, slot paxos.Slot, bytes int) bool {
		return f.Drops(now, patience, &paxos.Message{Kind: paxos.Accept, To: 2, Ballot: 1,
			Span:    paxos.Span{Lo: slot, Hi: slot + 1},
			Entries: []paxos.Entry{{Data: make([]byte, bytes)}}})
	}
	acknowledge := func(now paxos.Time, upTo paxos.Slot, status uint64) {
		f.NoteAccepted(now, &paxos.Message{Kind: paxos.Accepted, From: 2, Ballot: 1, Round: status,
			Span: paxos.Span{Lo: 1, Hi: upTo + 1}})
	}
	require.False(t, drops(0, 1, minCostlyRepeatBytes))
	require.False(t, drops(0, 2, minCostlyRepeatBytes))
	require.True(t, drops(100, 1, minCostlyRepeatBytes))
	require.False(t, drops(100, 1, 100), "a small one costs nothing")
	acknowledge(400, 1, 0)
	require.True(t, drops(800, 2, minCostlyRepeatBytes))
	require.False(t, drops(900, 2, minCostlyRepeatBytes))

	acknowledge(1000, 2, 0)
	require.False(t, drops(2000, 3, minCostlyRepeatBytes))
	require.True(t, drops(2100, 3, minCostlyRepeatBytes))
	acknowledge(2100, 2, 1)
	require.False(t, drops(2100, 3, minCostlyRepeatBytes), "the peer has asked for it")
	f.Reset(2)
	require.False(t, drops(2100, 3, minCostlyRepeatBytes))
}
