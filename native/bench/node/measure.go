package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/bench/internal/servers"
)

// A metricIndex is an index into a sample.
type metricIndex int

const (
	metricThroughput metricIndex = iota // requests per second
	metricP99                           // latency in milliseconds
	metricCPU                           // microseconds per request, of all three servers together
	metricAllocs                        // per request, of all three servers together
	metricP50                           // latency in milliseconds
	metricCoreShare                     // percent of a core, for one node
	metricWritten                       // GB a day, for one node
	metricRead                          // GB a day, for one node
	metricToPut                         // median latency, divided by that of a put
	numMetrics
)

type metricSample [numMetrics]float64

// A workloadResult holds the samples of a load, by round and contender.
type workloadResult struct {
	workload
	samplesByRound [][]metricSample
}

// runWorkloadGroup measures a group, with new clusters in each round, and prints its tables.
func (b *bench) runWorkloadGroup(ctx context.Context, g workloadGroup) error {
	var rows []*workloadResult
	for _, l := range g.loads {
		if b.workloadFilter.MatchString(l.String()) {
			l.requests = max(int(float64(l.requests)*b.requestMultiplier), l.clients)
			rows = append(rows, &workloadResult{workload: l})
		}
	}
	if len(rows) == 0 {
		fmt.Fprintf(os.Stderr, "%s: no row matches -rows\n", g.name)
		return nil
	}

	rowsPerCluster := len(rows)
	if g.isolated {
		rowsPerCluster = 1
	}
	for round := range b.rounds {
		fmt.Fprintf(os.Stderr, "%s: round %d of %d\n", g.name, round+1, b.rounds)
		for together := range slices.Chunk(rows, rowsPerCluster) {
			if err := b.measureOnNewClusters(ctx, g, together); err != nil {
				return err
			}
		}
	}

	printGroupResults(g, rows)
	return nil
}

// measureOnNewClusters starts a cluster of each contender, and measures one round of the rows.
func (b *bench) measureOnNewClusters(
	ctx context.Context, g workloadGroup, rows []*workloadResult,
) error {
	var clusters []*servers.Cluster
	for which := range b.programsToCompare() {
		clusters = append(clusters, b.newCluster(which))
		clusters[which].SyncDelay = g.syncDelay
	}
	return b.withClusters(ctx, g.networkConfig, clusters, func() (err error) {
		for i := 0; i < len(rows) && err == nil; i++ {
			err = b.measureRound(ctx, g, clusters, rows[i])
		}
		return errors.Join(err, b.profiler.recordAllocs(ctx, clusters[contenderSynod]))
	})
}

// measureRound measures the load of a row once on each cluster.
func (b *bench) measureRound(
	ctx context.Context, g workloadGroup, clusters []*servers.Cluster, r *workloadResult,
) error {
	samples := make([]metricSample, len(clusters))
	r.samplesByRound = append(r.samplesByRound, samples)
	measure := func(ctx context.Context, which int) (err error) {
		samples[which], err = b.measureWorkload(ctx, g, clusters[which], r.workload)
		if err != nil {
			return fmt.Errorf("%s, %s, %v: %w", contenderNames[which], g.name, r.workload, err)
		}
		return nil
	}
	// Distant nodes wait for their links and leave the machine idle, so they need not take turns.
	if g.roundTrip > 0 {
		return runParallel(ctx, len(clusters), measure)
	}
	for i := range clusters {
		if err := measure(ctx, (len(r.samplesByRound)+i)%len(clusters)); err != nil {
			return err
		}
	}
	return nil
}

func (b *bench) measureWorkload(
	ctx context.Context, g workloadGroup, x *servers.Cluster, l workload,
) (metricSample, error) {
	ctx, cancel := context.WithTimeout(ctx,
		time.Duration(max(b.requestMultiplier, 1)*float64(3*time.Minute)))
	defer cancel()
	send, err := g.prepare(b, ctx, x, &l)
	if err != nil {
		return metricSample{}, err
	}
	servers.TouchMemory()
	send = b.profiler.withCPUProfile(x, send)
	if !slices.Contains(g.metrics, metricCPU) {
		return send(ctx)
	}
	return measureCPUAndAllocs(ctx, x, l.requests, send)
}

// postLoadSettleTime lets the servers finish deferred work, such as the commit of etcd's database
// every 100 ms. That work then counts toward the load that caused it.
const postLoadSettleTime = 150 * time.Millisecond

// measureCPUAndAllocs sends a load, and adds the servers' CPU time and allocations to its sample.
func measureCPUAndAllocs(
	ctx context.Context, x *servers.Cluster, requests int, send loadSender,
) (metricSample, error) {
	var failed error
	objects := func() float64 {
		n, err := totalAllocations(ctx, x)
		failed = errors.Join(failed, err)
		return n
	}
	micros := func() float64 {
		used, _, err := x.Usage()
		failed = errors.Join(failed, err)
		return float64(used.Microseconds())
	}
	objectsBefore := objects()
	microsBefore := micros()
	s, err := send(ctx)
	if err != nil {
		return s, err
	}
	time.Sleep(postLoadSettleTime)
	s[metricCPU] = (micros() - microsBefore) / float64(requests)
	objectsAfter := objects()
	overhead := objects() - objectsAfter // serving the metrics allocates too
	s[metricAllocs] = (objectsAfter - objectsBefore - overhead) / float64(requests)
	return s, failed
}

// timeRequests has the clients of a load send its requests, which are numbered from 0. It returns
// their latencies.
func timeRequests(ctx context.Context, l *workload,
	request func(ctx context.Context, client, number int) error) (metricSample, error) {
	millis := make([]float64, l.requests)
	var begun atomic.Int64
	err := runParallel(ctx, l.clients, func(ctx context.Context, client int) error {
		for {
			number := int(begun.Add(1)) - 1
			began := time.Now()
			if number >= l.requests {
				return nil
			}
			if err := request(ctx, client, number); err != nil {
				return err
			}
			millis[number] = 1000 * time.Since(began).Seconds()
		}
	})
	slices.Sort(millis)
	p50 := testenv.Median(millis)
	p99 := millis[l.requests*99/100]
	return metricSample{metricP50: p50, metricP99: p99}, err
}
