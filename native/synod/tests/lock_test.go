package tests

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/synodlab/synod/.ci/testenv"
)

// lockHold records that a caller held a lock, or led an election, at heldAtRevision. key is the
// caller's entry in the queue for that lock or election.
type lockHold struct {
	key                            string
	createRevision, heldAtRevision int64
}

// lockContenders are callers that compete for one lock and one election.
type lockContenders struct {
	mu                sync.Mutex
	holds             []lockHold
	ackedIncrements   int // increments that were acknowledged
	unknownIncrements int // increments that may have been made
	activities        [2 * clusterSize]string
}

// setActivity records a caller's current activity, to help diagnose a test that hangs.
func (h *lockContenders) setActivity(number int, what string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.activities[number] = time.Now().Format(time.TimeOnly) + " " + what
}

func (h *lockContenders) count() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.holds)
}

// runCaller repeatedly takes the lock or wins the election, using its own sessions.
func (h *lockContenders) runCaller(ctx context.Context, client *clientv3.Client, number int) {
	for ctx.Err() == nil {
		one, cancel := context.WithTimeout(ctx, 10*time.Second)
		h.setActivity(number, "asks for a lease")
		session, err := concurrency.NewSession(client, concurrency.WithTTL(3),
			concurrency.WithContext(ctx))
		for err == nil && one.Err() == nil {
			h.setActivity(number, fmt.Sprintf("wants to hold, or holds, %x", session.Lease()))
			if number%2 == 0 {
				err = h.lock(one, session)
			} else {
				err = h.lead(one, session, number)
			}
		}
		if session != nil {
			h.setActivity(number, fmt.Sprintf("gives back %x", session.Lease()))
			// The session may have left a key that others are waiting for. If Close fails too, the
			// key is deleted when the lease expires.
			_ = session.Close()
		}
		cancel()
	}
}

func (h *lockContenders) lock(ctx context.Context, s *concurrency.Session) error {
	m := concurrency.NewMutex(s, "lock")
	if err := m.Lock(ctx); err != nil {
		return err
	}
	return errors.Join(h.incrementCounter(ctx, s.Client(), m.Key()), m.Unlock(ctx))
}

func (h *lockContenders) lead(ctx context.Context, s *concurrency.Session, number int) error {
	e := concurrency.NewElection(s, "lead")
	if err := e.Campaign(ctx, fmt.Sprint(number)); err != nil {
		return err
	}
	return errors.Join(h.incrementCounter(ctx, s.Client(), e.Key()), e.Proclaim(ctx, "done"),
		e.Resign(ctx))
}

// incrementCounter records that the caller holds key, and increments a shared counter.
func (h *lockContenders) incrementCounter(
	ctx context.Context, client *clientv3.Client, key string,
) error {
	got, err := client.Get(ctx, key)
	if err != nil || len(got.Kvs) == 0 { // the lease has expired in the meantime
		return errors.Join(err, ctx.Err())
	}
	h.mu.Lock()
	h.holds = append(h.holds, lockHold{key, got.Kvs[0].CreateRevision, got.Header.Revision})
	h.mu.Unlock()
	_, err = concurrency.NewSTM(client, func(stm concurrency.STM) error {
		n, _ := strconv.Atoi(stm.Get("count"))
		stm.Put("count", strconv.Itoa(n+1))
		return nil
	}, concurrency.WithAbortContext(ctx))
	h.mu.Lock()
	defer h.mu.Unlock()
	if err == nil {
		h.ackedIncrements++
	} else {
		h.unknownIncrements++
	}
	return err
}

// TestDistributedLocksStayExclusiveUnderFaults uses etcd's concurrency package for locks, elections
// and a counter, while leaders are killed and frozen and nodes catch up from snapshots. It uses
// revisions, not clocks, to check that no two callers held the same lock at once.
func TestDistributedLocksStayExclusiveUnderFaults(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t, "--election", "400ms", "--snapshot-mib", "1")
	c.startAll()
	c.leader()
	h := new(lockContenders)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var all sync.WaitGroup
	for i := range 2 * clusterSize {
		client := c.client() // half of the callers know one node only
		if i < clusterSize {
			client = c.client(i + 1)
		}
		all.Go(func() { h.runCaller(ctx, client, i) })
	}
	awaitProgress := func() {
		t.Helper()
		defer func() {
			if t.Failed() {
				h.logDiagnostics(c)
			}
		}()
		before := h.count()
		c.eventually("locks to be taken", func() bool { return h.count() > before+10 })
	}
	for range soakRepeats(1) {
		awaitProgress()
		leader := c.leader()
		c.kill(leader)
		c.writeLargeValues(c.client(leader%clusterSize+1), 40)
		awaitProgress()
		c.start(leader)

		frozen := c.nodes[c.leader()-1].cmd.Process
		require.NoError(t, frozen.Signal(syscall.SIGSTOP))
		awaitProgress()
		require.NoError(t, frozen.Signal(syscall.SIGCONT))
		awaitProgress()
	}
	stop()
	all.Wait()
	h.check(t, c.client())
}

// logDiagnostics logs what each caller is waiting for, and each node's view of the queued keys and
// their remaining lease times.
func (h *lockContenders) logDiagnostics(c *processCluster) {
	h.mu.Lock()
	c.t.Logf("callers, at %s:\n%s", time.Now().Format(time.TimeOnly),
		strings.Join(h.activities[:], "\n"))
	h.mu.Unlock()
	for i := range c.addrs {
		client := c.client(i + 1)
		ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
		defer cancel()
		got, err := client.Get(ctx, "l", clientv3.WithPrefix(),
			clientv3.WithSort(clientv3.SortByCreateRevision, clientv3.SortAscend))
		if err != nil {
			c.t.Logf("node %d: %v", i+1, err)
			continue
		}
		for _, pair := range got.Kvs {
			left := int64(-1)
			l, err := client.TimeToLive(ctx, clientv3.LeaseID(pair.Lease))
			if err == nil {
				left = l.TTL
			}
			c.t.Logf("node %d: %s since revision %d of %d, its lease ends in %d s", i+1, pair.Key,
				pair.CreateRevision, got.Header.Revision, left)
		}
	}
}

// check checks the recorded holds against the history of the keys. A caller that held a lock
// must have had the oldest existing key in that lock's queue.
func (h *lockContenders) check(t *testing.T, client *clientv3.Client) {
	type keyLifetime struct {
		key              string
		created, deleted int64
	}
	var lifetimes []*keyLifetime
	last := map[string]*keyLifetime{}
	put(t, client, "end", "")
	ctx, stop := context.WithTimeout(t.Context(), waitLimit)
	defer stop()
	for r := range client.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(1)) {
		require.NoError(t, r.Err())
		for _, e := range r.Events {
			key := string(e.Kv.Key)
			if e.IsCreate() {
				last[key] = &keyLifetime{key, e.Kv.CreateRevision, math.MaxInt64}
				lifetimes = append(lifetimes, last[key])
			} else if e.Type == clientv3.EventTypeDelete {
				last[key].deleted = e.Kv.ModRevision
			}
		}
		if last["end"] != nil {
			stop()
		}
	}
	require.NotNil(t, last["end"], "the watch ended early")
	for _, hold := range h.holds {
		for _, l := range lifetimes {
			if path.Dir(l.key) == path.Dir(hold.key) && l.created < hold.createRevision {
				require.LessOrEqual(t, l.deleted, hold.heldAtRevision, "%v was held, and %v too",
					hold, l)
			}
		}
	}
	got, err := client.Get(t.Context(), "count")
	require.NoError(t, err)
	count, err := strconv.Atoi(string(got.Kvs[0].Value))
	require.NoError(t, err)
	require.GreaterOrEqual(t, count, h.ackedIncrements)
	require.LessOrEqual(t, count, h.ackedIncrements+h.unknownIncrements)
	t.Logf("held %d times, counted %d, %d in doubt", len(h.holds), h.ackedIncrements,
		h.unknownIncrements)
}

// Renewals of such leases wait for each other, which takes a part of their margin.
func TestShortLeasesSurviveAPauseOfTheLeader(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const leases, ttl = 60, 5 * time.Second
	c := newProcessCluster(t)
	c.startAll()
	c.leader()
	var clients []*clientv3.Client
	for n := 1; n <= clusterSize; n++ {
		clients = append(clients, c.client(n))
	}

	ctx, stop := context.WithCancel(t.Context())
	var all sync.WaitGroup
	defer all.Wait()
	defer stop()
	for i := range leases {
		client := clients[i%clusterSize]
		lease, err := client.Grant(ctx, int64(ttl.Seconds()))
		require.NoError(t, err)
		all.Go(func() { renewEvery(ctx, client, lease.ID, ttl/3) })
		time.Sleep(ttl / 3 / leases) // spread the renewals evenly
	}

	for _, pause := range []time.Duration{2 * time.Second, 3 * time.Second} {
		time.Sleep(ttl / 2) // a stream's first renewal never waits
		leader := c.nodes[c.leader()-1].cmd.Process
		require.NoError(t, leader.Signal(syscall.SIGSTOP))
		time.Sleep(pause)
		require.NoError(t, leader.Signal(syscall.SIGCONT))
		time.Sleep(ttl)
		retry(t, func(ctx context.Context) error {
			alive, err := clients[0].Leases(ctx)
			if err == nil {
				require.Len(t, alive.Leases, leases, "after a pause of %v", pause)
			}
			return err
		})
	}
}

// renewEvery renews a lease on a stream of its own until ctx is done. Unlike etcd's client, it
// leaves it to the cluster to decide whether the lease has expired.
func renewEvery(ctx context.Context, client *clientv3.Client, id clientv3.LeaseID,
	period time.Duration) {
	for ; ctx.Err() == nil; time.Sleep(pollInterval) {
		stream, err := pb.NewLeaseClient(client.ActiveConnection()).LeaseKeepAlive(ctx)
		for err == nil {
			_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: int64(id)}) // Recv reports any error
			if _, err = stream.Recv(); err == nil {
				time.Sleep(period)
			}
		}
	}
}
