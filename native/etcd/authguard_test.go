package etcd

import (
	"context"
	"encoding/base64"
	"net"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"go.uber.org/zap"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/pipeline"
)

// authFixture is a node with authentication enabled. The users ann and bob may each access the keys
// from their name up to the next letter. Every password is "pw".
type authFixture struct {
	*clientv3.Client
	t    *testing.T
	node Node
}

func newAuthFixture(t *testing.T) *authFixture { return addUsers(t, newReplica(t, nil)) }

func addUsers(t *testing.T, n Node) *authFixture {
	ctx := t.Context()
	u := &authFixture{serve(t, n, Logins{BcryptCost: bcrypt.MinCost}), t, n}
	for _, name := range []string{"root", "ann", "bob"} {
		u.ok(u.UserAdd(ctx, name, "pw"))
		u.ok(u.RoleAdd(ctx, name))
		u.ok(u.RoleGrantPermission(ctx, name, name, string(name[0]+1),
			clientv3.PermissionType(clientv3.PermReadWrite)))
		u.ok(u.UserGrantRole(ctx, name, name))
	}
	u.ok(u.AuthEnable(ctx))
	return u
}

func (u *authFixture) ok(_ any, err error) {
	u.t.Helper()
	require.NoError(u.t, err)
}

func (u *authFixture) token(name string) string {
	answer, err := u.Authenticate(u.t.Context(), name, "pw")
	require.NoError(u.t, err)
	return answer.Token
}

// loginAs returns a context that is logged in as the named user. It works both for clients and for
// direct calls of the server's methods.
func (u *authFixture) loginAs(name string) context.Context {
	md := metadata.Pairs("token", u.token(name))
	return metadata.NewIncomingContext(metadata.NewOutgoingContext(u.t.Context(), md), md)
}

type grpcServer interface {
	Serve(net.Listener) error
	Stop()
}

func dialServer(t *testing.T, s grpcServer, options ...grpc.DialOption) *grpc.ClientConn {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	go s.Serve(l)
	t.Cleanup(s.Stop)
	conn, err := grpc.NewClient(l.Addr().String(),
		append(options, grpc.WithTransportCredentials(insecure.NewCredentials()))...)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// firstReply calls a method of any kind, and returns its error or first message as text.
func firstReply(ctx context.Context, conn *grpc.ClientConn, method string, request any) string {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var answer emptypb.Empty
	s, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, method)
	if err == nil {
		_ = s.SendMsg(request) // RecvMsg reports any error
		err = s.RecvMsg(&answer)
	}
	if err != nil {
		return err.Error()
	}
	return string(answer.ProtoReflect().GetUnknown())
}

func TestInvalidRequestIsReportedBeforeMissingLogin(t *testing.T) {
	t.Parallel()
	u := newAuthFixture(t)
	ctx, conn := t.Context(), u.ActiveConnection()
	require.Contains(t, firstReply(ctx, conn, "/etcdserverpb.KV/Put", &pb.PutRequest{}),
		"key is not provided")
	watch := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{StartRevision: -1}}}
	require.Contains(t, firstReply(ctx, conn, "/etcdserverpb.Watch/Watch", watch), "compacted")
}

func TestEveryGRPCMethodChecksCredentials(t *testing.T) {
	t.Parallel()
	u := newAuthFixture(t)
	ann, bob, key := u.loginAs("ann"), u.loginAs("bob"), []byte("bob")
	lease, err := u.Grant(bob, 600)
	require.NoError(t, err)
	u.ok(u.Put(bob, "bob", "1", clientv3.WithLease(lease.ID)))
	id := int64(lease.ID)
	keyed, leader := &pb.RangeRequest{Key: key}, &v3electionpb.LeaderKey{Key: key, Lease: id}
	requests := map[string]any{
		"Range": keyed, "RangeStream": keyed, "Put": keyed, "DeleteRange": keyed, "Lock": keyed,
		"Unlock": keyed, "Txn": &pb.TxnRequest{Compare: []*pb.Compare{{Key: key}}},
		"Watch": &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
			CreateRequest: &pb.WatchCreateRequest{Key: []byte("ann"), RangeEnd: []byte{0}}}},
		"LeaseRevoke":     &pb.LeaseRevokeRequest{ID: id},
		"LeaseKeepAlive":  &pb.LeaseKeepAliveRequest{ID: id},
		"LeaseTimeToLive": &pb.LeaseTimeToLiveRequest{ID: id, Keys: true},
		"Alarm":           &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE},
		"Proclaim":        &v3electionpb.ProclaimRequest{Leader: leader},
		"Resign":          &v3electionpb.ResignRequest{Leader: leader},
	}
	frontend := NewFrontend(u.node)
	stale := metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer none")
	for _, server := range []grpcServer{frontend, NewServer(u.node)} {
		conn := dialServer(t, server)
		for method := range frontend.methods {
			name := method[strings.LastIndex(method, "/")+1:]
			if name == "Authenticate" || name == "AuthStatus" ||
				strings.Contains(method, "Health") {
				continue
			}
			r, ok := requests[name]
			if !ok {
				r = new(emptypb.Empty)
			}
			require.Contains(t, firstReply(t.Context(), conn, method, r), "name is empty", method)
			require.Contains(t, firstReply(stale, conn, method, r), "invalid auth token", method)
			got := firstReply(ann, conn, method, r)
			if name == "Status" || name == "MemberList" || name == "LeaseGrant" || name == "Times" {
				require.NotContains(t, got, "rpc error", method)
			} else {
				require.Contains(t, got, "permission denied", method)
			}
		}
	}
}

func TestWebSocketAndJSONAPIsCheckCredentials(t *testing.T) {
	t.Parallel()
	u := newAuthFixture(t)
	f, c, _ := servePipeline(t, u.node)
	ask := func(key string, want error) {
		for _, m := range []pipeline.Method{pipeline.Put, pipeline.Range, pipeline.DeleteRange} {
			for _, end := range [][]byte{nil, []byte(key + "z")} {
				r := &pb.RangeRequest{Key: []byte(key), RangeEnd: end}
				require.ErrorIs(t, callPipeline(t, c, m, r).Err(), want)
			}
		}
	}
	ask("ann", rpctypes.ErrGRPCUserEmpty)
	login := &pb.AuthenticateRequest{Name: "ann", Password: "pw"}
	require.NoError(t, callPipeline(t, c, pipeline.Authenticate, login).Err())
	ask("ann", nil)
	ask("bob", rpctypes.ErrGRPCPermissionDenied)

	g := &testGateway{f, t, httptest.NewServer(f.Gateway())}
	defer g.server.Close()
	const ann = `{"key":"YW5u"}`
	g.post(400, "/v3/kv/put", ann)
	g.post(401, "/v3/kv/put", ann, "Authorization", "none")
	g.post(403, "/v3/kv/put", ann, "Authorization", u.token("bob"))
	g.post(200, "/v3/kv/put", ann, "Authorization", "Bearer "+u.token("ann"))
}

func TestClientLogsInAgainAfterItsPasswordHashChanges(t *testing.T) {
	t.Parallel()
	u := newAuthFixture(t)
	client, err := clientv3.New(clientv3.Config{Endpoints: u.Endpoints(), Logger: zap.NewNop(),
		Username: "ann", Password: "pw"})
	require.NoError(t, err)
	defer client.Close()
	old, root, auth := u.loginAs("ann"), u.loginAs("root"), pb.NewAuthClient(u.ActiveConnection())
	hash, err := bcrypt.GenerateFromPassword([]byte("pw"), bcrypt.MinCost)
	require.NoError(t, err)
	u.ok(auth.UserChangePassword(root, &pb.AuthUserChangePasswordRequest{Name: "ann",
		HashedPassword: base64.StdEncoding.EncodeToString(hash)}))
	_, err = pb.NewKVClient(dialServer(t, NewFrontend(u.node))).Put(old,
		&pb.PutRequest{Key: []byte("ann")})
	require.ErrorIs(t, err, rpctypes.ErrGRPCInvalidAuthToken)
	u.ok(client.Put(t.Context(), "ann", "1"))

	_, err = auth.UserAdd(root, &pb.AuthUserAddRequest{Name: "eve", HashedPassword: "AAAA"})
	require.ErrorContains(t, err, "hashedPassword")
	_, err = u.UserAdd(root, "eve", strings.Repeat("p", 73))
	require.ErrorContains(t, err, "72 bytes")
	_, err = auth.RoleGrantPermission(root, &pb.AuthRoleGrantPermissionRequest{Name: "ann",
		Perm: &authpb.Permission{PermType: 258, Key: []byte("k")}})
	require.ErrorIs(t, err, rpctypes.ErrGRPCInvalidAuthMgmt)
}

func TestTokenStaysValidWhileItIsUsed(t *testing.T) {
	t.Parallel()
	u := newAuthFixture(t)
	used, idle := u.loginAs("ann"), u.loginAs("ann")
	e, minutes := newServiceBase(u.node, Logins{}), new(atomic.Int64)
	e.logins.now = func() time.Time {
		return time.Now().Add(time.Duration(minutes.Load()) * time.Minute)
	}
	stream, err := e.checkAccess(idle, "/etcdserverpb.Watch/Watch", nil)
	require.NoError(t, err)
	// A renewal also deletes the tokens that have expired by this clock. It must therefore finish
	// before root logs in below, at a server that has the real time.
	for _, minute := range []int64{4, 8} {
		before := e.node.Auth()
		minutes.Store(minute)
		u.ok(e.authorize(used, nil))
		require.Eventually(t, func() bool { return e.node.Auth() != before && !isRenewing(e) },
			time.Minute, time.Millisecond)
	}
	u.ok(e.authorize(stream, nil))
	_, err = e.authorize(idle, nil)
	require.ErrorIs(t, err, rpctypes.ErrGRPCInvalidAuthToken)
	u.ok(u.UserDelete(u.loginAs("root"), "ann"))
	_, err = e.authorize(stream, nil)
	require.ErrorIs(t, err, rpctypes.ErrGRPCInvalidAuthToken)
}

func isRenewing(e serviceBase) bool {
	for range e.logins.renewingTokens.Range {
		return true
	}
	return false
}

// staleAuthNode is a node that reports an outdated set of users for a given number of calls.
type staleAuthNode struct {
	Node
	staleAuth      *kv.Auth
	staleCallsLeft atomic.Int64
}

func (l *staleAuthNode) Auth() *kv.Auth {
	if l.staleCallsLeft.Add(-1) >= 0 {
		return l.staleAuth
	}
	return l.Node.Auth()
}

func TestLaggingNodeStillMakesCorrectAuthDecisions(t *testing.T) {
	t.Parallel()
	u := newAuthFixture(t)
	put := func(ctx context.Context, old *kv.Auth, times int64) error {
		node := &staleAuthNode{Node: u.node, staleAuth: old}
		f := NewFrontend(node)
		node.staleCallsLeft.Store(times)
		_, err := pb.NewKVClient(dialServer(t, f)).Put(ctx, &pb.PutRequest{Key: []byte("ann")})
		return err
	}
	before := u.node.Auth()
	ann := u.loginAs("ann")
	require.NoError(t, put(ann, before, 2), "it has not heard of the token")
	require.NoError(t, put(ann, nil, 1), "nor of any user")
	require.ErrorIs(t, put(t.Context(), nil, 99), rpctypes.ErrGRPCUserEmpty)
	before = u.node.Auth()
	u.ok(u.UserRevokeRole(u.loginAs("root"), "ann", "ann"))
	require.ErrorIs(t, put(ann, before, 99), rpctypes.ErrGRPCPermissionDenied)
}

func TestUserWaitingForALockDoesNotBlockAnotherUsersLock(t *testing.T) {
	t.Parallel()
	u := newAuthFixture(t)
	locks, root := v3lockpb.NewLockClient(u.ActiveConnection()), u.loginAs("root")
	keys := func(want int64) {
		require.Eventually(t, func() bool {
			all, err := u.Get(root, "a", clientv3.WithFromKey())
			return err == nil && all.Count == want
		}, time.Minute, time.Millisecond)
	}
	ended := make(chan error, 2)
	wait := func(ctx context.Context, name string) []byte {
		held, err := locks.Lock(ctx, &v3lockpb.LockRequest{Name: []byte(name)})
		require.NoError(t, err)
		go func() {
			_, err := locks.Lock(ctx, &v3lockpb.LockRequest{Name: []byte(name)})
			ended <- err
		}()
		return held.Key
	}
	ann, giveUp := context.WithCancel(u.loginAs("ann"))
	defer giveUp()
	wait(ann, "ann")
	keys(2)
	held := wait(u.loginAs("bob"), "bob")
	keys(4)
	u.ok(locks.Unlock(u.loginAs("bob"), &v3lockpb.UnlockRequest{Key: held}))
	require.NoError(t, <-ended)
	giveUp()
	require.Error(t, <-ended)
	keys(2)
}
