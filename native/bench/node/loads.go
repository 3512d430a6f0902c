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
	targets           etcdRatioTargets
}

func (l workload) String() string { return fmt.Sprintf("%s/%d", l.kind, l.clients) }

// etcdRatioTargets are bounds on Synod's figures divided by etcd's.
type etcdRatioTargets [numMetrics]metricTarget

// The kinds of load.
const (
	putLoad             = "put"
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
	// prepare does the work that is not measured. It may change the load's total.
	prepare func(*bench, context.Context, *servers.Cluster, *workload) (loadSender, error)
}

// A loadSender sends a load, and returns the rate and the latencies.
type loadSender func(context.Context) (metricSample, error)

var (
	defaultMetrics = []metricIndex{metricThroughput, metricP99, metricCPU, metricAllocs}
	workloadGroups = []workloadGroup{
		{"plain", networkConfig{}, leaderLoads, defaultMetrics, (*bench).prepareLeaderLoad},
		{"tls", networkConfig{tls: true}, leaderLoads, defaultMetrics, (*bench).prepareLeaderLoad},
		{"kubernetes", networkConfig{}, kubernetesLoads, defaultMetrics,
			(*bench).prepareKubernetesLoad},
		{"regions", networkConfig{roundTrip: 80 * time.Millisecond}, followerLoads,
			[]metricIndex{metricP50, metricP99}, (*bench).prepareFollowerLoad},
	}

	leaderLoads = []workload{
		{putLoad, 1, 2000, etcdRatioTargets{metricThroughput: {min: 1.5}, metricCPU: {max: 0.35}}},
		{putLoad, 10, 8000, etcdRatioTargets{{min: 1.8}, {max: 0.5}, {max: 0.35}}},
		{putLoad, 100, 20_000, etcdRatioTargets{{min: 1.8}, {max: 0.5}, {max: 0.15}}},
		{putLoad, 1000, 40_000, etcdRatioTargets{{min: 1.8}, {max: 0.5}, {max: 0.15}}},
		{readLoad, 1, 4000, etcdRatioTargets{metricThroughput: {min: 1.5}, metricCPU: {max: 0.5}}},
		{readLoad, 100, 25_000, etcdRatioTargets{{min: 1.8}, {max: 0.5}, {max: 0.5}}},
		{readLoad, 1000, 50_000, etcdRatioTargets{{min: 1.8}, {max: 0.4}, {max: 0.5}}},
		{pipelinedPutLoad, 1000, 40_000, etcdRatioTargets{{min: 10}, {max: 0.1}, {max: 0.1}}},
	}
	kubernetesTargets = etcdRatioTargets{metricThroughput: {min: 4}, metricCPU: {max: 0.15}}
	kubernetesLoads   = []workload{
		{updateLoad, 100, 15_000, kubernetesTargets},
		{updateWatchLoad, 100, 15_000, kubernetesTargets},
		{updateWatchListLoad, 100, 15_000, kubernetesTargets},
	}
	followerLoads = []workload{
		{putLoad, 1, 20, etcdRatioTargets{metricP50: {max: 0.65}}},
		{putLoad, 10, 200, etcdRatioTargets{metricP50: {max: 0.65}}},
		{readLoad, 1, 20, etcdRatioTargets{metricP50: {max: 0.55}}},
		{readLoad, 10, 200, etcdRatioTargets{metricP50: {max: 0.55}}},
	}
)
