package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

const (
	// Only the steady time counts. It follows the onset, which is long
	// enough for a queue to reach the clients' deadline at 1.3 times the capacity.
	onsetTime, steadyTime = 7 * time.Second, 8 * time.Second
	// writeTime is how long a link needs for one value.
	writeTime = 8 * overloadBytes * time.Microsecond / overloadMbit
)

func sustained(factor float64) measurement {
	return measurement{name: "sustained",
		title: fmt.Sprintf("Sustained overload, %v times %d Mbit/s, round trip %v", factor,
			overloadMbit, overloadRoundTrip),
		measure: func(ctx context.Context, x *cluster) ([]figure, error) {
			return measureSustained(ctx, x, factor)
		}}
}

// measureSustained sends writes to all nodes at a fixed multiple of the rate that the links can
// carry, and compares the answers with the keys that the cluster has stored.
func measureSustained(ctx context.Context, x *cluster, factor float64) ([]figure, error) {
	leader, err := x.Leader(ctx)
	if err != nil {
		return nil, err
	}
	x.setLinks(overloadMbit, overloadRoundTrip)
	var (
		written  ledger
		requests sync.WaitGroup
		mu       sync.Mutex
		outcomes = make(map[int]codes.Code)
	)
	load, stop := context.WithTimeout(ctx, onsetTime+steadyTime)
	defer stop()
	begin, interval := time.Now(), time.Duration(float64(writeTime)/factor)
	sendOpenLoop(load, &requests, interval, func(n int) {
		err := written.put(ctx, x, n%servers.Nodes, n, overloadBytes, overloadDeadline)
		mu.Lock()
		defer mu.Unlock()
		outcomes[n] = status.Code(err)
	})
	requests.Wait()
	x.setLinks(0, 0) // so that the remaining writes finish soon
	stored, err := storedKeys(ctx, x, leader)
	if err != nil {
		return nil, err
	}
	var acknowledged, executed, unanswered float64
	for _, at := range written.times {
		if since := at.Sub(begin); onsetTime <= since && since < onsetTime+steadyTime {
			acknowledged++
		}
	}
	for n, code := range outcomes {
		has := stored[string(key(n))]
		if code == codes.OK && !has || code == codes.ResourceExhausted && has {
			return nil, fmt.Errorf("write %d returned %v, which the store contradicts", n, code)
		}
		if has && time.Duration(n)*interval >= onsetTime {
			if executed++; code != codes.OK {
				unanswered++
			}
		}
	}
	return []figure{
		{name: "acknowledged writes, % of capacity",
			value: 100 * acknowledged * writeTime.Seconds() / steadyTime.Seconds()},
		{name: "executed writes", value: executed},
		{name: "executed writes without an answer", value: unanswered},
	}, nil
}

// storedKeys waits until a node answers a linearizable read, and returns the keys of the load.
func storedKeys(ctx context.Context, x *cluster, node int) (map[string]bool, error) {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	stored := make(map[string]bool)
	return stored, await(ctx, "a list of the keys", func() bool {
		response, err := pb.NewKVClient(x.conns[node]).Range(ctx, &pb.RangeRequest{
			Key: []byte("key/"), RangeEnd: []byte("key0"), KeysOnly: true})
		for _, kv := range response.GetKvs() {
			stored[string(kv.Key)] = true
		}
		return err == nil
	})
}
