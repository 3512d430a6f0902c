// Command node compares a three-node Synod cluster with one of etcd 3.7, on this machine and its
// disk. It measures these groups of rows:
//
//	plain       puts and reads at the leader, from etcd's own benchmark tool, and puts through /kv
//	tls         the same with mutual TLS
//	kubernetes  conditional updates, watches and paged lists at all three nodes
//	values      puts of 100 kB and of 1 MB at the leader
//	disk        puts at the leader, while strace adds 5 ms to every sync
//	regions     puts and reads at a follower, with 80 ms between the nodes
//	large       the cost of a store with many keys
//	memory      the memory for 1 GiB of values, during and after updates and compactions
//	quiet       the CPU time and the disk traffic of a cluster that mostly waits
//
// Run all of them, or choose some and add another build of Synod:
//
//	make bench WHAT=node
//	go -C native/bench run ./node -groups plain,kubernetes -rounds 3 -baseline /usr/bin/synod
//
// Each load runs on the clusters in turn, and the order rotates between rounds. The command prints
// Markdown tables of medians, and each ratio is the median of the per-round ratios. It needs Linux.
//
// Run `make build` first. Paths in flags are relative to native/bench, and -help lists the flags.
// For example, -rows '^put/100$' chooses one row, and -profile FILE profiles Synod's nodes.
//
// # Method
//
// etcd's benchmark tool sends the gRPC load over up to 100 connections, and `synod bench` sends the
// load for /kv. The times include connecting, and so the TLS handshakes, which weigh more with a
// small -scale. CPU time and allocations (go_memstats_mallocs_total) are totals of the three
// servers. From 100 clients on, the load generator uses more CPU time than Synod's nodes. The 99th
// percentiles vary the most between runs, and so does the rate of a single writer. Before each load,
// the command touches 3 GiB of memory, because a virtual machine may have returned it to its host.
//
// In the group kubernetes, each API server has one connection to its own node. A hundred clients
// send 15,000 transactions that replace an object if its revision is unchanged. With watches, each
// API server watches all objects with their previous values, so an update sends 12 KiB of events.
// With lists, each also lists all objects once, in pages of 500, one page for every 500 updates.
// Only updates count as requests. The clock runs until the last event and page have arrived, and
// the run fails if one is missing. There are no conflicts, leases or compactions, and no TLS.
//
// The group values starts new clusters for each row, and sends 400 MB of random values under new
// keys. Its last row instead overwrites 40 keys, and compacts the history twice a second. The CPU
// time includes snapshots. Most of the work is per byte: copying, system calls, page faults and
// checksums. No single step dominates.
//
// In the group regions, a relay delays the traffic between the nodes, without loss or a limit on
// the rate. Each client reaches one follower without delay, and sends 20 requests. The two systems
// run at the same time, because they mostly wait.
//
// The group memory takes about ten minutes. Eight clients write transactions of 16 puts. Ten times,
// they replace a random tenth of the values and compact the history. RssAnon (unreclaimable) and
// RssFile (mapped) are sampled every 20 ms. Synod's values take 1.11 times their size, mostly
// because of Go's size classes, and the history takes another 0.11 times before each compaction.
// Snapshots in progress and uncollected garbage keep compacted values for longer.
//
// The group quiet takes almost two hours. Its rows are idle, files (idle with 1 GiB of files),
// trickle (one put a second), sessions (with a TTL of 10 s), sessions-5s, sessions-4s, connections
// and renewal. In each round, new clusters of all contenders run at the same time, and /proc gives
// their CPU time and their bytes for two minutes, times -scale.
//
// The sessions are spread over all three nodes. For the connections, the contenders take turns.
// Those go to the leader, where etcd's renewals are cheapest, and only that node is measured. A
// round fails if a lease expires. No run lasts as long as the scrubber's rest, so the row files
// adds four passes a day over 1 GiB to the bytes that it has observed.
//
// # Figures for maintainers
//
// The manual's page of benchmarks has the results that users need. In the runs behind its table of
// throughput, a small request made 5 to 30 allocations, at most 6% of etcd's number.
//
// No group measures `synod ctl defrag`. These figures for the resident memory are from one separate
// run each, on one node with two overloaded cores:
//
//	Values that remain                                Before     Peak       After
//	1 GiB of six sizes, after half were deleted       2,417 MiB  2,417 MiB  1,266 MiB
//	1 GiB of 3,000 bytes, after a fifth were deleted  1,443 MiB  1,453 MiB  1,174 MiB
//	50 MiB of 100 bytes, after half were deleted      293 MiB    309 MiB    216 MiB
//
// # Goals
//
// The command prints MISSED for a figure that misses its goal. Most goals are the ratios of a
// reference run with an allowance for noise, and loads.go, large.go, memory.go and quiet.go define
// them. On other hardware, compare with -baseline instead.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
)

// bench holds the flag values.
type bench struct {
	selectedGroups, tlsMode                 string
	workloadFilter                          regexp.Regexp
	rounds, basePort                        int
	largeStoreKeys, memoryDataMiB           int
	requestMultiplier                       float64
	dataDir                                 string
	synodBinary, baselineBinary, etcdBinDir string
	profiler                                profiler
}

const workloadGroupNames = "plain,tls,kubernetes,values,disk,regions,large,memory,quiet"

func main() {
	var b bench
	flag.StringVar(&b.selectedGroups, "groups", workloadGroupNames, "groups of rows to measure")
	flag.TextVar(&b.workloadFilter, "rows", regexp.MustCompile(""),
		"measure only the rows whose LOAD/CLIENTS matches `regexp`, such as ^put/100$")
	flag.IntVar(&b.rounds, "rounds", 5, "number of rounds for each load; 0 skips the loads")
	flag.Float64Var(&b.requestMultiplier, "scale", 1,
		"factor for the number of requests in each load, and so for its duration")
	flag.IntVar(&b.largeStoreKeys, "keys", 1_000_000,
		"number of keys in the large store; 0 skips that test")
	flag.IntVar(&b.memoryDataMiB, "mib", 1024,
		"size of the data in the group memory, and of the files in the group quiet, in MiB")
	flag.IntVar(&b.basePort, "port", 25900, "first of 36 loopback ports")
	flag.StringVar(&b.dataDir, "dir", "../../bin", "parent directory of the data directories")
	flag.StringVar(&b.synodBinary, "synod", "../../bin/synod", "path of the synod binary")
	flag.StringVar(&b.baselineBinary, "baseline", "",
		"path of a second synod binary to compare with")
	flag.StringVar(&b.etcdBinDir, "etcd", "",
		"`directory` with etcd's programs server and benchmark (default: build them)")
	flag.StringVar(&b.tlsMode, "tls", "both",
		"off skips the group tls, and on skips the group plain")
	flag.StringVar(&b.profiler.outputFile, "profile", "",
		"run the loads on Synod alone, and write a profile of its nodes to `file`")
	flag.BoolVar(&b.profiler.recordsAllocs, "allocations", false,
		"make -profile record allocations instead of CPU time")
	flag.Parse()

	debug.SetGCPercent(800) // leave as much CPU time as possible to the servers
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := b.run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "node:", err)
		os.Exit(1)
	}
}

func (b *bench) validateFlags() error {
	for name := range strings.SplitSeq(b.selectedGroups, ",") {
		if !slices.Contains(strings.Split(workloadGroupNames, ","), name) {
			return fmt.Errorf("unknown group %q: choose from %s", name, workloadGroupNames)
		}
	}
	if !(b.requestMultiplier > 0) {
		return fmt.Errorf("-scale is %v, but must be positive", b.requestMultiplier)
	}
	if b.memoryDataMiB < 1 {
		return fmt.Errorf("-mib is %d, but must be positive", b.memoryDataMiB)
	}
	return nil
}

func (b *bench) isGroupSelected(group string) bool {
	skipped := map[string]string{"off": "tls", "on": "plain"}[b.tlsMode]
	return group != skipped && slices.Contains(strings.Split(b.selectedGroups, ","), group)
}

func (b *bench) run(ctx context.Context) (err error) {
	if err := errors.Join(b.validateFlags(), os.MkdirAll(b.dataDir, 0o755)); err != nil {
		return err
	}

	if b.etcdBinDir == "" {
		// etcd 3.7 and its benchmark tool have their own module file, because the rest of this
		// module uses etcd 3.6. They are kept, so that the next run need not link them again.
		b.etcdBinDir = filepath.Join(b.dataDir, "etcd-3.7")
		_, err := commandOutput(ctx, "go", "build", "-modfile=node/etcd.mod", "-o",
			b.etcdBinDir+"/", "tool")
		if err != nil {
			return err
		}
	}

	if b.dataDir, err = os.MkdirTemp(b.dataDir, "bench-node"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dataDir)
	b.profiler.dir = b.dataDir

	for _, g := range workloadGroups {
		// A failed group does not stop the others, which take long to repeat.
		if b.isGroupSelected(g.name) && b.rounds > 0 && ctx.Err() == nil {
			err = errors.Join(err, b.runWorkloadGroup(ctx, g))
		}
	}

	if !b.profiler.enabled() && b.isGroupSelected("large") && b.largeStoreKeys > 0 {
		err = errors.Join(err, b.compareLargeStores(ctx))
	}
	if b.isGroupSelected("memory") && ctx.Err() == nil {
		err = errors.Join(err, b.compareMemory(ctx))
	}
	if b.isGroupSelected("quiet") && b.rounds > 0 && ctx.Err() == nil {
		err = errors.Join(err, b.compareQuiet(ctx))
	}

	if b.profiler.enabled() && err == nil {
		return b.profiler.merge(ctx)
	}
	return err
}

func commandOutput(ctx context.Context, program string, args ...string) ([]byte, error) {
	out, err := exec.CommandContext(ctx, program, args...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%s: %w: %s", program, err, exit.Stderr)
	}
	return out, err
}
