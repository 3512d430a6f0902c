package etcd

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/virtualtime"
)

func TestSilentStreamsShareTheirChecksOfTheNode(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		conn, node := c.otherClient(), c.nodes[0]
		ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(t.Context()))
		defer cancel()
		checksInAMinute := func() int64 {
			time.Sleep(time.Second)
			node.statusCalls.Store(0)
			time.Sleep(time.Minute)
			return node.statusCalls.Load()
		}
		var renewals []pb.Lease_LeaseKeepAliveClient
		for range 100 {
			stream, err := pb.NewLeaseClient(conn).LeaseKeepAlive(ctx)
			require.NoError(t, err)
			renewals = append(renewals, stream)
			_, err = healthpb.NewHealthClient(conn).Watch(ctx, &healthpb.HealthCheckRequest{})
			require.NoError(t, err)
		}
		require.InDelta(t, 240, checksInAMinute(), 2, "two conditions, twice a second each")

		node.setTrouble(troubleNoLeader)
		lostAt := time.Now()
		for _, stream := range renewals {
			_, err := stream.Recv()
			require.ErrorIs(t, err, rpctypes.ErrGRPCNoLeader)
			require.WithinRange(t, time.Now(), lostAt.Add(maxLeaderlessTime),
				lostAt.Add(maxLeaderlessTime+leaderCheckInterval))
		}
		require.Zero(t, checksInAMinute(), "no stream is left")
	}, RedirectClients(false))
}

func TestHealthyNodeIsCheckedOnceASecond(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		c.nodes[0].statusCalls.Store(0)
		time.Sleep(time.Minute)
		require.InDelta(t, 60, c.nodes[0].statusCalls.Load(), 1)
	})
}

// countingLessor counts its renewal commands. The last two digits of a lease's ID are its TTL.
type countingLessor struct {
	*memoryNode
	commands atomic.Int64
	failing  atomic.Bool
}

// renewalTime is how long a command of countingLessor takes.
const renewalTime = time.Millisecond

func (l *countingLessor) KeepAlive(_ context.Context, ids []int64) (all []kv.Lease, _ error) {
	l.commands.Add(1)
	time.Sleep(renewalTime)
	if l.failing.Load() {
		return nil, ErrNoLeader
	}
	for _, id := range ids {
		all = append(all, kv.Lease{ID: id, TTL: id % 100})
	}
	return all, nil
}

// A renewer is both ends of a stream of renewals.
type renewer struct {
	pb.Lease_LeaseKeepAliveServer
	t         *testing.T
	ctx       context.Context
	cancel    func()
	requests  chan int64
	responses chan *pb.LeaseKeepAliveResponse
	ended     chan error
}

func (r *renewer) Context() context.Context { return r.ctx }

func (r *renewer) Recv() (*pb.LeaseKeepAliveRequest, error) {
	select {
	case id, open := <-r.requests:
		if !open {
			return nil, io.EOF
		}
		return &pb.LeaseKeepAliveRequest{ID: id}, nil
	case <-r.ctx.Done():
		return nil, r.ctx.Err()
	}
}

func (r *renewer) Send(response *pb.LeaseKeepAliveResponse) error {
	r.responses <- response
	return nil
}

// renew sends requests in a burst, checks the responses, and returns how long that took.
func (r *renewer) renew(ids ...int64) time.Duration {
	began := time.Now()
	for _, id := range ids {
		r.requests <- id
		time.Sleep(time.Microsecond)
	}
	for _, id := range ids {
		response := <-r.responses
		assert.Equal(r.t, id, response.ID)
		assert.Equal(r.t, id%100, response.TTL)
	}
	return time.Since(began)
}

func withRenewers(t *testing.T, test func(t *testing.T, l *countingLessor, open func() *renewer)) {
	virtualtime.Test(t, func(t *testing.T) {
		l := &countingLessor{memoryNode: newMemoryNode()}
		e := newServiceBase(l, Logins{})
		server := &leaseServer{e, &renewalBatcher{node: e.node}}
		test(t, l, func() *renewer {
			r := &renewer{t: t, requests: make(chan int64), ended: make(chan error, 1),
				responses: make(chan *pb.LeaseKeepAliveResponse, 4*kv.MaxLeaseBatch)}
			r.ctx, r.cancel = context.WithCancel(t.Context())
			go func() { r.ended <- server.LeaseKeepAlive(r) }()
			return r
		})
	})
}

func TestPeriodicRenewalsShareFourCommandsASecond(t *testing.T) {
	for _, leasesEach := range []int{1, 3} {
		withRenewers(t, func(t *testing.T, l *countingLessor, open func() *renewer) {
			const sessions, rounds, period = 100, 4, 4 * time.Second
			time.Sleep(3 * time.Millisecond) // so that no burst is split between two batches
			var all sync.WaitGroup
			for i := range int64(sessions) {
				ids := []int64{100*i + 10, 100*i + 20, 100*i + 60}[:leasesEach]
				r, tick := open(), time.Tick(period)
				all.Go(func() {
					r.renew(ids...)
					for range rounds {
						<-tick
						assert.LessOrEqual(t, r.renew(ids...), maxRenewalWait+renewalTime)
					}
				})
				time.Sleep(period / sessions)
			}
			l.commands.Store(0)
			all.Wait()
			require.LessOrEqual(t, l.commands.Load(), int64(rounds*period/maxRenewalWait))
		})
	}
}

func TestRenewalsShareCommandsWhileTheMarginRemains(t *testing.T) {
	for ttl := int64(3); ttl <= 12; ttl++ {
		withRenewers(t, func(t *testing.T, l *countingLessor, open func() *renewer) {
			const sessions, rounds = 100, 4
			life := time.Duration(ttl) * time.Second
			period := life - max(life/4, 1250*time.Millisecond) - 10*time.Millisecond
			var all sync.WaitGroup
			for i := range int64(sessions) {
				r, tick := open(), time.Tick(period)
				all.Go(func() {
					r.renew(100*i + ttl)
					for range rounds {
						<-tick
						assert.LessOrEqual(t, r.renew(100*i+ttl), maxRenewalWait+renewalTime)
					}
				})
				time.Sleep(period / sessions)
			}
			l.commands.Store(0)
			all.Wait()
			require.LessOrEqual(t, l.commands.Load(), int64(rounds*period/maxRenewalWait)+2, ttl)
		})
	}
}

func TestUrgentRenewalsDoNotWait(t *testing.T) {
	for name, c := range map[string]struct {
		first int64
		pause time.Duration
		then  []int64
	}{
		"another lease":                     {60, time.Second, []int64{160}},
		"a short TTL":                       {2, 750 * time.Millisecond, []int64{2}},
		"little of a short TTL left":        {4, 2750 * time.Millisecond, []int64{4}},
		"an expired lease":                  {100, time.Second, []int64{100}},
		"few seconds left":                  {10, 7500 * time.Millisecond, []int64{10}},
		"a small part of the TTL left":      {60, 50 * time.Second, []int64{60}},
		"a loop":                            {60, 0, []int64{60}},
		"a short TTL behind a periodic one": {60, time.Second, []int64{60, 2}},
	} {
		withRenewers(t, func(t *testing.T, _ *countingLessor, open func() *renewer) {
			r := open()
			require.Equal(t, renewalTime, r.renew(c.first), "the first renewal")
			time.Sleep(c.pause)
			require.Less(t, r.renew(c.then...), 2*renewalTime, name)
		})
	}
}

func TestClientThatRenewsLeasesInTurnDoesNotWait(t *testing.T) {
	for leases, gap := range map[int64]time.Duration{
		2: 0, 5: 300 * time.Millisecond, manyLeases: time.Second, 500: 0,
	} {
		withRenewers(t, func(t *testing.T, _ *countingLessor, open func() *renewer) {
			r := open()
			for range 3 {
				for i := range leases {
					require.Equal(t, renewalTime, r.renew(100*i+60), "%d leases", leases)
					time.Sleep(gap)
				}
				time.Sleep(5 * time.Second)
			}
		})
	}
}

func TestRenewalsBeyondAFullBatchAreAnsweredInOrder(t *testing.T) {
	withRenewers(t, func(_ *testing.T, _ *countingLessor, open func() *renewer) {
		r := open()
		r.renew(60, 70, 80)
		time.Sleep(time.Second)
		var ids []int64
		for range kv.MaxLeaseBatch {
			ids = append(ids, 60, 70, 80)
		}
		r.renew(ids...)
	})
}

func TestWaitingRenewalGetsTheResultOfItsBatch(t *testing.T) {
	withRenewers(t, func(t *testing.T, l *countingLessor, open func() *renewer) {
		leaves, finishes, stays := open(), open(), open()
		all := []*renewer{leaves, finishes, stays}
		for _, r := range all {
			r.renew(60)
		}
		time.Sleep(time.Second)
		for _, r := range all {
			r.requests <- 60
			synctest.Wait()
		}
		leaves.cancel()
		require.ErrorIs(t, <-leaves.ended, context.Canceled)
		close(finishes.requests)
		require.NoError(t, <-finishes.ended)
		require.EqualValues(t, 60, (<-finishes.responses).TTL)
		require.EqualValues(t, 60, (<-stays.responses).TTL)

		time.Sleep(time.Second)
		l.failing.Store(true)
		stays.requests <- 60
		require.Equal(t, nodeErrorToGRPC(ErrNoLeader), <-stays.ended)
		require.Empty(t, stays.responses, "a failure must not look like an expired lease")
	})
}
