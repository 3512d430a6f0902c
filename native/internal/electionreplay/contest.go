package electionreplay

import (
	"slices"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight/account"
)

// This file decides which records belong to an election.

const (
	// rivalryMicros is how long before or after a ballot another one counts as its rival.
	rivalryMicros = 1_000_000
	// stragglerMicros is how long after a decision a slow node's messages are still shown.
	stragglerMicros = 500_000
	// togetherMicros is the time within which events count as simultaneous, as in an account.
	togetherMicros = 500_000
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
	voters []uint8

	faultAt int64
	oldTerm account.Predecessor
	old     trace.Node // the leader of that term, or trace.NoNode

	began      int // the first record of any candidate's ballot
	suspicions []int
	prepares   []int
	answers    []int // promises and refusals
}

// contests returns the elections whose victory is in the log.
func (h *history) contests() []*contest {
	var all []*contest
	start := 0
	for _, e := range h.facts.Elections() {
		ballot := -int64(e.Ballot) // as in a record
		won := h.first(start, len(h.Records), func(x *trace.Record) bool {
			return x.Kind == trace.Lead && x.Ballot == ballot
		})
		if won == none {
			continue
		}

		var c *contest
		if n := len(all); n > 0 && all[n-1].isContinuedBy(e) {
			c = all[n-1]
			c.deposed = append(c.deposed, c.won)
		} else {
			c = &contest{history: h, start: start, faultAt: h.logTime(e.FaultAt), oldTerm: e.Old}
			c.old = h.node(e.Old.Leader)
			all = append(all, c)
		}
		c.won = won
		c.winner = h.Records[won].Node
		c.ballot = ballot
		c.voters = e.Voters
		start = won + 1
	}

	for i, c := range all {
		c.end = len(h.Records)
		if i+1 < len(all) {
			c.end = all[i+1].won
		}
		c.findMessages()
		c.findSuspicions()
	}
	return all
}

// isContinuedBy reports whether the next victory only settles a duel, in which c's winner led for a
// moment. If that winner has failed or resigned instead, the next victory is a new election.
func (c *contest) isContinuedBy(next account.Election) bool {
	at := c.logTime(next.At)
	nextBegan := c.first(c.start, c.after(at), func(x *trace.Record) bool { return x.Ballot == -int64(next.Ballot) })
	ending := c.first(c.won, nextBegan, func(x *trace.Record) bool {
		return (x.Kind == trace.StepDown && x.Node == c.winner) || (c.isNote(x, trace.Suspects) && x.To == c.winner)
	})
	isSoon := at-c.at(c.won) < rivalryMicros && c.node(next.Old.Leader) == c.winner
	return isSoon && ending == none && !c.isAbsent(c.winner, at)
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

// findSuspicions selects each node's last suspicion of the old leader before the victory.
func (c *contest) findSuspicions() {
	// The log need not have the old leader's victory.
	termStart := max(c.start, c.after(c.logTime(c.oldTerm.From)))
	for n := range trace.Node(len(c.Nodes)) {
		i := c.last(termStart, c.won, func(x *trace.Record) bool {
			return c.isNote(x, trace.Suspects) && x.Node == n && x.To == c.old
		})
		if i == none {
			continue
		}

		trust := c.first(i, c.began, func(x *trace.Record) bool {
			return c.isNote(x, trace.Trusts) && x.Node == n && x.To == c.old
		})
		// A leader that has been restarted is trusted again, but has still lost its ballot.
		if trust == none || c.isAbsent(c.old, c.at(i)) {
			c.suspicions = append(c.suspicions, i)
		}
	}
	slices.Sort(c.suspicions)
}

// takesPart reports whether a node is a voter, or has led before the election.
func (c *contest) takesPart(n trace.Node) bool {
	return n == c.old || slices.ContainsFunc(c.voters, func(id uint8) bool { return c.node(id) == n })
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
			if len(next.replies) >= len(c.voters)/2 {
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
