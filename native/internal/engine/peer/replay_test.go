package peer

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/storage"
)

// replayDiffers replays three slots, of which the second has no result.
func replayDiffers(saved savedResults, lastResult uint32) bool {
	r, results := Replay{saved: saved}, NewResults(1, slog.Default())
	for i, digest := range []uint32{7, 0, lastResult} {
		results.Executed(paxos.Slot(i+2), digest)
		r.compare(paxos.Slot(i+2), 99, results)
	}
	return r.differs.Load()
}

func TestStoredResultsFileKeepsItsMeaning(t *testing.T) {
	b := testenv.ReadFile(t, "testdata/RESULTS-1")
	saved, err := storage.DecodeFacts[savedResults]([16]byte{1}, b)
	require.NoError(t, err)
	require.Equal(t, b, storage.EncodeFacts([16]byte{1}, saved))
	require.False(t, replayDiffers(saved, 9))
	require.True(t, replayDiffers(saved, 10))
}

func FuzzResultsOfSlotsThatWereNotReplayedAreIgnored(f *testing.F) {
	f.Add(uint64(1), uint64(4))
	f.Fuzz(func(t *testing.T, first, last uint64) {
		saved := savedResults{First: paxos.Slot(first), Slot: paxos.Slot(last), Hash: 99, Digest: 1}
		require.Equal(t, 2 <= first && first <= last && last <= 4, replayDiffers(saved, 9))
	})
}
