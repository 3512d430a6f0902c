package budget

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/peer"

	"github.com/synodlab/synod/native/internal/virtualtime"
)

const (
	limit = 256 << 20
	page  = 300 << 10
)

// client is a connection that reads its responses at a fixed rate, in bytes per second.
type client struct {
	*Account
	ctx    context.Context
	rate   int
	served atomic.Int64
}

// testServer is a budget whose clients disconnect at the end of the test.
type testServer struct {
	*Budget
	ctx   context.Context
	calls sync.WaitGroup
}

func run(t *testing.T, test func(*testing.T, *testServer)) {
	virtualtime.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		s := &testServer{Budget: New(limit), ctx: ctx}
		defer func() {
			stop()
			s.calls.Wait()
			assert.Zero(t, s.Used())
			assert.Zero(t, s.excess)
			assert.Zero(t, s.waiters+len(s.rotation)+len(s.active)+len(s.byPeer))
		}()
		test(t, s)
	})
}

func (s *testServer) connect(rate int) *client {
	ctx, cancel := context.WithCancel(s.ctx)
	a := s.Open(cancel)
	return &client{Account: a, ctx: a.NewContext(ctx), rate: rate}
}

// read serves one read, and returns how long it waited for memory.
func (c *client) read(bytes int) (time.Duration, error) {
	var r Reservation
	defer r.Release()
	began := time.Now()
	if err := c.budget.Reserve(c.ctx, &r, bytes); err != nil {
		return 0, err
	}
	waited := time.Since(began)
	r.Sending(bytes)
	for ; bytes > 0; bytes -= c.rate / 10 {
		select {
		case <-c.ctx.Done():
			return 0, c.ctx.Err()
		case <-time.After(time.Second / 10):
			c.Sent(c.rate / 10)
		}
	}
	c.served.Add(1)
	return waited, nil
}

func (s *testServer) start(c *client, reads, bytes int) {
	for range reads {
		s.calls.Go(func() { _, _ = c.read(bytes) })
	}
	synctest.Wait()
}

func requireServedWithin(t *testing.T, c *client, bytes int, most time.Duration) {
	t.Helper()
	waited, err := c.read(bytes)
	require.NoError(t, err)
	require.LessOrEqual(t, waited, most)
}

func TestPausedClientDelaysOnlyItself(t *testing.T) {
	for _, bytes := range []int{page, 20 << 20, 10 * limit} {
		run(t, func(t *testing.T, s *testServer) {
			paused, light := s.connect(0), s.connect(100<<20)
			s.start(paused, 400, bytes)
			for range 30 {
				requireServedWithin(t, light, 20<<20, 0)
			}
			require.Positive(t, s.waiters)
			require.NoError(t, paused.ctx.Err(), "nobody needs its memory")
		})
	}
}

func TestPausedClientsAreClosedWhenOthersNeedTheirMemory(t *testing.T) {
	for _, bytes := range []int{page, 20 << 20, 10 * limit} {
		run(t, func(t *testing.T, s *testServer) {
			briefly := s.connect(0)
			s.start(briefly, 1, 2*SmallBytes)
			for range 200 {
				s.start(s.connect(0), 10, bytes)
				require.LessOrEqual(t, s.Used(), limit)
				require.Less(t, s.excess[readResponse], 10*limit)
			}
			light := s.connect(1 << 40)
			requireServedWithin(t, light, guaranteedBytes, 0)
			requireServedWithin(t, light, page, (maxStalledChecks+1)*checkInterval)
			requireServedWithin(t, light, bytes, (maxStalledChecks+1)*checkInterval)
			require.NoError(t, briefly.ctx.Err(), "closing a light client would not help")
		})
	}
}

func TestSlowClientDelaysOnlyItself(t *testing.T) {
	for _, bytes := range []int{page, 20 << 20, 50 << 20, 80 << 20, limit} {
		run(t, func(t *testing.T, s *testServer) {
			s.MaxExcess = 4 * limit
			s.start(s.connect(1<<20), 400, bytes)
			for _, other := range []int{page, 20 << 20, 80 << 20, limit} {
				requireServedWithin(t, s.connect(100<<20), other, 0)
			}
		})
	}
}

func TestReadsOvertakeOneThatWaitsForSlowClients(t *testing.T) {
	for _, bytes := range []int{60 << 20, 10 * limit} {
		run(t, func(t *testing.T, s *testServer) {
			var slow []*client
			for i := range 100 {
				slow = append(slow, s.connect(1<<20))
				s.start(slow[i], 1, bytes)
			}
			requireServedWithin(t, s.connect(100<<20), page, 0)
			requireServedWithin(t, s.connect(100<<20), 25<<20, checkInterval)
			for range 10 {
				requireServedWithin(t, s.connect(100<<20), 25<<20, 0)
			}
			require.LessOrEqual(t, s.Used(), limit)
			require.Less(t, s.excess[readResponse], 10*limit)
			for _, c := range slow {
				require.NoError(t, c.ctx.Err())
			}
		})
	}
}

func TestUnreadReadsLeaveRoomForAnyWrite(t *testing.T) {
	run(t, func(t *testing.T, s *testServer) {
		for i := range 50 {
			s.start(s.connect(0), 10, 10*limit>>(i/5))
		}
		var r Reservation
		defer r.Release()
		require.True(t, s.Charge(s.connect(0).ctx, &r, 10*limit))
	})
}

func TestClientsThatReadAreAllServed(t *testing.T) {
	run(t, func(t *testing.T, s *testServer) {
		rng := rand.New(rand.NewPCG(1, 2))
		var clients []*client
		for range 30 {
			c := s.connect(10 << 20)
			clients = append(clients, c)
			for range 5 {
				s.start(c, 1, 1+rng.IntN(limit>>rng.IntN(8)))
			}
		}
		for range 100 {
			requireServedWithin(t, s.connect(10<<20), page, 0)
			require.LessOrEqual(t, s.Used(), limit)
		}
		s.calls.Wait()
		for _, c := range clients {
			require.EqualValues(t, 5, c.served.Load())
		}
	})
}

func TestLargerReadIsNotStarvedBySmallerOnes(t *testing.T) {
	run(t, func(t *testing.T, s *testServer) {
		for i := range 30 {
			c := s.connect((50 + i) << 20)
			s.calls.Go(func() {
				for c.ctx.Err() == nil {
					_, _ = c.read(20 << 20)
				}
			})
		}
		time.Sleep(time.Second)
		requireServedWithin(t, s.connect(50<<20), 60<<20, 3*time.Second)
	})
}

func TestOnlyTheHeavyWritersResponsesAreDropped(t *testing.T) {
	run(t, func(t *testing.T, s *testServer) {
		charge := func(c *client, bytes int) bool {
			r := new(Reservation)
			s.calls.Go(func() { <-s.ctx.Done(); r.Release() })
			return s.Charge(c.ctx, r, bytes)
		}
		for range 50 {
			s.start(s.connect(0), 10, 5<<20)
		}
		require.Greater(t, s.Used(), limit/10*9)
		require.True(t, charge(s.connect(0), 10*limit), "unread lists leave room for any write")
		require.False(t, charge(s.connect(0), 10*limit))
		for range 20 {
			heavy := s.connect(0)
			for charge(heavy, 1<<20) {
				require.Less(t, s.Used(), 3*limit)
			}
			require.True(t, heavy.HasRoom(SmallBytes))
			require.True(t, s.connect(0).HasRoom(1<<20))
		}
	})
}

func TestOneConnectionCannotTakeAllWaitingPlaces(t *testing.T) {
	run(t, func(t *testing.T, s *testServer) {
		s.limit = 1 << 20
		paused := s.connect(0)
		s.start(paused, 1000, 300<<10)
		require.Equal(t, s.limit/CallBytes/2, s.waiters)
		_, err := paused.read(300 << 10)
		require.ErrorIs(t, err, ErrTooManyWaiters)
		requireServedWithin(t, s.connect(10<<20), s.limit, (maxStalledChecks+1)*checkInterval)
	})
}

func TestConnectionsWithoutAnAccountAreToldApartByTheirPeer(t *testing.T) {
	run(t, func(t *testing.T, s *testServer) {
		var first, second, third Reservation
		defer first.Release()
		defer second.Release()
		defer third.Release()
		ctx := peer.NewContext(s.ctx, new(peer.Peer))
		require.True(t, s.TryReserve(ctx, &first, limit/4))
		require.True(t, s.TryReserve(ctx, &second, limit/4))
		require.False(t, s.TryReserve(ctx, &third, limit/4))
		require.True(t, s.TryReserve(peer.NewContext(s.ctx, new(peer.Peer)), &third, limit/4))
	})
}
