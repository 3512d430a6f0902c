package scene

import (
	"sort"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/trace"
)

// spaceTimeDiagram lists the records that the space-time diagram under the cluster draws.
type spaceTimeDiagram struct {
	visibleNodes       check.Set      // the nodes that were visible at any time
	arrows             []messageArrow // in the order sent, excluding heartbeats
	eventMarkerRecords []int32        // crashes, restarts, new leaders and chosen values
}

// messageArrow is a message in the history, given as the indexes of its records.
type messageArrow struct {
	sendRecord int32 // its Send record
	endRecord  int32 // its Deliver or Lose record, or none
}

// maxMessageArrowAge is a limit in microseconds. A message that was sent longer than this before
// the visible time range is not drawn.
const maxMessageArrowAge = 15_000_000

// addToDiagram adds r, the next record after state s, to the history diagram if it belongs there.
func (t *Timeline) addToDiagram(s *clusterState, r *trace.Record) {
	h := &t.diagram
	switch r.Kind {
	case trace.Send:
		if !t.isHeartbeat(r) && t.isMessageDrawn(s, r) {
			h.arrows = append(h.arrows, messageArrow{int32(s.nextRecord), none})
			h.visibleNodes = h.visibleNodes.With(r.From).With(r.To)
		}
	case trace.Deliver, trace.Lose:
		sent := int32(r.Cause) - 1
		i := sort.Search(len(h.arrows), func(i int) bool { return h.arrows[i].sendRecord >= sent })
		if i < len(h.arrows) && h.arrows[i].sendRecord == sent {
			h.arrows[i].endRecord = int32(s.nextRecord)
		}
	case trace.Crash, trace.Restart, trace.Lead:
		h.eventMarkerRecords = append(h.eventMarkerRecords, int32(s.nextRecord))
	case trace.Chosen:
		if slotOfRecord(r) >= s.chosenSlotEnd {
			h.eventMarkerRecords = append(h.eventMarkerRecords, int32(s.nextRecord))
		}
	}
}

// writeDiagramJSON writes the diagram between two times.
func (t *Timeline) writeDiagramJSON(w *jsonWriter, from, to int64) {
	h := &t.diagram
	records := t.trace.Records
	w.Open("history", '{')
	w.writeMillis("from", from)
	w.writeMillis("to", to)
	w.writeNodeSet("rows", h.visibleNodes|t.Members|t.Clients)

	w.Open("arrows", '[')
	first := sort.Search(len(h.arrows), func(i int) bool {
		return records[h.arrows[i].sendRecord].At >= from-maxMessageArrowAge
	})
	for _, a := range h.arrows[first:] {
		if records[a.sendRecord].At >= to {
			break
		}
		t.writeMessageArrowJSON(w, a)
	}
	w.Close(']')

	w.Open("marks", '[')
	for _, i := range h.eventMarkerRecords {
		// A crash before the visible time range still determines how the lifeline is drawn.
		r := &records[i]
		if r.At < to && (r.At >= from || r.Kind == trace.Crash || r.Kind == trace.Restart) {
			t.writeEventMarkerJSON(w, r)
		}
	}
	w.Close(']')
	w.Close('}')
}

func (t *Timeline) writeMessageArrowJSON(w *jsonWriter, a messageArrow) {
	r := &t.trace.Records[a.sendRecord]
	w.Open("", '{')
	t.writeMessageEndpoints(w, r)
	w.writeMillis("sent", r.At)
	ends := r.At + t.messageDelay(r.Message)
	position := int64(perMilleScale)
	if a.endRecord != none {
		end := &t.trace.Records[a.endRecord]
		if end.Kind == trace.Lose {
			w.writeBoolIfTrue("lost", true)
			position = min(max(perMilleScale*(end.At-r.At)/t.messageDelay(r.Message),
				cutLinkStopPosition), perMilleScale)
		}
		ends = max(end.At, r.At+t.messageDelay(r.Message)*position/perMilleScale)
	} else if now := t.trace.Records[len(t.trace.Records)-1].At; now > ends {
		ends = now + t.Travel // it was held, and is still in flight
	}
	w.writeMillis("ends", ends)
	w.Int("position", position)
	w.Close('}')
}

func (t *Timeline) writeEventMarkerJSON(w *jsonWriter, r *trace.Record) {
	w.Open("", '{')
	w.String("kind", r.Kind.String())
	w.Int("node", int64(r.Node))
	w.writeMillis("at", r.At)
	owner := r.Node
	if r.Kind == trace.Chosen {
		c := t.entryWithChosenBallot(&t.newestState, logEntryFromRecord(r))
		owner = c.proposer
		if t.kindOfEntry(c) != entryKindNoOp {
			w.String("label", t.entryLabel(c))
		}
	}
	w.writeNodeIDIfPresent("owner", owner)
	w.Close('}')
}
