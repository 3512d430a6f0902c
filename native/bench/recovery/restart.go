package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

const (
	restartRoundTrip = 80 * time.Millisecond
	writeInterval    = 10 * time.Millisecond
	// loadTimeAroundRestarts is how long the load runs before the first restart and after the last
	// one.
	loadTimeAroundRestarts = 2 * time.Second
	// pauseBetweenRestarts is gRPC's delay before it reconnects. If all nodes restarted within that
	// time, a client would have no connection left, and its own delay would count as a pause.
	pauseBetweenRestarts = time.Second
)

func rollingRestartBenchmark() benchmark {
	return benchmark{
		name:    "restart",
		measure: measureRollingRestart,
		title:   fmt.Sprintf("Rolling restart, round trip %v", restartRoundTrip),
	}
}

// measureRollingRestart restarts each node while small writes go to all three nodes in turn. A
// pause is the time between two consecutive acknowledgements, from any nodes.
func measureRollingRestart(ctx context.Context, x *cluster) ([]metric, error) {
	leader, err := x.Leader(ctx)
	if err != nil {
		return nil, err
	}

	x.throttleLinks(0, restartRoundTrip)
	var written ackedWrites
	var requests sync.WaitGroup
	load, stop := context.WithCancel(ctx)
	requests.Go(func() {
		sendOpenLoop(load, &requests, writeInterval, func(n int) {
			// Writes to a stopped node are expected to fail.
			_ = written.putAndRecord(ctx, x, n%servers.Nodes, n, 64, 2*time.Second)
		})
	})

	time.Sleep(loadTimeAroundRestarts)
	begin := time.Now()
	err = restartNodesInTurn(ctx, x, leader)
	took := time.Since(begin) - (servers.Nodes-1)*pauseBetweenRestarts
	time.Sleep(loadTimeAroundRestarts)
	end := time.Now()

	stop()
	requests.Wait()
	if err != nil {
		return nil, err
	}

	for i := range servers.Nodes {
		if err := written.verifyStored(ctx, x, i, true); err != nil {
			return nil, err
		}
	}

	var pause time.Duration
	last := begin
	for _, t := range append(written.ackTimes, end) {
		if t.After(last) {
			pause = max(pause, t.Sub(last))
			last = t
		}
	}

	return []metric{
		{name: "longest pause of writes, seconds", value: pause.Seconds(), decimals: 2},
		{name: "seconds to restart all, without pauses", value: took.Seconds(), decimals: 2},
	}, nil
}

// restartNodesInTurn restarts the followers and then the leader, so that both programs have to
// change their leader once.
func restartNodesInTurn(ctx context.Context, x *cluster, leader int) error {
	others := followers(leader)
	for n, i := range []int{others[0], others[1], leader} {
		if n > 0 {
			sleep(ctx, pauseBetweenRestarts)
		}
		if err := x.terminateNode(i); err != nil {
			return err
		}
		if err := x.StartNode(ctx, i); err != nil {
			return err
		}
		if err := x.awaitHealthy(ctx, i); err != nil {
			return err
		}
	}
	return nil
}
