package electionreplay

import (
	"fmt"
	"slices"
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// This file builds the stages that have messages: the two phases of Paxos.

func (d *director) prepare() {
	d.campaign(d.ballot)
	if len(d.prepares) == 0 {
		d.skip(Prepare, say("The prepare messages of %s were not recorded.", d.name(d.winner)), "")
		return
	}

	s := Stage{Name: Prepare, at: d.at(d.began)}
	candidates := []trace.Node{d.winner}
	var asked []trace.Node
	for _, i := range d.prepares {
		x := &d.Records[i]
		d.show(&s, i, "prepare "+ballotText(x.Ballot), d.phaseOneEnd())
		s.times = append(s.times, x.At)
		if x.Ballot == d.ballot {
			asked = append(asked, x.To)
		} else if !slices.Contains(candidates, x.From) {
			candidates = append(candidates, x.From)
			d.campaign(x.Ballot)
		}
	}

	winner := d.name(d.winner)
	ballot := ballotText(d.ballot)
	if len(candidates) > 1 {
		s.Sentence = say("%s are competing to become the leader, and each sends prepare.",
			d.list(candidates))
		s.Detail = say("A ballot is a numbered attempt to lead, and a higher one overrules a lower one. "+
			"Ballot %s belongs to %s.", ballot, winner)
	} else {
		s.Sentence = say("%s starts ballot %s, and sends prepare to %s.", winner, ballot,
			d.list(asked))
		s.Detail = "A ballot is a numbered attempt to lead, which needs promises from a majority. " +
			"Its first number counts the attempts, and its last one names the node."
	}
	d.add(s)
}

func (d *director) campaign(ballot int64) {
	if n := d.owner(ballot); n != trace.NoNode {
		d.set(n, Candidate, "ballot "+ballotText(ballot))
		d.nodes[n].Owner = d.Nodes[n]
	}
}

func (d *director) promises() {
	s := Stage{Name: Promises, at: d.at(d.won), records: append(d.deposed, d.won)}
	var inTime, late []trace.Node
	hasRefusal := false
	for _, i := range d.answers {
		x := &d.Records[i]
		if d.messageKind(x) == "nack" {
			d.show(&s, i, "nack "+ballotText(x.Ballot), d.phaseOneEnd())
			hasRefusal = true
			continue
		}

		d.show(&s, i, "promise "+ballotText(x.Ballot), d.phaseOneEnd())
		if x.Ballot != d.ballot {
			continue
		}
		d.set(x.From, Follower, "promised "+ballotText(d.ballot))
		d.nodes[x.From].Owner = d.Nodes[d.winner]
		if d.arrivesBefore(i, d.won) {
			inTime = append(inTime, x.From)
			s.times = append(s.times, x.At)
		} else if d.arrival(i) != none {
			late = append(late, x.From)
		}
	}
	meantime := d.markChangesDuringBallot(&s)
	// The old leader may not have noticed yet that it has been replaced.
	if d.isLed() {
		d.set(d.old, Follower, "replaced")
	}
	d.set(d.winner, Leader, "leader")

	winner := d.name(d.winner)
	var details []string
	if len(inTime) == 0 {
		s.Sentence = say("%s is now the leader, but the promises that elected it were not recorded.",
			winner)
		s.Skipped = len(s.Messages) == 0
	} else {
		s.Sentence = say("%s %s with a promise, and %s is now the leader.", d.list(inTime),
			agree(inTime, "answers", "answer"), winner)
		details = append(details, say(
			"With its own promise, %s has promises from a majority, which will refuse every lower ballot.",
			winner))
	}

	for _, i := range d.deposed {
		x := &d.Records[i]
		details = append(details, say("%s led for a moment, with the lower ballot %s.",
			d.name(x.Node), ballotText(x.Ballot)))
		if down := d.first(i, d.phaseOneEnd(), isStepDownOf(x.Node)); down != none {
			s.records = append(s.records, down)
		}
	}
	if meantime != "" {
		details = append(details, meantime)
	}
	if hasRefusal {
		details = append(details, "A nack refuses a ballot that has been overruled.")
	}
	if len(late) > 0 {
		details = append(details, say("The promise%s of %s came later.", agree(late, "", "s"),
			d.list(late)))
	}
	s.Detail = strings.Join(details, " ")
	d.add(s)
}

// markChangesDuringBallot shows the nodes that have failed or returned during phase 1, and says so.
func (d *director) markChangesDuringBallot(s *Stage) string {
	for _, x := range d.during {
		s.include(x)
		// A node that has returned may have promised since.
		role := d.nodes[x.node].Role
		if x.isFailure() || role == Stopped || role == Silent {
			d.apply(x)
		}
	}
	return d.recount(d.during, " in the meantime")
}

func isStepDownOf(n trace.Node) func(*trace.Record) bool {
	return func(x *trace.Record) bool { return x.Kind == trace.StepDown && x.Node == n }
}

func (d *director) slot() {
	winner := d.name(d.winner)
	first, found := d.firstSlot()
	if !found && d.hasProposed() {
		d.skip(FirstSlot,
			say("%s has proposed an entry, but the recordings do not follow one until it is chosen.", winner), "")
		return
	}
	if !found {
		d.skip(FirstSlot, say("The recordings show no slot that %s has filled since.", winner),
			"An idle cluster has nothing to write.")
		return
	}

	chosen := &d.Records[first.chosen]
	value := d.Names.Text(chosen.Value)
	entry := entryLabel(value)
	s := Stage{Name: FirstSlot, at: d.at(first.requests[0])}
	var asked, answering []trace.Node
	for _, i := range first.requests {
		d.show(&s, i, "accept "+entry, first.end)
		asked = append(asked, d.Records[i].To)
	}
	for _, i := range first.replies {
		d.show(&s, i, "accepted", first.end)
		answering = append(answering, d.Records[i].From)
	}

	s.records = slices.Concat(s.records, first.votes, []int{first.chosen})
	for _, i := range append(first.votes, first.chosen) {
		n := d.Records[i].Node
		if n != d.winner {
			d.set(n, Follower, "follower")
		}
		d.nodes[n].Owner = d.Nodes[d.winner]
		d.nodes[n].Slot = chosen.Slot
		d.nodes[n].Entry = entry
		d.nodes[n].Chosen = n == d.winner
	}

	replies := "but the answers were not recorded"
	if len(answering) > 0 {
		replies = fmt.Sprintf("and %s %s accepted", d.list(answering),
			agree(answering, "answers", "answer"))
	}
	s.Sentence = say("%s sends accept to %s, %s.", winner, d.list(asked), replies)
	s.Detail = say("A majority has then accepted %s in slot %d, so it is chosen.", entryInWords(value), chosen.Slot)

	// The time of a later slot would suggest a longer outage than the clients have seen.
	asksForIt := func(i int) bool { return d.Records[i].Ballot == d.ballot && d.Records[i].Slot == chosen.Slot }
	if d.isSampled && !slices.ContainsFunc(d.prepares, asksForIt) {
		s.Elapsed = "later"
		s.Detail += " Slots are places in the log. Busy nodes record only a sample, so others may have been chosen before this one."
	} else {
		s.Detail += " Slots are places in the log, and this is the new leader's first recorded one."
	}
	d.add(s)
}

// show adds a message to a stage, with its delivery or its loss if that precedes the record end.
func (d *director) show(s *Stage, message int, label string, end int) {
	x := &d.Records[message]
	kind := d.messageKind(x)
	m := Message{
		ID:     x.Message,
		From:   d.Nodes[x.From],
		To:     d.Nodes[x.To],
		Label:  label,
		Answer: kind != "prepare" && kind != "accept",
	}
	if owner := d.owner(x.Ballot); owner != trace.NoNode {
		m.Owner = d.Nodes[owner]
	}

	s.records = append(s.records, message)
	switch last, hasEnded := d.ends[message]; {
	case x.Kind == trace.Deliver:
	case !hasEnded || last >= end:
		m.Fate = "late"
	case d.Records[last].Kind == trace.Lose:
		m.Fate = "lost"
		s.records = append(s.records, last)
	default:
		s.records = append(s.records, last)
	}
	s.Messages = append(s.Messages, m)
}
