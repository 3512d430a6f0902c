package lab

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/native/fuzz"
	"github.com/synodlab/synod/native/internal/safefile"
	"github.com/synodlab/synod/native/internal/sim"
	"github.com/synodlab/synod/native/internal/sim/seeds"
	"github.com/synodlab/synod/native/internal/sim/storesim"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// wholeNodeFuzzReport is the result of `synod fuzz --whole-node`.
type wholeNodeFuzzReport struct {
	First       uint64                 `json:"first"`
	Last        uint64                 `json:"last"`
	Runs        int64                  `json:"runs"`
	Events      int64                  `json:"events"`
	Answers     int64                  `json:"answers"`
	Virtual     int64                  `json:"virtual_us"`
	Elapsed     int64                  `json:"elapsed_us"`
	Fingerprint string                 `json:"fingerprint"`
	Faults      map[string]int64       `json:"faults"`
	Failures    []wholeNodeFuzzFailure `json:"failures"`
	Passed      bool                   `json:"passed"`
}

type wholeNodeFuzzFailure struct {
	Seed     uint64 `json:"seed"`
	Name     string `json:"name"`
	Detail   string `json:"detail"`
	AtMillis int64  `json:"at_ms"`
	Command  string `json:"command"`
	Trace    string `json:"trace,omitempty"` // a file name
	Log      string `json:"log,omitempty"`   // a file name
	Link     string `json:"link,omitempty"`
}

// runNodeSimulation runs one seed. Only tests replace it.
var runNodeSimulation = storesim.Run

func (f *fuzzFlags) nodeSimOptions() sim.Options {
	return sim.Options{Nodes: f.nodeCount, Witness: f.withWitness}
}

func (f *fuzzFlags) fuzzWholeNodes(ctx context.Context, c *fuzz.Config, out, log io.Writer) error {
	all := seeds.Range{
		First:     c.First,
		Count:     c.Count,
		For:       c.For,
		Events:    c.Events,
		Workers:   c.Workers,
		KeepGoing: c.KeepGoing,
	}
	totals := func() fuzz.Totals {
		t := all.Totals()
		return fuzz.Totals{
			Runs:    t.Runs,
			Failed:  t.Failed,
			Events:  t.Events,
			Virtual: scenario.Micros(t.Virtual.Microseconds()),
		}
	}
	start := time.Now()
	bar := newFuzzProgressBar(log, totals, c)
	found := sim.RunAll(ctx, &all, func(seed uint64) *sim.Result {
		return runNodeSimulation(seed, f.nodeSimOptions())
	})
	elapsed := time.Since(start)
	total := totals()
	bar.stopAndClear()

	r := wholeNodeFuzzReport{
		First:       c.First,
		Last:        c.First + uint64(max(total.Runs, 1)) - 1,
		Runs:        total.Runs,
		Events:      total.Events,
		Answers:     found.Answers,
		Virtual:     int64(total.Virtual),
		Elapsed:     elapsed.Microseconds(),
		Fingerprint: fmt.Sprintf("%016x", found.Fingerprint),
		Faults:      found.Faults,
		Failures:    []wholeNodeFuzzFailure{},
		Passed:      len(found.Failed) == 0,
	}
	for i, x := range found.Failed {
		failure := wholeNodeFuzzFailure{
			Seed:     x.Seed,
			Name:     x.Failure.Name,
			Detail:   x.Failure.Detail,
			AtMillis: x.Failure.At.Milliseconds(),
			Command:  f.reproduceCommand(x.Seed),
		}
		// Each trace takes megabytes, and a later failure is usually the same bug again.
		if i < 3 {
			if err := f.writeTrace(&failure); err != nil {
				fmt.Fprintf(log, "synod: the trace of seed %d was not written: %v\n", x.Seed, err)
			}
		}
		r.Failures = append(r.Failures, failure)
	}
	if !f.json {
		r.print(out, formatEventRate(total, elapsed))
		if !r.Passed {
			cli.AdviseOnLinks(log, f.publicURL)
		}
	} else if err := json.NewEncoder(out).Encode(&r); err != nil {
		return err
	}
	if !r.Passed {
		return &cli.Exit{Code: cli.ExitUnmet}
	}
	return nil
}

// writeTrace runs a failed seed again, and writes its trace and its log to files.
func (f *fuzzFlags) writeTrace(x *wholeNodeFuzzFailure) error {
	o := f.nodeSimOptions()
	o.Trace = true
	r := runNodeSimulation(x.Seed, o)
	x.Link, _ = cli.TraceLink(r.Trace.Log, f.publicURL)
	name := fmt.Sprintf("whole-node-%d", x.Seed)
	log := r.Plan.String() + strings.Join(r.Log, "\n") + "\n"
	err := errors.Join(safefile.WriteOutput(name+".jsonl", r.Trace.Lines(), 0o644),
		safefile.WriteOutput(name+".log", []byte(log), 0o644))
	if err == nil {
		x.Trace = name + ".jsonl"
		x.Log = name + ".log"
	}
	return err
}

func (r *wholeNodeFuzzReport) print(w io.Writer, speed string) {
	var faults []string
	for _, name := range sim.FaultNames() {
		if count := r.Faults[name]; count > 0 {
			faults = append(faults, fmt.Sprint(count, " ", name))
		}
	}
	fmt.Fprintf(w, "faults: %s\n", cmp.Or(strings.Join(faults, ", "), "none"))

	fmt.Fprintf(w, "seeds %d..%d: %d runs, %d answers checked, %s, in %v\nfingerprint %s\n",
		r.First, r.Last, r.Runs, r.Answers, speed, time.Duration(r.Elapsed/1000)*time.Millisecond,
		r.Fingerprint)

	for _, x := range r.Failures {
		fmt.Fprintf(w, "\nFAILED seed %d at %v: %s: %s\n", x.Seed,
			time.Duration(x.AtMillis)*time.Millisecond, x.Name, strings.TrimSpace(x.Detail))
		if x.Trace != "" {
			fmt.Fprintf(w, "The nodes' log is in %s. Drop %s on the web page to see the run.\n",
				x.Log, x.Trace)
		}
		if x.Link != "" {
			fmt.Fprintf(w, "This link contains its elections and faults:\n%s\n", x.Link)
		}
		fmt.Fprintf(w, "repeat: %s\n", x.Command)
	}

	if r.Passed {
		fmt.Fprintln(w, "nothing failed")
	}
}
