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

// pipelinedFactor multiplies the number of requests sent through /kv, so that the faster load runs
// about as long as the others.
const pipelinedFactor = 10

// prepareAtLeader prepares a load that a command-line tool sends to the leader.
func (b *bench) prepareAtLeader(ctx context.Context, x *servers.Cluster, l *load) (sender, error) {
	leader, err := x.Leader(ctx)
	send := b.sendGRPC
	if l.kind == pipelined && x.Name == "synod" {
		send, l.total = b.sendKV, l.total*pipelinedFactor
	}
	return func(ctx context.Context) (sample, error) { return send(ctx, x, leader, *l) }, err
}

var report = regexp.MustCompile(`(?s)Requests/sec:\s+(\S+).* 99% in (\S+) secs`)

func (b *bench) sendGRPC(ctx context.Context, x *servers.Cluster, leader int,
	l load) (s sample, err error) {
	what := "put --key-size 8 --sequential-keys --key-space-size 100000 --val-size 256"
	if l.kind == read {
		what = "range " + readKey
	}
	args := append(strings.Fields(what), x.ClientFlags()...)
	out, err := output(ctx, filepath.Join(b.etcd, "benchmark"), append(args, "--precise",
		"--endpoints", x.Endpoint(leader), "--total", strconv.Itoa(l.total),
		"--clients", strconv.Itoa(l.clients), "--conns", strconv.Itoa(min(l.clients, 100)))...)
	if err != nil {
		return s, err
	}
	found := report.FindSubmatch(out)
	if found == nil || bytes.Contains(out, []byte("Error distribution")) {
		return s, fmt.Errorf("requests failed:\n%s", out)
	}
	_, err = fmt.Sscan(string(found[1])+" "+string(found[2]), &s[rate], &s[p99])
	s[p99] *= 1000
	return s, err
}

func (b *bench) sendKV(ctx context.Context, x *servers.Cluster, leader int,
	l load) (s sample, err error) {
	out, err := output(ctx, b.synod, append([]string{"bench", "--json", "--keep",
		"--keys", "100000", "--endpoint", x.Endpoint(leader), "--total", strconv.Itoa(l.total),
		"--outstanding", strconv.Itoa(l.clients)}, x.ClientFlags()...)...)
	if err != nil {
		return s, err
	}
	var r struct {
		PerSecond float64               `json:"per_second"`
		Latency   struct{ P99 float64 } `json:"latency_ms"`
	}
	err = json.Unmarshal(out, &r)
	return sample{rate: r.PerSecond, p99: r.Latency.P99}, err
}
