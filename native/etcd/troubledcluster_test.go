package etcd

import (
	"context"
	"net"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	_ "unsafe" // for go:linkname

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/internal/virtualtime"
	"github.com/synodlab/synod/native/node"
)

// Every watch of etcd's client waits for this global channel, which is never closed. That would
// stop virtual time, whereas a nil channel means the same and does not.
//
//go:linkname watchContextDone go.etcd.io/etcd/client/v3.valCtxCh
var watchContextDone chan struct{}

func init() { watchContextDone = nil }

// A trouble is the condition of a troubledNode.
type trouble int

const (
	noTrouble         trouble = iota
	troubleNoLeader           // the node is cut off
	troubleLeaderLink         // it names a leader, but does not hear from it
	troubleCannotSend         // its status is healthy, but no request gets an answer
	troubleHarmless           // it is impaired, but serves
	troubleUnwritable         // it reads, but fails each write at once
	troubleStranded           // it cannot write, and no longer executes commands
	troubleBusy               // it refuses reads because of overload
)

func sleepUntil(ctx context.Context, at time.Time) {
	select {
	case <-ctx.Done():
	case <-time.After(time.Until(at)):
	}
}

// troubledNode is one of several members that share a store. While it is in trouble, it reports no
// events, and its requests wait and then fail as those of a real node do.
type troubledNode struct {
	*memoryNode
	why         atomic.Value // a trouble
	readDelay   atomic.Int64 // a time.Duration
	storeAge    atomic.Int64 // likewise
	writeErr    error        // the result of a write that has waited in vain
	reads       atomic.Int64
	statusCalls atomic.Int64
	isReplica   atomic.Bool
	updated     atomic.Pointer[chan struct{}] // closed when why changes
	unavailable func() bool
	hasRenewed  atomic.Bool
	starting    atomic.Bool  // it has not been without trouble since it started
	condition   atomic.Value // a health.Name that it reports, or nil
	pausedUntil atomic.Value // a time.Time before which the server cannot check the node, or nil
	done        chan struct{}
	options     []grpc.ServerOption
	server      *Frontend
	listener    atomic.Pointer[bufconn.Listener]
}

func (n *troubledNode) trouble() trouble      { return n.why.Load().(trouble) }
func (n *troubledNode) Done() <-chan struct{} { return n.done }
func (n *troubledNode) CaughtUp() bool        { return !n.starting.Load() }

func (n *troubledNode) setTrouble(why trouble) {
	if why == noTrouble {
		n.starting.Store(false)
	}
	n.why.Store(why)
	if last := n.updated.Swap(new(make(chan struct{}))); last != nil {
		close(*last)
	}
}

// serve gives the node a new server, and closes the connections of its previous one.
func (n *troubledNode) serve() {
	if n.server != nil {
		n.server.Stop()
	}
	listener := bufconn.Listen(1 << 20)
	n.listener.Store(listener)
	n.server = NewFrontend(n, n.options...)
	n.unavailable = n.server.methods[watchPath].server.(*watchServer).node.unavailable
	go n.server.Serve(listener)
}

// restart starts the node again. It does not catch up until its trouble ends.
func (n *troubledNode) restart(why trouble) {
	n.starting.Store(true)
	n.setTrouble(why)
	n.serve()
	synctest.Wait()
}

func (n *troubledNode) conditions() (set health.Set) {
	set.AddIf(n.Status().LeaderID == 0, health.NoLeader)
	if name, ok := n.condition.Load().(health.Name); ok {
		set.Add(name.New())
	}
	return set
}

func (n *troubledNode) nextUpdate() <-chan struct{} {
	if until, paused := n.pausedUntil.Load().(time.Time); paused {
		time.Sleep(time.Until(until))
	}
	return *n.updated.Load()
}

func (n *troubledNode) has(all ...trouble) bool { return slices.Contains(all, n.trouble()) }

func (n *troubledNode) isCutOff() bool {
	return n.has(troubleNoLeader, troubleLeaderLink, troubleCannotSend, troubleStranded)
}

func (n *troubledNode) impaired() bool {
	return n.has(troubleNoLeader, troubleLeaderLink, troubleHarmless) || n.refusesWrites()
}

func (n *troubledNode) refusesWrites() bool { return n.has(troubleUnwritable, troubleStranded) }
func (n *troubledNode) stranded() bool      { return n.has(troubleStranded) }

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
	if n.refusesWrites() {
		return nil, n.writeErr
	}
	if err := n.awaitLeader(ctx, n.writeErr); err != nil {
		return nil, err
	}
	return n.memoryNode.Do(ctx, command)
}

// Start lets writes take the fast path, as they do at a real node.
func (n *troubledNode) Start(command []byte, w node.Waiter) bool {
	go func() {
		w.Answer(n.Do(context.Background(), command))
		w.Flush()
	}()
	return true
}

func (n *troubledNode) Read(ctx context.Context, command []byte) ([]byte, error) {
	n.reads.Add(1)
	if n.has(troubleBusy) {
		return nil, ErrBusy
	}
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

func (n *troubledNode) FollowEvents(ctx context.Context, notify func(*kv.Store),
	_ func([]kv.Event)) error {
	first := true
	return n.memoryNode.FollowEvents(ctx, func(s *kv.Store) {
		for !first && n.isCutOff() && ctx.Err() == nil {
			_ = n.awaitLeader(ctx, nil)
		}
		first = false
		notify(s)
	}, nil)
}

func (n *troubledNode) Status() Status {
	n.statusCalls.Add(1)
	s := n.memoryNode.Status()
	s.Replica = n.isReplica.Load()
	if n.has(troubleNoLeader) {
		s.LeaderID = 0
	}
	return s
}

// troubledCluster serves five followers over connections in memory, for tests in virtual time.
type troubledCluster struct {
	t        *testing.T
	nodes    [5]*troubledNode
	attempts atomic.Int64 // of the clients' unary calls
}

// goalTime is the time after a failure from which clients must not notice it.
const goalTime = 5 * time.Second

func inTroubledCluster(t *testing.T, test func(t *testing.T, c *troubledCluster),
	opts ...grpc.ServerOption) {
	virtualtime.Test(t, func(t *testing.T) {
		c, store := &troubledCluster{t: t}, newMemoryNode()
		store.setLeader(0xb2)
		t.Cleanup(func() { time.Sleep(time.Minute) }) // lets the clients' goroutines end
		for i := range c.nodes {
			n := &troubledNode{memoryNode: store, writeErr: ErrNoLeader, done: make(chan struct{}),
				options: append(opts, Logins{BcryptCost: bcrypt.MinCost})}
			n.setTrouble(noTrouble)
			c.nodes[i] = n
			n.serve()
			t.Cleanup(func() { close(n.done); n.server.Stop() })
		}
		time.Sleep(probeInterval + monitorTick/2)
		test(t, c)
	})
}

func (c *troubledCluster) dial(ctx context.Context, address string) (net.Conn, error) {
	return c.nodes[address[len(address)-1]-'0'].listener.Load().DialContext(ctx)
}

func (c *troubledCluster) dialer() grpc.DialOption { return grpc.WithContextDialer(c.dial) }

// client returns etcd's Go client for the first nodes. A user makes it log in for every stream.
// The user root also enables authentication.
func (c *troubledCluster) client(nodes int, user string) *clientv3.Client {
	if user == "root" && !c.nodes[0].Auth().Enabled() {
		u, ctx := authFixture{Client: c.client(1, ""), t: c.t}, c.t.Context()
		c.nodes[0].apply(c.t, &kv.Request{Op: kv.OpLevel, Level: kv.Level})
		u.ok(u.UserAdd(ctx, user, user))
		u.ok(u.UserGrantRole(ctx, user, user))
		u.ok(u.AuthEnable(ctx))
	}
	count := func(ctx context.Context, method string, in, out any, conn *grpc.ClientConn,
		invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		c.attempts.Add(1)
		return invoke(ctx, method, in, out, conn, opts...)
	}
	client, err := clientv3.New(clientv3.Config{Logger: zap.NewNop(),
		Username: user, Password: user,
		Endpoints:   []string{"n:0", "n:1", "n:2", "n:3", "n:4"}[:nodes],
		DialOptions: []grpc.DialOption{c.dialer(), grpc.WithChainUnaryInterceptor(count)}})
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = client.Close() })
	client.ActiveConnection().Connect() // version 3.7 would wait for the first call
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
	c.nodes[0].setTrouble(why)
	time.Sleep(unavailableAfter + 2*monitorTick)
}

func (c *troubledCluster) setAll(why trouble) {
	for _, n := range c.nodes {
		n.setTrouble(why)
	}
}

// withEachClient runs a test for each number of endpoints and each way to log in.
func withEachClient(t *testing.T, endpoints []int,
	test func(*testing.T, *troubledCluster, *clientv3.Client)) {
	for _, n := range endpoints {
		for _, user := range []string{"", "ann", "root"} {
			t.Run(strconv.Itoa(n)+user, func(t *testing.T) {
				inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
					test(t, c, c.client(n, user))
				})
			})
		}
	}
}

func (c *troubledCluster) heal() { c.nodes[0].setTrouble(noTrouble) }

func (c *troubledCluster) within(limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(c.t.Context(), limit)
	c.t.Cleanup(cancel)
	return ctx
}

// write writes a key directly to the store, and returns the new revision.
func (c *troubledCluster) write(key string) int64 {
	store := c.nodes[0].memoryNode
	r := putFromProto(&pb.PutRequest{Key: []byte(key)})
	if c.nodes[0].Auth().Enabled() {
		r.Caller = trustedCaller
	}
	_, err := store.Do(c.t.Context(), kv.AppendRequest(nil, &r))
	require.NoError(c.t, err)
	return store.Stats().Revision
}
