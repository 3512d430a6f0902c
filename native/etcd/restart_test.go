package etcd

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rpc"
	"github.com/synodlab/synod/native/node"
)

// threeNodeCluster is a cluster of three nodes that keep their addresses when they restart.
type threeNodeCluster struct {
	t     *testing.T
	root  string
	peers map[paxos.NodeID]string
	nodes [4]atomic.Pointer[node.Node] // by number; nil while stopped
}

func newThreeNodeCluster(t *testing.T) *threeNodeCluster {
	c := &threeNodeCluster{t: t, root: t.TempDir(), peers: map[paxos.NodeID]string{}}
	for id := paxos.NodeID(1); id <= 3; id++ {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			n := c.nodes[id].Load()
			if n == nil {
				panic(http.ErrAbortHandler) // drops the connection, like a process that is down
			}
			n.Peers().ServeHTTP(w, r)
		}))
		t.Cleanup(s.Close)
		c.peers[id] = s.Listener.Addr().String()
	}
	t.Cleanup(func() { c.stop(1, 2, 3) })
	c.start(1, 2, 3)
	return c
}

func (c *threeNodeCluster) dir(id paxos.NodeID) string {
	return filepath.Join(c.root, strconv.Itoa(int(id)))
}

func (c *threeNodeCluster) node(id paxos.NodeID) Node { return FromNode(c.nodes[id].Load()) }

func (c *threeNodeCluster) start(ids ...paxos.NodeID) {
	for _, id := range ids {
		n, err := node.Open(node.Config{Dir: c.dir(id), Cluster: "test", Node: id, Peers: c.peers,
			SegmentBytes: 16 << 20, Election: 300 * time.Millisecond})
		require.NoError(c.t, err)
		c.nodes[id].Store(n)
	}
}

func (c *threeNodeCluster) stop(ids ...paxos.NodeID) {
	for _, id := range ids {
		if n := c.nodes[id].Swap(nil); n != nil {
			require.NoError(c.t, n.Close())
		}
	}
}

// awaitCatchUp waits until a node has caught up with a leader, and has removed the file that marks
// its data directory as incomplete.
func (c *threeNodeCluster) awaitCatchUp(id paxos.NodeID) {
	require.Eventually(c.t, func() bool {
		_, err := c.node(id).Read(c.t.Context(), nil)
		_, marked := os.Stat(filepath.Join(c.dir(id), "INCOMPLETE"))
		return err == nil && errors.Is(marked, os.ErrNotExist)
	}, time.Minute, 10*time.Millisecond)
}

// dialEagerly connects as a proxy does, whose calls do not wait for the handshake.
var dialEagerly = grpc.WithContextDialer(func(ctx context.Context, at string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", at)
	return rpc.Eager(conn), err
})

func watchFrom(revision int64) *pb.WatchRequest {
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte("bob"), StartRevision: revision}}}
}

func TestRestartedNodeRefusesATokenInvalidatedWhileItWasDown(t *testing.T) {
	t.Parallel()
	c := newThreeNodeCluster(t)
	admin := serve(t, c.node(1))
	require.Eventually(t, func() bool {
		_, err := admin.RoleAdd(t.Context(), "first")
		return err == nil || errors.Is(err, rpctypes.ErrRoleAlreadyExist)
	}, time.Minute, 10*time.Millisecond, "the first role needs a connection to every node")
	u := addUsers(t, c.node(1))
	ann, oldToken := u.loginAs("ann"), u.loginAs("bob")
	lease, err := u.Grant(ann, 600)
	require.NoError(t, err)
	c.awaitCatchUp(3)
	// The log record of this put also records on disk that the earlier commands are chosen.
	u.ok(u.Put(ann, "ann", "1"))
	c.awaitCatchUp(3)
	c.stop(3)

	c.awaitCatchUp(1)
	u.ok(u.AuthDisable(u.loginAs("root"))) // invalidates all tokens
	u.ok(u.AuthEnable(t.Context()))
	c.stop(1, 2)
	c.start(3)
	conn := dialServer(t, NewFrontend(c.node(3)), dialEagerly)
	_, err = pb.NewKVClient(conn).Range(ann,
		&pb.RangeRequest{Key: []byte("ann"), Serializable: true})
	require.NoError(t, err, "a serializable read needs no quorum")

	key := []byte("bob")
	var calls sync.WaitGroup
	refused := func(ctx context.Context, method string, request any) {
		calls.Go(func() {
			// On a busy machine, the node may give up before the others are back.
			assert.Regexp(t, rpctypes.ErrInvalidAuthToken.Error()+"|code = Unavailable",
				firstReply(ctx, conn, method, request), method)
		})
	}
	refused(oldToken, "/etcdserverpb.Watch/Watch", watchFrom(0))
	refused(oldToken, "/etcdserverpb.Watch/Watch", watchFrom(1))
	refused(oldToken, "/etcdserverpb.KV/Put", &pb.PutRequest{Key: key})
	refused(oldToken, "/etcdserverpb.KV/Range", &pb.RangeRequest{Key: key})
	refused(oldToken, "/v3lockpb.Lock/Lock", &v3lockpb.LockRequest{Name: key})
	refused(oldToken, "/etcdserverpb.Lease/LeaseKeepAlive",
		&pb.LeaseKeepAliveRequest{ID: int64(lease.ID)})
	c.start(1, 2)
	calls.Wait()
}

// startingNode is a node that has not caught up since it started, and finds no leader.
type startingNode struct{ failingReadNode }

func (startingNode) CaughtUp() bool { return false }

func TestWatchIsRetryableIfItsNodeCannotCatchUp(t *testing.T) {
	t.Parallel()
	n := newReplica(t, nil).(nodeAdapter)
	_, err := serve(t, n).Put(t.Context(), "a", "1")
	require.NoError(t, err)
	conn := dialServer(t, NewFrontend(startingNode{failingReadNode{n, ErrNoLeader}}), dialEagerly)
	require.Equal(t, nodeErrorToGRPC(ErrNotReady).Error(),
		firstReply(t.Context(), conn, "/etcdserverpb.Watch/Watch", watchFrom(0)),
		"clients give up after ErrGRPCNoLeader")
}
