package etcd

import (
	"context"
	"fmt"
	"net"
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
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	_ "google.golang.org/grpc/health" // it enables health checks in clients
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/internal/rpc"
)

const (
	roundRobin        = `{"loadBalancingPolicy":"round_robin"}`
	healthyRoundRobin = `{"loadBalancingPolicy":"round_robin","healthCheckConfig":{"serviceName":""}}`
)

// plainClient returns a gRPC connection that uses the first nodes in turn.
func (c *troubledCluster) plainClient(nodes int) *grpc.ClientConn {
	return c.plainClientWith(nodes, roundRobin)
}

func (c *troubledCluster) plainClientWith(nodes int, serviceConfig string,
	options ...grpc.DialOption) *grpc.ClientConn {
	var state resolver.State
	for i := range nodes {
		state.Addresses = append(state.Addresses, resolver.Address{Addr: fmt.Sprint("n:", i)})
	}
	addresses := manual.NewBuilderWithScheme("nodes")
	addresses.InitialState(state)
	defaults := []grpc.DialOption{c.dialer(), grpc.WithResolvers(addresses),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultServiceConfig(serviceConfig)}
	conn, err := grpc.NewClient("nodes:///all", append(defaults, options...)...)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = conn.Close() })
	conn.Connect()
	synctest.Wait()
	return conn
}

// untilUnavailable is how long a restarted troubledNode takes to become unavailable.
const untilUnavailable = time.Second + unavailableAfter + 2*monitorTick

// countFailures starts three calls at once every 40 ms, for some time. A timeout of 0 means none.
func countFailures(during, timeout time.Duration, call func(context.Context) error) int64 {
	var failed atomic.Int64
	var calls sync.WaitGroup
	for began := time.Now(); time.Since(began) < during; time.Sleep(40 * time.Millisecond) {
		for range 3 {
			calls.Go(func() {
				ctx, cancel := context.WithCancel(context.Background())
				defer cancel()
				if timeout > 0 {
					ctx, cancel = context.WithTimeout(ctx, timeout)
					defer cancel()
				}
				if call(ctx) != nil {
					failed.Add(1)
				}
			})
		}
	}
	calls.Wait()
	return failed.Load()
}

func putOn(conn *grpc.ClientConn, valueBytes int) func(context.Context) error {
	request := &pb.PutRequest{Key: []byte("k"), Value: make([]byte, valueBytes)}
	return func(ctx context.Context) error {
		_, err := pb.NewKVClient(conn).Put(ctx, request)
		return err
	}
}

// watchOn returns a call that watches another key each time.
func watchOn(conn *grpc.ClientConn) func(context.Context) error {
	var keys atomic.Int64
	return func(ctx context.Context) error {
		stream, err := pb.NewWatchClient(conn).Watch(ctx)
		if err != nil {
			return err
		}
		request := watchFrom(0)
		request.GetCreateRequest().Key = fmt.Append(nil, keys.Add(1))
		_ = stream.Send(request) // Recv reports the error
		_, err = stream.Recv()
		return err
	}
}

func requiringLeader(call func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error { return call(clientv3.WithRequireLeader(ctx)) }
}

func TestClientThatChecksHealthAvoidsANodeThatCatchesUp(t *testing.T) {
	for _, endpoints := range []int{2, 3} {
		inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
			c.nodes[0].restart(troubleLeaderLink)
			time.Sleep(untilUnavailable) // a real node fails the check from its start
			conn := c.plainClientWith(endpoints, healthyRoundRobin, c.eagerDialer())
			require.Zero(t, countFailures(4*time.Second, 3*time.Second, putOn(conn, 0)))
			require.Zero(t, countFailures(time.Second, 0, watchOn(conn)))

			c.heal()
			time.Sleep(goalTime)
			require.EqualValues(t, 300, c.nodes[0].commandCount(), "each write is executed once")
		})
	}
}

func TestClientsWithOtherEndpointsAvoidAStartingNode(t *testing.T) {
	for _, why := range []trouble{troubleNoLeader, troubleLeaderLink} {
		inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
			plain, goClient := c.plainClient(3), c.client(3, "")
			c.nodes[0].restart(why)
			for name, call := range map[string]func(context.Context) error{
				"put":    putOn(plain, 0),
				"watch":  requiringLeader(watchOn(plain)),
				"Go put": goPut(goClient),
			} {
				require.Zero(t, countFailures(5*time.Second, time.Second, call), name)
			}
		})
	}
}

func goPut(client *clientv3.Client) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := client.Put(ctx, "k", "v")
		return err
	}
}

// eagerDialer connects as a proxy does, whose calls do not wait for the handshake.
func (c *troubledCluster) eagerDialer() grpc.DialOption {
	return grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := c.dial(ctx, address)
		return rpc.Eager(conn), err
	})
}

// proxyClient returns a connection that delivers its calls to the first node, even while it starts.
func (c *troubledCluster) proxyClient() *grpc.ClientConn {
	return c.plainClientWith(1, roundRobin, c.eagerDialer())
}

// proxiedGoClient returns etcd's Go client behind a proxy that uses the first nodes in turn. Like
// nginx, the proxy opens a connection for each attempt of a unary call.
func (c *troubledCluster) proxiedGoClient(nodes int64) *clientv3.Client {
	var turn atomic.Int64
	forward := func(ctx context.Context, method string, in, out any, _ *grpc.ClientConn,
		_ grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		conn, err := grpc.NewClient(fmt.Sprint("passthrough:///n:", turn.Add(1)%nodes),
			c.eagerDialer(), grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			return err
		}
		defer conn.Close()
		return conn.Invoke(ctx, method, in, out, opts...)
	}
	client, err := clientv3.New(clientv3.Config{
		Logger:      zap.NewNop(),
		Endpoints:   []string{"n:0"},
		DialOptions: []grpc.DialOption{c.eagerDialer(), grpc.WithChainUnaryInterceptor(forward)},
	})
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = client.Close() })
	return client
}

func TestCallsWaitForALongCatchUp(t *testing.T) {
	for _, timeout := range []time.Duration{0, time.Minute} {
		inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
			c.nodes[0].restart(troubleLeaderLink)
			direct, proxy := c.plainClient(1), c.proxyClient()
			time.AfterFunc(15*time.Second, c.heal)

			var all sync.WaitGroup
			for name, call := range map[string]func(context.Context) error{
				"direct put":       putOn(direct, 0),
				"direct watch":     watchOn(direct),
				"put":              putOn(proxy, 0),
				"watch":            watchOn(proxy),
				"hasleader, put":   requiringLeader(putOn(proxy, 0)),
				"hasleader, watch": requiringLeader(watchOn(proxy)),
				"Go put":           goPut(c.proxiedGoClient(1)),
			} {
				// One call comes before the node turns any clients away, and one after.
				for _, delay := range []time.Duration{0, 2 * untilUnavailable} {
					all.Go(func() {
						time.Sleep(delay)
						assert.Zero(t, countFailures(time.Millisecond, timeout, call), name)
					})
				}
			}
			all.Wait()
			require.EqualValues(t, 4*2*3, c.nodes[0].commandCount(), "each write is executed once")
		})
	}
}

func TestGoClientBehindAProxyStillLeavesAStartingNode(t *testing.T) {
	for _, why := range []trouble{troubleNoLeader, troubleLeaderLink} {
		inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
			c.nodes[0].restart(why)
			time.Sleep(untilUnavailable)
			require.Zero(t, countFailures(time.Second, time.Second, goPut(c.proxiedGoClient(3))))
		})
	}
}

func TestGoClientBehindAProxyWaitsUntilJustBeforeItsDeadline(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		c.nodes[0].restart(troubleLeaderLink)
		time.Sleep(untilUnavailable)
		time.AfterFunc(14*time.Second, c.heal)
		require.NoError(t, goPut(c.proxiedGoClient(1))(c.within(15*time.Second)))
	})
}

func TestRangeStreamWaitsForTheCatchUpUnlessItMayBeStale(t *testing.T) {
	const catchUp = 15 * time.Second
	for serializable, wait := range map[bool]time.Duration{false: catchUp, true: 0} {
		inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
			c.nodes[0].restart(troubleLeaderLink)
			time.AfterFunc(catchUp, c.heal)
			began := time.Now()
			firstReply(t.Context(), c.proxyClient(), rangeStreamPath,
				&pb.RangeRequest{Key: []byte("k"), Serializable: serializable})
			require.InDelta(t, wait.Seconds(), time.Since(began).Seconds(), 2*monitorTick.Seconds())
		})
	}
}

func TestWaitingCallOutlastsAPauseOfItsNode(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		n := c.nodes[0]
		n.restart(troubleLeaderLink)
		time.AfterFunc(5*time.Second, func() { n.pausedUntil.Store(time.Now().Add(30 * time.Second)) })
		time.AfterFunc(34*time.Second, func() { n.setTrouble(troubleNoLeader) })
		time.AfterFunc(36*time.Second, c.heal)
		require.NoError(t, putOn(c.proxyClient(), 0)(t.Context()))
	})
}

func TestWaitingWriteIsNotExecutedAfterItsDeadline(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		c.nodes[0].restart(troubleLeaderLink)
		err := putOn(c.proxyClient(), 0)(c.within(10 * time.Second))
		require.Equal(t, codes.DeadlineExceeded, status.Code(err))
		time.Sleep(monitorTick) // the node's own timer is due at the same moment as the client's
		c.heal()
		time.Sleep(goalTime)
		require.Zero(t, c.nodes[0].commandCount())
	})
}

// requireFailsAfter checks that a call without a deadline fails with an error after some time.
func requireFailsAfter(t *testing.T, wait time.Duration, want error,
	call func(context.Context) error) {
	t.Helper()
	began := time.Now()
	require.ErrorIs(t, call(t.Context()), want)
	require.InDelta(t, wait.Seconds(), time.Since(began).Seconds(), 2*monitorTick.Seconds())
}

func TestCallsWaitForNodesThatStartMuchLater(t *testing.T) {
	for _, condition := range []health.Name{health.NoLeader, health.NotBootstrapped} {
		inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
			c.nodes[0].condition.Store(condition)
			c.nodes[0].restart(troubleNoLeader)
			time.AfterFunc(100*time.Second, c.heal)
			patient := grpc.WithConnectParams(grpc.ConnectParams{MinConnectTimeout: time.Hour})
			direct, proxy := c.plainClientWith(1, roundRobin, patient), c.proxyClient()

			var all sync.WaitGroup
			for name, call := range map[string]func(context.Context) error{
				"direct put": putOn(direct, 0),
				"put":        putOn(proxy, 0),
				"watch":      watchOn(proxy),
				"Go put":     goPut(c.proxiedGoClient(1)),
			} {
				for _, delay := range []time.Duration{0, 2 * untilUnavailable, time.Minute} {
					all.Go(func() {
						time.Sleep(delay)
						assert.Zero(t, countFailures(time.Millisecond, 0, call), "%s after %v", name, delay)
					})
				}
			}
			all.Wait()
			require.EqualValues(t, 3*3*3, c.nodes[0].commandCount(), "each write is executed once")
		})
	}
}

func TestCallWithoutADeadlineFailsIfNoLeaderComes(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		c.nodes[0].restart(troubleNoLeader)
		put := putOn(c.proxyClient(), 0)
		requireFailsAfter(t, 0, rpctypes.ErrGRPCNoLeader, requiringLeader(put))
		requireFailsAfter(t, maxStartup+base.LeaderWait, rpctypes.ErrGRPCNoLeader, put)
	})
}

// In a busy cluster, a node that has caught up once must still fetch what was written meanwhile.
func TestFastPathHoldsCallsUntilTheNodeIsAvailable(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		c.nodes[0].restart(troubleLeaderLink)
		time.Sleep(untilUnavailable)
		c.nodes[0].starting.Store(false)
		time.AfterFunc(15*time.Second, c.heal)
		require.NoError(t, putOn(c.proxyClient(), 0)(t.Context()))
	})
}

func TestCallThatRequiresALeaderOutlastsAnElectionButNotTheLossOfAQuorum(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		n := c.nodes[0]
		n.restart(troubleLeaderLink)
		time.AfterFunc(7500*time.Millisecond, func() { n.setTrouble(troubleNoLeader) })
		time.AfterFunc(8500*time.Millisecond, func() { n.setTrouble(troubleLeaderLink) })
		time.AfterFunc(30*time.Second-monitorTick, func() { n.setTrouble(troubleNoLeader) })
		requireFailsAfter(t, 30*time.Second+maxLeaderlessTime, rpctypes.ErrGRPCNoLeader,
			requiringLeader(putOn(c.proxyClient(), 0)))
	})
}

func staleReadOn(conn *grpc.ClientConn) func(context.Context) error {
	return func(ctx context.Context) error {
		read := &pb.RangeRequest{Key: []byte("k"), Serializable: true}
		_, err := pb.NewKVClient(conn).Range(ctx, read)
		return err
	}
}

func TestReplicaWithoutALeaderSoonServesStaleReads(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		c.nodes[0].isReplica.Store(true)
		c.nodes[0].restart(troubleNoLeader)
		began := time.Now()
		require.NoError(t, staleReadOn(c.plainClientWith(1, roundRobin))(t.Context()))
		require.InDelta(t, (firstContactTime + unavailableAfter).Seconds(), time.Since(began).Seconds(),
			monitorTick.Seconds())
	})
}

func TestSilenceEndsAlthoughTheNodeDoesNotCatchUp(t *testing.T) {
	const firstElection = firstContactTime + unavailableAfter
	for _, test := range []struct {
		why       trouble
		condition health.Name
		after     time.Duration
	}{
		{troubleLeaderLink, health.Starting, 2 * time.Minute},
		{troubleLeaderLink, health.Learner, 2 * time.Minute},
		{troubleLeaderLink, health.NewDisk, 2 * time.Minute},
		{troubleLeaderLink, health.PeerRefused, 2 * time.Minute},
		{troubleNoLeader, health.NoLeader, 20 * time.Second},
		{troubleLeaderLink, health.LeaderUnreachable, 20 * time.Second},
		{troubleNoLeader, health.NotBootstrapped, firstElection},
		{troubleNoLeader, health.NotJoined, firstElection},
		{troubleNoLeader, health.PeerRefused, firstElection},
		{troubleLeaderLink, health.DiskFull, 0},
		{troubleLeaderLink, health.DiskNearlyFull, 0},
		{troubleLeaderLink, health.Diverged, 0},
		{troubleNoLeader, health.StoppedByRival, 0},
		{troubleNoLeader, health.Removed, 0},
	} {
		inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
			c.nodes[0].condition.Store(test.condition)
			c.nodes[0].restart(test.why)
			began := time.Now()
			patient := grpc.WithConnectParams(grpc.ConnectParams{MinConnectTimeout: time.Hour})
			require.NoError(t, staleReadOn(c.plainClientWith(1, roundRobin, patient))(t.Context()))
			require.InDelta(t, test.after.Seconds(), time.Since(began).Seconds(),
				monitorTick.Seconds(), test.condition)
		})
	}
}

func TestStartingNodeKeepsNobodyWaitingIfRedirectionIsOff(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		c.nodes[0].restart(troubleLeaderLink)
		conn := c.plainClient(1)
		require.NoError(t, staleReadOn(conn)(c.within(time.Millisecond)))
		requireFailsAfter(t, base.LeaderWait, rpctypes.ErrGRPCNoLeader, putOn(conn, 0))
	}, RedirectClients(false))
}

func TestStartingNodeAnswersCallsThatNeedNoCluster(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		c.nodes[0].restart(troubleLeaderLink)
		conn := c.proxyClient()
		ctx := c.within(time.Millisecond)
		require.NoError(t, staleReadOn(conn)(ctx))
		_, err := pb.NewMaintenanceClient(conn).Status(ctx, new(pb.StatusRequest))
		require.NoError(t, err)
	})
}

func TestStopEndsTheWaitAtAStartingNode(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		c.nodes[0].restart(troubleLeaderLink)
		c.plainClient(1) // its connection waits for the handshake
		stopped := make(chan time.Time)
		time.AfterFunc(time.Second, func() {
			c.nodes[0].server.GracefulStop()
			stopped <- time.Now()
		})
		requireFailsAfter(t, time.Second, rpctypes.ErrGRPCStopped, putOn(c.proxyClient(), 0))
		require.WithinDuration(t, time.Now(), <-stopped, time.Second)
		require.Zero(t, c.nodes[0].commandCount())
	})
}

func TestFloodOfWaitingCallsIsRefusedAndSparesOtherClients(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		const capacity = 100
		n := c.nodes[0]
		n.restart(troubleLeaderLink)
		memory := &n.server.methods[watchPath].server.(*watchServer).node.startup.memory
		memory.freeBytes = capacity * waitingCallBytes

		flood := putOn(c.proxyClient(), 0)
		var refused atomic.Int64
		var calls sync.WaitGroup
		for range 2 * capacity {
			calls.Go(func() {
				if err := flood(t.Context()); err != nil {
					assert.ErrorIs(t, err, rpctypes.ErrGRPCRequestTooManyRequests)
					refused.Add(1)
				}
			})
		}
		synctest.Wait()
		require.InDelta(t, 3*capacity/2, refused.Load(), 1)

		time.AfterFunc(time.Second, c.heal)
		require.NoError(t, putOn(c.proxyClient(), 0)(t.Context()))
		calls.Wait()
		require.Equal(t, capacity*waitingCallBytes, memory.freeBytes)
		require.Empty(t, memory.usedBytes)
	})
}

func TestPlainClientWaitsWhileTheWholeClusterStarts(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		for _, n := range c.nodes {
			n.restart(troubleNoLeader)
		}
		time.AfterFunc(10*time.Second, func() { c.setAll(noTrouble) })
		put := requiringLeader(putOn(c.plainClient(3), 0))
		require.Zero(t, countFailures(time.Second, 11*time.Second, put))
	})
}

func TestStartingNodeDoesNotEndAWatchForGood(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		c.nodes[0].restart(troubleNoLeader)
		watch := watchOn(c.proxyClient())
		require.ErrorIs(t, requiringLeader(watch)(t.Context()), nodeErrorToGRPC(ErrNotReady))
		require.ErrorIs(t, watch(t.Context()), nodeErrorToGRPC(ErrNotReady))
	})
}

func TestStartingNodeLetsRenewalsResumeElsewhere(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		c.nodes[0].restart(troubleLeaderLink)
		time.Sleep(untilUnavailable)
		ctx := clientv3.WithRequireLeader(c.within(time.Second))
		require.Equal(t, nodeErrorToGRPC(ErrNotReady).Error(),
			firstReply(ctx, c.proxyClient(), keepAlivePath, &pb.LeaseKeepAliveRequest{ID: 1}))
	})
}

func TestWatchAndLeaseOfAGoClientResumeAfterTheirOnlyNodeRestarts(t *testing.T) {
	withEachClient(t, []int{1}, func(t *testing.T, c *troubledCluster, client *clientv3.Client) {
		events := client.Watch(clientv3.WithRequireLeader(t.Context()), "k",
			clientv3.WithCreatedNotify())
		require.True(t, (<-events).Created)
		renewals, err := client.KeepAlive(t.Context(), 1)
		require.NoError(t, err)
		require.NotNil(t, <-renewals)

		c.nodes[0].restart(troubleNoLeader)
		time.Sleep(2 * base.LeaderWait)
		c.heal()
		require.NotNil(t, <-renewals)
		revision := c.write("k")
		response := <-events
		require.NoError(t, response.Err())
		require.Equal(t, revision, response.Events[len(response.Events)-1].Kv.ModRevision)
	})
}

func TestWatchThatRequiresALeaderResumesAtAPeerOfAStartingNode(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		c.nodes[0].restart(troubleNoLeader)
		watch := requiringLeader(watchOn(c.plainClientWith(3, roundRobin, c.eagerDialer())))
		time.Sleep(untilUnavailable)
		for range 6 {
			if err := watch(t.Context()); err != nil {
				require.ErrorIs(t, err, nodeErrorToGRPC(ErrNotReady))
				require.NoError(t, watch(t.Context()))
			}
		}
	})
}
