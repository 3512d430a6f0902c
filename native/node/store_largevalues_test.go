package node

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
)

func TestOnlyLargeValuesReplayAsQuicklyAsASnapshot(t *testing.T) {
	before := kv.Stats{Revision: 1000, Versions: 1000, Bytes: 1 << 20}
	for name, c := range map[string]struct{ revisions, versions, bytes, want int64 }{
		"a large value":                    {1, 1, 100 << 10, 96 << 10},
		"small values":                     {100, 100, 100 << 10, 0},
		"a transaction of small values":    {1, 100, 100 << 10, 0},
		"a compaction":                     {0, -900, -1000, 0},
		"small values during a compaction": {100, -800, 100 << 10, 0},
	} {
		after := kv.Stats{
			Revision: before.Revision + c.revisions,
			Versions: before.Versions + c.versions,
			Bytes:    before.Bytes + c.bytes,
		}
		require.Equal(t, c.want, largeValueBytesBetween(&before, &after), name)
	}
}
