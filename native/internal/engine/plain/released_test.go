package plain

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// releasedDigest holds the result of pinnedDigest in a release.
const releasedDigest = "testdata/%s-initial-digest.json"

func pinnedDigest() uint32 {
	view := func() io.WriterTo { return strings.NewReader(`{"balance":100}`) }
	return New(snapshotFunc{snapshot: view}).InitialDigest()
}

// Otherwise, founders of different releases would report that their equal states differ.
func TestInitialStateHasTheSameDigestAsInEarlierReleases(t *testing.T) {
	testenv.EachRelease(t, "0.5", func(t *testing.T, commit string) {
		released := testenv.ReadJSON[uint32](t, fmt.Sprintf(releasedDigest, commit))
		require.Equal(t, released, pinnedDigest())
	})
}

func TestPinReleaseWritesInitialDigestFixture(t *testing.T) {
	testenv.WriteJSON(t, fmt.Sprintf(releasedDigest, testenv.Pinning(t)), pinnedDigest())
}
