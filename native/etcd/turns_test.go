package etcd

import (
	"context"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/peer"

	"github.com/synodlab/synod/native/internal/virtualtime"
)

// newConnection returns the context of a new connection from the host 10.0.0.host.
func newConnection(ctx context.Context, host byte) context.Context {
	return peer.NewContext(ctx, &peer.Peer{Addr: &net.TCPAddr{IP: net.IP{10, 0, 0, host}}})
}

// takeTurn works for as long as bcrypt does at its default cost, unless it has to wait for 5 s.
func takeTurn(ctx context.Context, q *turnQueue, user string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if err := q.enter(ctx, user); err != nil {
		return err
	}
	defer q.leave()
	time.Sleep(70 * time.Millisecond)
	return nil
}

func TestOccasionalClientGetsATurnDuringAFlood(t *testing.T) {
	for name, c := range map[string]struct {
		connections, calls int
		reconnects         bool
		host               byte
		user               string
	}{
		"one connection":              {1, 500, false, 1, "ann"},
		"many connections":            {500, 1, false, 1, "ann"},
		"new connections, other user": {500, 1, true, 1, "bob"},
		"new connections, other host": {500, 1, true, 2, "ann"},
	} {
		t.Run(name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				q := newTurnQueue(1)
				flood, stop := context.WithCancel(t.Context())
				for range c.connections {
					connection := newConnection(flood, c.host)
					for range c.calls {
						go func() {
							for ctx := connection; flood.Err() == nil; {
								_ = takeTurn(ctx, q, c.user)
								if c.reconnects {
									ctx = newConnection(flood, c.host)
								}
							}
						}()
					}
				}
				for range 30 {
					time.Sleep(time.Second)
					began := time.Now()
					require.NoError(t, takeTurn(newConnection(t.Context(), 1), q, "ann"))
					require.Less(t, time.Since(began), 500*time.Millisecond)
				}
				stop()
				time.Sleep(time.Minute)
				synctest.Wait()
				require.Equal(t, 1, q.free)
				require.Empty(t, q.waiting)
				require.Empty(t, q.lastTurn)
			})
		})
	}
}

func TestNewConnectionsDoNotStarveOldOnesOfTurns(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		q := newTurnQueue(1)
		ctx, stop := context.WithCancel(t.Context())
		served := make([]int, 10)
		for i := range served {
			go func() {
				for connection := newConnection(ctx, 1); ctx.Err() == nil; {
					if takeTurn(connection, q, "") == nil {
						served[i]++
					}
					if i > 0 {
						connection = newConnection(ctx, 1)
					}
				}
			}()
		}
		time.Sleep(time.Minute)
		stop()
		time.Sleep(time.Minute)
		synctest.Wait()
		require.Greater(t, slices.Min(served), 30, served)
	})
}
