package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/stats"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// standbyTTLSeconds outlasts every fault, so that only its watch can fail a standby.
const standbyTTLSeconds = 600

// An idleClient is etcd's Go client with one endpoint. It implements stats.Handler.
type idleClient struct {
	*clientv3.Client
	watching, disconnected atomic.Bool
}

func (c *idleClient) HandleRPC(_ context.Context, event stats.RPCStats) {
	if in, ok := event.(*stats.InPayload); ok {
		if _, ok := in.Payload.(*pb.WatchResponse); ok {
			c.watching.Store(true)
		}
	}
}

func (c *idleClient) HandleConn(_ context.Context, event stats.ConnStats) {
	if _, ok := event.(*stats.ConnEnd); ok {
		c.disconnected.Store(true)
	}
}

func (*idleClient) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context   { return ctx }
func (*idleClient) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }

// connect connects the client to node i, until ctx is done.
func (c *idleClient) connect(ctx context.Context, x *cluster, i int) error {
	config, err := x.ClientConfig(i)
	if err != nil {
		return err
	}
	config.Context = ctx
	config.DialOptions = []grpc.DialOption{grpc.WithStatsHandler(c)}
	if c.Client, err = clientv3.New(config); err == nil {
		context.AfterFunc(ctx, func() { c.Close() })
	}
	return err
}

// waiters are two clients of one node that wait for the deletion of a lock holder's key.
type waiters struct {
	watcher, standby idleClient
	events           clientv3.WatchChan
	locked           chan error
}

func standbyLock(i int) string { return fmt.Sprint("standby/", i) }
func holderKey(i int) string   { return standbyLock(i) + "/holder" }

// age makes the cluster look as if it had run for a long time. Each node gets an idle watch and a
// standby, which have heard nothing since before the last compaction. They last until ctx is done.
func (r *round) age(ctx context.Context) error {
	r.waiters = make([]waiters, r.Size())
	if err := forEach(r.nodes(), func(i int) error { return r.startWaiters(ctx, i) }); err != nil {
		return err
	}
	if err := r.probe(ctx, 0); err != nil {
		return err
	}
	return r.call(ctx, 0, func(ctx context.Context, kv pb.KVClient) error {
		last, err := kv.Put(ctx, &pb.PutRequest{Key: []byte("aged")})
		if err == nil {
			_, err = kv.Compact(ctx, &pb.CompactionRequest{Revision: last.Header.Revision})
		}
		return err
	})
}

func (r *round) startWaiters(ctx context.Context, i int) error {
	w := &r.waiters[i]
	err := errors.Join(r.put(ctx, i, holderKey(i), nil), w.watcher.connect(ctx, r.cluster, i),
		w.standby.connect(ctx, r.cluster, i))
	if err != nil {
		return err
	}
	session, err := concurrency.NewSession(w.standby.Client, concurrency.WithTTL(standbyTTLSeconds))
	if err != nil {
		return err
	}
	w.events, w.locked = w.watcher.Watch(ctx, holderKey(i)), make(chan error, 1)
	go func() { w.locked <- concurrency.NewMutex(session, standbyLock(i)).Lock(ctx) }()
	return pollUntil(ctx, "a standby to wait", w.standby.watching.Load)
}

// checkWaiters releases the lock of node i, and checks that its waiters notice that.
func (r *round) checkWaiters(ctx context.Context, i int) error {
	w := &r.waiters[i]
	// After a lost connection, an idle watch cannot resume with etcd either. The standby's
	// connection proves nothing, because a node drains it to move the renewals of its lease.
	if w.watcher.disconnected.Load() || r.OtherPrograms[i] != "" {
		r.details += fmt.Sprintf("  the idle clients of node %d are not checked\n", i+1)
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, lastEventsTimeout)
	defer cancel()
	if _, err := w.watcher.Delete(ctx, holderKey(i)); err != nil {
		return err
	}

	for range 2 {
		select {
		case response := <-w.events:
			if len(response.Events) != 1 || response.Events[0].Type != clientv3.EventTypeDelete {
				return fmt.Errorf("the idle watch at node %d has missed its event: %v", i+1,
					response.Err())
			}
		case err := <-w.locked:
			if err != nil {
				return fmt.Errorf("the standby at node %d has failed: %w", i+1, err)
			}
		case <-ctx.Done():
			return fmt.Errorf("the idle watch or the standby at node %d stays silent", i+1)
		}
	}

	return nil
}
