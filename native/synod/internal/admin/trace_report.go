package admin

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/internal/safefile"
	"github.com/synodlab/synod/native/internal/timeline"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// TraceReport describes the files that `synod trace` wrote. Scripts rely on its JSON field names.
type TraceReport struct {
	File       string             `json:"file"`
	Account    []flight.Line      `json:"account"` // what happened, in plain sentences
	Events     int                `json:"events"`  // not counting the lines of the account
	Began      time.Time          `json:"began"`   // time 0 of the trace
	Skipped    int                `json:"skipped"` // lines that are damaged or over the limit
	Nodes      []nodeTraceSummary `json:"nodes"`
	Missing    []missingNode      `json:"missing"`
	Link       string             `json:"link"` // "" if the trace is empty
	LinkEvents int                `json:"link_events"`
	LinkLacks  int                `json:"link_lacks"` // election and fault events not in the link
	Sensitive  []string           `json:"sensitive"`  // see cli.SensitiveContents

	timeline          *timeline.Timeline
	omitsEarlierFault bool
}

type nodeTraceSummary struct {
	Node    uint8     `json:"node"`
	Source  string    `json:"source"` // an address or a directory
	Events  int       `json:"events"`
	From    time.Time `json:"from"`
	To      time.Time `json:"to"`
	Every   int       `json:"every"`            // at peak load, 1 in Every commands was recorded
	AheadUS int64     `json:"clock_ahead_us"`   // clock offset from the first node, if known
	Inputs  string    `json:"inputs,omitempty"` // the name of the inputs file
}

// writeTraceFiles merges recordings, writes the files, and fills in the report.
func (r *TraceReport) writeTraceFiles(found []*recordingSource, last time.Duration,
	publicURL string) error {
	const owner = 0o600 // with --trace-values, the files contain keys and values

	var recordings []*flight.Recording
	for _, o := range found {
		recordings = append(recordings, o.recording)
	}
	t := flight.Merge(recordings, last)
	r.Account = append([]flight.Line{}, flight.AccountOf(t.Log)...)
	r.timeline = t.Timeline
	r.omitsEarlierFault = t.OmitsEarlierFault
	r.Events = flight.CountEvents(t.Log)
	r.Sensitive = cli.SensitiveContents(t.Log)
	r.Began = t.Began.UTC()
	r.Skipped = t.Skipped

	if err := safefile.WriteOutput(r.File, t.Lines(), owner); err != nil {
		return err
	}

	for i, s := range t.Nodes {
		n := nodeTraceSummary{
			Node:    recordings[i].Node(),
			Source:  found[i].location,
			Events:  s.Events,
			From:    s.From.UTC(),
			To:      s.To.UTC(),
			Every:   s.Every,
			AheadUS: s.Ahead.Microseconds(),
		}
		if inputs := recordings[i].Inputs; len(inputs) > 0 {
			n.Inputs = fmt.Sprintf("%s.node%d.inputs", strings.TrimSuffix(r.File, ".jsonl"), n.Node)
			if err := safefile.WriteOutput(n.Inputs, inputs, owner); err != nil {
				return err
			}
		}
		r.Nodes = append(r.Nodes, n)
	}

	link, excerpt := cli.TraceLink(t.Log, publicURL)
	r.Link = link
	r.LinkEvents = excerpt.Events
	r.LinkLacks = excerpt.Missing
	return nil
}

// Print writes the report in human-readable form.
func (r *TraceReport) Print(out io.Writer) {
	if r.Events == 0 {
		fmt.Fprintf(out, "%s: only heartbeats; use --last 0 to include older events\n\n", r.File)
	} else {
		fmt.Fprintf(out, "%s: %d events; time 0 is %s UTC\n\n", r.File, r.Events,
			r.Began.Format(time.DateTime+".000"))
	}

	// On a terminal, the long link would scroll the account out of sight. Elsewhere, the link stays
	// the last line, where a script can find it.
	if cli.IsTerminal(out) {
		r.printSourcesAndLink(out)
		fmt.Fprintln(out)
		r.printTimelineAndAccount(out)
	} else {
		r.printTimelineAndAccount(out)
		r.printSourcesAndLink(out)
	}
}

func (r *TraceReport) printTimelineAndAccount(out io.Writer) {
	cli.PrintTimeline(out, r.timeline)
	cli.PrintAccount(out, r.Account)

	// This advice is not part of the account, whose other readers cannot choose its period.
	if r.omitsEarlierFault {
		fmt.Fprint(out, "To include the earlier fault or change, run this command with --last 0.\n\n")
	}
}

func (r *TraceReport) printSourcesAndLink(out io.Writer) {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "node\tsource\tfrom\tto\tevents\tcommands\tinputs")
	for _, n := range r.Nodes {
		commands := "all"
		if n.Every > 1 {
			commands = fmt.Sprintf("as few as 1 in %d", n.Every)
		}
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%d\t%s\t%s\n", n.Node, n.Source,
			n.From.Format(time.TimeOnly), n.To.Format(time.TimeOnly), n.Events, commands, n.Inputs)
	}
	_ = w.Flush() // main reports write errors

	for _, n := range r.Nodes {
		if ahead := time.Duration(n.AheadUS) * time.Microsecond; ahead.Abs() >= time.Millisecond {
			fmt.Fprintf(out, "\nnode %d: its clock is off by %v; its times are corrected\n", n.Node,
				ahead.Round(time.Millisecond))
		}
		if n.Events == 0 && r.Events > 0 {
			fmt.Fprintf(out, "\nnode %d has no events in this period; use --last 0 to see more\n",
				n.Node)
		}
	}
	for _, m := range r.Missing {
		fmt.Fprintf(out, "\nnode %d is missing: %s\n  -> %s\n", m.Node, m.What, m.Do)
	}
	if r.Skipped > 0 {
		fmt.Fprintf(out, "\n%d lines were skipped: they are damaged or over the limit\n", r.Skipped)
	}

	if notice := cli.SensitiveNotice(r.Sensitive); notice != "" {
		fmt.Fprintf(out, "\n%s\n", notice)
	}

	holds := "the whole trace"
	switch {
	case r.Link == "":
		return
	case r.LinkLacks > 0:
		holds = fmt.Sprintf("the account and %d events, but not all elections and faults",
			r.LinkEvents)
	case r.LinkEvents < r.Events:
		holds = fmt.Sprintf("the account and %d events, including all elections and faults",
			r.LinkEvents)
	}
	fmt.Fprintf(out, "\nDrop any of these files on the web page to view it.\n"+
		"'synod link --html' turns the trace into a page that you can attach to a postmortem.\n"+
		"This link contains %s:\n%s\n", holds, r.Link)
}

// missingNode says why a node's recording is missing, and how to get it.
type missingNode struct {
	Node uint8  `json:"node,omitempty"`
	What string `json:"what"`
	Do   string `json:"do,omitempty"`
}
