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

// A Load keeps a number of commands outstanding for some time.
type Load struct {
	Outstanding int
	Duration    time.Duration
}

// A Sample is the outcome of one measurement.
type Sample struct {
	Commands int     // the number of acknowledged commands
	Rate     float64 // the same per second
	P50, P99 time.Duration
	CPU      time.Duration // of all nodes and clients
	Failures Failures
}

// Failures counts failed commands and keeps one of their errors as an example.
type Failures struct {
	Count   int
	Example string
}

func (f *Failures) add(other Failures) {
	f.Count += other.Count
	f.Example = cmp.Or(f.Example, other.Example)
}

// A clientResult is the record of one goroutine that submits commands.
type clientResult struct {
	latencies []time.Duration // of the acknowledged commands
	failures  Failures
}

func newCommand() []byte {
	command := make([]byte, commandBytes)
	rand.Read(command)
	return command
}

// measureLoad warms the cluster up, loads it, and verifies the state machines.
func measureLoad(ctx context.Context, c *cluster, l Load, p *profiler) (s Sample, err error) {
	leader, err := c.awaitLeader(ctx)
	if err != nil {
		return s, err
	}

	runtime.GC()
	var warmup Sample
	if err := cmp.Or(leader.Call("Host.Run", Load{l.Outstanding, l.Duration / 15}, nil),
		leader.Call("Host.Summarize", None{}, &warmup)); err != nil {
		return s, err
	}

	stopProfile, err := p.start()
	if err != nil {
		return s, err
	}
	before := c.cpuTime()
	err = leader.Call("Host.Run", l, nil)
	used := c.cpuTime() - before
	err = cmp.Or(err, stopProfile(), ctx.Err(), leader.Call("Host.Summarize", None{}, &s))
	if err != nil {
		return s, err
	}

	s.CPU = used
	s.Failures.add(warmup.Failures)
	c.ackedCommands += uint64(warmup.Commands + s.Commands)
	return s, c.verifyReplicasAgree(ctx)
}

// Run runs a load. Its elapsed time includes the wait for the last commands.
func (h *Host) Run(l Load, _ *None) error {
	h.clientResults = make([]clientResult, l.Outstanding)
	start := time.Now()
	var wg sync.WaitGroup
	for i := range h.clientResults {
		wg.Go(func() { h.clientResults[i] = runClient(h.ctx, h.node, start, l.Duration) })
	}
	wg.Wait()
	h.loadDuration = time.Since(start)
	return nil
}

// Summarize describes the last load. It is a separate call, so that the CPU time of a measurement
// does not include sorting the latencies.
func (h *Host) Summarize(_ None, s *Sample) error {
	var latencies []time.Duration
	for _, c := range h.clientResults {
		latencies = append(latencies, c.latencies...)
		s.Failures.add(c.failures)
	}
	s.Commands = len(latencies)
	if s.Commands == 0 {
		return fmt.Errorf("all %d commands failed: %s", s.Failures.Count, s.Failures.Example)
	}
	slices.Sort(latencies)
	s.Rate = float64(s.Commands) / h.loadDuration.Seconds()
	s.P50 = latencies[s.Commands/2]
	s.P99 = latencies[s.Commands*99/100]
	return nil
}

// runClient submits at least one command, and then more until the duration has passed since start.
func runClient(
	ctx context.Context, leader node, start time.Time, duration time.Duration,
) clientResult {
	// Each client has one context for all its commands. A context per command would add the cost
	// of a timer, and a shared context would make the clients contend for its channel.
	ctx, cancel := context.WithDeadline(ctx, start.Add(duration+waitTimeout))
	defer cancel()
	var c clientResult
	command := newCommand()
	for sent := time.Since(start); ; {
		err := leader.submit(ctx, command)
		if err != nil {
			c.failures.add(Failures{1, err.Error()})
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
