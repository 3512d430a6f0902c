package etcd

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/internal/virtualtime"
)

// watch opens a stream with the credentials in ctx, and waits until it watches each of keys.
func (u *authFixture) watch(ctx context.Context, keys ...string) watchClient {
	stream, err := pb.NewWatchClient(u.ActiveConnection()).Watch(ctx)
	require.NoError(u.t, err)
	w := watchClient{u.t, stream}
	for _, key := range keys {
		w.create(&pb.WatchCreateRequest{Key: []byte(key)})
		require.NotContains(u.t, w.next(1), "canceled")
	}
	return w
}

func TestRevokedPermissionCancelsOnlyTheAffectedWatch(t *testing.T) {
	t.Parallel()
	u := newAuthFixture(t)
	root := u.loginAs("root")
	u.ok(u.UserGrantRole(root, "ann", "bob"))
	w := u.watch(u.loginAs("ann"), "ann", "bob")
	u.ok(u.RoleRevokePermission(root, "bob", "bob", "c"))
	u.ok(u.Put(root, "bob", "secret"))
	u.ok(u.Put(root, "ann", "public"))
	require.Regexp(t, "watch 1 .* canceled: .*permission denied", w.next(1))
	require.Contains(t, w.next(1), `PUT ann="public"`)
}

func TestWatchStreamEndsWhenItsCallerIsNoLongerAValidUser(t *testing.T) {
	t.Parallel()
	u := newAuthFixture(t)
	ends := func(w watchClient, key string) {
		u.ok(u.Put(u.loginAs("root"), key, "secret"))
		heard, err := w.Recv()
		require.Equal(t, codes.Unavailable, status.Code(err), "%v", heard)
	}
	w := u.watch(u.loginAs("ann"), "ann")
	u.ok(u.UserChangePassword(u.loginAs("root"), "ann", "new"))
	ends(w, "ann")

	w = u.watch(u.loginAs("bob"), "bob")
	u.ok(u.UserDelete(u.loginAs("root"), "bob"))
	ends(w, "bob")

	u.ok(u.AuthDisable(u.loginAs("root")))
	w = u.watch(t.Context(), "ann")
	u.ok(u.AuthEnable(t.Context()))
	ends(w, "ann")
}

func TestWatchWithAPasswordSurvivesEnablingAuth(t *testing.T) {
	t.Parallel()
	u := newAuthFixture(t)
	u.ok(u.AuthDisable(u.loginAs("root")))
	ann, err := clientv3.New(clientv3.Config{Endpoints: u.Endpoints(), Logger: zap.NewNop(),
		Username: "ann", Password: "pw"})
	require.NoError(t, err)
	defer ann.Close()
	own := ann.Watch(t.Context(), "ann", clientv3.WithCreatedNotify())
	require.True(t, (<-own).Created)
	other := ann.Watch(t.Context(), "bob", clientv3.WithCreatedNotify())
	require.True(t, (<-other).Created)
	u.ok(u.AuthEnable(t.Context()))
	u.ok(u.Put(u.loginAs("root"), "bob", "secret"))
	u.ok(u.Put(u.loginAs("root"), "ann", "public"))
	require.Len(t, (<-own).Events, 1)
	refused := <-other
	require.ErrorContains(t, refused.Err(), rpctypes.ErrPermissionDenied.Error())
}

func TestWatchWithoutAStartRevisionSkipsOldWritesOnALaggingNode(t *testing.T) {
	t.Parallel()
	node := newMemoryNode()
	w := openWatch(t, serve(t, pausedNode{node, t}))
	w.create(&pb.WatchCreateRequest{Key: []byte("k")})
	require.Equal(t, "  watch 0 revision 2 created\n", w.next(1))
	node.write(t, "k", "new")
	require.Contains(t, w.next(1), `PUT k="new"`)
}

// pausedNode simulates a node that has missed a write, and applies it only on a linearizable read.
type pausedNode struct {
	*memoryNode
	t *testing.T
}

func (n pausedNode) Read(ctx context.Context, command []byte) ([]byte, error) {
	n.write(n.t, "k", "old")
	return n.memoryNode.Read(ctx, command)
}

func TestWatchStreamWaitsForALeaderOnlyOnItsFirstWatch(t *testing.T) {
	t.Parallel()
	node := newMemoryNode()
	node.setLeader(0)
	node.failWith(func(context.Context, []byte) error { return ErrNoLeader })
	w := openWatch(t, serve(t, node, RedirectClients(false))) // the server makes no reads of its own
	for range 3 {
		w.create(&pb.WatchCreateRequest{Key: []byte("k")})
		require.Contains(t, w.next(1), "created\n")
	}
	require.Equal(t, 1, node.linearizableReadCount())
}

func TestNodeFarBehindRefusesAWatchWithoutAStartRevision(t *testing.T) {
	t.Parallel()
	node := newMemoryNode()
	node.failWith(func(context.Context, []byte) error { return ErrBehind })
	w := openWatch(t, serve(t, node))
	w.create(&pb.WatchCreateRequest{Key: []byte("k"), StartRevision: 1})
	require.Contains(t, w.next(1), "created\n", "this one does not depend on the current revision")
	w.create(&pb.WatchCreateRequest{Key: []byte("k")})
	_, err := w.Recv()
	require.Equal(t, codes.Unavailable, status.Code(err))
}

func TestWatchesCreatedInQuickSuccessionShareOneReadBarrier(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		node, stream := newMemoryNode(), new(watchStream)
		node.failWith(func(context.Context, []byte) error {
			time.Sleep(4 * time.Second)
			return nil
		})
		for range 30 {
			require.NoError(t, stream.readBarrierBeforeWatch(t.Context(),
				serviceBase{node: newServedNode(node)}))
			time.Sleep(time.Millisecond)
		}
		require.Equal(t, 1, node.linearizableReadCount())
		time.Sleep(readBarrierReuseTime)
		require.NoError(t, stream.readBarrierBeforeWatch(t.Context(),
			serviceBase{node: newServedNode(node)}))
		require.Equal(t, 2, node.linearizableReadCount())
	})
}
