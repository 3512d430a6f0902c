package storesim

import (
	"testing"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/sim/calltest"
)

// The sample uses a single node, because a peer would make up for most losses.
func TestSampleOfFailedFileCallsLosesNothing(t *testing.T) {
	calltest.Run(t, newIdleService, "^single-snapshots/(start-killed|repair-running|snapshot)",
		calltest.Sample)
}

func TestEveryFailedFileCallLosesNothing(t *testing.T) {
	testenv.Soak(t)
	calltest.Run(t, newIdleService, "", calltest.All)
}
