package serve

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/node"
)

func TestCompactionRetentionIsADurationOrARevisionCount(t *testing.T) {
	for _, c := range []struct {
		mode, retention string
		want            node.Config
	}{
		{"periodic", "0", node.Config{}},
		{"periodic", "72", node.Config{KeepFor: 72 * time.Hour}},
		{"periodic", "10m", node.Config{KeepFor: 10 * time.Minute}},
		{"revision", "1000", node.Config{KeepRevisions: 1000}},
		{"revision", "0", node.Config{}},
	} {
		f := storeLimitFlags{compactionMode: c.mode, historyRetention: c.retention}
		var got node.Config
		require.NoError(t, f.applyToNodeConfig(&got))
		require.Equal(t, c.want.KeepFor, got.KeepFor)
		require.Equal(t, c.want.KeepRevisions, got.KeepRevisions)
	}
}

func TestMaxWriteWorkOfZeroLiftsTheLimit(t *testing.T) {
	f := storeLimitFlags{compactionMode: "periodic", historyRetention: "0"}
	var got node.Config
	require.NoError(t, f.applyToNodeConfig(&got))
	require.Negative(t, got.MaxWriteWork)
	f.maxWriteWork = time.Minute
	require.NoError(t, f.applyToNodeConfig(&got))
	require.Equal(t, time.Minute, got.MaxWriteWork)
	f.maxWriteWork = -1
	require.ErrorContains(t, f.applyToNodeConfig(&got), "--max-write-work")
}
