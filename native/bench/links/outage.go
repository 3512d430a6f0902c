package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/synodlab/synod/native/bench/internal/forward"
	"github.com/synodlab/synod/native/bench/internal/servers"
)

// outageTimeout is the longest time to wait for an outage to end.
const outageTimeout = 2 * time.Minute

// measureOutage puts a cluster under load and kills its leader. It returns the time from the kill
// until a newly started write succeeds.
func measureOutage(ctx context.Context, c *servers.Contender, s *outageScenario, port int,
	dir string,
) (time.Duration, error) {
	ctx, cancel := context.WithCancel(ctx)
	var work sync.WaitGroup
	defer work.Wait()
	defer cancel()
	x, err := startCluster(ctx, c, s, port, dir)
	defer x.Stop()
	if err != nil {
		return 0, err
	}
	value := make([]byte, s.valueBytes)
	random := rand.New(rand.NewPCG(1, 2))
	for i := range value {
		value[i] = byte(' ' + random.IntN(90))
	}
	for w := range s.writers {
		work.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				key := fmt.Sprintf("large-%d-%d", w, n%4)
				if x.Write(ctx, (w+n)%servers.Nodes, key, string(value), 10*time.Second) != nil {
					time.Sleep(20 * time.Millisecond)
				}
			}
		})
	}
	select {
	case <-ctx.Done():
		return 0, ctx.Err()
	case <-time.After(s.loadDuration):
	}
	leader, err := x.Leader(ctx)
	if err != nil {
		return 0, err
	}
	if err := x.Processes[leader].Process.Kill(); err != nil {
		return 0, err
	}
	return timeUntilWriteSucceeds(ctx, x, &work, leader)
}

// timeUntilWriteSucceeds starts a small write on each surviving node every 100 ms, and returns the
// time until the first of those writes succeeds.
func timeUntilWriteSucceeds(ctx context.Context, x *servers.Cluster, work *sync.WaitGroup, dead int,
) (time.Duration, error) {
	begin, done := time.Now(), make(chan time.Duration, 1)
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for n := 0; ; n++ {
		for i := range servers.Nodes {
			if i == dead {
				continue
			}
			work.Go(func() {
				if x.Write(ctx, i, "small", strconv.Itoa(n), 10*time.Second) == nil {
					select {
					case done <- time.Since(begin):
					default:
					}
				}
			})
		}
		select {
		case took := <-done:
			return took, nil
		case <-ctx.Done():
			return 0, ctx.Err()
		case <-tick.C:
			if time.Since(begin) > outageTimeout {
				return outageTimeout, nil
			}
		}
	}
}

// startCluster starts a cluster whose nodes communicate over slow links, and waits until it accepts
// writes.
func startCluster(ctx context.Context, c *servers.Contender, s *outageScenario, port int,
	dir string) (
	*servers.Cluster, error) {
	x := &servers.Cluster{Contender: *c, Dir: dir, Port: port + servers.Nodes}
	// Limit the rate of each connection separately, because the two programs differ in which node
	// dials.
	route := func(net.Conn) (in, out *forward.Wire) {
		in, out = new(forward.Wire), new(forward.Wire)
		in.Set(s.linkMbit, s.linkDelay)
		out.Set(s.linkMbit, s.linkDelay)
		return in, out
	}
	for i := range servers.Nodes {
		x.Links = append(x.Links, servers.Address(port+i))
		if err := forward.Listen(ctx, x.Links[i], x.Peer(i), route); err != nil {
			return x, err
		}
	}
	return x, x.Start(ctx)
}
