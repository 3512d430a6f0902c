package lab

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"unicode/utf16"

	"github.com/synodlab/synod/core/diagram"
	"github.com/synodlab/synod/core/scenario"
	"github.com/synodlab/synod/core/scenario/link"
	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/webpage"
	"github.com/synodlab/synod/native/synod/internal/cli"
	"github.com/synodlab/synod/playground/links"
)

// decodeIfUTF16 decodes a file that begins with a UTF-16 byte order mark, as PowerShell writes it.
// It returns any other file unchanged.
func decodeIfUTF16(b []byte) string {
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		if len(b) >= 2 && order.Uint16(b) == 0xfeff {
			units := make([]uint16, len(b)/2-1)
			for i := range units {
				units[i] = order.Uint16(b[2+2*i:])
			}
			return string(utf16.Decode(units))
		}
	}
	return string(b)
}

// parseTrace parses s as a trace, and warns if some lines are not events.
func (s *scenarioInput) parseTrace() (*trace.Reader, error) {
	r := trace.NewReader()
	r.Take([]byte(s.text))
	r.Finish()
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
	r, err := s.parseTrace()
	if err != nil {
		return "", err
	}
	target, err := s.traceLink(r)
	return target.String(), err
}

// traceLink returns the link that contains the events of r, which has read s.
func (s *scenarioInput) traceLink(r *trace.Reader) (links.Target, error) {
	var lines []byte
	for i := range r.Log.Records {
		lines = r.Log.AppendJSON(lines, i)
		if len(lines) > link.MaxTextBytes {
			return links.Target{}, cli.BadInputf(
				"%s is too large for a link, which holds 256 KiB of events; send the file instead",
				s.name)
		}
	}
	return links.Target{Link: link.Link{Text: string(lines)}, Events: true}, nil
}

func traceWebPage(s *scenarioInput) (*webpage.Page, error) {
	r, err := s.parseTrace()
	if err != nil {
		return nil, err
	}
	target, err := s.traceLink(r)
	if err != nil {
		return nil, err
	}
	target.View = s.view
	summary := fmt.Sprintf("This trace has %d events at %d nodes.",
		len(r.Log.Records), len(r.Log.Nodes))
	return &webpage.Page{
		Fragment:    target.String(),
		Title:       "A recorded run",
		Explanation: []string{summary},
		Diagram:     drawTrace(r, "The run over time"),
	}, nil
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
		out.Write(drawTrace(r, "A recorded run"))
	default:
		fmt.Fprintf(out, "%s is a trace of %d events at %d nodes. `synod run --svg` draws it.\n",
			s.name, len(r.Log.Records), len(r.Log.Nodes))
	}
	return nil
}

func drawTrace(r *trace.Reader, title string) []byte {
	options := diagram.Options{
		Words:  scenario.WordsOfTrace(r, ""),
		Beats:  scenario.BeatsOfTrace(r),
		Detail: diagram.Story,
	}
	return diagram.AppendSVG(nil, &diagram.Diagram{}, r.Log, &options, &diagram.SVG{Title: title})
}

func writeTraceEvents(out *bufio.Writer, log *trace.Log) {
	var line []byte
	for i := range log.Records {
		line = log.AppendJSON(line[:0], i)
		out.Write(line)
	}
}
