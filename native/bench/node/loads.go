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

func (l workload) String() string { return fmt.Sprintf("%s/%d", l.kind, l.clients) }

// synodToEtcdRatioGoals are bounds on Synod's figures divided by etcd's.
type synodToEtcdRatioGoals [numMetrics]metricGoal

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
		{"plain", networkConfig{}, leaderLoads, defaultMetrics, (*bench).prepareLoadOnLeader},
		{"tls", networkConfig{tls: true}, leaderLoads, defaultMetrics,
			(*bench).prepareLoadOnLeader},
		{"kubernetes", networkConfig{}, kubernetesLoads, defaultMetrics,
			(*bench).prepareKubernetesLoad},
		{"regions", networkConfig{roundTrip: 80 * time.Millisecond}, followerLoads,
			[]metricIndex{metricP50, metricP99}, (*bench).prepareLoadNearFollower},
	}

	leaderLoads = []workload{
		{putLoad, 1, 2000,
			synodToEtcdRatioGoals{metricThroughput: {min: 1.5}, metricCPU: {max: 0.35}}},
		{putLoad, 10, 8000, synodToEtcdRatioGoals{{min: 1.8}, {max: 0.5}, {max: 0.35}}},
		{putLoad, 100, 20_000, synodToEtcdRatioGoals{{min: 1.8}, {max: 0.5}, {max: 0.15}}},
		{putLoad, 1000, 40_000, synodToEtcdRatioGoals{{min: 1.8}, {max: 0.5}, {max: 0.15}}},
		{readLoad, 1, 4000,
			synodToEtcdRatioGoals{metricThroughput: {min: 1.5}, metricCPU: {max: 0.5}}},
		{readLoad, 100, 25_000, synodToEtcdRatioGoals{{min: 1.8}, {max: 0.5}, {max: 0.5}}},
		{readLoad, 1000, 50_000, synodToEtcdRatioGoals{{min: 1.8}, {max: 0.4}, {max: 0.5}}},
		{pipelinedPutLoad, 1000, 40_000, synodToEtcdRatioGoals{{min: 10}, {max: 0.1}, {max: 0.1}}},
	}
	kubernetesTargets = synodToEtcdRatioGoals{metricThroughput: {min: 4}, metricCPU: {max: 0.15}}
	kubernetesLoads   = []workload{
		{updateLoad, 100, 15_000, kubernetesTargets},
		{updateWatchLoad, 100, 15_000, kubernetesTargets},
		{updateWatchListLoad, 100, 15_000, kubernetesTargets},
	}
	followerLoads = []workload{
		{putLoad, 1, 20, synodToEtcdRatioGoals{metricP50: {max: 0.65}}},
		{putLoad, 10, 200, synodToEtcdRatioGoals{metricP50: {max: 0.65}}},
		{readLoad, 1, 20, synodToEtcdRatioGoals{metricP50: {max: 0.55}}},
		{readLoad, 10, 200, synodToEtcdRatioGoals{metricP50: {max: 0.55}}},
	}
)
