// Command recovery measures how quickly a three-node cluster on slow links returns to normal after
// a follower has fallen behind, during a rolling restart, and after overload. It also measures
// how many writes succeed during an overload. It compares Synod with etcd 3.7.
//
//	make bench-recovery
//	go -C native/bench run ./recovery -only log,snapshot
//	go -C native/bench run ./recovery -only sustained # takes about two minutes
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

// A measurement is run on a new cluster of each program, and yields some rows of the table.
type measurement struct {
	name    string // the name that -only uses for it
	title   string
	flags   map[string][]string // by the name of the program
	measure func(context.Context, *cluster) ([]figure, error)
}

// bench holds the values of the flags.
type bench struct {
	port                         int
	dir, logs, only, synod, etcd string
}

func main() {
	var b bench
	flag.StringVar(&b.only, "only", "log,snapshot,restart,overload,sustained",
		"measurements to run, separated by commas")
	flag.IntVar(&b.port, "port", 32000, "first of 24 loopback ports")
	flag.StringVar(&b.dir, "dir", "../../bin", "parent directory of the data directories")
	flag.StringVar(&b.logs, "logs", "", "directory in which to keep the logs of the nodes")
	flag.StringVar(&b.synod, "synod", "../../bin/synod", "the synod program")
	flag.StringVar(&b.etcd, "etcd", "", "the etcd program; by default, etcd 3.7 is built")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := b.run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "recovery:", err)
		os.Exit(1)
	}
}

// selectMeasurements returns the measurements that are named in a comma-separated list.
func selectMeasurements(names string) ([]measurement, error) {
	const near, far = 60 * time.Millisecond, 160 * time.Millisecond
	all := []measurement{fromLog(near), fromLog(far), fromSnapshot(near), fromSnapshot(far),
		rollingRestart(), overload(), sustained(1.3), sustained(4), sustained(10), peakMemory()}
	var chosen []measurement
	for name := range strings.SplitSeq(names, ",") {
		named := slices.DeleteFunc(slices.Clone(all), func(m measurement) bool {
			return m.name != name
		})
		if len(named) == 0 {
			return nil, fmt.Errorf("unknown measurement %q: use log, snapshot, restart, overload, "+
				"sustained or memory", name)
		}
		chosen = append(chosen, named...)
	}
	return chosen, nil
}

func (b *bench) run(ctx context.Context) error {
	chosen, err := selectMeasurements(b.only)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(b.dir, 0o755); err != nil {
		return err
	}
	if b.dir, err = os.MkdirTemp(b.dir, "bench-recovery"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	if b.etcd == "" {
		// etcd 3.7 has a module file of its own, because the rest of this module uses etcd 3.6.
		b.etcd = filepath.Join(b.dir, "etcd")
		build := exec.CommandContext(ctx, "go", "build", "-modfile=node/etcd.mod", "-o", b.etcd,
			"go.etcd.io/etcd/server/v3")
		if out, err := build.CombinedOutput(); err != nil {
			return fmt.Errorf("building etcd: %w: %s", err, out)
		}
	}
	// The finished measurements are printed even if a later one fails.
	var results []result
	defer func() { report(os.Stdout, results) }()
	for n, m := range chosen {
		fmt.Fprintf(os.Stderr, "%d of %d: %s\n", n+1, len(chosen), m.title)
		r := result{title: m.title}
		if r.etcd, err = b.runMeasurement(ctx, n, m, "etcd", b.etcd); err != nil {
			return fmt.Errorf("etcd: %w", err)
		}
		if r.synod, err = b.runMeasurement(ctx, n, m, "synod", b.synod); err != nil {
			return fmt.Errorf("synod: %w", err)
		}
		results = append(results, r)
	}
	return nil
}

// runMeasurement runs measurement number n on a new cluster of one program.
func (b *bench) runMeasurement(ctx context.Context, n int, m measurement, name, program string,
) ([]figure, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// The programs use different ports, because the forwarders close in the background.
	port := b.port
	if name == "synod" {
		port += 4 * servers.Nodes
	}
	label := fmt.Sprintf("%d-%s-%s", n+1, m.name, name)
	x := &cluster{Cluster: servers.Cluster{
		Contender: servers.Contender{Name: name, Program: program},
		Dir:       filepath.Join(b.dir, label), Port: port, Flags: m.flags[name]}}
	defer os.RemoveAll(x.Dir)
	if b.logs != "" {
		defer x.saveLogs(filepath.Join(b.logs, label))
	}
	defer x.stop()
	if err := x.start(ctx); err != nil {
		return nil, fmt.Errorf("starting the cluster: %w", err)
	}
	return m.measure(ctx, x)
}
