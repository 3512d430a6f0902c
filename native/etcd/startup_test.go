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
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"

	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/health"
)

// plainClient returns a gRPC connection that uses the first nodes in turn.
func (c *troubledCluster) plainClient(nodes int) *grpc.ClientConn {
	var state resolver.State
	for i := range nodes {
		state.Addresses = append(state.Addresses, resolver.Address{Addr: fmt.Sprint("n:", i)})
	}
	addresses := manual.NewBuilderWithScheme("nodes")
	addresses.InitialState(state)
	conn, err := grpc.NewClient("nodes:///all", c.dialer(), grpc.WithResolvers(addresses),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultServiceConfig(`{"loadBalancingPolicy":"round_robin"}`))
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = conn.Close() })
	conn.Connect()
	synctest.Wait()
	return conn
}

// restart makes a node behave as if it had just started, until its trouble ends.
func (n *troubledNode) restart(hearsPeers bool) {
	n.starting.Store(true)
	n.hearsPeers.Store(hearsPeers)
	if hearsPeers {
		n.setTrouble(troubleLeaderLink)
	} else {
		n.setTrouble(troubleNoLeader)
	}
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

func TestPlainClientLeavesANodeThatCatchesUp(t *testing.T) {
	for _, endpoints := range []int{2, 3} {
		inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
			conn := c.plainClient(endpoints)
			c.nodes[0].restart(true)
			require.Zero(t, countFailures(4*time.Second, 3*time.Second, putOn(conn, 0)))
			require.Zero(t, countFailures(time.Second, 0, watchOn(conn)))

			c.heal()
			time.Sleep(goalTime)
			require.EqualValues(t, 300, c.nodes[0].commandCount(), "each write is executed once")
		})
	}
}

func TestCallsThatRequireALeaderLeaveANodeThatStartsAlone(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		conn := c.plainClient(3)
		c.nodes[0].restart(false)
		require.Zero(t, countFailures(3*time.Second, 0, requiringLeader(watchOn(conn))))
		require.Zero(t, countFailures(time.Second, time.Second, requiringLeader(putOn(conn, 0))))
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
				c.nodes[0].restart(true)
				time.Sleep(untilUnavailable)
				time.AfterFunc(2*time.Second, c.heal)
				require.Zero(t, countFailures(time.Second, timeout, call), "%s, %v", kind, timeout)
			})
		}
	}
}

func TestCallThatCannotBeRepeatedStaysAtAStartingNode(t *testing.T) {
	const large, brief = 300 << 10, 300 * time.Millisecond
	for bytes, timeout := range map[int]time.Duration{large: time.Minute, 0: brief} {
		inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
			put := putOn(c.plainClient(1), bytes)
			c.nodes[0].restart(true)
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
			n.restart(false)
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
		c.nodes[0].restart(true)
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

func TestStartingNodeDoesNotEndAWatchForGood(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		watch := requiringLeader(watchOn(c.plainClient(1)))
		c.nodes[0].restart(false)
		require.ErrorIs(t, watch(t.Context()), nodeErrorToGRPC(ErrNotReady))
	})
}

func TestCallsAreNotSentToPeersThatMayRefuseThem(t *testing.T) {
	with := func(name health.Name) health.Report {
		return health.Report{Conditions: health.Set{name.New()}}
	}
	require.True(t, serveWithoutRefusing([]health.Report{{}, with(health.NoLeader)}))
	require.False(t, serveWithoutRefusing(nil))
	require.False(t, serveWithoutRefusing([]health.Report{with(health.NoLeader)}))
	require.False(t, serveWithoutRefusing([]health.Report{{}, with(health.Starting)}))
	require.False(t, serveWithoutRefusing([]health.Report{{}, with(health.NotReady)}))
}
