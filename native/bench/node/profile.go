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
	outputFile, dir string
	recordsAllocs   bool
	fileCount       atomic.Int64
}

func (p *profiler) enabled() bool { return p.outputFile != "" }

// withCPUProfile returns a sender that also records the CPU time of the nodes, if that is wanted.
func (p *profiler) withCPUProfile(x *servers.Cluster, send loadSender) loadSender {
	if !p.enabled() || p.recordsAllocs {
		return send
	}
	return func(ctx context.Context) (metricSample, error) {
		var sent atomic.Bool
		recorded := make(chan error)
		go func() {
			recorded <- runParallel(ctx, servers.Nodes,
				func(ctx context.Context, i int) (err error) {
					// A node must be told the duration in advance, so record in steps.
					for err == nil && !sent.Load() {
						err = p.fetchProfile(ctx, x, i, "profile?seconds=3")
					}
					return err
				})
		}()
		s, err := send(ctx)
		sent.Store(true)
		return s, errors.Join(err, <-recorded)
	}
}

// recordAllocs records all allocations since the nodes started, if that is wanted.
func (p *profiler) recordAllocs(ctx context.Context, x *servers.Cluster) error {
	if !p.enabled() || !p.recordsAllocs {
		return nil
	}
	return runParallel(ctx, servers.Nodes, func(ctx context.Context, i int) error {
		return p.fetchProfile(ctx, x, i, "heap?gc=1") // the profile ends at the last collection
	})
}

func (p *profiler) fetchProfile(
	ctx context.Context, x *servers.Cluster, node int, name string,
) error {
	part, err := httpGet(ctx, x, node, "/debug/pprof/"+name)
	if err != nil {
		return err
	}
	return os.WriteFile(p.filePath(p.fileCount.Add(1)), []byte(part), 0o600)
}

func (p *profiler) filePath(n int64) string { return filepath.Join(p.dir, fmt.Sprint(n, ".pprof")) }

func (p *profiler) merge(ctx context.Context) error {
	if p.fileCount.Load() == 0 {
		return errors.New("none of the selected groups records a profile; try -groups plain")
	}
	args := []string{"tool", "pprof", "-proto", "-output", p.outputFile}
	for n := range p.fileCount.Load() {
		args = append(args, p.filePath(n+1))
	}
	_, err := commandOutput(ctx, "go", args...)
	return err
}
