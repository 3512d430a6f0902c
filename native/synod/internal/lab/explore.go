package lab

import (
	"context"
	"fmt"
	"io"
	"math"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/synodlab/synod/core/explore"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/native/search"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// mostWorkers is as many as the largest machines have processors; each of them takes memory.
const maxWorkers = 1024

// exploreFlags are the flags of `synod explore`.
type exploreFlags struct {
	json     bool
	symmetry bool
	caseName string
	from     int
	asks     bool // from is named
	workers  int
	bounds   scenario.Bounds
}

// ExploreCommand searches what the explore lines of a scenario name.
func ExploreCommand() *cobra.Command {
	var f exploreFlags
	c := &cobra.Command{
		Use:   "explore FILE|LINK|ID|-",
		Short: "Search everything that can happen within bounds",
		Long: `Search every interleaving that the explore lines of a scenario allow, and check the
expectations, as 'synod run' does: here on all cores, with more memory, and with a progress line.

The search is exhaustive and exact within the bounds of its explore line; it says nothing about
what lies beyond them. A violation is printed as a scenario, the shortest that leads there.
Ctrl-C ends a search and prints what was found so far.

Memory. A search ends when it has taken three quarters of the memory that was free when it began:
of the machine, or of the container, if that has a limit. The result then says so. --bytes sets
another limit.

Checks. If expectations name checks (violation NAME, safe NAME), those are judged and no others,
and the search goes on until each is violated or every state was visited. If none is named, all
safety checks of the protocol are judged, and the first violation ends the search. The checks
decide what belongs to a state, and so how many states there are.

Transitions. A message arrives, or the waiting writes of a node become durable. If the explore
line has a bound for it: a number is started, a timer fires, a node crashes or restarts. If
proposers and acceptors are separate nodes and messages are kept, the graph is that of Lamport's
Paxos.tla: a number can be started at any time, and a proposer whose promises are on the wire
asks to accept in one transition. In all other cases, and with --actors, each node is searched
with its whole state. That is needed where a proposer depends on more than its messages
(leader=elected, believe=yes and the like), and for expectations about the final states of
proposers and learners. A violation in the graph of Paxos.tla that no run shows does not count:
the search then starts again with the whole state of each node.

Reachable states. "expect reachable S1.n = 2 and not chosen red" asks for a state in which all
of that is true, anywhere in a run. The answer is the shortest scenario that leads there, or "no,
within" the bounds; "unreachable" expects the latter. This takes a search of its own, with the
whole state of each node.

Symmetry. With --symmetry, in the graph of Paxos.tla, states that differ only in the names of
acceptors, or of values that any number may propose, count as one. Verdicts, depth and shortest
lengths stay the same; the numbers of states and of generated states are smaller, and what a
scenario expects of them is compared with the numbers of the whole graph. The search verifies that
the names make no difference, and ends with an error if they do. The steps of a violation have
their real names.

A moment of a run. --from asks whether anything can go wrong after an event of the run, and ignores
its explore lines. The event is numbered as in 'at event'; -1 is the beginning. Up to four searches
follow. Each says what it allows and what it leaves out, and the first violation ends them. The
last line is the answer: "Yes" if a search or the run itself breaks a property, "Unknown" if a
search did not finish, and otherwise "Not within these limits". Only this last answer has exit
code 0. With --json, each search prints one object, and the answer goes to standard error.

JSON. With --json each run has explorations[]: line, text, states, generated, depth, ends (states
in which nothing more can happen), stuck (states from which nothing can be decided any more, if
settled), shortest, complete, settled, bounded (the limit that ended the search), symmetry (the
names that make no difference; empty without --symmetry), violation, detail, judged,
counterexample; violations[]: check, shortest, states (visited by then), counterexample; and
reached[], for each expectation of a reachable state: text, shortest, states, way.

The exit code is 0 if all expectations are met and no check fails unexpectedly, 1 if not, and 2
for bad input.`,
		Example: `  synod explore M-50
  synod explore --actors my.synod
  synod explore --from 30 K-26
  synod explore --json my.synod | jq '.explorations[].counterexample'`,
		Args: cli.OneArg("a file, a link, an id of the library, or -"),
		RunE: func(c *cobra.Command, args []string) error {
			f.asks = c.Flags().Changed("from")
			return f.run(c.Context(), c.OutOrStdout(), c.ErrOrStderr(), args[0])
		},
	}
	flags := c.Flags()
	flags.BoolVar(&f.json, "json", false, "print the verdict as one JSON object")
	flags.IntVar(&f.bounds.States, "states", 50_000_000, "end a search after so many states")
	flags.IntVar(&f.bounds.Bytes, "bytes", 0,
		"end a search that takes so many bytes of memory; 0: three quarters of what is free on "+
			"this machine, and in its container")
	flags.IntVar(&f.workers, "workers", min(runtime.NumCPU(), maxWorkers),
		"number of threads")
	flags.BoolVar(&f.bounds.Actors, "actors", false,
		"search each node with its whole state, and not the graph of Paxos.tla")
	flags.BoolVar(&f.symmetry, "symmetry", false,
		"count states as one that differ only in the names of acceptors and values")
	flags.StringVar(&f.caseName, "case", "", "search only the case called `NAME`")
	flags.IntVar(&f.from, "from", 0, "ask whether anything can go wrong after `EVENT` of the run")
	return c
}

func (f *exploreFlags) run(ctx context.Context, out, log io.Writer, arg string) error {
	if f.workers < 1 || f.bounds.States < 1 || f.bounds.Bytes < 0 {
		return cli.BadInputf("--workers and --states must be at least 1, and --bytes at least 0")
	}
	if f.workers > maxWorkers {
		return cli.BadInputf("--workers must be at most %d", maxWorkers)
	}
	file, err := parse(arg)
	if err != nil {
		return err
	}
	if f.bounds.Bytes == 0 {
		f.bounds.Bytes = searchBytes(search.FreeMemory())
	}
	cut := false // a search, by the limit of memory
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	if f.symmetry {
		f.bounds.Fold = func(m *explore.Soup) scenario.Folded {
			return explore.NewFold(m, true, true)
		}
	}
	f.bounds.Drive = func(s *scenario.Search, graph *explore.Search) bool {
		bar := searchBar{w: log, line: s.Explore.Text, began: time.Now(),
			shown: cli.IsTerminal(log)}
		err := search.Run(ctx, graph, f.workers, bar.show)
		bar.end()
		cut = cut || graph.Result().Bounded == explore.BoundedMemory
		return err == nil
	}
	if f.asks {
		return f.ask(ctx, out, log, file)
	}
	return f.search(out, log, file, &cut)
}

// search runs a file and its searches. cut is set by them if memory ends one.
func (f *exploreFlags) search(out, log io.Writer, file *scenario.File, cut *bool) error {
	*cut = false
	v, err := scenario.RunFile(file, scenario.Choice{Case: f.caseName, Search: f.bounds})
	if err != nil {
		return cli.BadInput(err)
	}
	warn(v.Warnings[len(file.Warnings):])
	if f.json {
		fmt.Fprintln(out, string(v.AppendJSON(nil)))
		out = log // the result says "bounded":"memory"
	} else {
		report(out, file.Name, v, false)
	}
	if *cut {
		fmt.Fprintf(out, "The limit of memory was %s; --bytes sets another one.\n",
			cli.FormatBytes(int64(f.bounds.Bytes)))
	}
	if !v.Passed {
		return &cli.Exit{Code: cli.ExitUnmet}
	}
	return nil
}

// searchBytes is what a search may take if so much is free. The rest is for what its tables take
// while they grow, and for other programs.
func searchBytes(free int, known bool) int {
	const least, unknown = 64 << 20, 8 << 30
	if !known {
		return min(unknown, math.MaxInt)
	}
	return max(free/4*3, least)
}

// searchBar is the line that shows the progress of a search.
type searchBar struct {
	w     io.Writer
	line  string
	began time.Time
	shown bool
}

func (b *searchBar) show(r explore.Result) {
	if !b.shown {
		return
	}
	rate := float64(r.Distinct) / time.Since(b.began).Seconds()
	fmt.Fprintf(b.w, "\r\x1b[K%s: %d states, depth %d, %d to visit, %.2f M/s", b.line,
		r.Distinct, r.Depth, r.Frontier, rate/1e6)
}

// end clears the line.
func (b *searchBar) end() {
	if b.shown {
		fmt.Fprint(b.w, "\r\x1b[K")
	}
}

// reportSearches prints what searches found.
func reportSearches(w io.Writer, indent string, searches []*scenario.Search) {
	for _, s := range searches {
		fmt.Fprintf(w, "%s· %s\n", indent, s.Explore.Text)
		for _, part := range s.Said() {
			fmt.Fprintf(w, "%s  %s\n", indent, part)
		}
		var ways []string
		for i := range s.Breaks {
			ways = append(ways, s.Breaks[i].Counterexample())
		}
		for i := range s.Reached {
			ways = append(ways, s.Reached[i].Way())
		}
		for i, way := range ways {
			if i > 0 {
				fmt.Fprintln(w)
			}
			for _, line := range strings.Split(strings.TrimSpace(way), "\n") {
				fmt.Fprintf(w, "%s    %s\n", indent, line)
			}
		}
	}
}
