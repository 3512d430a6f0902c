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

	l := Line{At: period.from, Text: text}
	if troubles := h.troublesAt(period.from); len(earlier) > 0 && len(troubles) > 0 {
		l.Text += " At its beginning, " + clausesText(l.sayAll(troubles)) + "."
	}

	for _, f := range slices.Backward(earlier) {
		if f.isFault {
			l.clock = clockFor(span{f.at, period.to})
			l.Text += l.say(Claim{Form: HasEarlierFault, By: f.at})
			l.MentionsEarlierFault = true
			break
		}
	}
	return l
}

// troublesAt returns a claim for each lasting fault at the given time.
func (h *History) troublesAt(at Time) (claims []Claim) {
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
		claims = append(claims, Claim{Form: IsDown, Nodes: down})
	}
	if len(silent) > 0 {
		claims = append(claims, Claim{Form: IsSilent, Nodes: silent})
	}
	broken := slices.DeleteFunc(slices.Clone(h.broken), func(s silence) bool { return !s.contains(at) })
	for _, c := range groupByNode(broken, 0) {
		claims = append(claims, c.state())
	}
	return claims
}

// closingRemarks describes the end of the period, and says what limits the account.
func (h *History) closingRemarks(period span, facts []*fact) []Line {
	limits := Line{At: period.to}
	limits.Text = sentencesText(
		limits.sayOf(h.nodesWithoutRecording(period), LacksRecording),
		limits.sayOf(h.nodesWithLateRecording(period), BeginsWithNewDisk),
		h.incompleteConditions(period))

	remarks := []Line{h.outcome(period, facts), limits, h.clockRemark(period)}
	return slices.DeleteFunc(remarks, func(l Line) bool { return l.Text == "" })
}

// outcome says how the period ends. If nothing has happened, it also says what that does not prove.
func (h *History) outcome(period span, facts []*fact) Line {
	troubles := slices.Concat(h.troublesAt(period.to), h.lastingConditions())

	// The last line may be about recordings that end together, in which case nobody leads any more.
	when := "At the end of the trace, "
	if len(facts) > 0 && facts[len(facts)-1].topic == lastLines {
		when = "Until then, "
	}
	l := Line{At: period.to}
	l.Text = when + clausesText(l.sayAll(append([]Claim{h.leadershipAt(period.to)}, troubles...))) + "."

	hasNews := slices.ContainsFunc(facts, func(f *fact) bool { return f.isFault || f.topic == reports })
	isUneventful := !hasNews && len(troubles) == 0 && len(h.troublesAt(period.from)) == 0 &&
		h.serviceAt(period.to) == led && h.timeWithoutLeader(period).length() <= h.patience
	if isUneventful {
		l.Text += " The recordings contain no lasting silence, slowness or health condition." +
			" They do not show whether clients were served."
	}
	return l
}

// leadershipAt names the leader at the end of the recordings.
func (h *History) leadershipAt(end Time) Claim {
	switch h.serviceAt(end) {
	case led:
		return Claim{Form: LeadsAtEnd, Peers: []uint8{h.termAt(end).leader()}}
	case unknownService:
		return Claim{Form: ShowsNoLeader}
	}
	if o, ok := h.outageEndingAt(end); ok && o.length() > h.patience && o.text() != "" {
		return Claim{Form: HasHadNoLeader, Length: o.bounds()}
	}
	return Claim{Form: HasNoLeader}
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

// nodesWithLateRecording returns the nodes that are heard in a period before they start with a new
// disk. Their earlier recordings were on the old one.
func (h *History) nodesWithLateRecording(period span) (nodes []uint8) {
	for _, n := range h.nodes {
		first := n.processes[0]
		wasHeard := h.firstHeard(n.Node, span{period.from, first.start - h.patience}, anyMessage) != forever
		if first.beginning == beganEmpty && wasHeard {
			nodes = append(nodes, n.Node)
		}
	}
	return nodes
}

// clockRemark says how the clocks of the nodes differ, if they do.
func (h *History) clockRemark(period span) Line {
	l := Line{At: period.to}
	first := []uint8{h.nodes[0].Node}
	var offsets, sentences []string
	for _, n := range h.nodes {
		switch id := []uint8{n.Node}; {
		case slices.Contains(h.clocks.Uncompared, n.Node):
		case n.Ahead >= minClockOffset:
			offsets = append(offsets, l.say(Claim{Form: ClockIsAhead, Nodes: id, Length: exactly(n.Ahead)}))
		case n.Ahead <= -minClockOffset:
			offsets = append(offsets, l.say(Claim{Form: ClockIsBehind, Nodes: id, Length: exactly(-n.Ahead)}))
		}
	}
	if len(offsets) > 0 {
		sentences = append(sentences, l.sayOf(first, GivesTheTime)+clausesText(offsets)+".")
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
		sentences = append(sentences, l.say(Claim{Form: SharesNoMessage, Nodes: uncompared, Peers: first}))
	}
	l.Text = strings.Join(sentences, " ")
	return l
}
