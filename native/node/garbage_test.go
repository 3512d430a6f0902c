package node

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGarbageIsCollectedOnceAfterALargeCompaction(t *testing.T) {
	var g compactedGarbage
	for i, step := range []struct {
		mib           int64
		sweeping, due bool
	}{
		{mib: 30}, {mib: 1}, // too few bytes
		{mib: 1100}, {mib: 1050}, // too small a share
		{mib: 1010, sweeping: true}, {mib: 1000, due: true}, {mib: 1000},
	} {
		require.Equal(t, step.due, g.collectionDue(step.mib<<20, step.sweeping), "step %d", i)
	}
}
