package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestEveryLibraryCommitsCommandsOnAllThreeNodes(t *testing.T) {
	for _, l := range libraries {
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			c, err := startCluster(t.Context(), l, t.TempDir())
			require.NoError(t, err)
			defer func() { require.NoError(t, c.stop()) }()
			before := c.acknowledged

			const outstanding = 8
			_, err = measure(t.Context(), c, outstanding, 100*time.Millisecond, &profiler{})
			require.NoError(t, err)
			require.Greater(t, c.acknowledged, before+outstanding)
			for i := range c.machines {
				require.GreaterOrEqual(t, c.machines[i].current().applied, c.acknowledged)
			}
		})
	}
}
