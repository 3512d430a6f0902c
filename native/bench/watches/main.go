// Command watches measures the cost of many watchers, of resuming them and of paged lists on a
// single node, and compares Synod with etcd.
//
//	go -C native/bench run ./watches                      # 10,000 watchers
//	go -C native/bench run ./watches -watchers 1000 -rate 200
//	go -C native/bench run ./watches -only store          # paged lists and resumed watches
//
// The servers run one at a time, each with its own data directory. The command prints the medians
// over all rounds. It needs Linux.
//
// With -only store, the node has 200,000 keys of 256 bytes, and each job has a small answer. Each
// resumed watch has its own prefix and one event, which follows about 100,000 changes of other
// keys. The elapsed time includes the client. This command measures such jobs with the usual number
// of keys, changes, leases and watchers, and with ten times as many:
//
//	go test -run '^$' -bench Growth ./core/kv ./native/node ./native/etcd
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"time"

	"github.com/synodlab/synod/.ci/testenv"
)

// A watchLoad describes the watchers and the rate of writes.
type watchLoad struct {
	name            string
	watchers        int
	streams         int
	sameKeyRange    bool // all watchers watch the same range, instead of one key each
	writesPerSecond int  // writes per second
	duration        time.Duration
}

// A watchCost holds the measurements of one server under one load.
type watchCost struct {
	p50Latency, p99Latency time.Duration // from the start of a write to its event
	cpuPerSecond           time.Duration // server CPU time per second of writing
	bytesPerWatcher        int           // bytes of memory per watcher
	eventsPerSecond        int
}

func main() {
	watchers := flag.Int("watchers", 10_000, "number of watchers")
	rate := flag.Int("rate", 500, "writes per second")
	span := flag.Duration("time", 5*time.Second, "how long to write in each measurement")
	rounds := flag.Int("rounds", 3, "number of rounds for each server and load")
	port := flag.Int("port", 25900, "first of 9 loopback ports")
	synod := flag.String("synod", "", "path of the synod binary (default: build it)")
	etcd := flag.String("etcd", "", "path of the etcd binary (default: build it)")
	only := flag.String("only", "", "run only one `group` of loads: live or store")
	flag.Parse()

	if *only != "" && *only != "live" && *only != "store" {
		fmt.Fprintf(os.Stderr, "watches: -only must be live or store, not %q\n", *only)
		os.Exit(2)
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()

	loads := []watchLoad{
		{"one key each, 10 streams", *watchers, 10, false, *rate, *span},
		{"one key and one stream each", *watchers, *watchers, false, *rate, *span},
		{"all on the same range, 10 streams", *watchers, 10, true, max(1, *rate/100), *span},
	}
	b := bench{rounds: *rounds, basePort: *port, workloadFilter: *only}
	if err := b.compareServers(ctx, loads, *synod, *etcd); err != nil {
		fmt.Fprintln(os.Stderr, "watches:", err)
		os.Exit(1)
	}
}

// bench holds the settings that all loads share.
type bench struct {
	rounds, basePort        int
	workloadFilter, tempDir string
	serverBinaries          map[string]string // the path of each server's binary
}

// compareServers runs all loads on both servers and prints the medians.
func (b *bench) compareServers(ctx context.Context, loads []watchLoad, synod, etcd string) error {
	dir, err := os.MkdirTemp("", "watches")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	if synod == "" {
		synod = dir + "/synod"
		_, err = goCommandOutput(ctx, "build", "-C", "../..", "-o", synod, "./native/synod")
		if err != nil {
			return err
		}
	}
	if etcd == "" {
		etcd, err = goCommandOutput(ctx, "tool", "-modfile=node/etcd.mod", "-n",
			"go.etcd.io/etcd/server/v3")
		if err != nil {
			return err
		}
	}

	b.tempDir = dir
	b.serverBinaries = map[string]string{"etcd": etcd, "synod": synod}
	if b.workloadFilter != "store" {
		err = b.compareLiveWatches(ctx, loads)
	}
	if b.workloadFilter != "live" && err == nil {
		err = b.compareLargeStores(ctx)
	}
	return err
}

// forEachRound calls use with a new server of each kind, once for every round.
func (b *bench) forEachRound(
	ctx context.Context, use func(name string, server serverProcess) error,
) error {
	for round := range 2 * b.rounds {
		name := "etcd"
		if (round+round/2)%2 == 1 { // alternate which server goes first
			name = "synod"
		}
		err := b.withServer(ctx, name, func(s serverProcess) error { return use(name, s) })
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// compareLiveWatches measures watchers that are up to date.
func (b *bench) compareLiveWatches(ctx context.Context, loads []watchLoad) error {
	for i := range loads {
		l := &loads[i]
		fmt.Printf("%d watchers, %s, %d writes per second:\n", l.watchers, l.name,
			l.writesPerSecond)

		costs := map[string][]watchCost{}
		err := b.forEachRound(ctx, func(name string, server serverProcess) error {
			c, err := measureWatchCost(ctx, server, l)
			if err == nil {
				costs[name] = append(costs[name], *c)
			}
			return err
		})
		if err != nil {
			return err
		}

		for _, name := range []string{"etcd", "synod"} {
			all := costs[name]
			span := func(of func(watchCost) time.Duration) time.Duration {
				return testenv.MedianOf(all, of).Round(100 * time.Microsecond)
			}
			fmt.Printf("  %-5s median latency %v, p99 %v; %v of CPU per second; %d bytes per watcher; %d events per second\n",
				name,
				span(func(c watchCost) time.Duration { return c.p50Latency }),
				span(func(c watchCost) time.Duration { return c.p99Latency }),
				span(func(c watchCost) time.Duration { return c.cpuPerSecond }),
				testenv.MedianOf(all, func(c watchCost) int { return c.bytesPerWatcher }),
				testenv.MedianOf(all, func(c watchCost) int { return c.eventsPerSecond }))
		}
	}

	return nil
}

// goCommandOutput runs the go command and returns what it prints.
func goCommandOutput(ctx context.Context, arguments ...string) (string, error) {
	c := exec.CommandContext(ctx, "go", arguments...)
	c.Stderr = os.Stderr
	out, err := c.Output()
	return strings.TrimSpace(string(out)), err
}
