package etcd

import (
	"context"
	"log/slog"
	"net"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	_ "unsafe" // for go:linkname

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// Every watch of etcd's client waits for this global channel, which is never closed. That would
// stop virtual time, whereas a nil channel means the same and does not.
//
//go:linkname watchContextDone go.etcd.io/etcd/client/v3.valCtxCh
var watchContextDone chan struct{}

func init() { watchContextDone = nil }

// troubledNode is one of several members that share a store. While it is in trouble, it reports no
// events, and its requests wait and then fail as those of a real node do.
type troubledNode struct {
	*memoryNode
	why        atomic.Value // a trouble
	readDelay  atomic.Int64 // a time.Duration
	writeErr   error        // the result of a write that has waited in vain
	hasRenewed atomic.Bool
	done       chan struct{}
	listener   *bufconn.Listener
}

func (n *troubledNode) trouble() trouble      { return n.why.Load().(trouble) }
func (n *troubledNode) logger() *slog.Logger  { return slog.New(slog.DiscardHandler) }
func (n *troubledNode) Done() <-chan struct{} { return n.done }
func (n *troubledNode) MinLeaseTTL() int64    { return 1 }

func (n *troubledNode) LeaseTimeLeft(kv.Lease) time.Duration { return 0 }

// isCutOff is false for a node that is behind, which still serves.
func (n *troubledNode) isCutOff() bool { return n.trouble() == troubleNoLeader }

func (n *troubledNode) awaitLeader(ctx context.Context, failure error) error {
	for began := time.Now(); n.isCutOff() && ctx.Err() == nil; {
		if time.Since(began) >= base.LeaderWait {
			return failure
		}
		sleepUntil(ctx, time.Now().Add(50*time.Millisecond))
	}
	return ctx.Err()
}

func (n *troubledNode) Do(ctx context.Context, command []byte) ([]byte, error) {
	if err := n.awaitLeader(ctx, n.writeErr); err != nil {
		return nil, err
	}
	return n.memoryNode.Do(ctx, command)
}

func (n *troubledNode) Read(ctx context.Context, command []byte) ([]byte, error) {
	sleepUntil(ctx, time.Now().Add(time.Duration(n.readDelay.Load())))
	if err := n.awaitLeader(ctx, ErrNoLeader); err != nil {
		return nil, err
	}
	return n.ReadLocal(command)
}

func (n *troubledNode) KeepAlive(ctx context.Context, ids []int64) (all []kv.Lease, _ error) {
	n.hasRenewed.Store(true)
	for _, id := range ids {
		all = append(all, kv.Lease{ID: id, TTL: 10})
	}
	return all, n.awaitLeader(ctx, ErrNoLeader)
}

func (n *troubledNode) Follow(ctx context.Context, notify func(*kv.Store)) error {
	first := true
	return n.memoryNode.Follow(ctx, func(s *kv.Store) {
		for !first && n.isCutOff() && ctx.Err() == nil {
			_ = n.awaitLeader(ctx, nil)
		}
		first = false
		notify(s)
	})
}

func (n *troubledNode) Status() Status {
	s := n.memoryNode.Status()
	if n.isCutOff() {
		s.LeaderID = 0
	}
	return s
}

// troubledCluster serves three nodes over connections in memory, for tests in virtual time.
type troubledCluster struct {
	t        *testing.T
	nodes    [3]*troubledNode
	attempts atomic.Int64 // of the clients' unary calls
}

// goalTime is the time after a failure from which clients must not notice it.
const goalTime = 5 * time.Second

func inTroubledCluster(t *testing.T, test func(t *testing.T, c *troubledCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c, store := &troubledCluster{t: t}, newMemoryNode()
		t.Cleanup(func() { time.Sleep(time.Minute) }) // lets the clients' goroutines end
		for i := range c.nodes {
			n := &troubledNode{memoryNode: store, writeErr: ErrNoLeader, done: make(chan struct{}),
				listener: bufconn.Listen(1 << 20)}
			n.why.Store(noTrouble)
			c.nodes[i] = n
			server := NewFrontend(n)
			go server.Serve(n.listener)
			t.Cleanup(func() { close(n.done); server.Stop() })
		}
		time.Sleep(time.Second)
		test(t, c)
	})
}

func (c *troubledCluster) dialer() grpc.DialOption {
	return grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		return c.nodes[address[len(address)-1]-'0'].listener.DialContext(ctx)
	})
}

// client returns etcd's Go client for the first nodes. A user makes it log in for every stream.
func (c *troubledCluster) client(nodes int, user string) *clientv3.Client {
	count := func(ctx context.Context, method string, in, out any, conn *grpc.ClientConn,
		invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		c.attempts.Add(1)
		return invoke(ctx, method, in, out, conn, opts...)
	}
	client, err := clientv3.New(clientv3.Config{Logger: zap.NewNop(),
		Username: user, Password: user,
		Endpoints:   []string{"n:0", "n:1", "n:2"}[:nodes],
		DialOptions: []grpc.DialOption{c.dialer(), grpc.WithChainUnaryInterceptor(count)}})
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = client.Close() })
	synctest.Wait()
	return client
}

// otherClient returns a plain gRPC connection to the first node.
func (c *troubledCluster) otherClient() *grpc.ClientConn {
	conn, err := grpc.NewClient("passthrough:///n:0", c.dialer(),
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// fail puts the first node in trouble, and returns when it has become unavailable.
func (c *troubledCluster) fail(why trouble) {
	c.nodes[0].why.Store(why)
	time.Sleep(unavailableAfter + 2*availabilityCheckInterval)
}

func (c *troubledCluster) heal() { c.nodes[0].why.Store(noTrouble) }

func (c *troubledCluster) within(limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(c.t.Context(), limit)
	c.t.Cleanup(cancel)
	return ctx
}

// write writes a key directly to the store, and returns the new revision.
func (c *troubledCluster) write(key string) int64 {
	store := c.nodes[0].memoryNode
	r := putFromProto(&pb.PutRequest{Key: []byte(key)})
	_, err := store.Do(c.t.Context(), kv.AppendRequest(nil, &r))
	require.NoError(c.t, err)
	return store.Stats().Revision
}

func TestGoClientLeavesAnUnavailableNodeWithoutErrors(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		client := c.client(3, "")
		c.fail(troubleNoLeader)
		const rounds = 100
		for range rounds { // the requests are identical, and only their deadlines differ
			ctx := c.within(100 * time.Millisecond)
			_, err := client.Put(ctx, "a", "1")
			require.NoError(t, err)
			_, err = client.Put(clientv3.WithRequireLeader(ctx), "a", "1")
			require.NoError(t, err)
			_, err = client.Get(ctx, "a")
			require.NoError(t, err)
			_, err = client.KeepAliveOnce(ctx, 1)
			require.NoError(t, err)
			time.Sleep(25 * time.Millisecond)
		}
		require.EqualValues(t, 2*rounds, c.nodes[0].commandCount(), "each write is executed once")
	})
}

func TestRepeatedWriteWithoutADeadlineDoesNotFail(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		client := c.client(3, "")
		c.fail(troubleNoLeader)
		waits := 0
		for range 100 {
			began := time.Now()
			_, err := client.Put(t.Context(), "a", "1")
			require.NoError(t, err)
			if time.Since(began) > time.Second {
				waits++
			}
			time.Sleep(25 * time.Millisecond)
		}
		require.InDelta(t, 3, waits, 1, "it is mistaken for a retry only now and then")
	})
}

func TestWaitingWriteIsRetriedOnlyIfItWasNotExecuted(t *testing.T) {
	for failure, retried := range map[error]bool{ErrNoLeader: true, ErrUnknownOutcome: false} {
		inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
			client := c.client(1, "")
			c.nodes[0].writeErr = failure
			c.nodes[0].why.Store(troubleNoLeader)
			time.AfterFunc(base.LeaderWait+time.Second, c.heal)
			_, err := client.Put(c.within(time.Minute), "a", "1")
			require.Equal(t, retried, err == nil, err)
			require.Equal(t, retried, c.attempts.Load() > 1)
		})
	}
}

func TestWatchesAndLeasesMoveWithoutLoss(t *testing.T) {
	for _, user := range []string{"", "ann"} {
		inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
			var watches []clientv3.WatchChan
			var leases []<-chan *clientv3.LeaseKeepAliveResponse
			client := c.client(3, user)
			// With and without a login, each kind of stream reaches every node in turn.
			for _, ctx := range []context.Context{t.Context(),
				clientv3.WithRequireLeader(t.Context())} {
				for range c.nodes {
					watches = append(watches, clientv3.NewWatcher(client).Watch(ctx, "a"))
				}
				for range c.nodes {
					lease := clientv3.NewLease(client)
					defer lease.Close()
					renewals, err := lease.KeepAlive(ctx, 1)
					require.NoError(t, err)
					<-renewals
					leases = append(leases, renewals)
				}
			}
			time.Sleep(3 * time.Second) // the next renewal is almost due
			c.nodes[0].why.Store(troubleNoLeader)
			revision := c.write("a")
			time.Sleep(goalTime)
			for _, w := range watches {
				require.Len(t, w, 1)
				require.Equal(t, revision, (<-w).Events[0].Kv.ModRevision)
			}
			time.Sleep(20 * time.Second)
			for _, renewals := range leases {
				require.Greater(t, len(renewals), 4)
			}
		})
	}
}

// Two calls between its attempts would bring the stream of renewals back to the same node of three.
func TestRenewalsMoveAtTheFirstAttemptInSpiteOfOtherCalls(t *testing.T) {
	for calls := range 3 {
		inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
			client := c.client(3, "")
			renewals, err := client.KeepAlive(t.Context(), 1)
			require.NoError(t, err)
			<-renewals
			time.Sleep(2 * time.Second) // the next renewal is due when the stream has ended
			for _, n := range c.nodes {
				if n.hasRenewed.Load() {
					n.why.Store(troubleNoLeader)
				}
			}
			time.Sleep(unavailableAfter + 2*availabilityCheckInterval)
			for range calls {
				_, err := client.Get(t.Context(), "a", clientv3.WithSerializable())
				require.NoError(t, err)
			}
			time.Sleep(500 * time.Millisecond)
			require.Len(t, renewals, 1)
		})
	}
}

func TestWatchThatIsBeingCreatedMoves(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		client, watches := c.client(3, ""), make(chan clientv3.WatchChan, 90)
		c.nodes[0].why.Store(troubleNoLeader)
		for range cap(watches) {
			go func() { watches <- clientv3.NewWatcher(client).Watch(t.Context(), "a") }()
		}
		time.Sleep(goalTime)
		require.Len(t, watches, cap(watches))
		c.write("a")
		for range cap(watches) {
			require.Len(t, (<-<-watches).Events, 1)
		}
	})
}

func TestFrequentLoginsAreNotHeldAtAnUnavailableNode(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		client := c.client(3, "ann")
		c.fail(troubleNoLeader)
		for range 100 {
			began := time.Now()
			_, err := client.Authenticate(t.Context(), "ann", "ann")
			require.ErrorIs(t, err, rpctypes.ErrAuthNotEnabled)
			require.Less(t, time.Since(began), time.Second)
			time.Sleep(25 * time.Millisecond)
		}
	})
}

func TestClientWithOneEndpointWaitsThroughALongOutage(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		client := c.client(1, "")
		c.fail(troubleNoLeader)
		time.AfterFunc(time.Minute, c.heal)
		read := make(chan error)
		go func() { _, err := client.Get(t.Context(), "a"); read <- err }()
		_, err := client.Put(c.within(time.Hour), "a", "1")
		require.NoError(t, err)
		require.NoError(t, <-read)
		require.Less(t, c.attempts.Load(), int64(2*35), "there is no storm of retries")
	})
}

func TestClientWithOneEndpointStillLearnsThatThereIsNoLeader(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		client, required := c.client(1, ""), clientv3.WithRequireLeader(t.Context())
		watch := client.Watch(required, "a")
		renewals, err := client.KeepAlive(required, 1)
		require.NoError(t, err)
		<-renewals
		c.fail(troubleNoLeader)
		time.Sleep(7 * time.Second) // the lease has not expired by then
		require.Len(t, watch, 1)
		last := <-watch
		require.ErrorIs(t, last.Err(), rpctypes.ErrNoLeader)
		select {
		case _, open := <-renewals:
			require.False(t, open)
		default:
			require.Fail(t, "the renewals have not ended")
		}
		for _, limit := range []time.Duration{5 * time.Second, 20 * time.Second} {
			_, err = client.Put(c.within(limit), "a", "1")
			require.ErrorIs(t, err, rpctypes.ErrNoLeader)
			_, err = client.KeepAliveOnce(c.within(limit), 1)
			require.ErrorIs(t, err, rpctypes.ErrNoLeader)
		}
		_, err = client.Put(clientv3.WithRequireLeader(c.within(time.Second)), "a", "1")
		require.ErrorIs(t, err, rpctypes.ErrNoLeader)
		began := time.Now()
		_, err = client.Put(t.Context(), "a", "1")
		require.ErrorIs(t, err, rpctypes.ErrNoLeader)
		require.Less(t, time.Since(began), 30*time.Second)
		_, err = client.KeepAliveOnce(t.Context(), 1)
		require.ErrorIs(t, err, rpctypes.ErrNoLeader)
	})
}

func TestIdleWatchGetsOnlyEventsAfterAnOutage(t *testing.T) {
	for _, user := range []string{"", "ann"} {
		inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
			client := c.client(1, user)
			_, err := client.Compact(t.Context(), c.write("other"))
			require.NoError(t, err)
			idle := client.Watch(t.Context(), "idle")
			c.write("other")
			synctest.Wait()
			c.fail(troubleNoLeader)
			time.Sleep(2 * time.Minute)
			c.heal()
			revision := c.write("idle")
			events := (<-idle).Events
			require.Len(t, events, 1)
			require.Equal(t, revision, events[0].Kv.ModRevision)
		})
	}
}

func TestAdmittedWatchLooksForAnotherNodeAgain(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		client := c.client(3, "")
		var watches []clientv3.WatchChan
		for i := range 6 {
			watches = append(watches, clientv3.NewWatcher(client).Watch(t.Context(),
				strconv.Itoa(i), clientv3.WithRange("z")))
		}
		c.nodes[1].why.Store(troubleNoLeader)
		c.nodes[2].why.Store(troubleNoLeader)
		c.fail(troubleNoLeader)
		time.Sleep(goalTime)
		c.nodes[2].why.Store(noTrouble)
		c.write("a")
		time.Sleep(admittedStreamTime + time.Second)
		for _, w := range watches {
			require.Len(t, w, 1)
		}
	})
}

func TestUnavailableNodeStillServesItsOwnState(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		client, revision := c.client(1, ""), c.write("a")
		c.fail(troubleNoLeader)
		_, err := client.Get(t.Context(), "a", clientv3.WithSerializable())
		require.NoError(t, err)
		_, err = client.MemberList(t.Context(), clientv3.WithSerializable())
		require.NoError(t, err)
		_, err = pb.NewMaintenanceClient(client.ActiveConnection()).Status(t.Context(),
			&pb.StatusRequest{})
		require.NoError(t, err)
		require.EqualValues(t, 3, c.attempts.Load(), "nothing is refused")
		history := <-client.Watch(c.within(time.Second), "a", clientv3.WithRev(revision))
		require.Len(t, history.Events, 1)
	})
}

func TestNodeThatIsBehindServesAClientWithOneEndpoint(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		client := c.client(1, "ann")
		c.fail(troubleBehind)
		_, err := client.Put(c.within(time.Second), "a", "1")
		require.NoError(t, err)
		require.Greater(t, c.attempts.Load(), int64(callRefusals.count))
		_, err = client.KeepAliveOnce(c.within(time.Minute), 1)
		require.NoError(t, err)
	})
}

func TestOtherClientsAreTurnedAwayOnlyIfTheyRequireALeader(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		conn, required := c.otherClient(), clientv3.WithRequireLeader(t.Context())
		watch := func(ctx context.Context) pb.Watch_WatchClient {
			w, err := pb.NewWatchClient(conn).Watch(ctx)
			require.NoError(t, err)
			require.NoError(t, w.Send(watchFrom(0)))
			_, err = w.Recv()
			require.NoError(t, err)
			return w
		}
		plain, strict := watch(t.Context()), watch(required)
		c.fail(troubleBehind)
		_, err := strict.Recv()
		require.ErrorIs(t, err, rpctypes.ErrGRPCNoLeader)
		require.Equal(t, rpctypes.ErrGRPCNoLeader.Error(),
			firstReply(required, conn, watchPath, watchFrom(0)))
		put := &pb.PutRequest{Key: []byte("bob")}
		_, err = pb.NewKVClient(conn).Put(required, put)
		require.ErrorIs(t, err, rpctypes.ErrGRPCNoLeader)
		health, err := healthpb.NewHealthClient(conn).Check(t.Context(),
			&healthpb.HealthCheckRequest{})
		require.NoError(t, err)
		require.Equal(t, healthpb.HealthCheckResponse_NOT_SERVING, health.Status)

		_, err = pb.NewKVClient(conn).Put(t.Context(), put)
		require.NoError(t, err)
		event, err := plain.Recv()
		require.NoError(t, err)
		require.Len(t, event.Events, 1)
		c.fail(troubleNoLeader)
		_, err = pb.NewKVClient(conn).Put(t.Context(), put)
		require.Equal(t, codes.Unavailable, status.Code(err))
	})
}

func TestNodeIsUnavailableFromAfterAnElectionUntilItHasCaughtUp(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		n := c.nodes[0]
		b := newNodeWithCapabilities(n)
		b.monitorAvailability()
		after := func(why trouble, wait time.Duration) bool {
			n.why.Store(why)
			time.Sleep(wait + time.Millisecond)
			return b.unavailable()
		}
		assert.False(t, after(troubleNoLeader, 2*time.Second), "the first election")
		assert.False(t, after(troubleBehind, 300*time.Millisecond), "its first catch-up")
		assert.False(t, after(noTrouble, time.Second))
		assert.False(t, after(troubleNoLeader, time.Second), "a later election")
		assert.True(t, after(troubleNoLeader, time.Second))
		n.readDelay.Store(int64(time.Minute))
		assert.True(t, after(noTrouble, 10*time.Second), "it has a leader, but reads time out")
		n.readDelay.Store(int64(2 * time.Second))
		assert.False(t, after(noTrouble, 7*time.Second), "reads are merely slow")
		assert.True(t, after(troubleBehind, availabilityCheckInterval))
	})
}

// This test covers the node's real status, and a write that waits on the fast path.
func TestWriteAtARealNodeOutlastsTheLossOfAQuorum(t *testing.T) {
	t.Parallel()
	c := newThreeNodeCluster(t)
	c.awaitCatchUp(1)
	n := c.node(1).(nodeAdapter)
	server := NewFrontend(n)
	client, err := clientv3.New(clientv3.Config{Logger: zap.NewNop(),
		Endpoints: []string{dialServer(t, server).Target()}})
	require.NoError(t, err)
	defer client.Close()
	c.stop(2, 3)
	require.Eventually(t, func() bool {
		return n.Status().LeaderID == 0 && base.LoadOf(n.Node).LeaderSilent()
	}, time.Minute, 10*time.Millisecond)
	require.NotEqual(t, noTrouble, n.trouble())
	failures := &base.LoadOf(n.Node).Counters.Failed
	before, written := failures.Load(), make(chan error, 1)
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	go func() { _, err := client.Put(ctx, "a", "1"); written <- err }()
	// The monitor may be late on a busy machine, so do not depend on it.
	time.Sleep(100 * time.Millisecond)
	lost := make(chan struct{})
	close(lost)
	server.fastPath.methods["/etcdserverpb.KV/Put"].node.availability.lost.Store(&lost)
	require.Eventually(t, func() bool { return failures.Load() > before }, time.Minute,
		10*time.Millisecond)
	c.start(2, 3)
	require.NoError(t, <-written)
	require.Eventually(t, func() bool { return n.trouble() == noTrouble }, time.Minute,
		10*time.Millisecond)
}
