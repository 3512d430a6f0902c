// Command recovery measures what clients notice during a fault, and how quickly a cluster returns
// to normal after it. On slow links, it also measures catching up, a rolling restart, overload, and
// writes beside an import. It compares Synod with etcd 3.7.
//
//	make bench WHAT=recovery
//	make soak PART=faults                             # the faults, once, and only for Synod
//	go -C native/bench run ./recovery -only faults    # takes about 19 minutes
//	go -C native/bench run ./recovery -rows 'kill,cut-all-*' -systems synod -synod /usr/bin/synod
//	go -C native/bench run ./recovery -only log,snapshot
//	go -C native/bench run ./recovery -only sustained # takes about two minutes
//	go -C native/bench run ./recovery -only import    # takes about a minute
//	go -C native/bench run ./recovery -only memory    # needs 12 GiB, and is not run by default
//	go -C native/bench run ./recovery -only links     # is not run by default either
//
// Each measurement runs on a new cluster of each program, and only links and some of the faults
// are repeated. It needs Linux. The faults also need root or user namespaces, and the programs
// that `.ci/setup faults` installs. They cannot reach the machine's network, and their processes,
// rules and mounts vanish even if the program is killed. Only the data directories then remain.
//
// etcd 3.7.0 sends each batch of Raft messages in reverse order, so its followers reject most of
// the log that they are sent. Version 3.7.5 keeps the order. Use -etcd to measure another version.
//
// # Faults
//
// The table of faults is in table.go, and -rows chooses from it. Each node has its own network
// namespace, and a router between them drops packets with nftables. Clients always reach every
// node. strace makes disks stall or fail, and a full disk is a small tmpfs. The rows device-*
// fail a loop device under a real file system. They need real root, and a -dir that supports
// chattr +i. The row slow-links needs /dev/net/tun.
//
// The programs take turns, with a new cluster for each round. It begins with a compacted history,
// and with an idle watch and a standby for a lock at each node. Unless their connection is lost,
// Synod's must still work after the fault. A round has these steps:
//
//  1. It causes the fault under load, and waits for evidence of it, such as a dropped packet, a
//     failed system call or a refused write.
//  2. It ends the fault, and then starts a put at each node every 50 ms, without retries. The
//     reported time ends when every affected node has acknowledged one.
//  3. Every node must acknowledge a put and pass /readyz within the row's limit, and no process
//     may have exited.
//  4. It checks the history of the load, as described below.
//  5. It freezes each voter in turn, or two of five, and writes. That needs all remaining votes.
//  6. It kills and restarts all nodes. Before and after that, each must have all the data.
//
// Steps 3, 5 and 6 apply only to Synod. An etcd process that has exited is restarted as soon as the
// fault ends, as by an ideal supervisor, but gets no other help. A note says so, or gives the last
// error if etcd is not back after a minute. The goal is to be no more than 0.1 s slower than etcd,
// which is the precision of the measurement.
//
// With -systems synod, a round also checks `synod status`, the probes and the alerts before, during
// and after the fault; see reports.go. Most faults then last for at least 7 s.
//
// These rows also report what clients noticed during the fault:
//
//	kill          SIGKILL for the leader. The goal is a tenth of etcd's pause, and that only
//	              requests at the dead node fail.
//	cut-follower  The node is cut off from its peers. After 5 s, no new request should fail and
//	cut-leader    no watch should be silent. No lock should be lost. If the node is the leader,
//	              the median pause should be at most 250 ms, and only its own requests fail.
//	freeze        SIGSTOP for the leader. The goal for the pause and the other nodes is the same,
//	              and otherwise Synod should be no worse than etcd.
//	empty         A follower restarts with an empty disk. It should vote again without a command,
//	              and no request at another node should fail.
//	restart-*     The nodes restart in turn, a second apart, or one returns before the others.
//	              Plain gRPC should fail about as rarely as with etcd. If a follower returns far
//	              behind or cut off, neither client should fail more requests than with etcd.
//	slow-links    The leader's packets take 400 ms each way. The median write at the other nodes
//	              should at most double.
//	slow-disk     The leader's syncs take 800 ms, it loses 20% of its packets each way, or it is
//	slow-loss     stopped for 225 of every 250 ms. That write should be no slower than etcd's,
//	slow-cpu      allowing 20% for noise.
//
// The clients send no keepalive pings. A put and a linearizable get start every 25 ms in these
// rows, or every 4 ms in kill, so no pause is shorter than that. In the other rows, they start
// every 500 ms. Their deadline is 5 s. The load runs from 1 s before the fault until 3 s after the
// nodes are back. In kill, it ends before the node restarts. At the start, every node serves two
// watches without WithRequireLeader, and renews one lock with a TTL of 10 s.
//
// These rows also have two plain gRPC clients, which never retry: one uses all nodes in turn, and
// the other, which runs only beside etcd, has only the faulty node. Each starts a put or a get every
// 50 ms, and a watch that requires a leader every 500 ms.
//
// The rows sessions-* count the lost sessions of 2 to 10 s.
//
// A failed request that the client retried belongs to the node where it waited longest. A watch is
// silent if, more than 5 s after the fault began, it lacks a write that was acknowledged over 1 s
// earlier. A lock is lost if its session has ended or its key is gone. Porcupine checks every
// history, and treats a failed write as possibly executed. The run fails if a history is not
// linearizable, or if a watch misses or repeats an event. A missed goal is only reported.
//
// The rows slow-* compare the requests of the last 5 s before the fault with those that start 15
// to 25 s after it began. A failed request counts as 5 s.
//
// These rows, kill, cut-leader and freeze run alone. The others above then run side by side, and
// then the rest.
// With -other, some nodes run another release of Synod, which leads in every second round.
//
// # Slow links
//
// A forwarder limits the total traffic into each node from both of its peers. Clients connect
// directly.
//
// The time to catch up starts when the follower first responds, so it includes connecting to the
// peers. After an overload, a put counts as fast when it takes at most twice as long as on an idle
// cluster.
//
// In sustained, clients at all nodes send puts with a deadline of 2 s, without waiting for answers.
// The last 8 s of each 15 s count. The run fails if a refused write was executed, or if an
// acknowledged one is missing.
//
// In import, 60 puts of 32 KiB are in flight at the leader, each on its own connection and with a
// deadline of 30 s. After 10 s, another client sends 100 small puts in 20 s, each with a
// deadline of 5 s.
//
// In links, the rate applies to each connection between peers instead, because the programs differ
// in which node dials. Eight clients put values of 512 KiB at all nodes, and the leader is killed
// after 8 s. A small put then starts at each survivor every 100 ms, until one succeeds. The table
// shows the median of five rounds, in which the programs take turns to go first.
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/synodlab/synod/native/bench/internal/netns"
	"github.com/synodlab/synod/native/bench/internal/servers"
)

// A benchmark is run on a new cluster of each program, and yields some rows of the table.
type benchmark struct {
	name        string // the name that -only uses for it
	title       string
	serverFlags map[string][]string // by the name of the program
	topology    topology
	rounds      int // if it is set, the round with the median of the first metric is reported
	measure     func(context.Context, *cluster) ([]metric, error)
}

// benchRunner holds the values of the flags.
type benchRunner struct {
	basePort                             int
	dataDir, logDir, selectedBenchmarks  string
	synodBinary, etcdBinary, otherBinary string
	systems                              []string
	otherNodes                           []int // the indexes of the nodes that run otherBinary
	rounds                               int
	clustersStarted                      int // by runBenchmark

	// These apply only to the faults.
	faults         []fault
	outage         time.Duration
	parallel       int
	previousBinary string
}

const defaultBenchmarks = "log,snapshot,restart,overload,sustained,import,faults"

func main() {
	b := benchRunner{systems: []string{"etcd", "synod"}, otherNodes: []int{0}}
	flag.StringVar(&b.selectedBenchmarks, "only", "", "measurements to run, separated by commas (default: "+
		defaultBenchmarks+", or only faults with -rows)")
	listFlag(&b.systems, b.systems, "systems", "programs to measure (default: both)",
		func(name string) string { return name })
	listFlag(&b.faults, faults, "rows", "faults to cause, with * as a wildcard (default: all)",
		func(f fault) string { return f.name })
	flag.DurationVar(&b.outage, "outage", 0, "length of each fault (default: as in the table)")
	flag.IntVar(&b.parallel, "parallel", 8, "number of faults that run side by side")
	flag.StringVar(&b.previousBinary, "previous", "../../bin/synod-previous",
		"the previous release, for the rows mixed-*; 'make bin/synod-previous' builds it")
	flag.IntVar(&b.rounds, "rounds", 0,
		"rounds of links and of each fault (default: 5 of links, 9 kills, 5 freezes, and 1 of the others, or 2 with -other)")
	flag.StringVar(&b.otherBinary, "other", "", "another synod program, such as an older release")
	listFlag(&b.otherNodes, []int{0, 1, 2}, "other-nodes", "nodes that run -other (default: 1)",
		func(i int) string { return strconv.Itoa(i + 1) })
	flag.IntVar(&b.basePort, "port", 32000, "first of 24 loopback ports")
	flag.StringVar(&b.dataDir, "dir", "../../bin", "parent directory of the data directories")
	flag.StringVar(&b.logDir, "logs", "", "directory in which to keep the logs of the nodes")
	flag.StringVar(&b.synodBinary, "synod", "../../bin/synod", "the synod program")
	flag.StringVar(&b.etcdBinary, "etcd", "", "the etcd program; by default, etcd 3.7 is built")
	flag.Parse()

	if flag.NArg() > 0 || b.parallel < 1 {
		flag.Usage()
		os.Exit(2)
	}

	if b.faults == nil {
		b.faults = faults
		b.selectedBenchmarks = cmp.Or(b.selectedBenchmarks, defaultBenchmarks)
	} else {
		b.selectedBenchmarks = cmp.Or(b.selectedBenchmarks, "faults")
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := b.run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "recovery:", err)
		os.Exit(1)
	}
}

// listFlag defines a flag that selects some of the choices by a comma-separated list of patterns.
func listFlag[T any](chosen *[]T, choices []T, name, usage string, nameOf func(T) string) {
	var names []string
	for _, c := range choices {
		names = append(names, nameOf(c))
	}
	known := strings.Join(names, ",")
	flag.Func(name, usage+"; any of `"+known+"`", func(list string) error {
		var wanted []string
		for pattern := range strings.SplitSeq(list, ",") {
			matches := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
				match, _ := filepath.Match(pattern, name) // A malformed pattern matches nothing.
				return !match
			})
			if len(matches) == 0 {
				return fmt.Errorf("%q matches none of %s", pattern, known)
			}
			wanted = append(wanted, matches...)
		}
		*chosen = slices.DeleteFunc(slices.Clone(choices), func(c T) bool {
			return !slices.Contains(wanted, nameOf(c))
		})
		return nil
	})
}

// selectBenchmarks returns the measurements that are named in a comma-separated list, and whether
// the list also names the faults.
func selectBenchmarks(names string) (chosen []benchmark, withFaults bool, err error) {
	const near, far = 60 * time.Millisecond, 160 * time.Millisecond
	all := []benchmark{
		catchUpFromLogBenchmark(near),
		catchUpFromLogBenchmark(far),
		catchUpFromSnapshotBenchmark(near),
		catchUpFromSnapshotBenchmark(far),
		rollingRestartBenchmark(),
		overloadBenchmark(),
		sustainedOverloadBenchmark(1.3),
		sustainedOverloadBenchmark(4),
		sustainedOverloadBenchmark(10),
		importBenchmark(),
		peakMemoryBenchmark(),
		failoverBenchmark(),
	}

	for name := range strings.SplitSeq(names, ",") {
		if name == "faults" {
			withFaults = true
			continue
		}

		named := slices.DeleteFunc(slices.Clone(all), func(m benchmark) bool {
			return m.name != name
		})
		if len(named) == 0 {
			return nil, false, fmt.Errorf(
				"unknown measurement %q: use log, snapshot, restart, overload, sustained, import, faults, memory or links",
				name)
		}
		chosen = append(chosen, named...)
	}

	return chosen, withFaults, nil
}

func (b *benchRunner) run(ctx context.Context) error {
	chosen, withFaults, err := selectBenchmarks(b.selectedBenchmarks)
	if err != nil {
		return err
	}

	if netns.Isolated() {
		if err := netns.Init(); err != nil {
			return err
		}
	}

	if err := os.MkdirAll(b.dataDir, 0o755); err != nil {
		return err
	}
	if b.dataDir, err = os.MkdirTemp(b.dataDir, "bench-recovery"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dataDir)

	if b.etcdBinary == "" && slices.Contains(b.systems, "etcd") {
		// etcd 3.7 has a module file of its own, because the rest of this module uses etcd 3.6.
		b.etcdBinary = filepath.Join(b.dataDir, "etcd")
		build := exec.CommandContext(ctx, "go", "build", "-modfile=node/etcd.mod", "-o",
			b.etcdBinary, "go.etcd.io/etcd/server/v3")
		if out, err := build.CombinedOutput(); err != nil {
			return fmt.Errorf("building etcd: %w: %s", err, out)
		}
	}

	// This comes after the build, which may need the network.
	if withFaults && !netns.Isolated() {
		return netns.RunIsolated(ctx,
			append(os.Args[1:], "-etcd", b.etcdBinary, "-dir", b.dataDir)...)
	}

	// The finished measurements are printed even if a later one fails.
	var results []benchmarkResult
	defer func() { printResults(os.Stdout, results) }()
	for n, m := range chosen {
		fmt.Fprintf(os.Stderr, "%d of %d: %s\n", n+1, len(chosen), m.title)
		r, err := b.runBenchmark(ctx, m, fmt.Sprintf("%d-%s", n+1, m.name))
		if err != nil {
			return err
		}
		results = append(results, r)
	}

	if withFaults {
		var rows []benchmarkResult
		rows, err = b.runFaults(ctx)
		results = append(results, rows...)
	}
	return err
}

// runBenchmark runs all rounds of one measurement. The order of the programs alternates.
func (b *benchRunner) runBenchmark(ctx context.Context, m benchmark, label string,
) (benchmarkResult, error) {
	result := benchmarkResult{title: m.title, metrics: map[string][]metric{}}
	rounds := 1
	samples := map[string][][]metric{}
	if m.rounds > 0 {
		rounds = cmp.Or(max(b.rounds, 0), m.rounds)
	}

	for n := range rounds * len(b.systems) {
		round := n / len(b.systems)
		system := b.systems[(n+round)%len(b.systems)]
		x := b.newCluster(system, fmt.Sprintf("%s-%d", label, round+1), b.clustersStarted%2)
		b.clustersStarted++
		x.Flags = m.serverFlags[system]
		x.topology = m.topology

		var metrics []metric
		err := b.runCluster(ctx, x, func(ctx context.Context) (err error) {
			if err := x.start(ctx); err != nil {
				return fmt.Errorf("starting the cluster: %w", err)
			}
			metrics, err = m.measure(ctx, x)
			return err
		})
		if err != nil {
			return result, fmt.Errorf("%s: %w", system, err)
		}

		if rounds > 1 {
			fmt.Fprintf(os.Stderr, "round %d, %s: %v\n", round+1, system, metrics[0])
		}
		samples[system] = append(samples[system], metrics)
	}

	for system, all := range samples {
		slices.SortFunc(all, func(a, b []metric) int { return cmp.Compare(a[0].value, b[0].value) })
		result.metrics[system] = all[rounds/2]
	}
	return result, nil
}

// newCluster returns a cluster of one program that uses the given block of ports. Consecutive
// clusters should use different blocks, because the forwarders close in the background.
func (b *benchRunner) newCluster(system, label string, portBlock int) *cluster {
	x := &cluster{Cluster: servers.Cluster{
		Contender: servers.Contender{Name: system, Program: b.etcdBinary},
		Dir:       filepath.Join(b.dataDir, label+"-"+system),
		Port:      b.basePort + portBlock*4*servers.Nodes,
	}}
	if system == "synod" {
		x.Program = b.synodBinary
		if b.otherBinary != "" {
			x.OtherPrograms = map[int]string{}
			for _, i := range b.otherNodes {
				x.OtherPrograms[i] = b.otherBinary
			}
		}
	}
	return x
}

// runCluster calls measure, which starts the cluster, and then removes the cluster.
func (b *benchRunner) runCluster(ctx context.Context, x *cluster,
	measure func(context.Context) error,
) error {
	defer os.RemoveAll(x.Dir)
	if b.logDir != "" {
		defer x.saveLogs(filepath.Join(b.logDir, filepath.Base(x.Dir)))
	}
	defer x.stop()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return measure(ctx)
}
