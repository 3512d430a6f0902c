package node

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// Nodes of all versions compare this digest. If it changed for the same limits, old and new nodes
// would refuse each other.
func TestHashOfConfiguredLimitsIsStableAcrossReleases(t *testing.T) {
	c := base.Config{Limits: DefaultLimits(), Codec: storeCodec{}}
	require.Equal(t, uint64(0x6672c58b7dce0ec9), c.Digest())
	c.Limits = testLimits()
	require.Equal(t, uint64(0x1f471de9686d006c), c.Digest())
}

func TestEngineAndStoreAgreeOnLimitsAndFeatureLevels(t *testing.T) {
	require.Equal(t, kv.MaxCommandBytes, DefaultLimits().EntryBytes)
	require.Equal(t, kv.MaxMemoBytes, base.MaxMemoBytes)
	require.GreaterOrEqual(t, storeFormatDescriptor.BaseLevel,
		kv.LevelNeeded(storeCodec{}.MemoCommand(nil, nil)))
}
