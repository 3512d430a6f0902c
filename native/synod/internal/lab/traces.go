package lab

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"

	"github.com/synodlab/synod/core/diagram"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight"
	"github.com/synodlab/synod/native/internal/textfile"
	"github.com/synodlab/synod/native/internal/webpage"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/playground/links"
)

// readTraceInput reads a whole trace file.
func readTraceInput(name string, file io.Reader) (scenarioInput, error) {
	text, err := io.ReadAll(io.LimitReader(textfile.NewReader(file), maxTraceBytes+1))
	if err != nil {
		return scenarioInput{}, err
	}
	if len(text) > maxTraceBytes {
		return scenarioInput{}, errors.New("the trace is longer than 256 MiB")
	}

	// A trace that was cut short may end inside a character. The parser skips that last line.
	checked := text
	if end := bytes.LastIndexByte(text, '\n'); end >= 0 && !json.Valid(text[end:]) {
		checked = text[:end]
	}
	if err := textfile.Check(name, checked); err != nil {
		return scenarioInput{}, err
	}
	return scenarioInput{name: name, text: string(text), isTrace: true}, nil
}

func readTrace(lines []byte) *trace.Reader {
	r := trace.NewReader()
	r.Take(lines)
	r.Finish()
	return r
}

// parseTrace parses s as a trace, and warns if some lines are not events.
func (s *scenarioInput) parseTrace() (*trace.Reader, error) {
	r := readTrace([]byte(s.text))
	if len(r.Log.Records) == 0 {
		return nil, cli.BadInputf("%s has no events; expected one JSON object per line", s.name)
	}
	if r.Skipped > 0 {
		fmt.Fprintf(os.Stderr, "synod: warning: %s: skipped %d lines that are not events\n",
			s.name, r.Skipped)
	}
	return r, nil
}

// traceURLFragment returns the URL fragment of a link that contains the trace in s.
func (s *scenarioInput) traceURLFragment() (string, error) {
	// A link that cannot be complete should at least be short enough for a chat message.
	target, _, err := s.traceToShare(func(log *trace.Log) flight.Excerpt {
		_, excerpt := cli.TraceLink(log, "")
		return excerpt
	})
	return target.String(), err
}

func fitsInLink(lines []byte) bool { return len(lines) <= link.MaxTextBytes }

// traceToShare returns a link to the trace in s, and the events in that link. It calls abridge if
// the trace is too large, and tells the sender what the link holds.
func (s *scenarioInput) traceToShare(
	abridge func(*trace.Log) flight.Excerpt) (links.Target, *trace.Reader, error) {
	r, err := s.parseTrace()
	if err != nil {
		return links.Target{}, nil, err
	}

	var lines []byte
	for i := 0; i < len(r.Log.Records) && fitsInLink(lines); i++ {
		lines = r.Log.AppendJSON(lines, i)
	}
	if !fitsInLink(lines) {
		excerpt := abridge(r.Log)
		lines = excerpt.Lines
		if !fitsInLink(lines) {
			return links.Target{}, nil, cli.BadInputf(
				"the account in %s is longer than the 256 KiB that a link holds; send the file instead",
				s.name)
		}
		fmt.Fprintf(os.Stderr,
			"synod: %s is abridged to %d of its %d events; send the file too if the recipient needs them all\n",
			s.name, excerpt.Events, flight.CountEvents(r.Log))
		r = readTrace(lines)
	}

	if notice := cli.SensitiveNotice(cli.SensitiveContents(r.Log)); notice != "" {
		fmt.Fprintln(os.Stderr, notice)
	}
	return links.Target{Link: link.Link{Text: string(lines)}, Events: true}, r, nil
}

// incidentDiagramEvents is about as many events as a failover takes. The page uses the same number.
const incidentDiagramEvents = 150

// codeSpan matches a command in backticks, which a page's plain text puts in quotation marks.
var codeSpan = regexp.MustCompile("`([^`]+)`")

func traceWebPage(s *scenarioInput) (*webpage.Page, error) {
	target, r, err := s.traceToShare(func(log *trace.Log) flight.Excerpt {
		return flight.Abridge(log, fitsInLink)
	})
	if err != nil {
		return nil, err
	}
	target.View = s.view

	page := &webpage.Page{Fragment: target.String(), Title: "A recorded run"}
	picture := &diagram.SVG{Title: "The run over time"}
	page.Timeline, err = flight.TimelineOf(r.Log)
	if err != nil {
		fmt.Fprintf(os.Stderr, "synod: warning: %s: %v\n", s.name, err)
		page.Explanation = append(page.Explanation, "The timeline of this trace cannot be drawn.")
	}
	// The lines are paragraphs, because a page's list of steps comes only after its diagram.
	for _, line := range flight.AccountOf(r.Log) {
		page.Explanation = append(page.Explanation, codeSpan.ReplaceAllString(line.String(), "“$1”"))
	}
	if len(page.Explanation) > 0 {
		page.Title = "What happened in the cluster"
		picture.Max = incidentDiagramEvents
	}
	if events := flight.CountEvents(r.Log); events > 0 {
		page.Explanation = append(page.Explanation,
			fmt.Sprintf("This page holds %d events.", events))
		// The diagram has space for only a moment of the period, which may well look healthy.
		if page.Timeline == nil {
			page.Diagram = drawTrace(r, picture)
		}
	}
	return page, nil
}

// showTrace implements `synod run` for a trace, which can be printed or drawn, but not run or
// checked.
func (f *runFlags) showTrace(w io.Writer, s *scenarioInput) error {
	if f.json || f.protocol != "" || f.caseName != "" {
		return cli.BadInputf("%s is a trace: --json, --protocol and --case need a scenario", s.name)
	}

	r, err := s.parseTrace()
	if err != nil {
		return err
	}

	out := bufio.NewWriter(w)
	defer out.Flush()
	switch {
	case f.printEvents:
		writeTraceEvents(out, r.Log)
	case f.svg:
		out.Write(drawTrace(r, &diagram.SVG{Title: "A recorded run"}))
	default:
		// The account and the events are still worth showing without the timeline.
		picture, err := flight.TimelineOf(r.Log)
		if err != nil {
			fmt.Fprintf(os.Stderr, "synod: warning: %s: %v\n", s.name, err)
		}
		cli.PrintTimeline(out, picture)
		cli.PrintAccount(out, flight.AccountOf(r.Log))
		if events := flight.CountEvents(r.Log); events > 0 {
			fmt.Fprintf(out, "%s is a trace of %d events at %d nodes. `synod run --svg` draws it.\n",
				s.name, events, len(r.Log.Nodes))
		} else {
			fmt.Fprintf(out, "%s is a trace without events to draw.\n", s.name)
		}
	}
	return nil
}

func drawTrace(r *trace.Reader, picture *diagram.SVG) []byte {
	options := diagram.Options{
		Words:  scenario.WordsOfTrace(r, ""),
		Beats:  scenario.BeatsOfTrace(r),
		Detail: diagram.Story,
	}
	return diagram.AppendSVG(nil, &diagram.Diagram{}, r.Log, &options, picture)
}

func writeTraceEvents(out *bufio.Writer, log *trace.Log) {
	var line []byte
	for i := range log.Records {
		line = log.AppendJSON(line[:0], i)
		out.Write(line)
	}
}
