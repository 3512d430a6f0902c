package tests

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

const heavyDeadline = 30 * time.Second

// A heavyClient loads one node. Its start function returns once the load has built up. The finish
// function ends the load, and checks that it really ran.
type heavyClient struct {
	name  string
	start func(c *loadedCluster, node int) (finish func())
}

var heavyClients = []heavyClient{
	{"import on one connection", importOn(1)},
	{"import on many connections", importOn(importWriters)},
	{"burst", startBursts},
	{"paused reader", startPausedReader},
	{"large lists", startLargeLists},
	{"many watches", startWatches},
	{"many logins", startLogins},
}

// The links need four seconds for the writes that an import keeps in flight. etcd serves such an
// import without errors, so none of its writes may be refused.
const (
	importWriters    = 60
	importValueBytes = 32 << 10
	importLinkRate   = 500_000 // bytes per second
	importQueueTime  = importWriters * importValueBytes * time.Second / importLinkRate
)

func importOn(connections int) func(*loadedCluster, int) func() {
	return func(c *loadedCluster, node int) func() {
		clients, value := c.connectMany(node, connections), strings.Repeat("v", importValueBytes)
		c.linkRate.Store(importLinkRate)
		result := new(tally)
		stop := c.repeat(importWriters, func(ctx context.Context, i int) {
			result.callAndBackOff(ctx, func(ctx context.Context) error {
				_, err := clients[i%connections].Put(ctx, fmt.Sprint("import/", i), value)
				return err
			})
		})
		c.eventually("the import to fill the links", func() bool {
			return result.successes() >= importWriters
		})
		return func() {
			assert.Greater(c.t, result.successes(), importWriters, "the import has stalled")
			c.linkRate.Store(0) // so that the remaining writes finish soon
			stop()
			result.requireNoFailure(c.t)
			assert.Greater(c.t, result.Slowest, importQueueTime*3/4, "the links were not full")
		}
	}
}

const burstPuts = 20_000

// sendBurst sends small puts all at once, and waits for their results.
func sendBurst(ctx context.Context, client *clientv3.Client, result *tally) {
	var running sync.WaitGroup
	for i := range burstPuts {
		running.Go(func() {
			result.call(ctx, heavyDeadline, func(ctx context.Context) error {
				_, err := client.Put(ctx, fmt.Sprint("burst/", i), "v")
				return err
			})
		})
	}
	running.Wait()
}

func startBursts(c *loadedCluster, node int) func() {
	client, result := c.connect(node), new(tally)
	stop := c.repeat(1, func(ctx context.Context, _ int) { sendBurst(ctx, client, result) })
	c.eventually("the burst to arrive", func() bool { return result.successes() > 0 })
	return func() {
		stop()
		result.requireNoFailure(c.t)
		assert.GreaterOrEqual(c.t, result.successes(), burstPuts)
	}
}

// A pausableConn delivers nothing while its lock is held, like the socket of a stopped process.
type pausableConn struct {
	net.Conn
	pause    *sync.Mutex
	requests *atomic.Int64 // counts the requests for a page that have been sent
}

func (c pausableConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.pause.Lock()
	defer c.pause.Unlock()
	return n, err
}

func (c pausableConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.requests.Add(int64(strings.Count(string(p[:n]), pagePrefix)))
	return n, err
}

func startPausedReader(c *loadedCluster, node int) func() {
	const pages = 400
	var pause sync.Mutex
	var requests atomic.Int64
	client := c.connect(node, grpc.WithContextDialer(
		func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
			return pausableConn{conn, &pause, &requests}, err
		}))
	pause.Lock()
	resume := sync.OnceFunc(pause.Unlock)
	c.t.Cleanup(resume)
	var running sync.WaitGroup
	result := new(tally)
	for range pages {
		running.Go(func() {
			result.call(c.t.Context(), waitLimit, func(ctx context.Context) error {
				return list(ctx, client, pagePrefix, pageKeys)
			})
		})
	}
	// A request that is split between two writes is not counted.
	c.eventually("the requests to be sent", func() bool { return requests.Load() > pages*9/10 })
	return func() {
		assert.Zero(c.t, result.successes(), "the reader was not paused")
		resume()
		running.Wait()
		result.requireNoFailure(c.t)
	}
}

func startLargeLists(c *loadedCluster, node int) func() {
	const readers, keys = 80, 400 // each list has 4 MB
	c.fill("large/", keys)
	clients, result := c.connectMany(node, 4), new(tally)
	stop := c.repeat(readers, func(ctx context.Context, i int) {
		result.callAndBackOff(ctx, func(ctx context.Context) error {
			return list(ctx, clients[i%len(clients)], "large/", keys)
		})
	})
	c.eventually("the first list", func() bool { return result.successes() > 0 })
	return func() {
		stop()
		result.requireNoFailure(c.t)
		assert.Greater(c.t, result.successes(), readers)
	}
}

// startWatches keeps changing a key that many watches follow.
func startWatches(c *loadedCluster, node int) func() {
	const streams, watchesPerStream = 50, 100
	clients, events := c.connectMany(node, 5), make(chan error, streams*watchesPerStream)
	var opening sync.WaitGroup
	for i := range streams {
		watcher := clientv3.NewWatcher(clients[i%len(clients)])
		c.t.Cleanup(func() { _ = watcher.Close() })
		opening.Go(func() {
			for range watchesPerStream {
				watch := watcher.Watch(c.t.Context(), "watched", clientv3.WithCreatedNotify())
				assert.True(c.t, (<-watch).Created)
				go func() {
					for response := range watch {
						events <- response.Err()
					}
				}()
			}
		})
	}
	opening.Wait()
	result := new(tally)
	stop := c.repeat(1, func(ctx context.Context, _ int) {
		result.callAndBackOff(ctx, func(ctx context.Context) error {
			_, err := clients[0].Put(ctx, "watched", strings.Repeat("v", 1000))
			for n := 0; n < cap(events) && err == nil; n++ {
				select {
				case err = <-events:
				case <-ctx.Done():
					err = ctx.Err()
				}
			}
			return err
		})
	})
	return func() {
		stop()
		result.requireNoFailure(c.t)
		assert.Greater(c.t, result.successes(), 1, "changes that reached every watch")
	}
}

// startLogins keeps more logins in flight than a node can check within a light client's deadline.
// Half of them have an outdated password. The node may refuse any of them.
func startLogins(c *loadedCluster, node int) func() {
	const logins = 10_000
	clients, result := c.connectMany(node, 8), new(tally)
	flood, cancel := context.WithCancel(c.t.Context())
	stop := c.repeat(logins, func(_ context.Context, i int) {
		result.callAndBackOff(flood, func(ctx context.Context) error {
			_, err := clients[i%len(clients)].Authenticate(ctx, "heavy",
				[]string{loadPassword, "outdated"}[i%2])
			if errors.Is(err, rpctypes.ErrAuthFailed) ||
				errors.Is(err, rpctypes.ErrAuthNotEnabled) {
				return nil
			}
			return err
		})
	})
	c.eventually("the first logins", func() bool { return result.successes() >= 100 })
	before := result.successes()
	return func() {
		c.t.Log("the heavy client:", result)
		cancel()
		stop()
		require.Greater(c.t, result.successes(), before, "the logins have stalled")
	}
}
