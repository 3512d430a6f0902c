package peer

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
)

// releasedNotes holds the result of pinnedNotes in a release.
const releasedNotes = "testdata/%s-digests.json"

// pinnedNotes returns node 1's notes about its initial state and about the result of slot 5.
func pinnedNotes() (notes [][]byte) {
	k := newTestResults(1)
	k.InitialDigest = 0x81020304
	k.Executed(5, 0x05060708)
	k.Send(paxos.NodeSet(0).With(2), func(_ paxos.NodeID, note []byte) {
		notes = append(notes, note)
	})
	return notes
}

func TestDigestsOfEarlierReleasesAreSentAndComparedInTheSameWay(t *testing.T) {
	testenv.EachRelease(t, "0.5", func(t *testing.T, commit string) {
		notes := testenv.ReadJSON[[][]byte](t, fmt.Sprintf(releasedNotes, commit))
		require.Subset(t, pinnedNotes(), notes)
		for difference, troubles := range map[uint32]int{0: 0, 1: 2} {
			k := newTestResults(2)
			k.InitialDigest = 0x81020304 + difference
			k.Executed(5, 0x05060708+difference)
			for _, note := range notes {
				k.OnNote(1, note)
			}
			require.Len(t, k.Conditions().Lines(), troubles)
		}
	})
}

func TestPinReleaseWritesDigestNoteFixtures(t *testing.T) {
	testenv.WriteJSON(t, fmt.Sprintf(releasedNotes, testenv.Pinning(t)), pinnedNotes())
}
