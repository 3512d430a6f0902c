package flight

import (
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// A Line is one line of a trace's account, which says in plain sentences what happened.
//
// A trace stores each line as a note without a node, which every release can read and keeps in its
// links. The note's text is the result of String, and its value is one of the marks below. The
// account consists of these notes in the order of the trace.
type Line struct {
	// Event is the index of the line's note in the log. The note is at the moment that the line
	// describes.
	Event int `json:"event"`
	// Clock is the time of day, such as "10:09:24.0". It is empty in a remark about the whole
	// trace, such as its date.
	Clock string `json:"clock,omitempty"`
	Text  string `json:"text"`
	// BeginsIncident is set in the first line of each incident.
	BeginsIncident bool `json:"begins_incident,omitempty"`
}

// The values that mark the notes of an account. They are stored in traces, so they must not change.
const (
	markOfRemark   = "account-remark"   // a line without a time
	markOfLine     = "account-line"     // a line with a time
	markOfIncident = "account-incident" // a line with a time, which begins an incident
)

const clockSeparator = "  "

// String returns the line as the commands print it.
func (l Line) String() string {
	if l.Clock == "" {
		return l.Text
	}
	return l.Clock + clockSeparator + l.Text
}

// AccountOf returns the account that is stored in a log. A trace has none if it was written by
// release 0.10 or earlier, or if a browser merged it.
func AccountOf(log *trace.Log) (lines []Line) {
	for i := range log.Records {
		x := &log.Records[i]
		if x.Kind != trace.Note || x.Node != trace.NoNode {
			continue
		}

		line := Line{Event: i, Text: log.Names.Text(x.Note)}
		switch mark := log.Names.Text(x.Value); mark {
		case markOfRemark:
		case markOfLine, markOfIncident:
			if clock, text, found := strings.Cut(line.Text, clockSeparator); found {
				line.Clock = clock
				line.Text = text
			}
			line.BeginsIncident = mark == markOfIncident
		default:
			continue
		}
		lines = append(lines, line)
	}
	return lines
}
