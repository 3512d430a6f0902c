package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

// A profiler collects profiles from all nodes while they are under load, and merges them.
type profiler struct {
	output, dir string
	allocations bool
	parts       atomic.Int64
}

func (p *profiler) enabled() bool { return p.output != "" }

// wrapSender returns a sender that also records the CPU time of the nodes, if that is wanted.
func (p *profiler) wrapSender(x *servers.Cluster, send sender) sender {
	if !p.enabled() || p.allocations {
		return send
	}
	return func(ctx context.Context) (sample, error) {
		var sent atomic.Bool
		recorded := make(chan error)
		go func() {
			recorded <- parallel(ctx, servers.Nodes, func(ctx context.Context, i int) (err error) {
				// A node must be told the duration in advance, so record in steps.
				for err == nil && !sent.Load() {
					err = p.record(ctx, x, i, "profile?seconds=3")
				}
				return err
			})
		}()
		s, err := send(ctx)
		sent.Store(true)
		return s, errors.Join(err, <-recorded)
	}
}

// finish records all allocations since the nodes started, if that is wanted.
func (p *profiler) finish(ctx context.Context, x *servers.Cluster) error {
	if !p.enabled() || !p.allocations {
		return nil
	}
	return parallel(ctx, servers.Nodes, func(ctx context.Context, i int) error {
		return p.record(ctx, x, i, "heap?gc=1") // the profile ends at the last collection
	})
}

func (p *profiler) record(ctx context.Context, x *servers.Cluster, node int, name string) error {
	part, err := get(ctx, x, node, "/debug/pprof/"+name)
	if err != nil {
		return err
	}
	return os.WriteFile(p.part(p.parts.Add(1)), part, 0o600)
}

func (p *profiler) part(n int64) string { return filepath.Join(p.dir, fmt.Sprint(n, ".pprof")) }

func (p *profiler) merge(ctx context.Context) error {
	args := []string{"tool", "pprof", "-proto", "-output", p.output}
	for n := range p.parts.Load() {
		args = append(args, p.part(n+1))
	}
	_, err := output(ctx, "go", args...)
	return err
}
