package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

// pipelinedRequestCountScale multiplies the number of requests sent through /kv, so that the faster
// load runs about as long as the others.
const pipelinedRequestCountScale = 10

// prepareLoadOnLeader prepares a load that a command-line tool sends to the leader.
func (b *bench) prepareLoadOnLeader(
	ctx context.Context, x *servers.Cluster, l *workload,
) (loadSender, error) {
	leader, err := x.Leader(ctx)
	send := b.runEtcdBenchmark
	if l.kind == pipelinedPutLoad && x.Name == "synod" {
		send = b.runSynodBench
		l.requests *= pipelinedRequestCountScale
	}
	return func(ctx context.Context) (metricSample, error) { return send(ctx, x, leader, *l) }, err
}

var etcdBenchOutputPattern = regexp.MustCompile(`(?s)Requests/sec:\s+(\S+).* 99% in (\S+) secs`)

func (b *bench) runEtcdBenchmark(ctx context.Context, x *servers.Cluster, leader int,
	l workload) (s metricSample, err error) {
	what := "put --key-size 8 --sequential-keys --val-size " + strconv.Itoa(l.valueBytes())
	switch l.kind {
	case readLoad:
		what = "range " + keyForReads
	case overwrite1MBLoad:
		what += " --key-space-size 40 --compact-interval 500ms --compact-index-delta 10"
	default:
		what += " --key-space-size 100000"
	}
	args := append(strings.Fields(what), x.ClientFlags()...)
	out, err := commandOutput(ctx, filepath.Join(b.etcdBinDir, "benchmark"),
		append(args, "--precise",
			"--endpoints", x.Endpoint(leader), "--total", strconv.Itoa(l.requests),
			"--clients", strconv.Itoa(l.clients), "--conns", strconv.Itoa(min(l.clients, 100)))...)
	if err != nil {
		return s, err
	}
	found := etcdBenchOutputPattern.FindSubmatch(out)
	if found == nil || bytes.Contains(out, []byte("Error distribution")) {
		return s, fmt.Errorf("requests failed:\n%s", out)
	}
	_, err = fmt.Sscan(string(found[1])+" "+string(found[2]), &s[metricThroughput], &s[metricP99])
	s[metricP99] *= 1000
	return s, err
}

func (b *bench) runSynodBench(ctx context.Context, x *servers.Cluster, leader int,
	l workload) (s metricSample, err error) {
	out, err := commandOutput(ctx, b.synodBinary, append([]string{
		"bench", "--json", "--keep",
		"--keys", "100000", "--endpoint", x.Endpoint(leader), "--total", strconv.Itoa(l.requests),
		"--outstanding", strconv.Itoa(l.clients),
	}, x.ClientFlags()...)...)
	if err != nil {
		return s, err
	}
	var r struct {
		PerSecond float64               `json:"per_second"`
		Latency   struct{ P99 float64 } `json:"latency_ms"`
	}
	err = json.Unmarshal(out, &r)
	return metricSample{metricThroughput: r.PerSecond, metricP99: r.Latency.P99}, err
}
