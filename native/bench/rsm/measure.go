package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"
)

const commandBytes = 128

// A sample is the outcome of one measurement.
type sample struct {
	rate     float64 // acknowledged commands per second
	p50, p99 time.Duration
	failures failures
}

// failures counts failed commands and keeps one of their errors as an example.
type failures struct {
	count   int
	example error
}

func (f *failures) add(other failures) {
	f.count += other.count
	f.example = cmp.Or(f.example, other.example)
}

// A client is the record of one goroutine that submits commands.
type client struct {
	latencies []time.Duration // of the acknowledged commands
	failures  failures
}

func newCommand() []byte {
	command := make([]byte, commandBytes)
	rand.Read(command)
	return command
}

// measure warms the cluster up, loads it for the duration, and verifies the state machines.
func measure(ctx context.Context, c *cluster, outstanding int, duration time.Duration, p *profiler,
) (sample, error) {
	leader, err := c.leader(ctx)
	if err != nil {
		return sample{}, err
	}
	runtime.GC()
	warmup, _ := load(ctx, leader, outstanding, duration/10)
	stopProfile, err := p.start()
	if err != nil {
		return sample{}, err
	}
	clients, elapsed := load(ctx, leader, outstanding, duration)
	if err := cmp.Or(stopProfile(), ctx.Err()); err != nil {
		return sample{}, err
	}

	var s sample
	for _, cl := range slices.Concat(warmup, clients) {
		c.acknowledged += uint64(len(cl.latencies))
		s.failures.add(cl.failures)
	}
	var latencies []time.Duration
	for _, cl := range clients {
		latencies = append(latencies, cl.latencies...)
	}
	if len(latencies) == 0 {
		return sample{}, fmt.Errorf("all %d commands failed: %w", s.failures.count,
			s.failures.example)
	}
	slices.Sort(latencies)
	s.rate = float64(len(latencies)) / elapsed.Seconds()
	s.p50, s.p99 = latencies[len(latencies)/2], latencies[len(latencies)*99/100]
	return s, c.verify(ctx)
}

// load keeps the given number of commands outstanding for the duration. The elapsed time includes
// the wait for the last commands.
func load(ctx context.Context, leader node, outstanding int, duration time.Duration,
) (clients []client, elapsed time.Duration) {
	clients = make([]client, outstanding)
	start := time.Now()
	var wg sync.WaitGroup
	for i := range clients {
		wg.Go(func() { clients[i] = runClient(ctx, leader, start, duration) })
	}
	wg.Wait()
	return clients, time.Since(start)
}

// runClient submits at least one command, and then more until the duration has passed since start.
func runClient(ctx context.Context, leader node, start time.Time, duration time.Duration) client {
	// Each client has one context for all its commands. A context per command would add the cost
	// of a timer, and a shared context would make the clients contend for its channel.
	ctx, cancel := context.WithDeadline(ctx, start.Add(duration+patience))
	defer cancel()
	var c client
	command := newCommand()
	for sent := time.Since(start); ; {
		err := leader.submit(ctx, command)
		if err != nil {
			c.failures.add(failures{1, err})
			time.Sleep(time.Millisecond) // Do not starve the nodes if commands fail immediately.
		}
		now := time.Since(start)
		if err == nil {
			c.latencies = append(c.latencies, now-sent)
		}
		if now >= duration || ctx.Err() != nil {
			return c
		}
		sent = now
	}
}
