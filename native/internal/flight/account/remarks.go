package account

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/synodlab/synod/native/internal/flight/events"
)

// minClockOffset is the smallest offset between two clocks that shows in the times of an account.
const minClockOffset = 100 * events.Millisecond

// heading gives the period, and the faults that began before it.
func (h *History) heading(period span, earlier []*fact) Line {
	from, to := utc(period.from), utc(period.to)
	text := fmt.Sprintf("The trace covers %s, from %s to %s UTC.",
		from.Format(time.DateOnly), from.Format(time.TimeOnly), to.Format(time.TimeOnly))
	if !isWithinOneDay(period) {
		text = fmt.Sprintf("The trace covers the time from %s to %s UTC.",
			from.Format(time.DateTime), to.Format(time.DateTime))
	}

	if len(earlier) > 0 {
		if troubles := h.troublesAt(period.from); len(troubles) > 0 {
			text += " At its beginning, " + clausesText(troubles) + "."
		}
	}

	for _, f := range slices.Backward(earlier) {
		if f.isFault {
			when := clockFor(span{f.at, period.to})(f.at)
			text += " The recordings also hold an earlier fault or change, at " + when + "."
			return Line{At: period.from, Text: text, MentionsEarlierFault: true}
		}
	}
	return Line{At: period.from, Text: text}
}

// troublesAt returns a clause for each lasting fault at the given time.
func (h *History) troublesAt(at Time) (clauses []string) {
	isMember := func(id uint8) bool { return h.removalOf(id, at) > at }
	var down, silent []uint8
	for _, n := range h.nodes {
		p := n.processAt(at)
		switch {
		case !n.absent.contains(at) || !isMember(n.Node):
		case p != nil && (p.ending == stopped || p.isSeenToExit()) && p.endsAt <= at:
			down = append(down, n.Node)
		default:
			silent = append(silent, n.Node)
		}
	}

	for _, d := range h.gone {
		isGone := d.contains(at) && !h.covers(d.node, at)
		if isGone && isMember(d.node) && !slices.Contains(silent, d.node) {
			silent = append(silent, d.node)
		}
	}

	if len(down) > 0 {
		clauses = append(clauses, nodesText(down, 0)+pick(down, " is down", " are down"))
	}
	if len(silent) > 0 {
		clauses = append(clauses, nodesText(silent, 0)+pick(silent, " is silent", " are silent"))
	}
	broken := slices.DeleteFunc(slices.Clone(h.broken), func(s silence) bool { return !s.contains(at) })
	for _, c := range groupByNode(broken, 0) {
		clauses = append(clauses, c.state(0))
	}
	return clauses
}

// closingRemarks describes the end of the period, and says what limits the account.
func (h *History) closingRemarks(period span, facts []*fact) []string {
	remarks := []string{
		h.outcome(period, facts),
		sentencesText(h.missingRecordings(period), h.lateRecordings(period), h.incompleteConditions(period)),
		h.clockRemark(period),
	}
	return slices.DeleteFunc(remarks, func(text string) bool { return text == "" })
}

// outcome says how the period ends. If nothing has happened, it also says what that does not prove.
func (h *History) outcome(period span, facts []*fact) string {
	troubles := slices.Concat(h.troublesAt(period.to), h.lastingConditions())

	// The last line may be about recordings that end together, in which case nobody leads any more.
	when := "At the end of the trace, "
	if len(facts) > 0 && facts[len(facts)-1].topic == lastLines {
		when = "Until then, "
	}
	text := when + clausesText(slices.Insert(slices.Clone(troubles), 0, h.leadershipAt(period.to))) + "."

	hasNews := slices.ContainsFunc(facts, func(f *fact) bool { return f.isFault || f.topic == reports })
	isUneventful := !hasNews && len(troubles) == 0 && len(h.troublesAt(period.from)) == 0 &&
		h.serviceAt(period.to) == led && h.timeWithoutLeader(period).length() <= h.patience
	if isUneventful {
		text += " The recordings contain no lasting silence, slowness or health condition." +
			" They do not show whether clients were served."
	}
	return text
}

// leadershipAt returns a clause that names the leader at the end of the recordings.
func (h *History) leadershipAt(end Time) string {
	switch h.serviceAt(end) {
	case led:
		return nodeText(h.termAt(end).leader()) + " leads"
	case unknownService:
		return "the recordings show no working leader"
	}
	if o, ok := h.outageEndingAt(end); ok && o.length() > h.patience && o.text() != "" {
		return "there has been no working leader for " + o.text()
	}
	return "there is no working leader"
}

// nodesWithoutRecording returns the nodes that take part in a period, but have no recording.
func (h *History) nodesWithoutRecording(period span) []uint8 {
	missing := map[uint8]bool{}
	for _, s := range h.silences {
		missing[s.sender] = h.lastHeard(s.sender, forever) == 0 && !h.isWitness(s.sender)
	}

	// A witness has no recorder. Its heartbeats never name a leader.
	namesLeader := func(e *events.Event) bool { return e.IsBeat && e.Ballot != 0 }
	for _, n := range h.nodes {
		for peer, deliveries := range n.deliveries {
			missing[peer] = missing[peer] || slices.ContainsFunc(deliveries, namesLeader)
		}
	}

	maps.DeleteFunc(missing, func(id uint8, isNode bool) bool {
		return !isNode || h.node(id) != nil || h.removalOf(id, period.from) < period.from
	})
	return slices.Collect(maps.Keys(missing))
}

// missingRecordings says how to add the recordings that a period lacks.
func (h *History) missingRecordings(period span) string {
	nodes := h.nodesWithoutRecording(period)
	if len(nodes) == 0 {
		return ""
	}
	return fmt.Sprintf(pick(nodes,
		"The recording of %s is missing, so the trace shows only what its peers heard. To add it, pass its data directory, or copies of its flight-* files, to `synod trace`.",
		"The recordings of %s are missing, so the trace shows only what their peers heard. To add them, pass their data directories, or copies of their flight-* files, to `synod trace`."),
		nodesText(nodes, 0))
}

// lateRecordings names the nodes that are heard in a period before they start with a new disk. Their
// earlier recordings were on the old one.
func (h *History) lateRecordings(period span) string {
	var nodes []uint8
	for _, n := range h.nodes {
		first := n.processes[0]
		wasHeard := h.firstHeard(n.Node, span{period.from, first.start - h.patience}, anyMessage) != forever
		if first.beginning == beganEmpty && wasHeard {
			nodes = append(nodes, n.Node)
		}
	}
	if len(nodes) == 0 {
		return ""
	}
	return fmt.Sprintf(pick(nodes,
		"The recording of %s begins with its new disk, so until then the trace shows only what its peers heard.",
		"The recordings of %s begin with their new disks, so until then the trace shows only what their peers heard."),
		nodesText(nodes, 0))
}

// clockRemark says how the clocks of the nodes differ, if they do.
func (h *History) clockRemark(period span) string {
	var offsets, sentences []string
	for _, n := range h.nodes {
		switch {
		case slices.Contains(h.clocks.Uncompared, n.Node):
		case n.Ahead >= minClockOffset:
			offsets = append(offsets, "that of "+nodeText(n.Node)+" is "+durationText(n.Ahead)+" ahead")
		case n.Ahead <= -minClockOffset:
			offsets = append(offsets, "that of "+nodeText(n.Node)+" is "+durationText(-n.Ahead)+" behind")
		}
	}
	if len(offsets) > 0 {
		sentences = append(sentences, "The nodes' clocks disagree. All times are by the clock of "+
			nodeText(h.nodes[0].Node)+", while "+clausesText(offsets)+".")
	}

	for _, step := range h.clocks.Steps {
		if step.At >= period.from {
			direction := "forward"
			if step.By < 0 {
				direction = "back"
			}
			sentences = append(sentences, fmt.Sprintf(
				"The clock of node %d was set %s by about %s at %s, and its earlier times are moved to match.",
				step.Node, direction, durationText(max(step.By, -step.By)), clockFor(period)(step.At)))
			break
		}
	}

	for _, c := range h.clocks.Changes {
		if c.At >= period.from {
			sentences = append(sentences, fmt.Sprintf(
				"The clock of node %d or %d has jumped or drifted, so times before %s can be wrong, and a jump can look like a pause.",
				c.Nodes[0], c.Nodes[1], clockFor(period)(c.At)))
			break
		}
	}

	uncompared := slices.DeleteFunc(slices.Clone(h.clocks.Uncompared), func(id uint8) bool {
		return h.node(id) == nil
	})
	if len(uncompared) > 0 {
		sentences = append(sentences, fmt.Sprintf(
			"No recorded message connects %s with %s, so their clocks could not be compared.",
			nodesText(uncompared, 0), nodeText(h.nodes[0].Node)))
	}
	return strings.Join(sentences, " ")
}
