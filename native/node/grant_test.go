package node

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
)

func TestLeaseIDsDoNotRepeatInNewRestartedOrRestoredClusters(t *testing.T) {
	testenv.Smoke(t)
	t.Parallel()
	c := newCluster(t, 1, nil)
	seen := map[int64]bool{}
	grantOne := func() {
		c.start(1)
		defer c.stop(1)
		id := do(t, c.nodes[1], grant(0, 60)).Leases[0].ID
		require.Positive(t, id)
		require.NotContains(t, seen, id)
		seen[id] = true
	}
	for range 2 {
		require.NoError(t, os.RemoveAll(c.dir(1)))
		grantOne()
		grantOne()
		require.NoError(t, os.RemoveAll(c.dir(1)))
		require.NoError(t, Restore(t.Context(), c.config(1), foreignStore(t)))
		grantOne()
	}
}

func TestLeaseIDCollisionIsRetriedOnlyForGeneratedIDs(t *testing.T) {
	testenv.Smoke(t)
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.start(1)
	n := c.nodes[1]
	require.EqualValues(t, 7, do(t, n, grant(7, 60)).Leases[0].ID)
	taken := kv.Request{Op: kv.OpLeaseGrant, Lease: kv.Lease{ID: 7, TTL: 60}}
	require.Equal(t, kv.LeaseExists, doRequest(t, n, taken).Code)

	ids := []uint64{7, 0, 9}
	request := decodeGrantWithoutID(grant(0, 30))
	answer, err := n.grantWithRandomID(t.Context(), request, func() (bits uint64) {
		bits, ids = ids[0]<<1, ids[1:]
		return bits
	})
	require.NoError(t, err)
	granted := decodeOK(t, answer).Leases[0]
	require.EqualValues(t, 9, granted.ID)
	require.EqualValues(t, 30, granted.TTL)
	require.EqualValues(t, 2, n.Stats().Leases)
	require.False(t, n.Start(grant(0, 60), &testWaiter{}), "the store would choose the id")
}
