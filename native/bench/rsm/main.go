// Command rsm compares libraries for replicated state machines: Synod's native/rsm, hashicorp/raft
// and dragonboat.
//
//	go -C native/bench run ./rsm    # or: make bench WHAT=rsm
//
// Each library runs three nodes, first in this process, then in three processes, and then in three
// whose syncs strace makes a millisecond longer, as on a typical cloud disk. The nodes
// communicate over loopback TCP and sync their logs before they acknowledge a command. A fixed
// number of goroutines submit commands at the leader, and each waits for one command to be applied
// before it submits the next.
//
// In every round, each library in turn starts a new cluster, runs all the loads and stops the
// cluster, so only one cluster exists at a time. Each round begins with a different library. The
// tables show the median and the range of the rounds. Ratios are computed within each round.
//
// The nodes and the clients share the processors and one disk. The benchmark does not measure
// elections, recovery or reads, and the two Raft libraries take no snapshots during it.
//
// hashicorp/raft stores its log in raft-wal. dragonboat runs one group with its Tan log, at an
// untagged commit of December 2022. With 64 outstanding commands, the nodes mostly wait for their
// shared disk. With 1,024, two cores are nearly saturated.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

// comparedLibraries lists the libraries to compare, in the order of the table's rows.
var comparedLibraries = []consensusLibrary{
	{synodLibraryName, openSynod},
	{"hashicorp", openHashicorp},
	{"dragonboat", openDragonboat},
}

// synodLibraryName is the name of the library that the table compares with each of the others.
const synodLibraryName = "synod"

// A layout describes where the nodes of a cluster run.
type layout struct {
	processes int           // 1 or clusterSize
	syncDelay time.Duration // added to each durable write; it needs a process for each node
}

var (
	oneProcess        = layout{processes: 1}
	separateProcesses = layout{processes: clusterSize}
	slowDisks         = layout{processes: clusterSize, syncDelay: time.Millisecond}

	layouts = [...]layout{oneProcess, separateProcesses, slowDisks}
)

// options holds the validated flags.
type options struct {
	libraries   []consensusLibrary
	loadConfigs []loadConfig
	rounds      int
	duration    time.Duration
	dataDir     string
	profileFile string
}

func main() {
	serveIfChildProcess()
	o, err := parseFlags()
	if err != nil {
		fmt.Fprintln(os.Stderr, "rsm:", err)
		os.Exit(2)
	}
	// A goroutine that is blocked in fsync holds its scheduler slot until the runtime takes it
	// back. Three nodes that share the slots of one process stall each other that way, which cost
	// hashicorp/raft up to half its rate on two cores. Provide as many slots as three processes
	// would have.
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(clusterSize * runtime.GOMAXPROCS(0))
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := compareLibraries(ctx, os.Stdout, &o); err != nil {
		fmt.Fprintln(os.Stderr, "rsm:", err)
		os.Exit(1)
	}
}

func parseFlags() (o options, err error) {
	var names []string
	for _, l := range comparedLibraries {
		names = append(names, l.name)
	}
	all := strings.Join(names, ",")

	flag.IntVar(&o.rounds, "rounds", 9, "number of rounds")
	flag.DurationVar(&o.duration, "time", 3*time.Second, "duration of each measurement")
	flag.StringVar(&o.dataDir, "dir", os.TempDir(), "parent `directory` of the data directories")
	flag.StringVar(&o.profileFile, "profile", "",
		"write this process's CPU profile to `file`, and its allocations to file.allocs")
	only := flag.String("only", all, "comma-separated `libraries` to measure")
	outstanding := flag.String("outstanding", "1,64,1024",
		"comma-separated `numbers` of outstanding commands")
	separate := flag.String("separate", "64", "the same `numbers` for three processes")
	delayed := flag.String("delayed", "1", "the same `numbers` for three processes whose syncs take 1 ms longer")
	flag.Parse()

	if flag.NArg() > 0 {
		return o, fmt.Errorf("unexpected argument %q; see -help for the flags", flag.Arg(0))
	}
	if o.rounds < 1 || o.duration <= 0 {
		return o, errors.New("-rounds and -time must be positive")
	}

	for name := range strings.SplitSeq(*only, ",") {
		i := slices.Index(names, name)
		if i < 0 {
			return o, fmt.Errorf("-only: unknown library %q; choose from %s", name, all)
		}
		o.libraries = append(o.libraries, comparedLibraries[i])
	}

	for i, list := range []string{*outstanding, *separate, *delayed} {
		for _, field := range strings.Fields(strings.ReplaceAll(list, ",", " ")) {
			n, err := strconv.Atoi(field)
			if err != nil || n < 1 {
				return o, fmt.Errorf("%q is not a positive number of commands", field)
			}
			o.loadConfigs = append(o.loadConfigs, loadConfig{layouts[i], n})
		}
	}
	if len(o.loadConfigs) == 0 {
		return o, errors.New("-outstanding, -separate and -delayed are all empty")
	}

	return o, nil
}

// compareLibraries runs all the rounds and prints the table.
func compareLibraries(ctx context.Context, w io.Writer, o *options) error {
	dir, err := os.MkdirTemp(o.dataDir, "rsm")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	fmt.Fprintf(w, "%d durable nodes in %s, %d CPUs, commands of %d bytes, %d rounds of %v\n",
		clusterSize, o.dataDir, runtime.NumCPU(), commandBytes, o.rounds, o.duration)
	o.dataDir = dir
	p := &profiler{outputFile: o.profileFile, dir: dir}
	all := sampleTable{}
	for round := range o.rounds {
		fmt.Fprintln(os.Stderr, "round", round+1)
		for k := range o.libraries {
			l := o.libraries[(k+round)%len(o.libraries)]
			for _, where := range layouts {
				if err := runLoads(ctx, l, where, o, p, all); err != nil {
					return fmt.Errorf("%s, round %d: %w", l.name, round+1, err)
				}
			}
		}
	}
	printResults(w, o, all)
	return p.merge(ctx)
}

// runLoads starts a cluster, adds one sample of each load to the results, and stops the cluster.
func runLoads(ctx context.Context, l consensusLibrary, where layout, o *options, p *profiler,
	all sampleTable,
) (err error) {
	setups := slices.DeleteFunc(slices.Clone(o.loadConfigs), func(s loadConfig) bool {
		return s.layout != where
	})
	if len(setups) == 0 {
		return nil
	}
	servers.TouchMemory() // It also collects the garbage of the previous library.
	c, err := startCluster(ctx, l, filepath.Join(o.dataDir, l.name), where)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.stop()) }()
	for _, setup := range setups {
		s, err := measureLoad(ctx, c, Load{setup.outstanding, o.duration}, p)
		if err != nil {
			return fmt.Errorf("%d outstanding: %w", setup.outstanding, err)
		}
		r := libraryAndLoad{l.name, setup}
		all[r] = append(all[r], s)
	}
	return nil
}
