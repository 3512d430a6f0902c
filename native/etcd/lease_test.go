package etcd

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/core/kv"
)

func TestLeaseResponsesMatchEtcd(t *testing.T) {
	t.Parallel()
	client := serve(t, newReplica(t, nil))
	ctx := t.Context()
	remote := pb.NewLeaseClient(client.ActiveConnection())

	granted, err := remote.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: 5, TTL: 100})
	require.NoError(t, err)
	require.EqualValues(t, 5, granted.ID)
	require.EqualValues(t, 100, granted.TTL)
	require.EqualValues(t, 1, granted.Header.Revision)
	_, err = remote.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: 5, TTL: 100})
	require.Equal(t, rpctypes.ErrLeaseExist, rpctypes.Error(err))
	_, err = client.Grant(ctx, kv.MaxLeaseTTL+1)
	require.Equal(t, rpctypes.ErrLeaseTTLTooLarge, err)
	for _, ttl := range []int64{0, 1, -7} {
		short, err := client.Grant(ctx, ttl)
		require.NoError(t, err)
		require.Positive(t, short.ID)
		require.EqualValues(t, kv.MinLeaseTTL, short.TTL)
		_, err = client.Revoke(ctx, short.ID)
		require.NoError(t, err)
	}

	for _, key := range []string{"b", "a"} {
		_, err = client.Put(ctx, key, "1", clientv3.WithLease(5))
		require.NoError(t, err)
	}
	_, err = client.Put(ctx, "a", "1", clientv3.WithLease(6))
	require.Equal(t, rpctypes.ErrLeaseNotFound, err)
	left, err := client.TimeToLive(ctx, 5, clientv3.WithAttachedKeys())
	require.NoError(t, err)
	require.EqualValues(t, 100, left.GrantedTTL)
	require.LessOrEqual(t, left.TTL, int64(100))
	require.Greater(t, left.TTL, int64(50))
	require.Equal(t, [][]byte{[]byte("a"), []byte("b")}, left.Keys)
	left, err = client.TimeToLive(ctx, 6, clientv3.WithAttachedKeys())
	require.NoError(t, err)
	require.EqualValues(t, -1, left.TTL)
	require.Zero(t, left.GrantedTTL)

	renewed, err := client.KeepAliveOnce(ctx, 5)
	require.NoError(t, err)
	require.EqualValues(t, 100, renewed.TTL)
	_, err = client.KeepAliveOnce(ctx, 6)
	require.Equal(t, rpctypes.ErrLeaseNotFound, err)
	all, err := client.Leases(ctx)
	require.NoError(t, err)
	require.Equal(t, []clientv3.LeaseStatus{{ID: 5}}, all.Leases)

	revoked, err := client.Revoke(ctx, 5)
	require.NoError(t, err)
	require.EqualValues(t, 4, revoked.Header.Revision, "both keys go in one revision")
	_, err = client.Revoke(ctx, 5)
	require.Equal(t, rpctypes.ErrLeaseNotFound, err)
	got, err := client.Get(ctx, "", clientv3.WithPrefix())
	require.NoError(t, err)
	require.Empty(t, got.Kvs)
}

func TestExceedingTheLeaseLimitReturnsADistinctError(t *testing.T) {
	t.Parallel()
	client := serve(t, memoryNodeWith(kv.New(kv.Limits{Leases: 1})))
	_, err := client.Grant(t.Context(), 5)
	require.NoError(t, err)
	_, err = client.Grant(t.Context(), 5)
	require.Equal(t, codes.ResourceExhausted, status.Code(err))
	require.ErrorContains(t, err, "too many leases")
}

// TestKeepAliveStreamAnswersAllRequestsAfterCloseSend sends more requests than one command can
// hold, and immediately closes its side of the stream.
func TestKeepAliveStreamAnswersAllRequestsAfterCloseSend(t *testing.T) {
	t.Parallel()
	node := newReplica(t, nil)
	client := serve(t, node)
	_, err := client.Lease.Grant(t.Context(), 100)
	require.NoError(t, err)
	leases, err := client.Leases(t.Context())
	require.NoError(t, err)
	known := int64(leases.Leases[0].ID)

	stream, err := pb.NewLeaseClient(client.ActiveConnection()).LeaseKeepAlive(t.Context())
	require.NoError(t, err)
	const many = 3*kv.MaxLeaseBatch + 1
	sent := make(chan error, 1)
	go func() {
		for id := range int64(many) {
			if id%2 == 0 {
				id = known
			}
			if err := stream.Send(&pb.LeaseKeepAliveRequest{ID: id}); err != nil {
				sent <- err
				return
			}
		}
		sent <- stream.CloseSend()
	}()
	before := node.Status().Applied
	for id := range int64(many) {
		answer, err := stream.Recv()
		require.NoError(t, err)
		want := &pb.LeaseKeepAliveResponse{Header: answer.Header, ID: id}
		if id%2 == 0 {
			want.ID, want.TTL = known, 100
		}
		require.EqualExportedValues(t, want, answer)
	}
	_, err = stream.Recv()
	require.ErrorIs(t, err, io.EOF)
	require.NoError(t, <-sent)
	require.Less(t, node.Status().Applied-before, uint64(many/8), "many share a command")
}

func TestOpenStreamsEndWhenTheNodeStops(t *testing.T) {
	t.Parallel()
	node := newReplica(t, nil).(nodeAdapter)
	client := serve(t, node)
	lease, err := client.Grant(t.Context(), 100)
	require.NoError(t, err)
	stream, err := pb.NewLeaseClient(client.ActiveConnection()).LeaseKeepAlive(t.Context())
	require.NoError(t, err)
	require.NoError(t, stream.Send(&pb.LeaseKeepAliveRequest{ID: int64(lease.ID)}))
	_, err = stream.Recv()
	require.NoError(t, err)
	health, err := healthpb.NewHealthClient(client.ActiveConnection()).Watch(t.Context(),
		new(healthpb.HealthCheckRequest))
	require.NoError(t, err)
	_, err = health.Recv()
	require.NoError(t, err)
	waiting := waitForLocks(t, client, int64(lease.ID))
	require.NoError(t, node.Close())
	_, err = stream.Recv()
	require.Equal(t, rpctypes.ErrStopped, rpctypes.Error(err))
	for err = nil; err == nil; {
		_, err = health.Recv()
	}
	require.Equal(t, rpctypes.ErrStopped, rpctypes.Error(err))
	for range cap(waiting) {
		require.Equal(t, rpctypes.ErrStopped, rpctypes.Error(<-waiting))
	}
}

// waitForLocks lets the lease held win an election. It then starts calls that block: one that
// observes the election, and others that wait for a lock and an election of the same name. It
// returns a channel with their errors.
func waitForLocks(t *testing.T, client *clientv3.Client, held int64) chan error {
	t.Helper()
	ctx, name := t.Context(), []byte("held")
	locks := v3lockpb.NewLockClient(client.ActiveConnection())
	elections := v3electionpb.NewElectionClient(client.ActiveConnection())
	_, err := elections.Campaign(ctx, &v3electionpb.CampaignRequest{Name: name, Lease: held})
	require.NoError(t, err)
	observed, err := elections.Observe(ctx, &v3electionpb.LeaderRequest{Name: name})
	require.NoError(t, err)
	_, err = observed.Recv()
	require.NoError(t, err)
	ended := make(chan error, 3)
	waits := func(wait func(lease int64) error) {
		lease, err := client.Grant(ctx, 100)
		require.NoError(t, err)
		go func() { ended <- wait(int64(lease.ID)) }()
	}
	waits(func(int64) error {
		_, err := observed.Recv()
		return err
	})
	waits(func(lease int64) error {
		_, err := locks.Lock(ctx, &v3lockpb.LockRequest{Name: name, Lease: lease})
		return err
	})
	waits(func(lease int64) error {
		_, err := elections.Campaign(ctx, &v3electionpb.CampaignRequest{Name: name, Lease: lease})
		return err
	})
	require.Eventually(t, func() bool {
		got, err := client.Get(ctx, "held/", clientv3.WithPrefix(), clientv3.WithCountOnly())
		return err == nil && got.Count == 3
	}, time.Minute, time.Millisecond)
	return ended
}

func TestKeysAreDeletedWithTheirLease(t *testing.T) {
	t.Parallel()
	client := serve(t, newReplica(t, nil))
	requested := time.Now()
	lease, err := client.Grant(t.Context(), 1)
	require.NoError(t, err)
	_, err = client.Put(t.Context(), "a", "1", clientv3.WithLease(lease.ID))
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		got, err := client.Get(t.Context(), "a")
		return err == nil && len(got.Kvs) == 0
	}, time.Minute, 50*time.Millisecond)
	require.Greater(t, time.Since(requested), 2*time.Second)
	left, err := client.TimeToLive(t.Context(), lease.ID)
	require.NoError(t, err)
	require.EqualValues(t, -1, left.TTL)
}
