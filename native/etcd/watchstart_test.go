package etcd

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/synodlab/synod/core/kv"
)

func (n *troubledNode) currentAt() time.Time {
	return time.Now().Add(-time.Duration(n.storeAge.Load()))
}

// watchWithoutWaiting asks for watches of a key, and returns while they wait for the read barrier.
func (c *troubledCluster) watchWithoutWaiting(client pb.WatchClient, watches int) watchClient {
	c.nodes[0].readDelay.Store(int64(100 * time.Millisecond))
	stream, err := client.Watch(c.within(time.Minute))
	require.NoError(c.t, err)
	w := watchClient{c.t, stream}
	for range watches {
		w.create(&pb.WatchCreateRequest{Key: []byte("k")})
	}
	synctest.Wait()
	return w
}

// nextEventRevision skips the responses without events.
func (w watchClient) nextEventRevision() int64 {
	for {
		response, err := w.Recv()
		require.NoError(w.t, err)
		require.False(w.t, response.Canceled)
		if len(response.Events) > 0 {
			return response.Events[0].Kv.ModRevision
		}
	}
}

func TestWatchesSeeAWriteThatFollowsThemThroughAnotherNode(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		c.write("k")
		w := c.watchWithoutWaiting(pb.NewWatchClient(c.otherClient()), 3)
		require.NoError(t, w.CloseSend())
		written := c.write("k")
		for range 3 {
			require.Equal(t, written, w.nextEventRevision())
		}
	})
}

func TestGatewayWatchSeesAWriteThatFollowsIt(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		c.nodes[0].readDelay.Store(int64(100 * time.Millisecond))
		frontend := NewFrontend(c.nodes[0])
		defer frontend.Stop()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		time.AfterFunc(time.Millisecond, func() { c.write("k") })

		answer := httptest.NewRecorder()
		frontend.Gateway().ServeHTTP(answer, httptest.NewRequestWithContext(ctx, http.MethodPost,
			"/v3/watch", strings.NewReader(`{"create_request": {"key": "aw=="}}`)))
		require.Contains(t, answer.Body.String(), `"events"`)
	})
}

func TestGoClientsWatchBeginsAfterTheReadBarrier(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		w := c.watchWithoutWaiting(pb.NewWatchClient(c.client(1, "").ActiveConnection()), 1)
		c.write("k")
		time.Sleep(time.Second)
		require.Equal(t, c.write("k"), w.nextEventRevision())
	})
}

func TestLaggingNodeSkipsOldWritesButNotThoseOfItsClients(t *testing.T) {
	for _, pause := range []time.Duration{0, time.Second} {
		inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
			c.nodes[0].storeAge.Store(int64(450 * time.Millisecond))
			conn := c.otherClient()
			w := c.watchWithoutWaiting(pb.NewWatchClient(conn), 2)
			c.write("k") // the node catches up
			time.Sleep(pause)

			keys := pb.NewKVClient(conn)
			_, err := keys.DeleteRange(t.Context(), &pb.DeleteRangeRequest{Key: []byte("none")})
			require.NoError(t, err)
			put, err := keys.Put(t.Context(), &pb.PutRequest{Key: []byte("k")})
			require.NoError(t, err)
			for range 2 {
				require.Equal(t, put.Header.Revision, w.nextEventRevision())
			}
		})
	}
}

func TestCompactionDuringTheReadBarrierDoesNotCancelAWatch(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		w := c.watchWithoutWaiting(pb.NewWatchClient(c.otherClient()), 1)
		c.write("k")
		last := c.write("k")
		c.nodes[0].apply(t, &kv.Request{Op: kv.OpCompact, Revision: last})
		require.Equal(t, last, w.nextEventRevision())
	})
}

func TestRealNodesKnowThatTheyAreCurrent(t *testing.T) {
	t.Parallel()
	c := newThreeNodeCluster(t)
	for id := range c.peers {
		n := c.node(id).(nodeAdapter)
		require.Eventually(t, func() bool {
			return time.Since(n.currentAt()) < maxOldEventAge
		}, time.Minute, 10*time.Millisecond)
	}
}

func TestLateWatchThatSharesASlowBarrierSkipsOldWrites(t *testing.T) {
	r := watchReceiver{tooOld: 5, behindAt: time.Now(), caughtUpTo: 9}
	for delay, start := range map[time.Duration]int64{0: 5, 2 * maxOldEventAge: 9} {
		arrival := watchArrival{at: r.behindAt.Add(delay), revision: 1}
		require.Equal(t, start, r.startAfter(arrival, kv.Stats{Revision: 12}))
	}
}
