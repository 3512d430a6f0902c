package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/synodlab/synod/.ci/testenv"
)

const (
	overloadLinkMbit   = 20
	overloadRoundTrip  = 40 * time.Millisecond
	overloadFactor     = 10
	overloadValueBytes = 64 << 10 // of each value
	overloadDuration   = 10 * time.Second
	overloadPutTimeout = 2 * time.Second
	recoveryTimeout    = 30 * time.Second
	// fastPutsUntilRecovered is how many consecutive puts must be fast for the cluster to count as
	// recovered.
	fastPutsUntilRecovered = 6
)

func overloadBenchmark() benchmark {
	return benchmark{
		name:    "overload",
		measure: measureOverload,
		title: fmt.Sprintf(
			"Overload, %d times %d Mbit/s, round trip %v", overloadFactor, overloadLinkMbit,
			overloadRoundTrip),
	}
}

// measureOverload sends writes to the followers faster than the links can carry them. It then
// measures how long small puts take to become fast again, counting from the last request of that
// load.
func measureOverload(ctx context.Context, x *cluster) ([]metric, error) {
	leader, err := x.Leader(ctx)
	if err != nil {
		return nil, err
	}

	x.throttleLinks(overloadLinkMbit, overloadRoundTrip)
	nodes := followers(leader)

	// A probe is a small put that tests the latency. Probes alternate between the followers, and do
	// not share a connection with the large writes.
	probe := func(n int, timeout time.Duration) error {
		return x.Write(ctx, nodes[n%2], "probe", "small", timeout)
	}
	idle, err := idleLatency(probe)
	if err != nil {
		return nil, fmt.Errorf("measuring the idle latency: %w", err)
	}

	var written ackedWrites
	var requests sync.WaitGroup
	load, stop := context.WithTimeout(ctx, overloadDuration)
	defer stop()
	const interval = 8 * overloadValueBytes * time.Microsecond / (overloadFactor * overloadLinkMbit)
	sendOpenLoop(load, &requests, interval, func(n int) {
		// Most of these writes are expected to fail.
		_ = written.putAndRecord(ctx, x, nodes[n%2], n, overloadValueBytes, overloadPutTimeout)
	})

	recovery := measureRecoveryTime(ctx, probe, 2*idle)
	requests.Wait()

	// A cluster that is still overloaded might not answer a linearizable read.
	if recovery.exactness == exactValue {
		err = written.verifyStored(ctx, x, nodes[0], true)
	}
	if ctx.Err() != nil {
		err = ctx.Err()
	}

	return []metric{
		recovery,
		{name: "idle latency of a small put, ms", value: 1000 * idle.Seconds()},
		{name: "large writes acknowledged in time", value: float64(len(written.keys))},
	}, err
}

// idleLatency calls probe, which makes a small put, a few times and returns the median latency.
func idleLatency(probe func(int, time.Duration) error) (time.Duration, error) {
	latencies := make([]time.Duration, 11)
	for n := range latencies {
		begin := time.Now()
		if err := probe(n, nodeWaitTimeout); err != nil {
			return 0, err
		}
		latencies[n] = time.Since(begin)
	}
	return testenv.Median(latencies), nil
}

// measureRecoveryTime repeats a small put until several in a row finish within limit. It returns
// the time until the first of those puts.
func measureRecoveryTime(ctx context.Context, probe func(int, time.Duration) error,
	limit time.Duration,
) metric {
	const name = "seconds until a small put is fast again"
	begin := time.Now()
	var lastFailure time.Duration
	for n, fast := 0, 0; fast < fastPutsUntilRecovered; n++ {
		fast++
		if probe(n, limit) != nil {
			time.Sleep(20 * time.Millisecond)
			fast = 0
			lastFailure = time.Since(begin)
		}
		if lastFailure > recoveryTimeout || ctx.Err() != nil {
			return metric{name: name, value: recoveryTimeout.Seconds(), exactness: lowerBoundOnly}
		}
	}
	return metric{name: name, value: lastFailure.Seconds(), decimals: 1}
}
