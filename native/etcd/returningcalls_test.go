package etcd

import (
	"context"
	"runtime"
	"testing"
	"time"
	"weak"

	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc/peer"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/virtualtime"
)

func TestNoTableKeepsAClosedConnection(t *testing.T) {
	hash, err := bcrypt.GenerateFromPassword([]byte("pw"), bcrypt.MinCost)
	require.NoError(t, err)
	calls, passwords := new(returningCalls), newPasswordChecker()
	turns, longTurns := newTurnQueue(0), newLongTurnQueue(0)
	tables := map[string]func(context.Context){
		"refused calls": func(ctx context.Context) {
			calls.note(ctx, connectionOf(ctx), watchPath, nil)
		},
		"passwords": func(ctx context.Context) {
			require.NoError(t, passwords.check(ctx, &kv.User{Password: hash}, "pw"))
		},
		"turns":      func(ctx context.Context) { _ = turns.enter(ctx, "ann") },
		"long turns": func(ctx context.Context) { _, _ = longTurns.enter(ctx, "ann") },
	}

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for name, use := range tables {
		connection := new(peer.Peer)
		kept := weak.Make(connection)
		use(peer.NewContext(ended, connection))
		runtime.GC()
		require.Nil(t, kept.Value(), name)
	}
	runtime.KeepAlive(tables)
}

func TestRefusedCallsAreForgottenDuringALongOutage(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var calls returningCalls
		for range 100 {
			ctx := peer.NewContext(t.Context(), new(peer.Peer))
			calls.note(ctx, connectionOf(ctx), watchPath, nil)
			time.Sleep(time.Second)
		}
		time.Sleep(2 * refusalLifetime)
		calls.mu.Lock()
		defer calls.mu.Unlock()
		require.Nil(t, calls.refusals)
	})
}
