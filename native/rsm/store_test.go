package rsm_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/rsm"
)

func TestRSMAndKVStoreNodesRejectEachOthersDataDirectories(t *testing.T) {
	t.Parallel()
	store := node.Config{Dir: t.TempDir(), Cluster: "synod", Node: 1, SegmentBytes: 8 << 20,
		Peers: map[paxos.NodeID]string{1: "127.0.0.1:1"}}
	n, err := node.Open(store)
	require.NoError(t, err)
	require.NoError(t, n.Close())
	_, err = rsm.Open(rsm.Config{Dir: store.Dir}, new(counter))
	require.ErrorContains(t, err, "another kind of state machine")

	store.Dir = t.TempDir()
	g, err := rsm.Open(rsm.Config{Dir: store.Dir}, new(counter))
	require.NoError(t, err)
	require.NoError(t, g.Close())
	_, err = node.Open(store)
	require.ErrorContains(t, err, "another kind of state machine")
}
