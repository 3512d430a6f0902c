package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

// A workload is one row of a table. Several clients send a fixed total number of requests, and each
// client waits for a response before it sends its next request.
type workload struct {
	kind              string
	clients, requests int
	targets           synodToEtcdRatioGoals
}

func (w workload) String() string { return fmt.Sprintf("%s/%d", w.kind, w.clients) }

// valueBytes returns the size of the values that a load of puts writes.
func (w workload) valueBytes() int {
	switch w.kind {
	case put100kBLoad:
		return 100_000
	case put1MBLoad, overwrite1MBLoad:
		return 1_000_000
	}
	return len(smallValue)
}

// synodToEtcdRatioGoals are bounds on Synod's figures divided by etcd's.
type synodToEtcdRatioGoals [numMetrics]metricGoal

// The kinds of load.
const (
	putLoad             = "put"
	put100kBLoad        = "put, 100 kB"
	put1MBLoad          = "put, 1 MB"
	overwrite1MBLoad    = "put, 1 MB, overwriting"
	readLoad            = "read"
	pipelinedPutLoad    = "put, `/kv`" // etcd has no /kv endpoint and gets ordinary puts
	updateLoad          = "update"
	updateWatchLoad     = "update, watches"
	updateWatchListLoad = "update, watches, lists"
)

// Every cluster has the key keyForReads, with smallValue.
const keyForReads = "read"

var smallValue = strings.Repeat("v", 256)

// A workloadGroup is a table of loads that run one after another on the same clusters.
type workloadGroup struct {
	name string
	networkConfig
	loads   []workload
	metrics []metricIndex
	// isolated gives each load new clusters, because it stores enough to affect the next one.
	isolated bool
	// syncDelay is added to each durable write.
	syncDelay time.Duration
	// prepare does the work that is not measured. It may change the load's total.
	prepare func(*bench, context.Context, *servers.Cluster, *workload) (loadSender, error)
}

// A loadSender sends a load, and returns the rate and the latencies.
type loadSender func(context.Context) (metricSample, error)

var (
	defaultMetrics = []metricIndex{metricThroughput, metricP99, metricCPU, metricAllocs}
	workloadGroups = []workloadGroup{
		{
			name:    "plain",
			loads:   leaderLoads,
			metrics: defaultMetrics,
			prepare: (*bench).prepareLoadOnLeader,
		},
		{
			name:          "tls",
			networkConfig: networkConfig{tls: true},
			loads:         leaderLoads,
			metrics:       defaultMetrics,
			prepare:       (*bench).prepareLoadOnLeader,
		},
		{
			name:    "kubernetes",
			loads:   kubernetesLoads,
			metrics: defaultMetrics,
			prepare: (*bench).prepareKubernetesLoad,
		},
		{
			name:     "values",
			loads:    largeValueLoads,
			isolated: true,
			metrics:  []metricIndex{metricThroughput, metricP99, metricCPU},
			prepare:  (*bench).prepareLoadOnLeader,
		},
		{
			name:      "disk",
			syncDelay: 5 * time.Millisecond,
			loads:     slowDiskLoads,
			metrics:   []metricIndex{metricThroughput, metricP99},
			prepare:   (*bench).prepareLoadOnLeader,
		},
		{
			name:          "regions",
			networkConfig: networkConfig{roundTrip: 80 * time.Millisecond},
			loads:         followerLoads,
			metrics:       []metricIndex{metricP50, metricP99},
			prepare:       (*bench).prepareLoadNearFollower,
		},
	}

	leaderLoads = []workload{
		{putLoad, 1, 2000, noWorseThan(2.1, 0.30)},
		{putLoad, 10, 8000, noWorseThan(2.8, 0.25)},
		{putLoad, 100, 20_000, noWorseThan(2.8, 0.23)},
		{putLoad, 1000, 40_000, noWorseThan(3.0, 0.18)},
		{readLoad, 1, 4000, noWorseThan(2.3, 0.26)},
		{readLoad, 100, 25_000, noWorseThan(2.3, 0.27)},
		{readLoad, 1000, 50_000, noWorseThan(2.3, 0.19)},
		{pipelinedPutLoad, 1000, 40_000, noWorseThan(10.3, 0.11)},
	}
	kubernetesLoads = []workload{
		{updateLoad, 100, 15_000, noWorseThan(2.9, 0.26)},
		{updateWatchLoad, 100, 15_000, noWorseThan(3.1, 0.25)},
		{updateWatchListLoad, 100, 15_000, noWorseThan(3.1, 0.26)},
	}
	largeValueLoads = []workload{
		{put100kBLoad, 10, 4000, synodToEtcdRatioGoals{metricThroughput: {min: 2}}},
		{put1MBLoad, 10, 400, synodToEtcdRatioGoals{metricThroughput: {min: 2}}},
		{kind: overwrite1MBLoad, clients: 10, requests: 400},
	}
	slowDiskLoads = []workload{
		{kind: putLoad, clients: 1, requests: 400},
		{kind: putLoad, clients: 10, requests: 2000},
		{kind: putLoad, clients: 100, requests: 10_000},
	}
	followerLoads = []workload{
		{putLoad, 1, 20, synodToEtcdRatioGoals{metricP50: {max: 0.65}}},
		{putLoad, 10, 200, synodToEtcdRatioGoals{metricP50: {max: 0.65}}},
		{readLoad, 1, 20, synodToEtcdRatioGoals{metricP50: {max: 0.55}}},
		{readLoad, 10, 200, synodToEtcdRatioGoals{metricP50: {max: 0.55}}},
	}
)

// noWorseThan returns the thresholds that show a regression from a reference run, given its
// rate and CPU time relative to etcd. The 99th percentile varies too much for such a threshold, so
// it only has to be as good as etcd's.
func noWorseThan(rate, cpu float64) synodToEtcdRatioGoals {
	const tolerance = 4.0 / 3 // the ratios vary by about 20% between runs
	return synodToEtcdRatioGoals{
		metricThroughput: {min: rate / tolerance},
		metricP99:        {max: 1},
		metricCPU:        {max: cpu * tolerance},
	}
}
