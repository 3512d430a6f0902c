package main

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/.ci/testenv"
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
		time.Sleep(time.Millisecond)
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
	testenv.Soak(t)
	for _, r := range testenv.Releases(t, "0.3") {
		t.Run(r.Version, func(t *testing.T) {
			upgradeAndRollBack(t, buildReleased(t, r.Version))
		})
	}
}

func upgradeAndRollBack(t *testing.T, old string) {
	c := newProcessCluster(t, "--snapshot-mib", "1")
	c.programs = [clusterSize]string{old, old, old}
	c.startAll()
	awaitHealth := func(number int) {
		c.eventually("the node to be healthy", func() bool {
			return strings.HasPrefix(c.httpGet(number, "/healthz"), "ok")
		})
	}
	for number := 1; number <= clusterSize; number++ {
		awaitHealth(number)
	}
	// The client receives and buffers the events while the load runs.
	const firstRevision = 2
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
	for _, program := range []string{"", old} {
		for number := 1; number <= clusterSize; number++ {
			t.Logf("restarting node %d while node %d leads", number, c.leader())
			require.NoError(t, c.stop(number))
			c.programs[number-1] = program
			c.start(number)
			awaitHealth(number)
			awaitWrites()
		}
	}
	stop()
	writers.Wait()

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
