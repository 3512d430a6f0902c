package scene

import (
	"sort"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// history lists the records that the space-time diagram under the cluster draws.
type history struct {
	rows   check.Set // the nodes that were visible at any time
	arrows []arrow   // in the order sent, excluding heartbeats
	marks  []int32   // the records of crashes, restarts, new leaders and chosen values
}

// arrow is a message in the history, given as the indexes of its records.
type arrow struct {
	sendRecord int32 // its Send record
	endRecord  int32 // its Deliver or Lose record, or none
}

// maxArrowAge is a limit in microseconds. A message that was sent longer than this before the
// visible time range is not drawn.
const maxArrowAge = 15_000_000

// addToHistory adds r, the next record after state s, to the history diagram if it belongs there.
func (t *Timeline) addToHistory(s *state, r *trace.Record) {
	h := &t.history
	switch r.Kind {
	case trace.Send:
		if !t.isHeartbeat(r) && t.isDrawn(s, r) {
			h.arrows = append(h.arrows, arrow{int32(s.nextRecord), none})
			h.rows = h.rows.With(r.From).With(r.To)
		}
	case trace.Deliver, trace.Lose:
		sent := int32(r.Cause) - 1
		i := sort.Search(len(h.arrows), func(i int) bool { return h.arrows[i].sendRecord >= sent })
		if i < len(h.arrows) && h.arrows[i].sendRecord == sent {
			h.arrows[i].endRecord = int32(s.nextRecord)
		}
	case trace.Crash, trace.Restart, trace.Lead:
		h.marks = append(h.marks, int32(s.nextRecord))
	case trace.Chosen:
		if slotOf(r) >= s.chosen {
			h.marks = append(h.marks, int32(s.nextRecord))
		}
	}
}

// appendHistory writes the diagram between two times.
func (t *Timeline) appendHistory(w *writer, from, to int64) {
	h, records := &t.history, t.log.Records
	w.Open("history", '{')
	w.time("from", from)
	w.time("to", to)
	w.set("rows", h.rows|t.Members|t.Clients)

	w.Open("arrows", '[')
	first := sort.Search(len(h.arrows), func(i int) bool {
		return records[h.arrows[i].sendRecord].At >= from-maxArrowAge
	})
	for _, a := range h.arrows[first:] {
		if records[a.sendRecord].At >= to {
			break
		}
		t.appendArrow(w, a)
	}
	w.Close(']')

	w.Open("marks", '[')
	for _, i := range h.marks {
		// A crash before the visible time range still determines how the lifeline is drawn.
		r := &records[i]
		if r.At < to && (r.At >= from || r.Kind == trace.Crash || r.Kind == trace.Restart) {
			t.appendMark(w, r)
		}
	}
	w.Close(']')
	w.Close('}')
}

func (t *Timeline) appendArrow(w *writer, a arrow) {
	r := &t.log.Records[a.sendRecord]
	w.Open("", '{')
	t.appendEndpoints(w, r)
	w.time("sent", r.At)
	ends, position := r.At+t.travelTime(r.Message), int64(linkLength)
	if a.endRecord != none {
		end := &t.log.Records[a.endRecord]
		if end.Kind == trace.Lose {
			w.flag("lost", true)
			position = min(max(linkLength*(end.At-r.At)/t.travelTime(r.Message), cutPosition),
				linkLength)
		}
		ends = max(end.At, r.At+t.travelTime(r.Message)*position/linkLength)
	} else if now := t.log.Records[len(t.log.Records)-1].At; now > ends {
		ends = now + t.Travel // it was held, and is still in flight
	}
	w.time("ends", ends)
	w.Int("position", position)
	w.Close('}')
}

func (t *Timeline) appendMark(w *writer, r *trace.Record) {
	w.Open("", '{')
	w.String("kind", r.Kind.String())
	w.Int("node", int64(r.Node))
	w.time("at", r.At)
	owner := r.Node
	if r.Kind == trace.Chosen {
		c := t.withChosenBallot(&t.newestState, cellOf(r))
		if owner = c.owner; t.kindOfEntry(c) != noOpEntry {
			w.String("label", t.cellText(c))
		}
	}
	w.node("owner", owner)
	w.Close('}')
}
