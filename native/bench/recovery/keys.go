package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// ackedWrites records the writes that a cluster has acknowledged.
type ackedWrites struct {
	mu       sync.Mutex
	keys     []string
	ackTimes []time.Time // in ascending order
}

func numberedKey(n int) []byte { return fmt.Appendf(nil, "key/%06d", n) }

// putAndRecord writes key number n through one node, and records it if the write succeeds. The
// value is random, so that it cannot be compressed.
func (w *ackedWrites) putAndRecord(ctx context.Context, x *cluster, node, n, size int,
	timeout time.Duration,
) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	request := &pb.PutRequest{Key: numberedKey(n), Value: make([]byte, size)}
	rand.Read(request.Value)
	if _, err := pb.NewKVClient(x.conns[node]).Put(ctx, request); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.keys = append(w.keys, string(request.Key))
	w.ackTimes = append(w.ackTimes, time.Now())
	return nil
}

// verifyStored checks that a node has every acknowledged key. Unless linearizable is set, it reads
// the node's local copy, so the node must already have caught up.
func (w *ackedWrites) verifyStored(
	ctx context.Context, x *cluster, node int, linearizable bool,
) error {
	ctx, cancel := context.WithTimeout(ctx, nodeWaitTimeout)
	defer cancel()
	response, err := pb.NewKVClient(x.conns[node]).Range(ctx, &pb.RangeRequest{
		Key:          []byte("key/"),
		RangeEnd:     []byte("key0"),
		KeysOnly:     true,
		Serializable: !linearizable,
	})
	if err != nil {
		return fmt.Errorf("listing the keys of node %d: %w", node+1, err)
	}
	present := make(map[string]bool)
	for _, kv := range response.Kvs {
		present[string(kv.Key)] = true
	}
	for _, key := range w.keys {
		if !present[key] {
			return fmt.Errorf("node %d lacks the acknowledged key %s", node+1, key)
		}
	}
	return nil
}

// sendOpenLoop calls request at a fixed interval until ctx is done, without waiting for earlier
// calls. The calls are added to requests.
func sendOpenLoop(ctx context.Context, requests *sync.WaitGroup, interval time.Duration,
	request func(n int),
) {
	begin := time.Now()
	for n := 0; ctx.Err() == nil; n++ {
		requests.Go(func() { request(n) })
		time.Sleep(time.Until(begin.Add(time.Duration(n+1) * interval)))
	}
}
