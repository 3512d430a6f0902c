package flight

import (
	"strings"
	"time"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight/account"
	"github.com/synodlab/synod/native/internal/timeline"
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

// TimelineOf returns the timeline that is stored in a log, or nil if the log was written by release
// 0.11 or earlier.
//
// A trace stores it in the field "vvalue" of the account's first note. Every release keeps that field
// in its links, and none displays it for a note.
func TimelineOf(log *trace.Log) (*timeline.Timeline, error) {
	lines := AccountOf(log)
	if len(lines) == 0 {
		return nil, nil
	}
	text := log.Names.Text(log.Records[lines[0].Event].VValue)
	if text == "" {
		return nil, nil
	}
	return timeline.Parse(text)
}

// addAccount stores the lines of an account in the log, each before the events of its moment. The
// first one carries the timeline.
func (t *Trace) addAccount(lines []account.Line) {
	if len(lines) == 0 {
		return
	}

	// The trace begins with its account, which also covers the heartbeats before the first event.
	began := int64(lines[0].At)
	shift := t.Began.UnixMicro() - began
	t.Began = time.UnixMicro(began)

	old := t.Log.Records
	records := make([]trace.Record, 0, len(old)+len(lines))
	moved := make([]uint32, len(old)+1) // maps old Cause values to new ones
	for i, x := range old {
		x.At = max(x.At+shift, 0)
		for ; len(lines) > 0 && int64(lines[0].At)-began <= x.At; lines = lines[1:] {
			records = append(records, t.newAccountRecord(lines[0]))
		}
		x.Cause = moved[x.Cause]
		records = append(records, x)
		moved[i+1] = uint32(len(records))
	}

	for _, line := range lines {
		records = append(records, t.newAccountRecord(line))
	}
	records[0].VValue = t.Log.Names.Of(t.Timeline.Encode())
	t.Log.Records = records
}

func (t *Trace) newAccountRecord(line account.Line) trace.Record {
	stored := Line{Clock: line.Clock, Text: line.Text, BeginsIncident: line.BeginsIncident}
	return stored.Record(t.Log, int64(line.At)-t.Began.UnixMicro())
}

// Record returns the note that stores a line in a log, at the given time of that log.
func (l Line) Record(log *trace.Log, at int64) trace.Record {
	mark := markOfLine
	if l.Clock == "" {
		mark = markOfRemark
	} else if l.BeginsIncident {
		mark = markOfIncident
	}

	x := trace.New(trace.Note, trace.NoNode)
	x.At = at
	x.Note = log.Names.Of(l.String())
	x.Value = log.Names.Of(mark)
	return x
}
