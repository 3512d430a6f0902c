package electionreplay

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight"
)

// store returns the trace of a replay. Its time 0 is that of the replay's first stage.
func store(full *trace.Log, began time.Time, replay Replay) *trace.Log {
	var kept []int
	for _, s := range replay.Stages {
		kept = append(kept, s.records...)
	}
	slices.Sort(kept)
	kept = slices.Compact(kept)

	w := &writer{
		full:  full,
		log:   &trace.Log{Nodes: full.Nodes, Kinds: full.Kinds},
		began: began,
		zero:  full.Records[kept[0]].At,
		moved: map[uint32]uint32{},
	}
	if first := slices.IndexFunc(replay.Stages, isRecorded); first >= 0 {
		w.zero = replay.Stages[first].at
	}

	w.remark(w.zero, fmt.Sprintf(
		"%s. These are the messages of %d real processes, recorded on %s (UTC).",
		replay.Title, len(replay.Stages[0].Nodes), w.clock(w.zero).Format(time.DateOnly)))
	if replay.Measurement != "" {
		w.remark(w.zero, replay.Measurement)
	}
	for _, s := range replay.Stages {
		// A caption precedes the events of its moment, as every line of an account does.
		for ; len(kept) > 0 && full.Records[kept[0]].At < s.at; kept = kept[1:] {
			w.copy(kept[0])
		}
		w.caption(s)
	}
	for _, i := range kept {
		w.copy(i)
	}

	last := w.remark(0,
		"Heartbeats, repeated messages and all other writes are left out.")
	text, _ := json.Marshal(replay) // it has only numbers and strings
	w.log.Records[last].VValue = w.log.Names.OfBytes(text)
	return w.log
}

func isRecorded(s Stage) bool { return !s.Skipped }

// A writer copies records from the full log to the trace of a replay.
type writer struct {
	full, log *trace.Log
	began     time.Time         // the full log's time 0
	zero      int64             // the replay's time 0, in the full log
	moved     map[uint32]uint32 // maps the full log's Cause values to the replay's
}

func (w *writer) clock(at int64) time.Time {
	return w.began.Add(time.Duration(at) * time.Microsecond).UTC()
}

// append adds a record whose time is that of the full log. No record precedes an earlier one.
func (w *writer) append(x trace.Record) int {
	x.At = max(x.At-w.zero, 0)
	if n := len(w.log.Records); n > 0 {
		x.At = max(x.At, w.log.Records[n-1].At)
	}
	return w.log.Append(x)
}

// copy adds a record of the full log.
func (w *writer) copy(i int) {
	x := w.full.Records[i]
	for _, text := range []*trace.Value{&x.Value, &x.VValue, &x.Note} {
		*text = w.log.Names.OfBytes(w.full.Names.Bytes(*text))
	}
	x.State = 0
	x.Cause = w.moved[x.Cause]
	w.moved[uint32(i)+1] = uint32(w.append(x)) + 1
}

func (w *writer) caption(s Stage) {
	line := flight.Line{Text: join(s.Sentence, s.Detail)}
	if !s.Skipped {
		line.Clock = w.clock(s.at).Format("15:04:05.000")
	}
	w.append(line.Record(w.log, s.at))
}

func (w *writer) remark(at int64, text string) int {
	return w.append(flight.Line{Text: text}.Record(w.log, at))
}
