package election

import (
	"slices"

	"github.com/synodlab/synod/core/trace"
)

// This file decides which records belong to an election.

const (
	// rivalryMicros is how long before or after a ballot another one counts as its rival.
	rivalryMicros = 1_000_000
	// stragglerMicros is how long after a decision a slow node's messages are still shown.
	stragglerMicros = 500_000
	// togetherMicros is the time within which events count as simultaneous, as in an account.
	togetherMicros = 500_000
	// aftermathMicros is how long after its end an absence may still cause an election.
	aftermathMicros = 5_000_000
)

// A contest holds the records of one election, by their indexes.
type contest struct {
	*history
	start   int   // the first record after the previous election
	end     int   // the next election's victory, or the length of the log
	won     int   // the winner's Lead record
	deposed []int // the Lead records of rivals that won first, and lost to a higher ballot at once

	winner trace.Node
	ballot int64
	old    trace.Node // the previous leader, or trace.NoNode if the log does not show it

	oldCrash int // the crash that has ended the old leader's term, or none
	// absences are those of the history, with a better time for oldCrash.
	absences []absence

	began      int // the first record of any candidate's ballot
	suspicions []int
	prepares   []int
	answers    []int // promises and refusals
}

func (h *history) contests() []*contest {
	var all []*contest
	for i, x := range h.Records {
		if x.Kind != trace.Lead {
			continue
		}

		c := &contest{history: h, won: i, winner: x.Node, ballot: x.Ballot}
		if n := len(all); n > 0 {
			previous := all[n-1]
			c.start = previous.won + 1
			if previous.isContinuedBy(c) {
				all[n-1] = previous.joinedWith(c)
				continue
			}
		}
		all = append(all, c)
	}

	for i, c := range all {
		c.end = len(h.Records)
		if i+1 < len(all) {
			c.end = all[i+1].won
		}
		c.findMessages()
		c.findOldLeader()
		c.oldCrash = c.crashOfOldLeader()
		c.findSuspicions()
		c.dateOldCrash()
	}
	return all
}

// isContinuedBy reports whether the next victory only settles a duel, in which c's winner led for a
// moment. If that winner has failed instead, the next victory is a new election.
func (c *contest) isContinuedBy(next *contest) bool {
	failure := c.first(c.won, next.won, func(x *trace.Record) bool {
		return (x.Kind == trace.Crash && x.Node == c.winner) ||
			(c.isNote(x, trace.Suspects) && x.To == c.winner)
	})
	return failure == none && c.at(next.won)-c.at(c.won) < rivalryMicros
}

// joinedWith returns one contest for both victories, whose winner has the higher ballot.
func (c *contest) joinedWith(next *contest) *contest {
	if !isHigher(next.ballot, c.ballot) {
		return c
	}
	next.start = c.start
	next.deposed = append(c.deposed, c.won)
	return next
}

// findMessages selects phase 1 of the winning ballot, and of the ballots that competed with it.
func (c *contest) findMessages() {
	c.began = c.first(c.start, c.won+1, func(x *trace.Record) bool { return x.Ballot == c.ballot })

	ballots := []int64{c.ballot}
	rivalsFrom := max(c.start, c.after(c.at(c.began)-rivalryMicros))
	for i := rivalsFrom; i < c.won; i++ {
		x := &c.Records[i]
		// A ballot begins with its owner's promise. A prepare message may be a late one of the old
		// leader instead.
		if x.Kind == trace.Promise && x.Node == c.owner(x.Ballot) {
			ballots = append(ballots, x.Ballot)
			c.began = min(c.began, i)
		}
	}

	end := c.phaseOneEnd()
	for i := c.began; i < end; i++ {
		x := &c.Records[i]
		if !slices.Contains(ballots, x.Ballot) {
			continue
		}
		switch c.messageKind(x) {
		case "prepare":
			c.prepares = c.withMessage(c.prepares, i, end)
		case "promise", "nack":
			c.answers = c.withMessage(c.answers, i, end)
		}
	}
}

// phaseOneEnd returns the first record that is too late to be shown with the promises.
func (c *contest) phaseOneEnd() int { return min(c.end, c.after(c.at(c.won)+stragglerMicros)) }

// withMessage adds a message to a list, unless it only repeats one. Of several copies, it keeps the
// first that arrives before the record end.
func (c *contest) withMessage(list []int, message, end int) []int {
	x := &c.Records[message]
	known := slices.IndexFunc(list, func(i int) bool {
		y := &c.Records[i]
		return x.Type == y.Type && x.Ballot == y.Ballot && x.From == y.From && x.To == y.To
	})
	if known < 0 {
		return append(list, message)
	}

	if !c.arrivesBefore(list[known], end) && c.arrivesBefore(message, end) {
		list[known] = message
	}
	return list
}

func (c *contest) arrivesBefore(message, end int) bool {
	arrival := c.arrival(message)
	return arrival != none && arrival < end
}

// findOldLeader takes the highest ballot that has led. A leader that was frozen still uses a lower
// one when it wakes. An idle cluster records only heartbeats, which the log lacks, so the search
// starts with the first leader. If that is unknown, only the suspicions name one.
func (c *contest) findOldLeader() {
	c.old = c.firstLeader
	var highest int64
	for i := range c.began {
		x := &c.Records[i]
		// A leader that steps down may already know its successor's ballot, and then records that.
		endsTerm := x.Kind == trace.StepDown && x.Node == c.owner(x.Ballot)
		hasLed := x.Kind == trace.Lead || endsTerm || c.messageKind(x) == "accept"
		switch {
		case hasLed && isHigher(x.Ballot, highest):
			highest = x.Ballot
			c.old = c.owner(x.Ballot)
		case highest == 0 && c.firstLeader == trace.NoNode && c.sawConnectionClose(x):
			c.old = x.To
		}
	}
	if c.old != trace.NoNode {
		return
	}

	// A candidate records that its leader is silent when it starts its ballot.
	latest := c.last(c.start, c.began, func(x *trace.Record) bool {
		return c.isNote(x, trace.Suspects)
	})
	if latest != none && c.at(c.began)-c.at(latest) < rivalryMicros {
		c.old = c.Records[latest].To
	}
}

// findSuspicions selects each node's last suspicion of the old leader before the victory.
func (c *contest) findSuspicions() {
	for n := range trace.Node(len(c.Nodes)) {
		i := c.last(c.start, c.won, func(x *trace.Record) bool {
			return c.isNote(x, trace.Suspects) && x.Node == n && x.To == c.old
		})
		if i == none {
			continue
		}

		trust := c.first(i, c.won, func(x *trace.Record) bool {
			return c.isNote(x, trace.Trusts) && x.Node == n && x.To == c.old
		})
		// A leader that has been restarted is trusted again, but has still lost its ballot.
		if trust == none || (c.oldCrash != none && c.oldCrash < trust) {
			c.suspicions = append(c.suspicions, i)
		}
	}
	slices.Sort(c.suspicions)
}

// crashOfOldLeader returns the crash that has ended the old leader's term.
func (c *contest) crashOfOldLeader() int {
	isCrash := func(x *trace.Record) bool { return x.Kind == trace.Crash && x.Node == c.old }
	if crash := c.first(c.start, c.began, isCrash); crash != none {
		return crash
	}

	// A crash is dated by the node's last message, which a slow peer may have received only during
	// the election.
	next := c.first(c.began, c.end, func(x *trace.Record) bool {
		return x.Node == c.old && x.Kind != trace.Lose
	})
	if next != none && isCrash(&c.Records[next]) && c.at(next) < c.at(c.won)+stragglerMicros {
		return next
	}
	return none
}

// dateOldCrash moves the old leader's crash before its effects, because its time is only an estimate.
func (c *contest) dateOldCrash() {
	c.absences = slices.Clone(c.history.absences)
	// A leader that has stepped down may well have stopped only after the election began.
	if c.oldCrash == none || c.first(c.start, c.oldCrash, isStepDownOf(c.old)) != none {
		return
	}

	at := min(c.at(c.oldCrash), c.at(c.began))
	if len(c.suspicions) > 0 && at-c.at(c.suspicions[0]) < rivalryMicros {
		at = min(at, c.at(c.suspicions[0]))
	}
	for i, a := range c.absences {
		if a.crash == c.oldCrash {
			c.absences[i].from = at
		}
	}
}

// startsAt returns the time of the previous victory, or 0 if the log has none.
func (c *contest) startsAt() int64 {
	if c.start == 0 {
		return 0
	}
	return c.at(c.start - 1)
}

// A slot holds the records of phase 2 for one slot.
type slot struct {
	chosen   int   // at the leader
	end      int   // the first record that is too late to be shown
	requests []int // accept
	replies  []int // accepted
	votes    []int // the Accept records
}

// firstSlot returns the new leader's first slot for which the log has the request, the replies of a
// majority and the decision. A busy node records only a sample of the slots, and two nodes may
// sample at different rates. If no slot has enough replies, it returns the first that has the rest.
func (c *contest) firstSlot() (s slot, found bool) {
	// The winner may crash, and learn of later slots as a follower.
	term := c.first(c.won, c.end, func(x *trace.Record) bool {
		return x.Node == c.winner && (x.Kind == trace.Crash || x.Kind == trace.StepDown)
	})
	if term == none {
		term = c.end
	}

	requested := map[int64]int{}
	// The requests for adopted entries leave in the turn of the victory, and precede its record.
	for i := c.began; i < term; i++ {
		x := &c.Records[i]
		first, isRequested := requested[x.Slot]
		switch {
		case !isRequested && x.Ballot == c.ballot && c.messageKind(x) == "accept":
			requested[x.Slot] = i
		case isRequested && x.Kind == trace.Chosen && x.Node == c.winner:
			next := c.slotBetween(first, i)
			if len(next.replies) >= len(c.Nodes)/2 {
				return next, true
			}
			if !found {
				s = next
				found = true
			}
		}
	}
	return s, found
}

// hasProposed reports whether the log shows any part of phase 2 of the winning ballot.
func (c *contest) hasProposed() bool {
	return none != c.first(c.began, c.end, func(x *trace.Record) bool {
		return x.Ballot == c.ballot && (x.Kind == trace.Accept || c.messageKind(x) == "accept")
	})
}

func (c *contest) slotBetween(request, chosen int) slot {
	s := slot{chosen: chosen, end: min(c.end, c.after(c.at(chosen)+stragglerMicros))}
	number := c.Records[chosen].Slot
	for i := request; i < s.end; i++ {
		x := &c.Records[i]
		if x.Ballot != c.ballot || x.Slot != number {
			continue
		}

		if c.messageKind(x) == "accept" {
			s.requests = c.withMessage(s.requests, i, s.end)
		}
		if x.Kind != trace.Accept {
			continue
		}
		s.votes = append(s.votes, i)
		if reply := c.replyTo(i); reply != none {
			s.replies = append(s.replies, reply)
		}
	}
	return s
}

// replyTo returns the message that reports a vote. It does not name the slot, because it covers all
// earlier ones too, but the node sends it in the same turn in which the vote becomes durable.
func (c *contest) replyTo(vote int) int {
	v := &c.Records[vote]
	return c.first(vote, c.after(v.At), func(x *trace.Record) bool {
		return x.Kind == trace.Send && x.Node == v.Node && x.Ballot == v.Ballot &&
			c.messageKind(x) == "accepted"
	})
}
