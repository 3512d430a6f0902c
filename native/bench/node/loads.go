package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

// A load is one row of a table. Several clients send a fixed total number of requests, and each
// client waits for a response before it sends its next request.
type load struct {
	kind           string
	clients, total int
	goals          goals
}

func (l load) String() string { return fmt.Sprintf("%s/%d", l.kind, l.clients) }

// goals are bounds on Synod's figures divided by etcd's.
type goals [numFigures]goal

// The kinds of load.
const (
	put       = "put"
	read      = "read"
	pipelined = "put, `/kv`" // etcd has no /kv endpoint and gets ordinary puts
	update    = "update"
	watched   = "update, watches"
	listed    = "update, watches, lists"
)

// Every cluster has the key readKey, with smallValue.
const readKey = "read"

var smallValue = strings.Repeat("v", 256)

// A group is a table of loads that run one after another on the same clusters.
type group struct {
	name string
	network
	loads   []load
	columns []figure
	// prepare does the work that is not measured. It may change the load's total.
	prepare func(*bench, context.Context, *servers.Cluster, *load) (sender, error)
}

// A sender sends a load, and returns the rate and the latencies.
type sender func(context.Context) (sample, error)

var (
	costs  = []figure{rate, p99, cpu, allocations}
	groups = []group{
		{"plain", network{}, leaderLoads, costs, (*bench).prepareAtLeader},
		{"tls", network{tls: true}, leaderLoads, costs, (*bench).prepareAtLeader},
		{"kubernetes", network{}, kubernetesLoads, costs, (*bench).prepareKubernetes},
		{"regions", network{roundTrip: 80 * time.Millisecond}, followerLoads, []figure{p50, p99},
			(*bench).prepareAtFollower},
	}

	leaderLoads = []load{
		{put, 1, 2000, goals{rate: {min: 1.5}, cpu: {max: 0.35}}},
		{put, 10, 8000, goals{{min: 1.8}, {max: 0.5}, {max: 0.35}}},
		{put, 100, 20_000, goals{{min: 1.8}, {max: 0.5}, {max: 0.15}}},
		{put, 1000, 40_000, goals{{min: 1.8}, {max: 0.5}, {max: 0.15}}},
		{read, 1, 4000, goals{rate: {min: 1.5}, cpu: {max: 0.5}}},
		{read, 100, 25_000, goals{{min: 1.8}, {max: 0.5}, {max: 0.5}}},
		{read, 1000, 50_000, goals{{min: 1.8}, {max: 0.4}, {max: 0.5}}},
		{pipelined, 1000, 40_000, goals{{min: 10}, {max: 0.1}, {max: 0.1}}},
	}
	kubernetesGoals = goals{rate: {min: 4}, cpu: {max: 0.15}}
	kubernetesLoads = []load{
		{update, 100, 15_000, kubernetesGoals},
		{watched, 100, 15_000, kubernetesGoals},
		{listed, 100, 15_000, kubernetesGoals},
	}
	followerLoads = []load{
		{put, 1, 20, goals{p50: {max: 0.65}}},
		{put, 10, 200, goals{p50: {max: 0.65}}},
		{read, 1, 20, goals{p50: {max: 0.55}}},
		{read, 10, 200, goals{p50: {max: 0.55}}},
	}
)
