package etcd

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	_ "google.golang.org/grpc/health" // it enables health checks in clients
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
	"google.golang.org/grpc/stats"

	"github.com/synodlab/synod/native/internal/engine/base"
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
	options = append(options, c.dialer(), grpc.WithResolvers(addresses),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultServiceConfig(serviceConfig))
	conn, err := grpc.NewClient("nodes:///all", options...)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = conn.Close() })
	conn.Connect()
	synctest.Wait()
	return conn
}

// restart makes a node behave as if it had just started, until its trouble ends.
func (n *troubledNode) restart(why trouble) {
	n.starting.Store(true)
	n.setTrouble(why)
}

// untilUnavailable is how long a restarted troubledNode takes to become unavailable.
const untilUnavailable = unavailableAfter + 2*monitorTick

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
			conn := c.plainClientWith(endpoints, healthyRoundRobin)
			require.Zero(t, countFailures(4*time.Second, 3*time.Second, putOn(conn, 0)))
			require.Zero(t, countFailures(time.Second, 0, watchOn(conn)))

			c.heal()
			time.Sleep(goalTime)
			require.EqualValues(t, 300, c.nodes[0].commandCount(), "each write is executed once")
		})
	}
}

// attemptCounter is a stats.Handler that counts attempts, including gRPC's transparent retries.
type attemptCounter struct{ attempts atomic.Int64 }

func (*attemptCounter) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context   { return ctx }
func (*attemptCounter) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
func (*attemptCounter) HandleConn(context.Context, stats.ConnStats)                       {}

func (a *attemptCounter) HandleRPC(_ context.Context, event stats.RPCStats) {
	if _, begins := event.(*stats.Begin); begins {
		a.attempts.Add(1)
	}
}

func TestStartingNodeServesEachCallAtItsFirstAttempt(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		var counter attemptCounter
		conn := c.plainClientWith(1, roundRobin, grpc.WithStatsHandler(&counter))
		c.nodes[0].restart(troubleLeaderLink)
		time.Sleep(untilUnavailable)
		time.AfterFunc(2*time.Second, c.heal)
		require.Zero(t, countFailures(time.Second, 3*time.Second, putOn(conn, 0)))
		require.EqualValues(t, 75, counter.attempts.Load())
	})
}

func TestPlainClientWithOneEndpointWaitsForTheCatchUp(t *testing.T) {
	for _, timeout := range []time.Duration{0, 3 * time.Second, time.Hour} {
		for _, kind := range []string{"put", "watch"} {
			inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
				conn := c.plainClient(1)
				call := putOn(conn, 0)
				if kind == "watch" {
					call = watchOn(conn)
				}
				c.nodes[0].restart(troubleLeaderLink)
				time.Sleep(untilUnavailable)
				time.AfterFunc(2*time.Second, c.heal)
				require.Zero(t, countFailures(time.Second, timeout, call), "%s, %v", kind, timeout)
			})
		}
	}
}

func TestLargeOrUrgentCallWaitsAtAStartingNode(t *testing.T) {
	const large, brief = 300 << 10, 300 * time.Millisecond
	for bytes, timeout := range map[int]time.Duration{large: time.Minute, 0: brief} {
		inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
			put := putOn(c.plainClient(1), bytes)
			c.nodes[0].restart(troubleLeaderLink)
			time.Sleep(untilUnavailable)
			time.AfterFunc(brief/2, c.heal)
			require.NoError(t, put(c.within(timeout)))
		})
	}
}

func TestPlainClientWaitsWhileTheWholeClusterStarts(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		put := putOn(c.plainClient(3), 0)
		for _, n := range c.nodes {
			n.restart(troubleNoLeader)
		}
		began := time.Now()
		require.ErrorIs(t, put(t.Context()), rpctypes.ErrGRPCNoLeader)
		require.Equal(t, base.LeaderWait, time.Since(began))

		time.AfterFunc(2*time.Second, func() { c.setAll(noTrouble) })
		require.Zero(t, countFailures(time.Second, 3*time.Second, put))
	})
}

func TestStartingNodeStillServesItsOwnStateToAPlainClient(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		conn := c.plainClient(1)
		c.nodes[0].restart(troubleLeaderLink)
		time.Sleep(untilUnavailable)
		ctx := c.within(time.Millisecond)
		read := &pb.RangeRequest{Key: []byte("k"), Serializable: true}
		_, err := pb.NewKVClient(conn).Range(ctx, read)
		require.NoError(t, err)
		_, err = pb.NewMaintenanceClient(conn).Status(ctx, new(pb.StatusRequest))
		require.NoError(t, err)
		err = requiringLeader(putOn(conn, 0))(c.within(time.Second))
		require.ErrorIs(t, err, rpctypes.ErrGRPCNoLeader)
	})
}

func TestBusyStartingNodeAnswersANewConnectionAtOnce(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		busy := putOn(c.plainClient(3), 0)
		c.nodes[0].restart(troubleLeaderLink)
		var load sync.WaitGroup
		defer load.Wait()
		load.Go(func() { countFailures(5*time.Second, time.Second, busy) })

		for range 10 {
			time.Sleep(500 * time.Millisecond)
			diagnosis := pb.NewMaintenanceClient(c.plainClient(1))
			_, err := diagnosis.Status(c.within(time.Millisecond), new(pb.StatusRequest))
			require.NoError(t, err)
		}
	})
}

func TestStartingNodeDoesNotEndAWatchForGood(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		watch := requiringLeader(watchOn(c.plainClient(1)))
		c.nodes[0].restart(troubleNoLeader)
		require.ErrorIs(t, watch(t.Context()), nodeErrorToGRPC(ErrNotReady))
	})
}

func TestWatchThatRequiresALeaderResumesAtAPeerOfAStartingNode(t *testing.T) {
	for _, why := range []trouble{troubleNoLeader, troubleLeaderLink} {
		inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
			watch := requiringLeader(watchOn(c.plainClient(3)))
			c.nodes[0].restart(why)
			time.Sleep(untilUnavailable)
			for range 6 {
				if err := watch(t.Context()); err != nil {
					require.ErrorIs(t, err, nodeErrorToGRPC(ErrNotReady))
					require.NoError(t, watch(t.Context()))
				}
			}
		})
	}
}
