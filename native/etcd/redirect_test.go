package etcd

import (
	"context"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestGoClientLeavesAnUnavailableNodeWithoutErrors(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		client := c.client(3, "")
		c.fail(troubleNoLeader)
		const rounds = 100
		for range rounds { // the requests are identical, and only their deadlines differ
			ctx := c.within(100 * time.Millisecond)
			_, err := client.Put(ctx, "a", "1")
			require.NoError(t, err)
			_, err = client.Get(clientv3.WithRequireLeader(ctx), "a")
			require.NoError(t, err)
			_, err = client.Get(ctx, "a")
			require.NoError(t, err)
			_, err = client.KeepAliveOnce(ctx, 1)
			require.NoError(t, err)
			time.Sleep(25 * time.Millisecond)
		}
		require.EqualValues(t, rounds, c.nodes[0].commandCount(), "each write is executed once")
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

func TestWriteThatHasReachedTheNodeIsNeverRetried(t *testing.T) {
	for _, failure := range []error{ErrNoLeader, ErrUnknownOutcome} {
		inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
			client := c.client(1, "")
			c.nodes[0].writeErr = failure
			c.nodes[0].setTrouble(troubleNoLeader)
			_, err := client.Put(c.within(time.Minute), "a", "1")
			require.ErrorContains(t, err, failure.Error())
			require.EqualValues(t, 1, c.attempts.Load())
		})
	}
}

func TestWatchesAndLeasesMoveWithoutLoss(t *testing.T) {
	for _, why := range []trouble{troubleNoLeader, troubleLeaderLink} {
		withEachClient(t, []int{2, 3, 5}, func(t *testing.T, c *troubledCluster,
			client *clientv3.Client) {
			var watches []clientv3.WatchChan
			var leases []<-chan *clientv3.LeaseKeepAliveResponse
			for i := range 10 {
				if i == 5 { // with two endpoints, the logins have all taken the same one's turn
					_, err := client.Get(t.Context(), "a")
					require.NoError(t, err)
				}
				watches = append(watches, clientv3.NewWatcher(client).Watch(t.Context(), "a"))
			}
			for i := range 10 {
				if i == 5 {
					_, err := client.Get(t.Context(), "a")
					require.NoError(t, err)
				}
				lease := clientv3.NewLease(client)
				defer lease.Close()
				renewals, err := lease.KeepAlive(t.Context(), 1)
				require.NoError(t, err)
				<-renewals
				leases = append(leases, renewals)
			}
			time.Sleep(3 * time.Second) // the next renewal is almost due
			c.nodes[0].setTrouble(why)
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

func TestWatchWithAPasswordAndTwoEndpointsMoves(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		client := c.client(2, "root")
		c.fail(troubleNoLeader)
		watch := client.Watch(c.within(goalTime), "a", clientv3.WithRev(c.write("b")))
		c.write("a")
		require.Len(t, (<-watch).Events, 1)
	})
}

func TestWatchOutlastsALoginThatANodeCannotRecord(t *testing.T) {
	for _, failure := range []error{ErrNoLeader, ErrStopped} {
		inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
			client := c.client(1, "root")
			time.Sleep(2 * time.Minute) // so that the next login needs a new token
			c.nodes[0].writeErr = failure
			c.nodes[0].setTrouble(troubleUnwritable)
			time.AfterFunc(time.Second, c.heal)
			watch := client.Watch(c.within(goalTime), "a")
			time.Sleep(2 * time.Second)
			c.write("a")
			require.Len(t, (<-watch).Events, 1, failure)
		})
	}
}

func TestCallsThatRequireALeaderEndWithoutOne(t *testing.T) {
	withEachClient(t, []int{1, 2, 3, 5}, func(t *testing.T, c *troubledCluster,
		client *clientv3.Client) {
		required := clientv3.WithRequireLeader(t.Context())
		watch := client.Watch(required, "a")
		renewals, err := client.KeepAlive(required, 1)
		require.NoError(t, err)
		<-renewals
		c.setAll(troubleNoLeader)
		time.Sleep(maxLeaderlessTime - leaderCheckInterval)
		require.Empty(t, watch, "a short outage ends nothing")
		began := time.Now()
		_, err = client.Put(required, "a", "1")
		require.ErrorIs(t, err, rpctypes.ErrNoLeader)
		require.Zero(t, time.Since(began))
		_, open := <-renewals
		require.False(t, open)
		require.Positive(t, time.Since(began))
		require.ErrorIs(t, new(<-watch).Err(), rpctypes.ErrNoLeader)
		require.LessOrEqual(t, time.Since(began), time.Second)

		began = time.Now()
		require.ErrorIs(t, new(<-client.Watch(required, "a")).Err(), rpctypes.ErrNoLeader)
		_, err = client.Get(required, "a")
		require.ErrorIs(t, err, rpctypes.ErrNoLeader)
		require.Less(t, time.Since(began), 7*time.Second)
	})
}

func TestKeepAliveOnceEndsWithoutALeaderWhileAWatchWaits(t *testing.T) {
	testenv.Slow(t)
	withEachClient(t, []int{1, 2, 3, 5}, func(t *testing.T, c *troubledCluster,
		client *clientv3.Client) {
		watch := client.Watch(t.Context(), "a")
		c.nodes[0].setTrouble(troubleNoLeader)
		time.Sleep(time.Second) // nodes do not all notice an outage at the same time
		c.setAll(troubleNoLeader)
		limit := 11 * time.Second // the first call may wait both to log in and to renew
		for range 2 {
			for _, ctx := range []context.Context{t.Context(), c.within(time.Hour)} {
				began := time.Now()
				_, err := client.KeepAliveOnce(ctx, 1)
				require.ErrorIs(t, err, rpctypes.ErrNoLeader)
				require.Less(t, time.Since(began), limit)
				limit = 6 * time.Second
			}
		}
		c.setAll(noTrouble)
		c.write("a")
		time.Sleep(500 * time.Millisecond)
		require.Len(t, watch, 1)
		require.Len(t, (<-watch).Events, 1)
	})
}

// KeepAliveOnce gives up with io.EOF if its stream ends before it has sent its request.
func TestSingleRenewalIsRefusedOnlyAfterItsRequest(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		leases := pb.NewLeaseClient(c.client(1, "").ActiveConnection())
		c.fail(troubleNoLeader)
		stream, err := leases.LeaseKeepAlive(t.Context())
		require.NoError(t, err)
		time.Sleep(time.Second)
		require.NoError(t, stream.Send(&pb.LeaseKeepAliveRequest{ID: 1}))
		_, err = stream.Recv()
		require.ErrorIs(t, err, errStreamMoved)
	})
}

func TestUnavailableNodeRepeatsOnlyACorrectLoginWithItsOwnToken(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		client, stranger := c.client(1, "root"), c.client(1, "")
		_, err := client.UserAdd(t.Context(), "bob", "bob")
		require.NoError(t, err)
		c.fail(troubleNoLeader)
		logsIn := func(client *clientv3.Client, user, password string) bool {
			_, err := client.Authenticate(t.Context(), user, password)
			return err == nil
		}
		assert.True(t, logsIn(client, "root", "root"))
		assert.False(t, logsIn(client, "root", "wrong"))
		assert.False(t, logsIn(client, "bob", "bob"))
		assert.False(t, logsIn(stranger, "root", "root"))
		time.Sleep(7 * time.Minute)
		assert.False(t, logsIn(client, "root", "root"), "the token has expired")
	})
}

func TestNodeTurnsNobodyAwayIfRedirectionIsOff(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		client := c.client(1, "")
		c.fail(troubleNoLeader)
		_, err := client.Put(t.Context(), "a", "1")
		require.ErrorIs(t, err, rpctypes.ErrNoLeader)
		require.EqualValues(t, 1, c.attempts.Load())
		require.Zero(t, c.nodes[0].reads.Load())
	}, RedirectClients(false))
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
					n.setTrouble(troubleNoLeader)
				}
			}
			time.Sleep(maxLeaderlessTime + 2*monitorTick)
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
		c.nodes[0].setTrouble(troubleNoLeader)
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
		for _, limit := range []time.Duration{6 * time.Second, 20 * time.Second} {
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
		c.nodes[1].setTrouble(troubleNoLeader)
		c.nodes[2].setTrouble(troubleNoLeader)
		c.fail(troubleNoLeader)
		time.Sleep(goalTime)
		c.nodes[2].setTrouble(noTrouble)
		c.write("a")
		time.Sleep(3 * time.Second)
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
		created := <-clientv3.NewWatcher(client).Watch(c.within(2*goalTime), "a",
			clientv3.WithCreatedNotify())
		require.True(t, created.Created)
	})
}

func TestTxnWithoutOperationsLeavesAnUnavailableNode(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		client := c.client(3, "")
		c.fail(troubleNoLeader)
		isNew := clientv3.Compare(clientv3.CreateRevision("a"), "=", 0)
		const rounds = 6 // the client takes its endpoints in turn
		for range rounds {
			_, err := client.Txn(c.within(100 * time.Millisecond)).If(isNew).Commit()
			require.NoError(t, err)
		}
		require.Greater(t, int(c.attempts.Load()), rounds, "the unavailable node refuses its turn")
	})
}

func TestRecoveryEndsTheDelayOfNewConnections(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		client := c.client(1, "")
		_, err := client.KeepAlive(t.Context(), 1)
		require.NoError(t, err)
		synctest.Wait()
		c.nodes[0].setTrouble(troubleNoLeader)
		time.Sleep(maxLeaderlessTime + monitorTick)
		c.heal()
		_, err = client.Put(c.within(2*monitorTick), "a", "1")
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
		c.fail(troubleLeaderLink)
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

		time.AfterFunc(time.Second, c.heal)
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

func TestNodeIsUnavailableOnlyWhileItCannotServe(t *testing.T) {
	inTroubledCluster(t, func(t *testing.T, c *troubledCluster) {
		n := c.nodes[0]
		// during reports whether the node is unavailable at any time while it has a trouble.
		during := func(why trouble, wait time.Duration) (ever bool) {
			n.setTrouble(why)
			for range wait / monitorTick {
				time.Sleep(monitorTick)
				ever = ever || n.unavailable()
			}
			c.heal()
			time.Sleep(2 * monitorTick)
			assert.False(t, n.unavailable(), "it returns at once")
			return ever
		}
		assert.False(t, during(noTrouble, 10*time.Second))
		assert.EqualValues(t, 11, n.reads.Load())
		assert.False(t, during(troubleNoLeader, time.Second), "an election")
		assert.True(t, during(troubleNoLeader, 2*time.Second))
		assert.True(t, during(troubleLeaderLink, time.Minute))
		assert.True(t, during(troubleCannotSend, 9*time.Second))
		assert.True(t, during(troubleUnwritable, 2*time.Second))
		assert.False(t, during(troubleHarmless, 20*time.Second))
		assert.False(t, during(troubleBusy, 20*time.Second))
		n.readDelay.Store(int64(6 * time.Second))
		assert.False(t, during(noTrouble, 20*time.Second), "reads are merely slow")
		n.setLeader(n.Status().MemberID)
		n.reads.Store(0)
		assert.False(t, during(noTrouble, 20*time.Second))
		assert.Zero(t, n.reads.Load(), "a leader does not check itself")
	})
}

// This test covers the node's real status and reads, and the fast path.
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
	unavailable := server.fastPath.methods["/etcdserverpb.KV/Put"].node.unavailable
	require.Eventually(t, unavailable, time.Minute, 10*time.Millisecond)
	require.True(t, n.impaired())
	written := make(chan error, 1)
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	go func() { _, err := client.Put(ctx, "a", "1"); written <- err }()
	time.Sleep(time.Second)
	c.start(2, 3)
	require.NoError(t, <-written)
	require.Eventually(t, func() bool { return !unavailable() }, time.Minute, 10*time.Millisecond)
}
