package tests

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/synodlab/synod/native/synod/internal/cli"
)

// strictLoad is a load of writes and reads that retries nothing, and fails the test on any error.
type strictLoad struct {
	t       *testing.T
	written sync.Map // the key that was acknowledged at each revision
	count   atomic.Int64
}

var strictValue = strings.Repeat("v", 2<<10) // large enough that both releases take snapshots

// run writes new keys and reads each one back, until ctx is done.
func (l *strictLoad) run(ctx context.Context, client *clientv3.Client, writer int) {
	for i := 0; ctx.Err() == nil; i++ {
		assert.NoError(l.t, l.writeAndRead(client, fmt.Sprintf("load/%d/%d", writer, i)))
		time.Sleep(20 * time.Millisecond)
	}
}

func (l *strictLoad) writeAndRead(client *clientv3.Client, key string) error {
	ctx, cancel := context.WithTimeout(l.t.Context(), waitLimit)
	defer cancel()
	written, err := client.Put(ctx, key, strictValue)
	if err != nil {
		return fmt.Errorf("writing %s: %w", key, err)
	}
	l.written.Store(written.Header.Revision, key)
	l.count.Add(1)
	read, err := client.Get(ctx, key)
	if err == nil && (len(read.Kvs) != 1 || string(read.Kvs[0].Value) != strictValue) {
		return fmt.Errorf("%s was acknowledged, but a read does not return it", key)
	}
	return err
}

// requireWritten checks that a key was acknowledged at a revision.
func (l *strictLoad) requireWritten(key []byte, revision int64) {
	want, _ := l.written.Load(revision)
	require.Equal(l.t, want, string(key), "revision %d", revision)
}

func TestUpgradeAndRollbackUnderLoadCauseNoClientError(t *testing.T) {
	switchProgramAndReturn(t, previousRelease(t), "")
}

func TestRollbackAndUpgradeOfANewClusterUnderLoadCauseNoClientError(t *testing.T) {
	switchProgramAndReturn(t, "", previousRelease(t))
}

// holdLease keeps a key alive with a lease. The returned function checks that it still does.
func holdLease(t *testing.T, client *clientv3.Client) (check func()) {
	const ttl = 15 // seconds, which is much less than the restarts take together
	session, err := concurrency.NewSession(client, concurrency.WithTTL(ttl))
	require.NoError(t, err)
	_, err = client.Put(t.Context(), "leased", "", clientv3.WithLease(session.Lease()))
	require.NoError(t, err)
	return func() {
		select {
		case <-session.Done():
			t.Fatal("the client has lost its lease")
		default:
		}
		read, err := client.Get(t.Context(), "leased")
		require.NoError(t, err)
		require.Len(t, read.Kvs, 1)
	}
}

// startStandby takes a lock, and lets a second client wait for it beside an idle watch. The
// returned function releases the lock, and checks that both notice.
func startStandby(t *testing.T, c *processCluster) (handOver func()) {
	newLock := func() *concurrency.Mutex {
		session, err := concurrency.NewSession(c.client())
		require.NoError(t, err)
		return concurrency.NewMutex(session, "lock")
	}
	holder, standby, observer := newLock(), newLock(), c.client()
	require.NoError(t, holder.Lock(t.Context()))
	ctx, cancel := context.WithCancel(t.Context())
	locked := make(chan error, 1)
	go func() { locked <- standby.Lock(ctx) }()
	c.eventually("the standby to wait", func() bool {
		contenders, err := observer.Get(ctx, "lock/", clientv3.WithPrefix())
		return err == nil && contenders.Count == 2
	})
	idle := observer.Watch(ctx, holder.Key())
	return func() {
		defer time.AfterFunc(waitLimit, cancel).Stop()
		require.Empty(t, locked, "the standby has stopped waiting")
		require.NoError(t, holder.Unlock(ctx))
		require.NoError(t, <-locked)
		response := <-idle
		require.NoError(t, response.Err())
		require.Len(t, response.Events, 1)
		require.Equal(t, clientv3.EventTypeDelete, response.Events[0].Type)
	}
}

// switchProgramAndReturn follows the steps of upgrade.md to move a cluster from its founder to
// another program, and back. "" stands for the command under test.
func switchProgramAndReturn(t *testing.T, founder, other string) {
	c := newProcessCluster(t, "--snapshot-mib", "1")
	c.programs = [clusterSize]string{founder, founder, founder}
	c.startAll()
	status := fmt.Sprintf("status --endpoint %s,%s,%s", c.addrs[0].client, c.addrs[1].client,
		c.addrs[2].client)
	awaitHealth := func() {
		c.eventually("the cluster to be healthy", func() bool {
			_, _, code := run(t, strings.Fields(status)...)
			return code == 0
		})
	}
	awaitHealth()
	checkLease := holdLease(t, c.client())
	handOver := startStandby(t, c)
	// The client receives and buffers the events while the load runs.
	const firstRevision = 5
	watch := c.client().Watch(t.Context(), "load/", clientv3.WithPrefix(),
		clientv3.WithRev(firstRevision))
	load := &strictLoad{t: t}
	ctx, stop := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	for writer := range 8 {
		client := c.client()
		writers.Go(func() { load.run(ctx, client, writer) })
	}
	awaitWrites := func() {
		target := load.count.Load() + 1000
		c.eventually("more writes", func() bool { return load.count.Load() >= target })
	}

	awaitWrites()
	for _, program := range []string{other, founder} {
		for number := 1; number <= clusterSize; number++ {
			canStop := fmt.Sprint(status, " --can-stop ", number)
			runLine(t, 0, canStop)
			c.eventually("the command of the previous release to agree", func() bool {
				old := exec.Command(previousRelease(t), strings.Fields(canStop)...)
				old.Env = cli.WithoutSettings(os.Environ())
				return old.Run() == nil
			})
			t.Logf("restarting node %d while node %d leads", number, c.leader())
			require.NoError(t, c.stop(number))
			c.programs[number-1] = program
			c.start(number)
		}
		awaitHealth()
		awaitWrites()
		checkLease()
	}
	stop()
	writers.Wait()
	handOver()

	total := load.count.Load()
	for next := int64(firstRevision); next < firstRevision+total; {
		select {
		case response, open := <-watch:
			require.True(t, open)
			require.NoError(t, response.Err())
			for _, event := range response.Events {
				load.requireWritten(event.Kv.Key, next)
				next++
			}
		case <-time.After(waitLimit):
			t.Fatalf("the watch never delivers revision %d", next)
		}
	}
	for number := 1; number <= clusterSize; number++ {
		all, err := c.client(number).Get(t.Context(), "load/", clientv3.WithPrefix())
		require.NoError(t, err)
		require.EqualValues(t, total, len(all.Kvs))
		for _, pair := range all.Kvs {
			load.requireWritten(pair.Key, pair.ModRevision)
			require.Equal(t, strictValue, string(pair.Value))
		}
	}
	t.Logf("%d writes, and as many reads and watch events", total)
}
