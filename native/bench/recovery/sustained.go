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
	overloadWarmup, steadyStateDuration = 7 * time.Second, 8 * time.Second
	// valueTransferTime is how long a link needs for one value.
	valueTransferTime = 8 * overloadValueBytes * time.Microsecond / overloadLinkMbit
)

func sustainedOverloadBenchmark(factor float64) benchmark {
	return benchmark{
		name: "sustained",
		title: fmt.Sprintf("Sustained overload, %v times %d Mbit/s, round trip %v", factor,
			overloadLinkMbit, overloadRoundTrip),
		measure: func(ctx context.Context, x *cluster) ([]metric, error) {
			return measureSustainedOverload(ctx, x, factor)
		},
	}
}

// measureSustainedOverload sends writes to all nodes at a fixed multiple of the rate that the links
// can carry, and compares the answers with the keys that the cluster has stored.
func measureSustainedOverload(ctx context.Context, x *cluster, factor float64) ([]metric, error) {
	leader, err := x.Leader(ctx)
	if err != nil {
		return nil, err
	}

	x.throttleLinks(overloadLinkMbit, overloadRoundTrip)
	var (
		written  ackedWrites
		requests sync.WaitGroup
		mu       sync.Mutex
		outcomes = make(map[int]codes.Code)
	)

	load, stop := context.WithTimeout(ctx, overloadWarmup+steadyStateDuration)
	defer stop()
	begin := time.Now()
	interval := time.Duration(float64(valueTransferTime) / factor)
	sendOpenLoop(load, &requests, interval, func(n int) {
		err := written.putAndRecord(ctx, x, n%servers.Nodes, n, overloadValueBytes,
			overloadPutTimeout)
		mu.Lock()
		defer mu.Unlock()
		outcomes[n] = status.Code(err)
	})
	requests.Wait()

	x.throttleLinks(0, 0) // so that the remaining writes finish soon
	stored, err := fetchStoredKeys(ctx, x, leader)
	if err != nil {
		return nil, err
	}

	var acknowledged, executed, unanswered float64
	for _, at := range written.ackTimes {
		since := at.Sub(begin)
		if overloadWarmup <= since && since < overloadWarmup+steadyStateDuration {
			acknowledged++
		}
	}

	for n, code := range outcomes {
		has := stored[string(numberedKey(n))]
		if (code == codes.OK && !has) || (code == codes.ResourceExhausted && has) {
			return nil, fmt.Errorf("write %d returned %v, which the store contradicts", n, code)
		}
		if has && time.Duration(n)*interval >= overloadWarmup {
			executed++
			if code != codes.OK {
				unanswered++
			}
		}
	}

	return []metric{
		{
			name: "acknowledged writes, % of capacity",
			value: 100 * acknowledged * valueTransferTime.Seconds() /
				steadyStateDuration.Seconds(),
		},
		{name: "executed writes", value: executed},
		{name: "executed writes without an answer", value: unanswered},
	}, nil
}

// fetchStoredKeys waits until a node answers a linearizable read, and returns the keys of the load.
func fetchStoredKeys(ctx context.Context, x *cluster, node int) (map[string]bool, error) {
	ctx, cancel := context.WithTimeout(ctx, nodeWaitTimeout)
	defer cancel()
	stored := make(map[string]bool)
	return stored, pollUntil(ctx, "a list of the keys", func() bool {
		response, err := pb.NewKVClient(x.conns[node]).Range(ctx, &pb.RangeRequest{
			Key:      []byte("key/"),
			RangeEnd: []byte("key0"),
			KeysOnly: true,
		})
		for _, kv := range response.GetKvs() {
			stored[string(kv.Key)] = true
		}
		return err == nil
	})
}
