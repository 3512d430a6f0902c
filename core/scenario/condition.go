package scenario

import (
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// watch tracks one condition during a run. A condition about an action ("S1 executed m1") is
// evaluated by reading each trace record once. A condition about the current state ("S1 leads") is
// evaluated on demand.
type watch struct {
	cond          *Condition
	node          sim.Node
	other         sim.Node
	row           int
	match         matcher
	sends         sendCounter // counts matching messages, to find the n-th
	cursor        int         // the number of trace records read
	hits          uint64      // how often the action has happened
	handledHits   uint64      // how many of those hits have triggered a `whenever`
	firstTrueAt   int         // the first event at which the condition was true, or -1
	wasTrue       bool        // the previous value of a condition about the current state
	lastWithValue sim.History
	// A reply carries the list of commands executed so far. lastWithValue is the last such list
	// that contained the condition's command, and lastWithoutValue is the last one that did not.
	// The next list usually extends one of them, so Run.replyReveals can stop scanning there.
	lastWithoutValue sim.History
}

// newWatch starts to track a condition. It fails if the condition uses a name that the protocol
// does not define.
func (r *Run) newWatch(c *Condition) (*watch, *Error) {
	w := &watch{cond: c, firstTrueAt: -1}
	if c.Node != "" {
		w.node = r.node(c.Node)
	}
	var err *Error
	switch c.Kind {
	case Suspects:
		w.other = r.node(c.Other)
	case Sent, Received:
		if w.match, err = r.matcher(&c.Message); err != nil {
			return w, err
		}
		if c.Kind == Sent {
			w.match.from = 1 << w.node
		} else {
			w.match.to = 1 << w.node
		}
	case RowIs:
		if w.row = r.rowIndex(c.Row); w.row < 0 {
			return w, r.unknownRowError(c.Pos, c.Row)
		}
	}
	return w, nil
}

// isStateCondition reports whether a condition describes the current state, and can therefore
// become false again.
func isStateCondition(c *Condition) bool {
	switch c.Kind {
	case Leads, Suspects, RowIs, Quiet, Is:
		return true
	}
	return false
}

// conditionHolds reports whether the watched action has happened, or the watched state is currently
// true.
func (r *Run) conditionHolds(w *watch) bool {
	c := w.cond
	r.cost += costOfCondition
	switch c.Kind {
	case Leads:
		return r.Judge.Leaders().Has(w.node)
	case Suspects:
		return r.World.Suspects(w.node, w.other)
	case RowIs:
		return r.rowIs(w.node, w.row, c.Row, c.Op, c.Value)
	case Quiet:
		return r.World.Quiet()
	case Is:
		return r.nodeInState(w.node, c.State)
	}
	r.updateWatch(w)
	if c.Kind == NothingChosen {
		return w.firstTrueAt < 0
	}
	return w.firstTrueAt >= 0
}

// becameTrue reports whether the condition has become true since the last call. It reports every
// occurrence of an action separately, even if two happen in one event.
func (r *Run) becameTrue(w *watch) bool {
	now := r.conditionHolds(w)
	if isStateCondition(w.cond) {
		rose := now && !w.wasTrue
		w.wasTrue = now
		return rose
	}
	if w.handledHits < w.hits {
		w.handledHits++
		return true
	}
	return false
}

// updateWatch updates w from the trace records that it has not read yet.
func (r *Run) updateWatch(w *watch) {
	r.cost += costOfCondition * (len(r.Log.Records) - w.cursor)
	for ; w.cursor < len(r.Log.Records); w.cursor++ {
		if !r.matchesRecord(w, &r.Log.Records[w.cursor]) {
			continue
		}
		w.hits++
		if w.firstTrueAt < 0 {
			w.firstTrueAt = w.cursor
		}
	}
}

// matchesRecord reports whether rec records the action that the condition describes.
func (r *Run) matchesRecord(w *watch, rec *trace.Record) bool {
	c := w.cond
	switch c.Kind {
	case Chosen, NothingChosen:
		return r.isChoiceEvent(c, rec)
	case Executed:
		return rec.Node == w.node && r.Protocol.Acts.Executed(rec) && r.refersTo(c.Value, rec.Value)
	case Accepted:
		return rec.Kind == trace.Accept && rec.Node == w.node && r.refersTo(c.Value, rec.Value)
	case Promised:
		return rec.Kind == trace.Promise && rec.Node == w.node && numberIs(rec.Ballot, c.Value)
	case Heard:
		return rec.Kind == trace.Reply && rec.Node == w.node && r.replyReveals(w, rec)
	case Sent, Received:
		return r.matchesMessageEvent(w, rec)
	case Leads:
		return rec.Kind == trace.Lead && rec.Node == w.node
	case Alarmed:
		return rec.Kind == trace.Note && rec.Node == w.node && rec.Note != 0 &&
			string(r.Log.Names.Bytes(rec.Note)) == trace.Alarm
	case Suspects:
		return rec.Kind == trace.Note && rec.Node == w.node && rec.To == w.other &&
			rec.Note == r.suspectsNote
	}
	return false
}

// isChoiceEvent reports whether rec is the event at which the condition's value becomes chosen. In
// a protocol with acceptors, that is the vote that completes a quorum; the safety checks annotate
// its record with "chosen". In other protocols, it is the first execution by a server.
func (r *Run) isChoiceEvent(c *Condition, rec *trace.Record) bool {
	voted := rec.Kind == trace.Accept && rec.Note != 0 &&
		string(r.Log.Names.Bytes(rec.Note)) == "chosen"
	if !voted && !(rec.Kind == trace.Execute && r.Protocol.Judged == nil) {
		return false
	}
	if c.Kind == NothingChosen {
		return true
	}
	return r.refersTo(c.Value, rec.Value) && (!c.HasSlot || rec.Slot == int64(c.Slot))
}

// replyReveals reports whether the reply rec reveals the condition's command to the client. It does
// if it answers that command, or lists it among the commands executed so far.
func (r *Run) replyReveals(w *watch, rec *trace.Record) bool {
	text := w.cond.Value
	has := r.refersTo(text, rec.Value)
	for h := rec.State; h != 0 && h != w.lastWithoutValue && !has; {
		if h == w.lastWithValue {
			has = true
			break
		}
		var v sim.Value
		v, h = r.Log.Histories.Last(h)
		has = r.refersTo(text, v)
		r.cost += costOfCondition
	}
	if has {
		w.lastWithValue = rec.State
	} else {
		w.lastWithoutValue = rec.State
	}
	return has
}

// matchesMessageEvent reports whether rec is the send or the delivery that the condition describes.
// With #n, only the n-th matching message ever sent counts.
func (r *Run) matchesMessageEvent(w *watch, rec *trace.Record) bool {
	if r.isMatchingEvent(&w.match, trace.Send, rec) {
		if w.sends.n++; w.sends.n == w.match.n {
			w.sends.id = rec.Message
		}
	}
	kind := trace.Send
	if w.cond.Kind == Received {
		kind = trace.Deliver
	}
	return r.isMatchingEvent(&w.match, kind, rec) && (w.match.n == 0 || rec.Message == w.sends.id)
}
