package etcd

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc/status"
)

// transcript records responses, without the fields that differ between clusters.
type transcript struct{ strings.Builder }

var clusterSpecificFields = regexp.MustCompile(`(cluster_id|member_id|raft_term):\d+ ?`)

// stableText returns the text of a message as etcd 3.6 writes it. With 3.7, the brackets differ, and
// the spaces vary between builds.
func stableText(m fmt.Stringer) string {
	text := strings.NewReplacer("{", "<", "}", " >").Replace(m.String())
	return strings.Join(strings.Fields(text), " ")
}

func (s *transcript) record(what string, answer fmt.Stringer, err error) {
	if err != nil {
		e := status.Convert(err)
		fmt.Fprintf(s, "%s: %v: %s\n", what, e.Code(), e.Message())
		return
	}
	text := clusterSpecificFields.ReplaceAllString(stableText(answer), "")
	fmt.Fprintf(s, "%s: %s\n", what, strings.TrimSpace(text))
}

// lockTranscript uses the Lock and Election services, and returns every answer.
func lockTranscript(t *testing.T, client *clientv3.Client) string {
	ctx := t.Context()
	all := new(transcript)
	_, err := client.Put(ctx, "first", "1") // establish the connection
	require.NoError(t, err)
	leases := pb.NewLeaseClient(client.ActiveConnection())
	for id := int64(1); id <= 3; id++ {
		_, err := leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: 100})
		require.NoError(t, err)
	}
	// queued waits until count callers hold or wait for the named lock.
	queued := func(name string, count int64) {
		require.Eventually(t, func() bool {
			got, err := client.Get(ctx, name+"/", clientv3.WithPrefix(), clientv3.WithCountOnly())
			return err == nil && got.Count == count
		}, time.Minute, time.Millisecond)
	}

	locks := v3lockpb.NewLockClient(client.ActiveConnection())
	lock := func(what string, lease int64) {
		got, err := locks.Lock(ctx, &v3lockpb.LockRequest{Name: []byte("lock"), Lease: lease})
		all.record(what, got, err)
	}
	// later runs a blocking function in the background, and returns a function that waits for it.
	later := func(do func()) func() {
		done := make(chan struct{})
		go func() {
			defer close(done)
			do()
		}()
		return func() { <-done }
	}
	unlock := func(what, key string) {
		got, err := locks.Unlock(ctx, &v3lockpb.UnlockRequest{Key: []byte(key)})
		all.record(what, got, err)
	}
	lock("lock with lease 1", 1)
	lock("lock again", 1)
	lock("lock with no such lease", 99)
	var next *v3lockpb.LockResponse
	locked := later(func() {
		next, err = locks.Lock(ctx, &v3lockpb.LockRequest{Name: []byte("lock"), Lease: 2})
	})
	queued("lock", 2)
	unlock("unlock", "lock/1")
	locked()
	all.record("lock with lease 2", next, err)
	unlock("unlock what is not locked", "lock/1")
	_, err = client.Revoke(ctx, 2)
	require.NoError(t, err)
	lock("lock after the lease of the holder ended", 3)

	elections := v3electionpb.NewElectionClient(client.ActiveConnection())
	name := []byte("election")
	campaign := func(lease int64, value string) (*v3electionpb.CampaignResponse, error) {
		return elections.Campaign(ctx, &v3electionpb.CampaignRequest{Name: name, Lease: lease,
			Value: []byte(value)})
	}
	leader := func(what string) {
		got, err := elections.Leader(ctx, &v3electionpb.LeaderRequest{Name: name})
		all.record(what, got, err)
	}
	leader("nobody leads")
	first, err := campaign(1, "a")
	all.record("campaign with lease 1", first, err)
	leader("who leads")
	watching, err := elections.Observe(ctx, &v3electionpb.LeaderRequest{Name: name})
	require.NoError(t, err)
	observe := func(what string) {
		got, err := watching.Recv()
		all.record(what, got, err)
	}
	observe("observe")
	var second *v3electionpb.CampaignResponse
	elected := later(func() { second, err = campaign(3, "b") })
	queued("election", 2)
	proclaim := func(what string, k *v3electionpb.LeaderKey) {
		got, err := elections.Proclaim(ctx, &v3electionpb.ProclaimRequest{Leader: k,
			Value: []byte("c")})
		all.record(what, got, err)
	}
	resign := func(what string, k *v3electionpb.LeaderKey) {
		got, err := elections.Resign(ctx, &v3electionpb.ResignRequest{Leader: k})
		all.record(what, got, err)
	}
	proclaim("proclaim", first.GetLeader())
	observe("observe that")
	resign("resign", first.GetLeader())
	elected()
	all.record("campaign with lease 3", second, err)
	observe("observe the next")
	proclaim("proclaim what another leads", first.GetLeader())
	proclaim("proclaim without a leader", nil)
	resign("resign without a leader", nil)
	resign("resign", second.GetLeader())
	leader("nobody leads")
	return all.String()
}

func TestLockAndElectionResponsesMatchEtcd(t *testing.T) {
	t.Parallel()
	requireEtcdTranscript(t, "testdata/lock.txt", newReplica(t, nil), lockTranscript)
}

func TestWaiterThatLostItsKeyWinsNeitherLockNorElection(t *testing.T) {
	t.Parallel()
	client, ctx := serve(t, newReplica(t, nil)), t.Context()
	conn := client.ActiveConnection()
	grant := func(id clientv3.LeaseID) {
		_, err := pb.NewLeaseClient(conn).LeaseGrant(ctx,
			&pb.LeaseGrantRequest{ID: int64(id), TTL: 600})
		require.NoError(t, err)
	}
	revoke := func(id clientv3.LeaseID) {
		_, err := client.Revoke(ctx, id)
		require.NoError(t, err)
	}
	enqueue := func(id clientv3.LeaseID) {
		grant(id)
		_, err := client.Put(ctx, fmt.Sprintf("q/%x", id), "", clientv3.WithLease(id))
		require.NoError(t, err)
	}
	lock := func() error {
		_, err := v3lockpb.NewLockClient(conn).Lock(ctx,
			&v3lockpb.LockRequest{Name: []byte("q"), Lease: 2})
		return err
	}
	campaign := func() error {
		_, err := v3electionpb.NewElectionClient(conn).Campaign(ctx,
			&v3electionpb.CampaignRequest{Name: []byte("q"), Lease: 2})
		return err
	}
	for _, c := range []struct {
		name  string
		wait  func() error
		later []clientv3.LeaseID // leases that join the queue after the waiter's lease (2) ends
	}{
		{"campaign alone", campaign, nil},
		{"campaign with a successor", campaign, []clientv3.LeaseID{3}},
		{"campaign whose key is created again", campaign, []clientv3.LeaseID{2}},
		{"lock alone", lock, nil},
		{"lock whose key is created again behind another", lock, []clientv3.LeaseID{3, 2}},
	} {
		enqueue(1)
		grant(2)
		ended := make(chan error, 1)
		go func() { ended <- c.wait() }()
		require.Eventually(t, func() bool {
			got, err := client.Get(ctx, "q/2")
			return err == nil && got.Count == 1
		}, time.Minute, time.Millisecond)
		revoke(2)
		for _, id := range c.later {
			enqueue(id)
		}
		revoke(1)
		assert.ErrorContains(t, <-ended, concurrency.ErrSessionExpired.Error(), c.name)
		for _, id := range c.later {
			revoke(id)
		}
	}
}

func TestElectionObserverStopsWhenItLosesPermission(t *testing.T) {
	t.Parallel()
	u := newAuthFixture(t)
	root := u.loginAs("root")
	u.ok(u.Put(root, "ann/1", "public"))
	observed, err := v3electionpb.NewElectionClient(u.ActiveConnection()).Observe(u.loginAs("ann"),
		&v3electionpb.LeaderRequest{Name: []byte("ann")})
	require.NoError(t, err)
	u.ok(observed.Recv())
	u.ok(u.UserRevokeRole(root, "ann", "ann"))
	u.ok(u.Put(root, "ann/1", "secret"))
	_, err = observed.Recv()
	require.ErrorIs(t, err, rpctypes.ErrGRPCPermissionDenied)
}
