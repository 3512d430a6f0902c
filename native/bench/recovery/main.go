// Command recovery measures how quickly a three-node cluster on slow links returns to normal after
// a follower has fallen behind, during a rolling restart, and after overload. It also measures
// how many writes succeed during an overload, and beside an import. It compares Synod with
// etcd 3.7.
//
//	make bench-recovery
//	go -C native/bench run ./recovery -only log,snapshot
//	go -C native/bench run ./recovery -only sustained # takes about two minutes
//	go -C native/bench run ./recovery -only import    # takes about a minute
//	go -C native/bench run ./recovery -only memory    # needs 12 GiB, and is not run by default
//
// Each measurement runs once, on a new cluster of each program. The rate of the links limits the
// total traffic into each node from both of its peers. Clients connect directly. It needs Linux.
//
// etcd 3.7.0 sends each batch of Raft messages in reverse order, so its followers reject most of
// the log that they are sent. Version 3.7.5 keeps the order. Use -etcd to measure another version.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

// A benchmark is run on a new cluster of each program, and yields some rows of the table.
type benchmark struct {
	name        string // the name that -only uses for it
	title       string
	serverFlags map[string][]string // by the name of the program
	measure     func(context.Context, *cluster) ([]metric, error)
}

// benchRunner holds the values of the flags.
type benchRunner struct {
	basePort                                                     int
	dataDir, logDir, selectedBenchmarks, synodBinary, etcdBinary string
}

func main() {
	var b benchRunner
	flag.StringVar(&b.selectedBenchmarks, "only", "log,snapshot,restart,overload,sustained,import",
		"measurements to run, separated by commas")
	flag.IntVar(&b.basePort, "port", 32000, "first of 24 loopback ports")
	flag.StringVar(&b.dataDir, "dir", "../../bin", "parent directory of the data directories")
	flag.StringVar(&b.logDir, "logs", "", "directory in which to keep the logs of the nodes")
	flag.StringVar(&b.synodBinary, "synod", "../../bin/synod", "the synod program")
	flag.StringVar(&b.etcdBinary, "etcd", "", "the etcd program; by default, etcd 3.7 is built")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := b.run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "recovery:", err)
		os.Exit(1)
	}
}

// selectBenchmarks returns the measurements that are named in a comma-separated list.
func selectBenchmarks(names string) ([]benchmark, error) {
	const near, far = 60 * time.Millisecond, 160 * time.Millisecond
	all := []benchmark{catchUpFromLogBenchmark(near), catchUpFromLogBenchmark(far),
		catchUpFromSnapshotBenchmark(near), catchUpFromSnapshotBenchmark(far),
		rollingRestartBenchmark(), overloadBenchmark(), sustainedOverloadBenchmark(1.3),
		sustainedOverloadBenchmark(4), sustainedOverloadBenchmark(10), importBenchmark(),
		peakMemoryBenchmark()}
	var chosen []benchmark
	for name := range strings.SplitSeq(names, ",") {
		named := slices.DeleteFunc(slices.Clone(all), func(m benchmark) bool {
			return m.name != name
		})
		if len(named) == 0 {
			return nil, fmt.Errorf("unknown measurement %q: use log, snapshot, restart, overload, "+
				"sustained, import or memory", name)
		}
		chosen = append(chosen, named...)
	}
	return chosen, nil
}

func (b *benchRunner) run(ctx context.Context) error {
	chosen, err := selectBenchmarks(b.selectedBenchmarks)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(b.dataDir, 0o755); err != nil {
		return err
	}
	if b.dataDir, err = os.MkdirTemp(b.dataDir, "bench-recovery"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dataDir)
	if b.etcdBinary == "" {
		// etcd 3.7 has a module file of its own, because the rest of this module uses etcd 3.6.
		b.etcdBinary = filepath.Join(b.dataDir, "etcd")
		build := exec.CommandContext(ctx, "go", "build", "-modfile=node/etcd.mod", "-o",
			b.etcdBinary, "go.etcd.io/etcd/server/v3")
		if out, err := build.CombinedOutput(); err != nil {
			return fmt.Errorf("building etcd: %w: %s", err, out)
		}
	}
	// The finished measurements are printed even if a later one fails.
	var results []benchmarkResult
	defer func() { printResults(os.Stdout, results) }()
	for n, m := range chosen {
		fmt.Fprintf(os.Stderr, "%d of %d: %s\n", n+1, len(chosen), m.title)
		r := benchmarkResult{title: m.title}
		if r.etcdMetrics, err = b.runBenchmark(ctx, n, m, "etcd", b.etcdBinary); err != nil {
			return fmt.Errorf("etcd: %w", err)
		}
		if r.synodMetrics, err = b.runBenchmark(ctx, n, m, "synod", b.synodBinary); err != nil {
			return fmt.Errorf("synod: %w", err)
		}
		results = append(results, r)
	}
	return nil
}

// runBenchmark runs measurement number n on a new cluster of one program.
func (b *benchRunner) runBenchmark(ctx context.Context, n int, m benchmark, name, program string,
) ([]metric, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// The programs use different ports, because the forwarders close in the background.
	port := b.basePort
	if name == "synod" {
		port += 4 * servers.Nodes
	}
	label := fmt.Sprintf("%d-%s-%s", n+1, m.name, name)
	x := &cluster{Cluster: servers.Cluster{
		Contender: servers.Contender{Name: name, Program: program},
		Dir:       filepath.Join(b.dataDir, label), Port: port, Flags: m.serverFlags[name]}}
	defer os.RemoveAll(x.Dir)
	if b.logDir != "" {
		defer x.saveLogs(filepath.Join(b.logDir, label))
	}
	defer x.stop()
	if err := x.start(ctx); err != nil {
		return nil, fmt.Errorf("starting the cluster: %w", err)
	}
	return m.measure(ctx, x)
}
