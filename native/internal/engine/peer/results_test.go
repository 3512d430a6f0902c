package peer

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
)

func newTestResults(node paxos.NodeID) *Results {
	return NewResults(node, slog.New(slog.DiscardHandler))
}

func sendDigests(from, to *Results) {
	from.Send(paxos.NodeSet(0).With(to.selfID), func(_ paxos.NodeID, note []byte) {
		to.OnNote(from.selfID, note)
	})
}

func TestDivergedNodesBothFindTheFirstSlotWhereResultsDiffer(t *testing.T) {
	const wrongFrom, lag = 2*digestHistorySlots + 5, digestHistorySlots / 2
	a, b := newTestResults(1), newTestResults(2)
	for s := paxos.Slot(1); s < wrongFrom+digestHistorySlots; s++ {
		a.Executed(s+lag, uint32(s+lag))
		switch {
		case s >= wrongFrom:
			b.Executed(s, 1)
		case s%3 == 0:
			b.Executed(s, 0) // the machine already held the slot
		default:
			b.Executed(s, uint32(s))
		}
		if a.Due() {
			sendDigests(a, b)
			sendDigests(b, a)
		}
	}
	require.EqualValues(t, wrongFrom, a.peerComparisons[2].firstMismatchSlot())
	require.Equal(t, a.Conditions().Lines(), b.Conditions().Lines())
	a.OnHello(2, 99)
	require.Empty(t, a.Conditions().Lines())
}

func FuzzResultsFindOnlySlotsThatWereExecuted(f *testing.F) {
	f.Add([]byte("\x01\x00\x00\x00\x00\x00\x00\x00\x00\x05\x00\x00\x00\x00\x00\x00\x00abcd"))
	f.Fuzz(func(t *testing.T, note []byte) {
		k := newTestResults(1)
		k.OnNote(2, note)
		k.Executed(5, 1)
		k.OnNote(2, note)
		require.Contains(t, []paxos.Slot{0, 5}, k.peerComparisons[2].ownMismatchSlot)
	})
}
