package account

import (
	"fmt"
	"slices"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight/events"
)

// This file finds the times in which commands were slow. It measures each command at its leader,
// from the proposal to the event "chosen", which a node records once it has executed the command.

const (
	// A command is slow if it takes this much longer than the network explains.
	slowCommand = 300 * events.Millisecond
	// unknownRoundTrip is the most that the network explains, if heartbeats do not show its delay.
	unknownRoundTrip = 300 * events.Millisecond
	// maxRoundTrip is the most that distance can explain.
	maxRoundTrip = 500 * events.Millisecond

	// A slow period needs this many slow commands, which have waited for this long altogether.
	// Commands that wait at the same time count once toward that.
	minSlowCommands = 3
	minSlowTime     = events.Second
	// A slow period ends after this time without a slow command, or else after maxSlowGap if no
	// command was recorded at all.
	slowGap    = 5 * events.Second
	maxSlowGap = 60 * events.Second
	// minScatteredTime is what slow commands outside any such period must add up to. They count
	// only if they were slow on minSlowCommands separate occasions.
	minScatteredTime = 3 * events.Second
)

// A slowPeriod is a span in which several recorded commands were slow.
type slowPeriod struct {
	span
	waits       []span // of the slow commands
	recorded    int    // all commands, including the fast ones
	isScattered bool   // it gathers the slow commands that are too far apart to form a period
}

// times returns the median and the longest time of the slow commands.
func (s *slowPeriod) times() (median, longest Time) {
	var all []Time
	for _, wait := range s.waits {
		all = append(all, wait.length())
	}
	slices.Sort(all)
	return all[len(all)/2], all[len(all)-1]
}

func (s *slowPeriod) isSignificant() bool {
	occasions := unite(s.waits)
	var waited Time
	for _, wait := range occasions {
		waited += wait.length()
	}
	if s.isScattered {
		return len(occasions) >= minSlowCommands && waited >= minScatteredTime
	}
	return len(s.waits) >= minSlowCommands && waited >= minSlowTime
}

// A timedCommand is a recorded command, from its proposal to its execution at the leader.
type timedCommand struct {
	span
	isSlow bool
}

// timeCommands measures the commands of all leaders, in the order of their executions.
func (h *History) timeCommands() {
	var outages []span
	for _, o := range h.leaderless {
		outages = append(outages, o.span)
	}

	for _, n := range h.nodes {
		var waits []span
		for _, p := range n.processes {
			waits = append(waits, n.commandsLedBy(p)...)
		}
		// An outage or a pause has its own line, which says more than the wait that it causes.
		explained := unite(slices.Concat(outages, n.pauses))
		waits = slices.DeleteFunc(waits, func(s span) bool { return len(explained.overlapping(s)) > 0 })
		if len(waits) == 0 {
			continue
		}

		limit := slowCommand + h.roundTripOf(n, slices.MinFunc(waits, byLength).length())
		for _, wait := range waits {
			h.commands = append(h.commands, timedCommand{wait, wait.length() > limit})
		}
	}
	slices.SortStableFunc(h.commands, func(a, b timedCommand) int { return byEnd(a.span, b.span) })
}

// commandsLedBy returns the time that each recorded command of a leader took.
func (n *node) commandsLedBy(p *process) (waits []span) {
	type proposal struct {
		at         Time
		first, end uint32 // slots
	}
	var ballot events.Ballot
	var pending []proposal // in the order of their slots
	var proposedEnd uint32

	for i := range p.events {
		e := &p.events[i]
		isProposal := e.Kind == trace.Accept || (e.Kind == trace.Send && e.IsAccept)
		switch {
		case e.Kind == trace.StepDown:
			pending = nil // another leader will finish these slots
		case isProposal && e.Ballot.Owner() == n.Node:
			if e.Ballot != ballot {
				ballot = e.Ballot
				pending = nil
				proposedEnd = 0
			}
			// Only the first message about a slot counts, not those to other peers or repeated ones.
			if end := e.Slot + uint32(e.Slots); end > proposedEnd {
				pending = append(pending, proposal{e.At, e.Slot, end})
				proposedEnd = end
			}
		case e.Kind == trace.Chosen:
			for len(pending) > 0 && pending[0].end <= e.Slot {
				pending = pending[1:]
			}
			if len(pending) > 0 && pending[0].first <= e.Slot && pending[0].at <= e.At {
				waits = append(waits, span{pending[0].at, e.At})
			}
		}
	}
	return waits
}

// roundTripOf returns how much of a command's time the distance to a leader's peers can explain. It
// uses the fastest messages, so that a congested link does not pass for a long one.
func (h *History) roundTripOf(leader *node, fastestCommand Time) (longest Time) {
	for peer := range leader.deliveries {
		back, isBackKnown := leader.shortestDelayFrom(peer)
		there, isThereKnown := h.node(peer).shortestDelayFrom(leader.Node)
		if isBackKnown && isThereKnown {
			longest = max(longest, there+back)
		} else {
			longest = max(longest, min(fastestCommand, unknownRoundTrip))
		}
	}
	return min(longest, maxRoundTrip)
}

// shortestDelayFrom returns the time of the fastest message from a peer. The node may be nil.
func (n *node) shortestDelayFrom(peer uint8) (shortest Time, isKnown bool) {
	if n == nil {
		return 0, false
	}
	shortest = forever
	for _, e := range n.deliveries[peer] {
		if !isSendUnrecorded(e) {
			shortest = min(shortest, Time(e.Delay-1)*events.Millisecond)
		}
	}
	return shortest, shortest != forever
}

// slowPeriods groups the slow commands that were executed during a span.
func (h *History) slowPeriods(during span) (all []*slowPeriod) {
	var current *slowPeriod
	fast := 0 // commands since the last slow one
	for _, c := range h.commands {
		if !during.contains(c.to) {
			continue
		}
		if !c.isSlow {
			fast++
			continue
		}

		longestGap := slowGap
		if fast == 0 {
			longestGap = maxSlowGap
		}
		if current == nil || c.from-current.to > longestGap {
			current = &slowPeriod{span: span{from: max(c.from, during.from)}}
			all = append(all, current)
			fast = 0
		}
		current.to = c.to
		current.waits = append(current.waits, c.span)
		current.recorded += fast + 1
		fast = 0
	}

	all = append(all, h.scatteredPeriod(all))
	return slices.DeleteFunc(all, func(s *slowPeriod) bool { return !s.isSignificant() })
}

// scatteredPeriod gathers the periods that are too small by themselves, such as a recurring stall.
func (h *History) scatteredPeriod(periods []*slowPeriod) *slowPeriod {
	scattered := &slowPeriod{span: span{forever, 0}, isScattered: true}
	for _, s := range periods {
		if !s.isSignificant() {
			scattered.from = min(scattered.from, s.from)
			scattered.to = s.to
			scattered.waits = append(scattered.waits, s.waits...)
		}
	}
	for _, c := range h.commands {
		if scattered.from <= c.to && c.to <= scattered.to {
			scattered.recorded++
		}
	}
	return scattered
}

// occasions returns the spans that a timeline shows of a period.
func (s *slowPeriod) occasions() spans {
	if s.isScattered {
		return unite(s.waits)
	}
	return spans{s.span}
}

// slowFacts returns the slow periods, and divides one that contains the moment since.
func (h *History) slowFacts(since Time) (all []*fact) {
	for _, s := range slices.Concat(h.slowPeriods(span{0, since}), h.slowPeriods(span{since, forever})) {
		median, longest := s.times()
		when := "for " + durationText(s.length())
		if s.isScattered {
			when = "now and then during " + durationText(s.length())
		}
		clause := fmt.Sprintf(
			"%s, commands are slow to be chosen and executed: %d of the %d that were recorded typically take %s, and up to %s",
			when, len(s.waits), s.recorded, durationText(median), durationText(longest))
		f := newFact(s.from, slowPeriods, nil, Form(clause))
		f.until = s.to
		f.isFault = true
		all = append(all, f)
	}
	return all
}
