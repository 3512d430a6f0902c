package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/stats"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	requestTimeout = 5 * time.Second // etcdctl's default
	lockTTLSeconds = 10
	watchesPerNode = 2
	// writesPerKey is small, because the time to check a key's history grows exponentially with
	// the number of its concurrent or failed requests.
	writesPerKey = 4
	// lastEventsTimeout is how long a watch may take to deliver its last events once the fault is
	// over.
	lastEventsTimeout = 30 * time.Second
)

// A client is etcd's Go client with its default settings, and with all nodes as its endpoints. It
// implements stats.Handler, which lets it observe its calls without changing them.
type client struct {
	*clientv3.Client
	endpoints  []string     // for the login, which happens before Client is set
	streamNode atomic.Int32 // the node that got the latest watch or stream of renewals, or noNode
	renewals   atomic.Int32 // the number of answers to lease renewals
}

// attempts finds the node that kept a request waiting for longest. The node of the last attempt
// would be misleading, because the client may retry a read elsewhere just before its deadline.
// gRPC reports the attempts of a unary call on the caller's goroutine, so it needs no lock.
type attempts struct {
	node, slowestNode int
	longest           time.Duration
}

// attemptsKey is the context key of a request's *attempts.
type attemptsKey struct{}

func (c *client) HandleRPC(ctx context.Context, event stats.RPCStats) {
	a, isRequest := ctx.Value(attemptsKey{}).(*attempts)

	switch e := event.(type) {
	case *stats.OutHeader:
		node := slices.Index(c.endpoints, e.RemoteAddr.String())
		if isRequest {
			a.node = node
		}
		if e.FullMethod == "/etcdserverpb.Watch/Watch" ||
			e.FullMethod == "/etcdserverpb.Lease/LeaseKeepAlive" {
			c.streamNode.Store(int32(node))
		}
	case *stats.End:
		if took := e.EndTime.Sub(e.BeginTime); isRequest {
			if took > a.longest {
				a.slowestNode = a.node
				a.longest = took
			}
			a.node = noNode // The next attempt may end before it reaches a node.
		}
	case *stats.InPayload:
		if _, ok := e.Payload.(*pb.LeaseKeepAliveResponse); ok {
			c.renewals.Add(1)
		}
	}
}

func (*client) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context   { return ctx }
func (*client) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
func (*client) HandleConn(context.Context, stats.ConnStats)                       {}

// newClient returns a client that is closed when ctx is done.
func newClient(ctx context.Context, x *cluster) (c *client, err error) {
	c = new(client)
	c.streamNode.Store(noNode)
	config, err := x.ClientConfig(x.nodes()...)
	if err != nil {
		return nil, err
	}
	c.endpoints = config.Endpoints
	config.Context = ctx
	config.DialOptions = []grpc.DialOption{grpc.WithStatsHandler(c)}
	c.Client, err = clientv3.New(config)
	if err == nil {
		context.AfterFunc(ctx, func() { c.Close() })
	}
	return c, err
}

// openStreamAt calls open with new clients, until the stream that it opens lands on the given node.
func openStreamAt(ctx context.Context, x *cluster, node int, open func(*client) error) error {
	for range 200 {
		c, err := newClient(ctx, x)
		if err != nil {
			return err
		}
		// Closing the client ends a call of open that hangs.
		timeout := time.AfterFunc(nodeWaitTimeout, func() { c.Close() })
		err = open(c)
		timeout.Stop()
		if err == nil {
			err = pollUntil(ctx, "a stream", func() bool { return c.streamNode.Load() != noNode })
		}
		// etcd refuses a watch at a node that has not yet applied the client's login.
		if err != nil && strings.Contains(err.Error(), rpctypes.ErrInvalidAuthToken.Error()) {
			c.Close()
			continue
		}
		if err != nil || int(c.streamNode.Load()) == node {
			return err
		}
		c.Close()
	}
	return fmt.Errorf("no client opened its stream at node %d", node+1)
}

// A lock is a mutex that one client holds.
type lock struct {
	client  *client
	session *concurrency.Session
	mutex   *concurrency.Mutex
}

func (l *lock) expired() bool {
	select {
	case <-l.session.Done():
		return true
	default:
		return false
	}
}

// A workload writes, reads, watches and holds locks, and records what its clients see.
type workload struct {
	writer, reader *client
	locks          []lock // one for each node

	mu sync.Mutex
	history
}

// newWorkload opens the watches and takes the locks, so that every node serves some of each. They
// last until ctx is done.
func newWorkload(ctx context.Context, x *cluster) (w *workload, err error) {
	w = &workload{locks: make([]lock, x.Size())}
	w.watches = make([][]event, watchesPerNode*x.Size())
	if w.writer, err = newClient(ctx, x); err != nil {
		return nil, err
	}
	if w.reader, err = newClient(ctx, x); err != nil {
		return nil, err
	}

	for i := range w.watches {
		var responses clientv3.WatchChan
		err := openStreamAt(ctx, x, i%x.Size(), func(c *client) error {
			responses = c.Watch(ctx, "key/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
			if created := <-responses; !created.Created {
				return errors.Join(errors.New("the watch was not created"), created.Err())
			}
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("opening a watch: %w", err)
		}
		go w.recordEvents(i, responses)
	}

	for i := range w.locks {
		l := &w.locks[i]
		err := openStreamAt(ctx, x, i, func(c *client) (err error) {
			l.client = c
			l.session, err = concurrency.NewSession(c.Client, concurrency.WithTTL(lockTTLSeconds))
			return err
		})

		if err == nil {
			l.mutex = concurrency.NewMutex(l.session, fmt.Sprint("lock/", i))
			within, cancel := context.WithTimeout(ctx, nodeWaitTimeout)
			err = l.mutex.Lock(within)
			cancel()
		}
		if err != nil {
			return nil, fmt.Errorf("taking a lock: %w", err)
		}
	}

	return w, nil
}

func (w *workload) recordEvents(watch int, responses clientv3.WatchChan) {
	for response := range responses {
		now := time.Now()
		w.mu.Lock()
		w.watchErr = cmp.Or(w.watchErr, response.Err())
		for _, e := range response.Events {
			w.watches[watch] = append(w.watches[watch],
				event{change{e.Kv.ModRevision, string(e.Kv.Value)}, now})
		}
		w.mu.Unlock()
	}
}

// start starts a write and a read at every interval. The function that it returns stops that, and
// waits for the requests in flight.
func (w *workload) start(ctx context.Context, interval time.Duration) (stop func()) {
	var requests sync.WaitGroup
	load, cancel := context.WithCancel(ctx)
	requests.Go(func() {
		sendOpenLoop(load, &requests, interval, func(n int) {
			key := n / writesPerKey
			// Reads alternate between the key that is being written and the previous one.
			requests.Go(func() { w.send(ctx, request{key: string(numberedKey(max(key-n%2, 0)))}) })
			w.send(ctx, request{
				write:  true,
				key:    string(numberedKey(key)),
				change: change{value: strconv.Itoa(n)},
			})
		})
	})
	return func() { cancel(); requests.Wait() }
}

// send sends a request and records it.
func (w *workload) send(ctx context.Context, r request) {
	a := &attempts{node: noNode, slowestNode: noNode}
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, attemptsKey{}, a), requestTimeout)
	defer cancel()
	r.start = time.Now()
	if r.write {
		var response *clientv3.PutResponse
		if response, r.err = w.writer.Put(ctx, r.key, r.value); r.err == nil {
			r.revision = response.Header.Revision
		}
	} else {
		var response *clientv3.GetResponse
		if response, r.err = w.reader.Get(ctx, r.key); r.err == nil && len(response.Kvs) > 0 {
			r.value = string(response.Kvs[0].Value)
		}
	}
	r.end = time.Now()
	r.node = a.slowestNode
	w.mu.Lock()
	defer w.mu.Unlock()
	w.requests = append(w.requests, r)
}

// countLostLocks waits until each lock has either been renewed once more or expired, because a
// round may be shorter than the TTL. It then counts the locks that are no longer held.
func (w *workload) countLostLocks(ctx context.Context, c *clientv3.Client,
	renewalsBefore []int32,
) (lost int, err error) {
	for i, l := range w.locks {
		err := pollUntil(ctx, "a lock to be renewed or to expire", func() bool {
			return l.client.renewals.Load() > renewalsBefore[i] || l.expired()
		})
		if err != nil {
			return 0, err
		}
		response, err := c.Get(ctx, l.mutex.Key())
		if err != nil {
			return 0, fmt.Errorf("reading a lock: %w", err)
		}
		if l.expired() || len(response.Kvs) == 0 {
			lost++
		}
	}
	return lost, nil
}

// renewals returns how often each lock has been renewed.
func (w *workload) renewals() (counts []int32) {
	for _, l := range w.locks {
		counts = append(counts, l.client.renewals.Load())
	}
	return counts
}

// finish adds a last read of every key to the history, waits for the watches to catch up with that
// read, and returns the history. The load must have stopped.
func (w *workload) finish(ctx context.Context, c *clientv3.Client) (*history, error) {
	start := time.Now()
	response, err := c.Get(ctx, "key/", clientv3.WithPrefix())
	if err != nil {
		return nil, fmt.Errorf("reading all keys: %w", err)
	}
	end := time.Now()

	h := &history{
		requests:      w.requests,
		plainRequests: w.plainRequests,
		finalValues:   map[string]string{},
		finalStart:    start,
		finalEnd:      end,
	}
	for _, kv := range response.Kvs {
		h.finalValues[string(kv.Key)] = string(kv.Value)
		h.lastRevision = max(h.lastRevision, kv.ModRevision)
	}

	return h, pollUntil(ctx, "the watches", func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		h.watches = slices.Clone(w.watches)
		h.watchErr = w.watchErr
		// The events that a watch still lacks after the timeout count as missed.
		return time.Since(end) > lastEventsTimeout || h.watchErr != nil ||
			!slices.ContainsFunc(h.watches, func(events []event) bool {
				return len(events) == 0 || events[len(events)-1].revision < h.lastRevision
			})
	})
}
