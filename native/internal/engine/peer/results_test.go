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

// discardDigests calls Send for node 2 several times, and returns the size of the notes.
func discardDigests(from *Results, times int) (size int) {
	for range times {
		from.Send(paxos.NodeSet(0).With(2), func(_ paxos.NodeID, note []byte) { size += len(note) })
	}
	return size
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

func TestQuietNodesCompareResultsAlthoughTheFirstNoteWasWasted(t *testing.T) {
	for name, waste := range map[string]func(a, b *Results){
		"lost": func(a, _ *Results) { discardDigests(a, 1) },
		"lost until a late reconnection": func(a, _ *Results) {
			discardDigests(a, 1000)
			a.OnHello(2, 0)
		},
		"ahead of the handshake": func(a, b *Results) {
			b.Executed(1, 7)
			sendDigests(a, b)
			b.OnHello(1, 99)
		},
		"ahead of the receiver": sendDigests,
	} {
		t.Run(name, func(t *testing.T) {
			a, b := newTestResults(1), newTestResults(2)
			a.Executed(1, 7)
			a.Executed(2, 8)
			waste(a, b)
			b.Executed(1, 7)
			b.Executed(2, 9)
			for range 3 {
				sendDigests(a, b)
			}
			require.True(t, b.peerComparisons[1].anyMatched)
			require.EqualValues(t, 2, b.peerComparisons[1].firstMismatchSlot())
		})
	}
}

func TestRepeatedDigestsAreRareAndUndoNoComparison(t *testing.T) {
	a, b := newTestResults(1), newTestResults(2)
	for s := paxos.Slot(1); s <= digestHistorySlots; s++ {
		a.Executed(s, 7)
		b.Executed(s, 7)
	}
	for n := range 50 {
		sendDigests(a, b)
		if n >= checksToTrustHashes {
			require.EqualValues(t, digestHistorySlots, b.peerComparisons[1].comparedUpTo)
		}
	}
	const sendsPerDay = 2 * 24 * 3600
	require.Less(t, discardDigests(a, sendsPerDay), 2<<20)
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
