package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// A row is a fault with the results of its rounds.
type row struct {
	fault
	load    *impact
	rounds  int
	tallies map[string]*tally // by the name of the program
	notes   []string
	err     error
}

// runFaults runs the selected rows of the table. A row that fails does not stop the others.
func (b *benchRunner) runFaults(ctx context.Context) ([]benchmarkResult, error) {
	if err := b.resolvePaths(); err != nil {
		return nil, err
	}
	var rows, withImpact, others []*row
	for _, f := range b.faults {
		w := b.newRow(f)
		rows = append(rows, w)
		switch {
		case w.load.alone || w.load.latency:
			b.runRow(ctx, w)
		case w.impact != nil:
			withImpact = append(withImpact, w)
		default:
			others = append(others, w)
		}
	}
	// The many short rows keep starting clusters, which would show up in the measured pauses.
	b.runSideBySide(ctx, withImpact)
	b.runSideBySide(ctx, others)
	results, err := reportRows(rows)
	return results, cmp.Or(ctx.Err(), err)
}

func (b *benchRunner) runSideBySide(ctx context.Context, rows []*row) {
	// The longest rows start first, so that the run does not end by waiting for one of them.
	slices.SortStableFunc(rows, func(a, b *row) int {
		return cmp.Compare(b.length*time.Duration(b.rounds), a.length*time.Duration(a.rounds))
	})
	var running sync.WaitGroup
	slots := make(chan struct{}, b.parallel)
	for _, w := range rows {
		slots <- struct{}{}
		running.Go(func() { b.runRow(ctx, w); <-slots })
		sleep(ctx, time.Second) // Starting a cluster is the most expensive part of a row.
	}
	running.Wait()
}

// checksReports is false in a comparison with etcd, whose faults must be of the same length.
func (b *benchRunner) checksReports() bool { return !slices.Contains(b.systems, "etcd") }

// resolvePaths checks that the programs exist, and makes all paths absolute for use on the hosts.
func (b *benchRunner) resolvePaths() (err error) {
	for _, tool := range []string{"nft", "nsenter", "strace"} {
		if _, err := exec.LookPath(tool); err != nil {
			return fmt.Errorf("%w; run `.ci/setup faults`", err)
		}
	}
	if _, err := exec.LookPath(promtool()); err != nil && b.checksReports() {
		return fmt.Errorf("%w; run `.ci/setup promtool`", err)
	}

	programs := []*string{&b.synodBinary, &b.etcdBinary, &b.otherBinary}
	isMixed := func(f fault) bool { return f.setup.has(withPreviousLeader) }
	if slices.ContainsFunc(b.faults, isMixed) {
		programs = append(programs, &b.previousBinary)
	}

	for _, p := range programs {
		if *p == "" {
			continue
		}
		if *p, err = exec.LookPath(*p); err != nil {
			return fmt.Errorf("%w; `make bin/synod bin/synod-previous` builds the defaults", err)
		}
		if *p, err = filepath.Abs(*p); err != nil {
			return err
		}
	}

	b.dataDir, err = filepath.Abs(b.dataDir)
	return err
}

// newRow applies the defaults and the flags to a fault.
func (b *benchRunner) newRow(f fault) *row {
	w := &row{
		fault:   f,
		load:    cmp.Or(f.impact, &lightLoad),
		tallies: map[string]*tally{"etcd": {}, "synod": {}},
	}
	w.limit = cmp.Or(f.limit, defaultLimit)
	w.rounds = w.load.rounds
	if f.length > 0 && b.outage > 0 {
		w.length = b.outage
	}
	if b.otherBinary != "" {
		w.rounds = max(w.rounds, 2) // Each of the two Synod programs leads once.
	}
	w.rounds = cmp.Or(max(b.rounds, 0), w.rounds)
	return w
}

// runRow runs all rounds of one fault. The programs take turns, so that a change in the machine's
// load affects both.
func (b *benchRunner) runRow(ctx context.Context, w *row) {
	for n := 0; n < w.rounds*len(b.systems) && ctx.Err() == nil; n++ {
		number := n / len(b.systems)
		system := b.systems[n%len(b.systems)]
		if system == "etcd" && w.setup.has(withWitness|withPreviousLeader|withReplica) {
			continue
		}

		label := fmt.Sprintf("%s-%d", w.name, number+1)
		r := &round{
			cluster:       b.newCluster(system, label, 0),
			row:           w,
			tally:         w.tallies[system],
			checksReports: b.checksReports(),
		}
		if w.setup.has(withPreviousLeader) {
			r.OtherPrograms = map[int]string{0: b.previousBinary}
		}

		err := b.runCluster(ctx, r.cluster, func(ctx context.Context) error {
			if err := r.startOnHosts(ctx, w.setup, b.synodBinary); err != nil {
				return fmt.Errorf("starting the cluster: %w", err)
			}
			return r.run(ctx, number)
		})
		if ctx.Err() != nil {
			return // An interrupted round has not failed.
		}

		verdict := "done"
		if err != nil {
			verdict = "FAILED: " + err.Error()
			w.err = errors.Join(w.err, fmt.Errorf("%s, %s: %w", label, system, err))
			r.note("FAILED")
		}
		fmt.Fprintf(os.Stderr, "%s, %s: %s\n%s", label, system, verdict, r.details)
	}
}

// reportRows returns the impact of some faults, followed by the recovery times of all.
func reportRows(rows []*row) (results []benchmarkResult, err error) {
	times := benchmarkResult{
		title:   "Seconds from the end of a fault to the first write",
		metrics: map[string][]metric{},
	}
	for _, w := range rows {
		err = errors.Join(err, w.err)
		if w.impact != nil {
			results = append(results, w.impact.result(w.name, w.tallies, w.rounds))
		}
		name := w.name
		if w.length > 0 {
			name += fmt.Sprintf(" (%g s)", w.length.Seconds())
		}
		etcd := medianWait(name, w.tallies["etcd"].firstWrites)
		synod := medianWait(name, w.tallies["synod"].firstWrites)
		times.metrics["etcd"] = append(times.metrics["etcd"], etcd)
		times.metrics["synod"] = append(times.metrics["synod"], synod)
		times.notes = append(times.notes, w.notes...)
		if etcd.exactness != notMeasured && synod.value > etcd.value+2*probeInterval.Seconds() {
			times.notes = append(times.notes, w.name+": goal missed (back no later than etcd)")
		}
	}
	return append(results, times), err
}
