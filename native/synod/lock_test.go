package main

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
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// holding records that a caller held a lock, or led an election, at revision at. key is the
// caller's entry in the queue for that lock or election.
type holding struct {
	key         string
	created, at int64
}

// holders are callers that compete for one lock and one election.
type holders struct {
	mu       sync.Mutex
	held     []holding
	counted  int // increments that were acknowledged
	doubtful int // increments that may have been made
	doing    [2 * clusterSize]string
}

// setActivity records a caller's current activity, to help diagnose a test that hangs.
func (h *holders) setActivity(number int, what string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.doing[number] = time.Now().Format(time.TimeOnly) + " " + what
}

func (h *holders) count() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.held)
}

// caller repeatedly takes the lock or wins the election, using its own sessions.
func (h *holders) caller(ctx context.Context, client *clientv3.Client, number int) {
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

func (h *holders) lock(ctx context.Context, s *concurrency.Session) error {
	m := concurrency.NewMutex(s, "lock")
	if err := m.Lock(ctx); err != nil {
		return err
	}
	return errors.Join(h.work(ctx, s.Client(), m.Key()), m.Unlock(ctx))
}

func (h *holders) lead(ctx context.Context, s *concurrency.Session, number int) error {
	e := concurrency.NewElection(s, "lead")
	if err := e.Campaign(ctx, fmt.Sprint(number)); err != nil {
		return err
	}
	return errors.Join(h.work(ctx, s.Client(), e.Key()), e.Proclaim(ctx, "done"), e.Resign(ctx))
}

// work records that the caller holds key, and increments a shared counter.
func (h *holders) work(ctx context.Context, client *clientv3.Client, key string) error {
	got, err := client.Get(ctx, key)
	if err != nil || len(got.Kvs) == 0 { // the lease has expired in the meantime
		return errors.Join(err, ctx.Err())
	}
	h.mu.Lock()
	h.held = append(h.held, holding{key, got.Kvs[0].CreateRevision, got.Header.Revision})
	h.mu.Unlock()
	_, err = concurrency.NewSTM(client, func(stm concurrency.STM) error {
		n, _ := strconv.Atoi(stm.Get("count"))
		stm.Put("count", strconv.Itoa(n+1))
		return nil
	}, concurrency.WithAbortContext(ctx))
	h.mu.Lock()
	defer h.mu.Unlock()
	if err == nil {
		h.counted++
	} else {
		h.doubtful++
	}
	return err
}

// TestDistributedLocksStayExclusiveUnderFaults uses etcd's concurrency package for locks, elections
// and a counter, while leaders are killed and frozen and nodes catch up from snapshots. It uses
// revisions, not clocks, to check that no two callers held the same lock at once.
func TestDistributedLocksStayExclusiveUnderFaults(t *testing.T) {
	t.Parallel()
	c := newProcesses(t, "--election", "400ms", "--snapshot-mib", "1")
	c.startAll()
	c.leader()
	h := new(holders)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var all sync.WaitGroup
	for i := range 2 * clusterSize {
		client := c.client() // half of the callers know one node only
		if i < clusterSize {
			client = c.client(i + 1)
		}
		all.Go(func() { h.caller(ctx, client, i) })
	}
	goesOn := func() {
		t.Helper()
		defer func() {
			if t.Failed() {
				h.explain(c)
			}
		}()
		before := h.count()
		c.eventually("locks to be taken", func() bool { return h.count() > before+10 })
	}
	for range soakRepeats(1) {
		goesOn()
		leader := c.leader()
		c.kill(leader)
		c.ballast(c.client(leader%clusterSize+1), 40)
		goesOn()
		c.start(leader)

		frozen := c.nodes[c.leader()-1].cmd.Process
		require.NoError(t, frozen.Signal(syscall.SIGSTOP))
		goesOn()
		require.NoError(t, frozen.Signal(syscall.SIGCONT))
		goesOn()
	}
	stop()
	all.Wait()
	h.check(t, c.client())
}

// explain logs what each caller is waiting for, and each node's view of the queued keys and their
// remaining lease times.
func (h *holders) explain(c *processes) {
	h.mu.Lock()
	c.t.Logf("callers, at %s:\n%s", time.Now().Format(time.TimeOnly),
		strings.Join(h.doing[:], "\n"))
	h.mu.Unlock()
	for i := range c.places {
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

// check checks the recorded holdings against the history of the keys. A caller that held a lock
// must have had the oldest existing key in that lock's queue.
func (h *holders) check(t *testing.T, client *clientv3.Client) {
	type life struct {
		key           string
		created, gone int64
	}
	var lives []*life
	last := map[string]*life{}
	put(t, client, "end", "")
	ctx, stop := context.WithTimeout(t.Context(), waitLimit)
	defer stop()
	for r := range client.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(1)) {
		require.NoError(t, r.Err())
		for _, e := range r.Events {
			key := string(e.Kv.Key)
			if e.IsCreate() {
				last[key] = &life{key, e.Kv.CreateRevision, math.MaxInt64}
				lives = append(lives, last[key])
			} else if e.Type == clientv3.EventTypeDelete {
				last[key].gone = e.Kv.ModRevision
			}
		}
		if last["end"] != nil {
			stop()
		}
	}
	require.NotNil(t, last["end"], "the watch ended early")
	for _, had := range h.held {
		for _, l := range lives {
			if path.Dir(l.key) == path.Dir(had.key) && l.created < had.created {
				require.LessOrEqual(t, l.gone, had.at, "%v was held, and %v too", had, l)
			}
		}
	}
	got, err := client.Get(t.Context(), "count")
	require.NoError(t, err)
	count, err := strconv.Atoi(string(got.Kvs[0].Value))
	require.NoError(t, err)
	require.GreaterOrEqual(t, count, h.counted)
	require.LessOrEqual(t, count, h.counted+h.doubtful)
	t.Logf("held %d times, counted %d, %d in doubt", len(h.held), h.counted, h.doubtful)
}
