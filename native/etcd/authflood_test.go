package etcd

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/virtualtime"
)

func userWithPassword(t *testing.T, password string) *kv.User {
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	require.NoError(t, err)
	return &kv.User{Name: "ann", Password: hash}
}

func TestOnlyTheSamePasswordOnTheSameConnectionSkipsBcrypt(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c, ann := newPasswordChecker(), userWithPassword(t, "pw")
		connection, changed := newConnection(t.Context(), 1), userWithPassword(t, "new")
		needsBcrypt := func(ctx context.Context, u *kv.User, password string) bool {
			defer func(free int) { c.hashing.free = free }(c.hashing.free)
			c.hashing.free = 0
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			return status.Code(c.check(ctx, u, password)) == codes.DeadlineExceeded
		}
		for name, voidsProof := range map[string]func() bool{
			"a wrong password":   func() bool { return needsBcrypt(connection, ann, "guess") },
			"a changed password": func() bool { return needsBcrypt(connection, changed, "pw") },
			"time": func() bool {
				time.Sleep(2 * passwordProofLifetime)
				return true
			},
		} {
			require.NoError(t, c.check(connection, ann, "pw"))
			require.False(t, needsBcrypt(connection, ann, "pw"))
			require.True(t, needsBcrypt(newConnection(t.Context(), 1), ann, "pw"))
			require.True(t, voidsProof(), name)
			require.True(t, needsBcrypt(connection, ann, "pw"), name)
		}
		for range 2 {
			require.ErrorIs(t, c.check(connection, ann, "guess"), rpctypes.ErrGRPCAuthFailed)
		}
	})
}

func TestLoginFloodAddsFewTokens(t *testing.T) {
	t.Parallel()
	u := newAuthFixture(t)
	for _, md := range []metadata.MD{nil, metadata.Pairs(LocalLogin, "1")} {
		ctx := metadata.NewOutgoingContext(t.Context(), md)
		var tokens sync.Map
		var flood sync.WaitGroup
		var distinct, failed atomic.Int64
		for range 8 {
			flood.Go(func() {
				for range maxNewTokensPerUser / 2 {
					if answer, err := u.Authenticate(ctx, "ann", "pw"); err != nil {
						failed.Add(1)
					} else if _, seen := tokens.LoadOrStore(answer.Token, nil); !seen {
						distinct.Add(1)
					}
				}
			})
		}
		flood.Wait()
		require.Zero(t, failed.Load())
		require.InDelta(t, maxNewTokensPerUser, distinct.Load(), 8)
	}
	u.ok(u.Put(u.loginAs("ann"), "ann", "a shared token works"))
	require.NotEqual(t, u.token("bob"), u.token("bob"))
	_, err := u.Authenticate(t.Context(), "ann", "guess")
	require.ErrorIs(t, err, rpctypes.ErrAuthFailed)

	u.ok(u.UserChangePassword(u.loginAs("root"), "ann", "pw"))
	u.ok(u.Put(u.loginAs("ann"), "ann", "a token from before the change is not shared"))
}

// slowAuthNode is a node with users whose commands take a second, even if their caller gives up.
type slowAuthNode struct {
	*memoryNode
	inFlight, mostInFlight int
}

// Do implements Node.
func (n *slowAuthNode) Do(ctx context.Context, command []byte) ([]byte, error) {
	count := func(change int) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.inFlight += change
		n.mostInFlight = max(n.mostInFlight, n.inFlight)
	}
	count(1)
	done := make(chan struct{})
	time.AfterFunc(time.Second, func() { count(-1); close(done) })
	select {
	case <-done:
		return n.memoryNode.Do(ctx, command)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func TestLoginFloodHasFewCommandsInFlightAndLetsOthersLogIn(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		n := &slowAuthNode{memoryNode: newMemoryNode()}
		for _, c := range []kv.AuthChange{
			{Action: kv.AddUser, User: kv.Root, Password: userWithPassword(t, "pw").Password},
			{Action: kv.GrantRole, User: kv.Root, Role: kv.Root}, {Action: kv.EnableAuth},
		} {
			n.store.Apply(kv.AppendRequest(nil, &kv.Request{Op: kv.OpLevel, Level: kv.Level}), nil)
			n.store.Apply(kv.AppendRequest(nil, &kv.Request{Op: kv.OpAuth, Auth: &c}), nil)
		}
		s := &authServer{newServiceBase(n, Logins{})}
		login := func(ctx context.Context, timeout time.Duration) error {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			_, err := s.Authenticate(ctx, &pb.AuthenticateRequest{Name: kv.Root, Password: "pw"})
			return err
		}
		var flood sync.WaitGroup
		connection := newConnection(t.Context(), 1)
		for i := range 1000 {
			flood.Go(func() { _ = login(connection, time.Duration(i+1)*20*time.Millisecond) })
		}
		time.Sleep(time.Second / 2)
		require.NoError(t, login(newConnection(t.Context(), 1), 2*time.Second))
		flood.Wait()
		require.Equal(t, maxTokenCommands, n.mostInFlight)
	})
}
