package scenario

import (
	"strconv"

	"github.com/synodlab/synod/core/scenario/internal/syntax"
	"github.com/synodlab/synod/core/trace"
)

// messageCounter counts the messages for a metric incrementally, reading each trace record once.
type messageCounter struct {
	matcher     messageMatcher
	hasMatcher  bool // whether matcher has been initialized
	traceCursor int
	count       int64
}

func (r *Run) evalMetric(o *Outcome, c *syntax.FigureIs) (met bool, detail string, err *Error) {
	n, known, err := r.metricValue(&o.messageCounter, &c.Figure)
	if err != nil {
		return false, "", err
	}
	if !known {
		return false, "there is no " + c.Figure.Name + ": the command was not answered", nil
	}
	text := strconv.FormatInt(n, 10)
	if isDurationMetric(&c.Figure) {
		text = Micros(n).String()
	}
	return evalComparison(n, c.Op, c.N), "it is " + text, nil
}

// isDurationMetric reports whether a metric is a duration rather than a count.
func isDurationMetric(f *syntax.Figure) bool { return f.Name == "latency" }

// metricValue returns the current value of a metric. known is false only for the latency of a
// command that has not been answered.
func (r *Run) metricValue(t *messageCounter, f *syntax.Figure) (n int64, known bool, err *Error) {
	switch f.Name {
	case "sent":
		return r.countMessages(t, trace.Send, f)
	case "delivered":
		return r.countMessages(t, trace.Deliver, f)
	case "lost":
		return r.countMessages(t, trace.Lose, f)
	case "rounds":
		return int64(r.Judge.Rounds()), true, nil
	case "preempted":
		return int64(r.Judge.Preempted()), true, nil
	case "rolled-back":
		return int64(r.Judge.RolledBack()), true, nil
	case "latency":
		n, known = r.Judge.Latency(r.resolveValue(f.Command))
		return n, known, nil
	}
	return int64(len(r.Log.Records)), true, nil
}

// countMessages counts the trace events of the given kind whose message matches the metric's
// selector.
func (r *Run) countMessages(
	t *messageCounter, kind trace.Kind, f *syntax.Figure,
) (n int64, known bool, err *Error) {
	if !t.hasMatcher {
		t.hasMatcher = true
		t.matcher = messageMatcher{kinds: allMessageKindsMask, from: allNodesMask, to: allNodesMask}
		if f.HasMessage {
			if t.matcher, err = r.newMessageMatcher(&f.Message); err != nil {
				t.hasMatcher = false
				return 0, false, err
			}
		}
	}
	r.evalCost += costPerConditionEval * (len(r.Log.Records) - t.traceCursor)
	for ; t.traceCursor < len(r.Log.Records); t.traceCursor++ {
		if r.isMatchingEvent(&t.matcher, kind, &r.Log.Records[t.traceCursor]) {
			t.count++
		}
	}
	return t.count, true, nil
}
