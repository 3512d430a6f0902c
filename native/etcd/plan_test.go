package etcd

import (
	"fmt"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/synodlab/synod/core/paxos"
)

func TestUnstartedMembersAreAddedUpdatedAndRemovedAsInEtcd(t *testing.T) {
	t.Parallel()
	client, ctx := servePairs(t, 1, 1), t.Context()
	b, c, d := []string{"http://b.test:1"}, []string{"http://c.test:1"}, []string{"http://d.test:1"}
	voter, err := client.MemberAdd(ctx, b)
	require.NoError(t, err)
	require.Equal(t, `ID:2 peerURLs:"http://b.test:1"`, stableText(voter.Member))
	require.EqualExportedValues(t, voter.Member, voter.Members[1])
	_, err = client.MemberAddAsLearner(ctx, c)
	require.NoError(t, err)
	put, err := client.Put(ctx, "a", "1")
	require.NoError(t, err, "no quorum waits for them")
	require.EqualValues(t, 3, put.Header.Revision)

	errOf := func(_ any, err error) error { return err }
	for i, got := range [][2]error{
		{rpctypes.ErrPeerURLExist, errOf(client.MemberAdd(ctx, b))},
		{rpctypes.ErrPeerURLExist, errOf(client.MemberAdd(ctx, voter.Members[0].PeerURLs))},
		{rpctypes.ErrPeerURLExist, errOf(client.MemberUpdate(ctx, 2, c))},
		{rpctypes.ErrMemberBadURLs, errOf(client.MemberAdd(ctx, []string{"unix://b.test:1"}))},
		{rpctypes.ErrMemberBadURLs, errOf(client.MemberAdd(ctx, []string{"http://b.test:99999"}))},
		{rpctypes.ErrMemberNotFound, errOf(client.MemberUpdate(ctx, 4, d))},
		{rpctypes.ErrMemberNotFound, errOf(client.MemberUpdate(ctx, 257, d))},
		{rpctypes.ErrMemberNotLearner, errOf(client.MemberPromote(ctx, 1))},
		{rpctypes.ErrMemberNotLearner, errOf(client.MemberPromote(ctx, 2))},
		{rpctypes.ErrMemberLearnerNotReady, errOf(client.MemberPromote(ctx, 3))},
		{nil, errOf(client.MemberUpdate(ctx, 3, d))},
		{nil, errOf(client.MemberRemove(ctx, 2))},
		{rpctypes.ErrMemberNotFound, errOf(client.MemberRemove(ctx, 2))},
		{nil, errOf(client.MemberUpdate(ctx, 1, b))},
	} {
		require.Equal(t, got[0], got[1], "step %d", i)
	}
	list, err := client.MemberList(ctx)
	require.NoError(t, err)
	require.Len(t, list.Members, 2)
	require.Equal(t, b, list.Members[0].PeerURLs)
	require.Equal(t, `ID:3 peerURLs:"http://d.test:1" isLearner:true`, stableText(list.Members[1]))
}

func TestConcurrentlyAddedMembersGetDistinctIDs(t *testing.T) {
	t.Parallel()
	client := servePairs(t, 1, 1)
	var callers sync.WaitGroup
	for i := range paxos.MaxNodes - 2 {
		callers.Go(func() {
			_, err := client.MemberAdd(t.Context(), []string{fmt.Sprintf("http://n%d.test:1", i)})
			assert.NoError(t, err)
		})
	}
	callers.Wait()
	_, err := client.MemberAdd(t.Context(), []string{"http://last.test:1"})
	require.ErrorContains(t, err, "15 nodes at most")
}
