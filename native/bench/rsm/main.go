// Command rsm compares libraries for replicated state machines: Synod's native/rsm, hashicorp/raft
// and dragonboat.
//
//	go -C native/bench run ./rsm    # or: make bench-rsm
//
// Each library runs three nodes in this process. The nodes communicate over loopback TCP and sync
// their logs before they acknowledge a command. A fixed number of goroutines submit commands at the
// leader, and each waits for one command to be applied before it submits the next.
//
// In every round, each library in turn starts a new cluster, runs all the loads and stops the
// cluster, so only one cluster exists at a time. Each round begins with a different library. The
// table shows medians over the rounds, and a ratio is the median of the ratios of single rounds.
//
// The nodes and the clients share the processors and one disk. The benchmark does not measure
// elections, recovery or reads, and the two Raft libraries take no snapshots during it.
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
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"
)

// libraries lists the libraries to compare, in the order of the table's rows.
var libraries = []library{
	{subject, openSynod},
	{"hashicorp", openHashicorp},
	{"dragonboat", openDragonboat},
}

// subject is the name of the library that the table compares with each of the others.
const subject = "synod"

// options holds the validated flags.
type options struct {
	libraries   []library
	outstanding []int
	rounds      int
	duration    time.Duration
	dir         string
	profile     string
}

func main() {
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
	if err := compare(ctx, os.Stdout, &o); err != nil {
		fmt.Fprintln(os.Stderr, "rsm:", err)
		os.Exit(1)
	}
}

func parseFlags() (o options, err error) {
	var names []string
	for _, l := range libraries {
		names = append(names, l.name)
	}
	all := strings.Join(names, ",")
	flag.IntVar(&o.rounds, "rounds", 5, "number of rounds")
	flag.DurationVar(&o.duration, "time", 2*time.Second, "duration of each measurement")
	flag.StringVar(&o.dir, "dir", os.TempDir(), "parent `directory` of the data directories")
	flag.StringVar(&o.profile, "profile", "", "write a CPU profile of the measurements to `file`")
	only := flag.String("only", all, "comma-separated `libraries` to measure")
	outstanding := flag.String("outstanding", "1,64,1024",
		"comma-separated `numbers` of outstanding commands")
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
		o.libraries = append(o.libraries, libraries[i])
	}
	for field := range strings.SplitSeq(*outstanding, ",") {
		n, err := strconv.Atoi(field)
		if err != nil || n < 1 {
			return o, fmt.Errorf("-outstanding: %q is not a positive integer", field)
		}
		o.outstanding = append(o.outstanding, n)
	}
	return o, nil
}

// compare runs all the rounds and prints the table.
func compare(ctx context.Context, w io.Writer, o *options) error {
	dir, err := os.MkdirTemp(o.dir, "rsm")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	fmt.Fprintf(w, "%d durable nodes in %s, GOMAXPROCS=%d, commands of %d bytes, "+
		"medians of %d rounds of %v\n",
		clusterSize, o.dir, runtime.GOMAXPROCS(0), commandBytes, o.rounds, o.duration)
	p := &profiler{output: o.profile, dir: dir}
	all := results{}
	for round := range o.rounds {
		for k := range o.libraries {
			l := o.libraries[(k+round)%len(o.libraries)]
			if err := runLoads(ctx, l, filepath.Join(dir, l.name), o, p, all); err != nil {
				return fmt.Errorf("%s, round %d: %w", l.name, round+1, err)
			}
		}
	}
	report(w, o, all)
	return p.merge(ctx)
}

// runLoads starts a cluster, adds one sample of each load to the results, and stops the cluster.
func runLoads(ctx context.Context, l library, dir string, o *options, p *profiler, all results,
) (err error) {
	debug.FreeOSMemory() // Do not make this library collect the garbage of the previous one.
	c, err := startCluster(ctx, l, dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.stop()) }()
	for _, outstanding := range o.outstanding {
		s, err := measure(ctx, c, outstanding, o.duration, p)
		if err != nil {
			return fmt.Errorf("%d outstanding: %w", outstanding, err)
		}
		r := row{l.name, outstanding}
		all[r] = append(all[r], s)
	}
	return nil
}
