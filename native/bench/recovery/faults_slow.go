package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/bench/internal/servers"
)

// This file has the faults that slow a node down without stopping it.

const (
	slowLinkDelay     = 400 * time.Millisecond // in each direction
	slowSyncDelay     = 800 * time.Millisecond
	packetLossPercent = 20
	// A starved process alternates between these two times.
	starvedStopTime = 225 * time.Millisecond
	starvedRunTime  = 25 * time.Millisecond

	// baselineTime is how long the normal latency is measured before such a fault.
	baselineTime = 5 * sec
	// adaptationTime is how long a cluster may take to adapt, before its latency is measured again.
	adaptationTime  = 15 * sec
	slowFaultLength = adaptationTime + 10*sec
)

func (r *round) delayLinks(ctx context.Context) (func() error, error) {
	delay, err := r.network.Delay(r.network.Hosts[r.victims[0]], slowLinkDelay)
	if err != nil {
		return nil, err
	}
	return delay.End, pollUntil(ctx, "a delayed packet", delay.Carried)
}

func (r *round) losePackets(ctx context.Context) (func() error, error) {
	lose := fmt.Sprintf("numgen random mod 100 lt %d %s", packetLossPercent, drop)
	return r.filter(ctx, r.outgoing(lose), r.incoming(lose))
}

func (r *round) delaySyncs(ctx context.Context) (func() error, error) {
	return r.inject(ctx, servers.SyncCalls(r.Name), fmt.Sprint("delay_exit=", slowSyncDelay.Microseconds()))
}

// starve lets the victims run only in short bursts, as a tight CPU limit does.
func (r *round) starve(ctx context.Context) (func() error, error) {
	if err := r.suspend(ctx, r.victims); err != nil {
		return nil, err
	}
	return repeat(ctx, starvedRunTime, func() error {
		err := r.signal(r.victims, syscall.SIGSTOP)
		sleep(ctx, starvedStopTime)
		return errors.Join(err, r.signal(r.victims, syscall.SIGCONT))
	}), nil
}

// latencies holds the durations of requests at the nodes that a fault does not hit.
type latencies struct{ writes, reads []time.Duration }

// add adds the requests that started between from and to. A failure counts as a timeout.
func (l *latencies) add(h *history, victim int, from, to time.Time) {
	for _, r := range h.requests {
		if r.node == victim || r.start.Before(from) || !r.start.Before(to) {
			continue
		}
		took := r.end.Sub(r.start)
		if r.err != nil {
			took = requestTimeout
		}
		if r.write {
			l.writes = append(l.writes, took)
		} else {
			l.reads = append(l.reads, took)
		}
	}
}

// latencyMetrics compares the latencies at the other nodes before and during a fault.
func latencyMetrics(t *tally) []metric {
	// ms applies a statistic to some durations.
	ms := func(name string, of func([]time.Duration) time.Duration, all []time.Duration) metric {
		m := metric{name: name + ", ms", exactness: notMeasured}
		if len(all) == 0 {
			return m
		}
		took := of(all)
		m.value = 1000 * took.Seconds()
		m.decimals = 1
		m.exactness = exactValue
		if took >= requestTimeout {
			m.exactness = lowerBoundOnly
		}
		return m
	}
	median := testenv.Median[time.Duration]
	after := fmt.Sprintf("  from %g s after the fault began", adaptationTime.Seconds())
	return []metric{
		ms("median write at the other nodes", median, t.normal.writes),
		ms(after, median, t.adapted.writes),
		ms("  the same, 90th percentile", ninetiethPercentile, t.adapted.writes),
		ms("median read at the other nodes", median, t.normal.reads),
		ms(after, median, t.adapted.reads),
	}
}

func ninetiethPercentile(all []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(all))[len(all)*9/10]
}

// writesStayFast reports whether the median write at the other nodes has at most doubled.
func writesStayFast(synod, _ *tally) bool {
	return len(synod.normal.writes) > 0 && len(synod.adapted.writes) > 0 &&
		testenv.Median(synod.adapted.writes) <= 2*testenv.Median(synod.normal.writes)
}

// writesKeepUpWithEtcd reports whether the median write at the other nodes is as fast as etcd's,
// within the precision of the benchmarks.
func writesKeepUpWithEtcd(synod, etcd *tally) bool {
	return len(synod.adapted.writes) > 0 && len(etcd.adapted.writes) > 0 &&
		testenv.Median(synod.adapted.writes) <= testenv.Median(etcd.adapted.writes)*6/5
}
