package lab

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/native/fuzz"
)

// fuzzFailure is a seed that fails, and the result of shrinking it.
type fuzzFailure struct {
	fuzz.Found
	reproduceCommand string       // the command line that repeats the failure
	shrunkScenario   *fuzz.Shrunk // nil: it was not shrunk
}

// printReport writes the report in human-readable form.
func (f *fuzzFlags) printReport(w io.Writer, r *fuzz.Report, failures []fuzzFailure) {
	printCoverageMatrix(w, &r.Matrix)
	fmt.Fprintf(w, "faults: %s\n", strings.Join(formatFaultCounts(r), ", "))
	fmt.Fprintf(w, "seeds %d..%d: %d runs, %s, in %v\n", r.First, r.Last, r.Runs,
		formatEventRate(r.Totals, r.Elapsed), r.Elapsed.Round(time.Millisecond))
	if r.Measured > 0 {
		fmt.Fprintf(w, "decided again within 3 election timeouts + R of the last fault: %d of %d runs\n",
			r.Soon, r.Measured)
	}
	fmt.Fprintf(w, "fingerprint %016x", r.Fingerprint)
	if f.seedGiven {
		fmt.Fprintf(w, ", trace %016x", r.TraceHash)
	}
	fmt.Fprintln(w)
	for i := range failures {
		f.printFailure(w, &failures[i])
	}
	switch {
	case r.Slow():
		fmt.Fprintln(w, "\nFAILED: nine out of ten runs must decide again within that time")
	case len(failures) == 0:
		fmt.Fprintln(w, "nothing failed")
	}
}

// formatFaultCounts returns the count and name of each kind of fault.
func formatFaultCounts(r *fuzz.Report) []string {
	var all []string
	for k := range fuzz.FaultKinds {
		all = append(all, strconv.FormatInt(r.Faults[k], 10)+" "+k.String())
	}
	return all
}

// printCoverageMatrix prints a table of what happened to each kind of message, such as loss or
// reordering. A dot marks a combination that occurred in no run.
func printCoverageMatrix(w io.Writer, m *fuzz.Matrix) {
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprint(tw, "message\tat a\t")
	for met := range fuzz.Meetings {
		fmt.Fprint(tw, met, "\t")
	}
	fmt.Fprintln(tw)
	for _, row := range m.Rows() {
		fmt.Fprintf(tw, "%s\t%s\t", row.Kind, row.Role)
		for _, n := range row.Cells {
			if n == 0 {
				fmt.Fprint(tw, "·\t")
			} else {
				fmt.Fprintf(tw, "%d\t", n)
			}
		}
		fmt.Fprintln(tw)
	}
	tw.Flush()
	empty, all := m.Empty()
	fmt.Fprintf(w, "%d of %d cells are empty\n", empty, all)
}

func (f *fuzzFlags) printFailure(w io.Writer, x *fuzzFailure) {
	headline, stack, _ := strings.Cut(x.Failure.Detail, "\n")
	fmt.Fprintf(w, "\nFAILED seed %d at %v: %s: %s\n", x.Seed, x.Failure.At, x.Failure.Name,
		headline)
	if stack != "" {
		fmt.Fprintln(w, strings.TrimSpace(stack))
	}
	if x.shrunkScenario != nil {
		fmt.Fprintf(w, "the smallest scenario found in %d runs:\n\n%s\n%s\n",
			x.shrunkScenario.Tries, x.shrunkScenario.Text, f.failureLink(x))
	}
	fmt.Fprintf(w, "repeat: %s\n", x.reproduceCommand)
}

func (f *fuzzFlags) failureLink(x *fuzzFailure) string {
	if x.shrunkScenario == nil {
		return ""
	}
	return f.publicURL + link.Link{Text: x.shrunkScenario.Text}.String()
}

// fuzzReportJSON is the JSON form of the report.
type fuzzReportJSON struct {
	First       uint64            `json:"first"`
	Last        uint64            `json:"last"`
	Runs        int64             `json:"runs"`
	Events      int64             `json:"events"`
	Virtual     int64             `json:"virtual_us"`
	Elapsed     int64             `json:"elapsed_us"`
	Fingerprint string            `json:"fingerprint"`
	TraceHash   string            `json:"trace_hash,omitempty"`
	Faults      map[string]int64  `json:"faults"`
	Matrix      []coverageRowJSON `json:"matrix"`
	EmptyCells  int               `json:"empty_cells"`
	Measured    int64             `json:"measured"`
	Soon        int64             `json:"soon"`
	Failures    []fuzzFailureJSON `json:"failures"`
	Passed      bool              `json:"passed"`
}

type coverageRowJSON struct {
	Message string           `json:"message"`
	Role    string           `json:"role"`
	Met     map[string]int64 `json:"met"`
}

type fuzzFailureJSON struct {
	Seed     uint64 `json:"seed"`
	Name     string `json:"name"`
	Detail   string `json:"detail"`
	Event    int    `json:"event"`
	AtMillis int    `json:"at_ms"`
	Scenario string `json:"scenario,omitempty"`
	Link     string `json:"link,omitempty"`
	Command  string `json:"command"`
}

func (f *fuzzFlags) printJSON(w io.Writer, r *fuzz.Report, failures []fuzzFailure) error {
	o := fuzzReportJSON{
		First:       r.First,
		Last:        r.Last,
		Runs:        r.Runs,
		Events:      r.Events,
		Virtual:     int64(r.Virtual),
		Elapsed:     r.Elapsed.Microseconds(),
		Passed:      len(failures) == 0 && !r.Slow(),
		Fingerprint: fmt.Sprintf("%016x", r.Fingerprint),
		Faults:      map[string]int64{},
		Measured:    r.Measured,
		Soon:        r.Soon,
		Failures:    []fuzzFailureJSON{},
	}
	if f.seedGiven {
		o.TraceHash = fmt.Sprintf("%016x", r.TraceHash)
	}

	for k := range fuzz.FaultKinds {
		o.Faults[k.String()] = r.Faults[k]
	}

	for _, row := range r.Matrix.Rows() {
		m := coverageRowJSON{Message: row.Kind, Role: row.Role.String(), Met: map[string]int64{}}
		for met, n := range row.Cells {
			m.Met[fuzz.Met(met).String()] = n
		}
		o.Matrix = append(o.Matrix, m)
	}
	o.EmptyCells, _ = r.Matrix.Empty()

	for i := range failures {
		o.Failures = append(o.Failures, failures[i].toJSON(f.failureLink(&failures[i])))
	}

	return json.NewEncoder(w).Encode(&o)
}

func (f *fuzzFailure) toJSON(address string) fuzzFailureJSON {
	j := fuzzFailureJSON{
		Seed:     f.Seed,
		Name:     f.Failure.Name,
		Detail:   f.Failure.Detail,
		Event:    f.Failure.Event,
		AtMillis: int(f.Failure.At),
		Link:     address,
		Command:  f.reproduceCommand,
	}
	if f.shrunkScenario != nil {
		j.Scenario = f.shrunkScenario.Text
	}
	return j
}
