package scenario

import (
	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// conditionTracker tracks one condition during a run. A condition about an action ("S1 executed
// m1") is evaluated by reading each trace record once. A condition about the current state ("S1
// leads") is evaluated on demand.
type conditionTracker struct {
	cond                *syntax.Condition
	node                sim.Node
	suspectedNode       sim.Node
	stateVar            int
	matcher             messageMatcher
	sendCounter         sendCounter // counts matching messages, to find the n-th
	traceCursor         int         // the number of trace records read
	occurrences         uint64      // how often the action has happened
	handledOccurrences  uint64      // how many of those hits have triggered a `whenever`
	firstTrueAt         int         // the first event at which the condition was true, or -1
	wasTrue             bool        // the previous value of a condition about the current state
	lastMatchingHistory sim.History
	// A reply carries the list of commands executed so far. lastMatchingHistory is the last such
	// list that contained the condition's command, and lastUnmatchedHistory is the last one that
	// did not. The next list usually extends one of them, so Run.replyIncludesCommand can stop
	// scanning there.
	lastUnmatchedHistory sim.History
}

// trackCondition starts to track a condition. It fails if the condition uses a name that the
// protocol does not define.
func (r *Run) trackCondition(c *syntax.Condition) (*conditionTracker, *Error) {
	w := &conditionTracker{cond: c, firstTrueAt: -1}
	if c.Node != "" {
		w.node = r.nodeByName(c.Node)
	}

	var err *Error
	switch c.Kind {
	case syntax.Suspects:
		w.suspectedNode = r.nodeByName(c.Other)
	case syntax.Sent, syntax.Received:
		if w.matcher, err = r.newMessageMatcher(&c.Message); err != nil {
			return w, err
		}
		if c.Kind == syntax.Sent {
			w.matcher.from = 1 << w.node
		} else {
			w.matcher.to = 1 << w.node
		}
	case syntax.RowIs:
		w.stateVar = r.stateVarIndex(c.Row)
		if w.stateVar < 0 {
			return w, r.unknownStateVarError(c.Pos, c.Row)
		}
	}
	return w, nil
}

// canBecomeFalseAgain reports whether a condition describes the current state, and can therefore
// become false again.
func canBecomeFalseAgain(c *syntax.Condition) bool {
	switch c.Kind {
	case syntax.Leads, syntax.Suspects, syntax.RowIs, syntax.Quiet, syntax.Is:
		return true
	}
	return false
}

// conditionHolds reports whether the watched action has happened, or the watched state is currently
// true.
func (r *Run) conditionHolds(w *conditionTracker) bool {
	c := w.cond
	r.evalCost += costPerConditionEval
	switch c.Kind {
	case syntax.Leads:
		return r.Judge.Leaders().Has(w.node)
	case syntax.Suspects:
		return r.World.Suspects(w.node, w.suspectedNode)
	case syntax.RowIs:
		return r.compareStateVar(w.node, w.stateVar, c.Row, c.Op, c.Value)
	case syntax.Quiet:
		return r.World.Quiet()
	case syntax.Is:
		return r.nodeHasStatus(w.node, c.State)
	}
	r.updateConditionTracker(w)
	if c.Kind == syntax.NothingChosen {
		return w.firstTrueAt < 0
	}
	return w.firstTrueAt >= 0
}

// conditionBecameTrue reports whether the condition has become true since the last call. It reports
// every occurrence of an action separately, even if two happen in one event.
func (r *Run) conditionBecameTrue(w *conditionTracker) bool {
	now := r.conditionHolds(w)
	if canBecomeFalseAgain(w.cond) {
		rose := now && !w.wasTrue
		w.wasTrue = now
		return rose
	}
	if w.handledOccurrences < w.occurrences {
		w.handledOccurrences++
		return true
	}
	return false
}

// updateConditionTracker updates w from the trace records that it has not read yet.
func (r *Run) updateConditionTracker(w *conditionTracker) {
	r.evalCost += costPerConditionEval * (len(r.Log.Records) - w.traceCursor)
	for ; w.traceCursor < len(r.Log.Records); w.traceCursor++ {
		if !r.eventMeetsCondition(w, &r.Log.Records[w.traceCursor]) {
			continue
		}
		w.occurrences++
		if w.firstTrueAt < 0 {
			w.firstTrueAt = w.traceCursor
		}
	}
}

// eventMeetsCondition reports whether rec records the action that the condition describes.
func (r *Run) eventMeetsCondition(w *conditionTracker, rec *trace.Record) bool {
	c := w.cond
	switch c.Kind {
	case syntax.Chosen, syntax.NothingChosen:
		return r.eventChoosesValue(c, rec)
	case syntax.Executed:
		return rec.Node == w.node && r.Protocol.Acts.Executed(rec) &&
			r.isNameOfValue(c.Value, rec.Value)
	case syntax.Accepted:
		return rec.Kind == trace.Accept && rec.Node == w.node &&
			r.isNameOfValue(c.Value, rec.Value)
	case syntax.Promised:
		return rec.Kind == trace.Promise && rec.Node == w.node &&
			numberMatchesText(rec.Ballot, c.Value)
	case syntax.Heard:
		return rec.Kind == trace.Reply && rec.Node == w.node && r.replyIncludesCommand(w, rec)
	case syntax.Sent, syntax.Received:
		return r.messageMeetsCondition(w, rec)
	case syntax.Leads:
		return rec.Kind == trace.Lead && rec.Node == w.node
	case syntax.Alarmed:
		return rec.Kind == trace.Note && rec.Node == w.node && rec.Note != 0 &&
			string(r.Log.Names.Bytes(rec.Note)) == trace.Alarm
	case syntax.Suspects:
		return rec.Kind == trace.Note && rec.Node == w.node && rec.To == w.suspectedNode &&
			rec.Note == r.suspicionTextID
	}
	return false
}

// eventChoosesValue reports whether rec is the event at which the condition's value becomes chosen.
// In a protocol with acceptors, that is the vote that completes a quorum; the safety checks
// annotate its record with "chosen". In other protocols, it is the first execution by a server.
func (r *Run) eventChoosesValue(c *syntax.Condition, rec *trace.Record) bool {
	voted := rec.Kind == trace.Accept && rec.Note != 0 &&
		string(r.Log.Names.Bytes(rec.Note)) == "chosen"
	if !voted && !(rec.Kind == trace.Execute && r.Protocol.Judged == nil) {
		return false
	}
	if c.Kind == syntax.NothingChosen {
		return true
	}
	return r.isNameOfValue(c.Value, rec.Value) && (!c.HasSlot || rec.Slot == int64(c.Slot))
}

// replyIncludesCommand reports whether the reply rec reveals the condition's command to the client.
// It does if it answers that command, or lists it among the commands executed so far.
func (r *Run) replyIncludesCommand(w *conditionTracker, rec *trace.Record) bool {
	text := w.cond.Value
	has := r.isNameOfValue(text, rec.Value)
	for h := rec.State; h != 0 && h != w.lastUnmatchedHistory && !has; {
		if h == w.lastMatchingHistory {
			has = true
			break
		}
		var v sim.Value
		v, h = r.Log.Histories.Last(h)
		has = r.isNameOfValue(text, v)
		r.evalCost += costPerConditionEval
	}
	if has {
		w.lastMatchingHistory = rec.State
	} else {
		w.lastUnmatchedHistory = rec.State
	}
	return has
}

// messageMeetsCondition reports whether rec is the send or the delivery that the condition
// describes. With #n, only the n-th matching message ever sent counts.
func (r *Run) messageMeetsCondition(w *conditionTracker, rec *trace.Record) bool {
	if r.isMatchingEvent(&w.matcher, trace.Send, rec) {
		w.sendCounter.count++
		if w.sendCounter.count == w.matcher.ordinal {
			w.sendCounter.nthMessageID = rec.Message
		}
	}
	kind := trace.Send
	if w.cond.Kind == syntax.Received {
		kind = trace.Deliver
	}
	return r.isMatchingEvent(&w.matcher, kind, rec) &&
		(w.matcher.ordinal == 0 || rec.Message == w.sendCounter.nthMessageID)
}
