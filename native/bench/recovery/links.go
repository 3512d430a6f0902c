package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

const (
	failoverLinkMbit   = 40
	failoverRoundTrip  = 100 * time.Millisecond
	failoverWriters    = 8
	failoverValueBytes = 512 << 10
	failoverLoadTime   = 8 * time.Second // before the leader is killed
	failoverPutTimeout = 10 * time.Second
	failoverTimeout    = 2 * time.Minute
)

func failoverBenchmark() benchmark {
	return benchmark{
		name:     "links",
		measure:  measureFailover,
		rounds:   5,
		topology: slowConnections,
		title: fmt.Sprintf("Failover during puts of %d KiB, %d Mbit/s, round trip %v",
			failoverValueBytes>>10, failoverLinkMbit, failoverRoundTrip),
	}
}

// measureFailover kills the leader while large puts saturate the links. It measures the time from
// the kill until a newly started small put succeeds.
func measureFailover(ctx context.Context, x *cluster) ([]metric, error) {
	var requests sync.WaitGroup
	defer requests.Wait()
	load, stop := context.WithCancel(ctx)
	defer stop()

	value := make([]byte, failoverValueBytes)
	random := rand.New(rand.NewPCG(1, 2))
	for i := range value {
		value[i] = byte(' ' + random.IntN(90))
	}

	for w := range failoverWriters {
		requests.Go(func() {
			for n := 0; load.Err() == nil; n++ {
				node := (w + n) % servers.Nodes
				key := fmt.Sprintf("large-%d-%d", w, n%4)
				if x.Write(load, node, key, string(value), failoverPutTimeout) != nil {
					time.Sleep(20 * time.Millisecond)
				}
			}
		})
	}
	sleep(ctx, failoverLoadTime)

	leader, err := x.Leader(ctx)
	if err != nil {
		return nil, err
	}
	if err := x.Processes[leader].Process.Kill(); err != nil {
		return nil, err
	}
	killed := time.Now()

	outage, end := context.WithTimeout(load, failoverTimeout)
	defer end()
	for _, node := range followers(leader) {
		requests.Go(func() {
			sendOpenLoop(outage, &requests, 100*time.Millisecond, func(n int) {
				if x.Write(outage, node, "small", strconv.Itoa(n), failoverPutTimeout) == nil {
					end()
				}
			})
		})
	}
	<-outage.Done()

	m := metric{
		name:     "seconds until a put succeeds",
		value:    time.Since(killed).Seconds(),
		decimals: 2,
	}
	if m.value >= failoverTimeout.Seconds() {
		m.exactness = lowerBoundOnly
	}
	return []metric{m}, ctx.Err()
}
