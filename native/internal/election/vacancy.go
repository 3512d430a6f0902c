package election

import (
	"slices"
	"strings"

	"github.com/synodlab/synod/core/trace"
)

// This file builds the stages before the first ballot.

// failure shows how the old leader's term ended. It returns the record from which on that is known.
func (d *director) failure() int {
	s := Stage{
		Name:   Failure,
		Detail: "Nothing can be written until the others have elected a leader.",
		crash:  none,
	}
	from := d.began
	if len(d.suspicions) > 0 {
		from = min(from, d.suspicions[0])
	}
	others := d.markOutages(&s)

	if d.old == trace.NoNode {
		s.Sentence = "The recordings do not show an earlier leader, or what happened to it."
		s.Detail = others
		s.Skipped = true
		d.add(s)
		return d.start
	}

	old := d.name(d.old)
	crash := d.crashOfOldLeader()
	stepDown := d.first(d.start, d.began, isStepDownOf(d.old))
	pausedAt, pause := d.pause(d.old, from)
	s.at = d.at(from)

	switch {
	case stepDown != none && (crash == none || stepDown < crash) && pause == 0:
		from = stepDown
		s.at = d.at(stepDown)
		s.records = append(s.records, stepDown)
		d.title = old + " steps down"
		s.Sentence = say("%s is no longer the leader.", old)
		s.Detail = "A leader steps down when it loses its majority, or is asked to."
	case crash != none:
		from = min(from, crash)
		s.at = d.at(from)
		s.crash = crash
		s.records = append(s.records, crash)
		d.set(d.old, Stopped, "stopped")
		d.title = old + " stops"
		s.Sentence = say("%s, the leader, has stopped, and the cluster has no leader.", old)
	case pause != 0:
		s.at = pausedAt
		d.set(d.old, Silent, "frozen")
		d.title = old + " freezes"
		s.Sentence = say("%s, the leader, freezes, and does not run for %s.", old,
			formatMicros(pause.Microseconds()))
	case len(d.suspicions) > 0:
		d.set(d.old, Silent, "silent")
		d.title = old + " falls silent"
		s.Sentence = say("%s, the leader, falls silent.", old)
		s.Detail = "The recordings do not show when or why."
		s.Skipped = true
	default:
		s.Sentence = say("The recordings show no failure of %s, the earlier leader.", old)
		s.Detail = ""
		s.Skipped = true
	}

	s.Detail = strings.TrimSpace(s.Detail + " " + others)
	d.add(s)
	return from
}

// markOutages shows the other nodes that are down before the election, and says so in a sentence.
func (d *director) markOutages(s *Stage) string {
	var down []trace.Node
	for n := range trace.Node(len(d.Nodes)) {
		crash := d.outage(n, d.began)
		// The election may have had to wait for this node.
		if restart := d.last(d.start, d.began, isRestartOf(n)); crash == none && restart != none {
			crash = d.outageDuringVacancy(n, restart)
		}
		if crash == none {
			continue
		}

		d.set(n, Stopped, "stopped")
		s.records = append(s.records, crash)
		if n != d.old {
			down = append(down, n)
		}
	}
	if len(down) == 0 {
		return ""
	}
	stopped := "stopped"
	if d.old != trace.NoNode && d.nodes[d.old].Role == Stopped {
		stopped += " too"
	}
	return say("%s %s %s.", d.list(down), agree(down, "has", "have"), stopped)
}

func isRestartOf(n trace.Node) func(*trace.Record) bool {
	return func(x *trace.Record) bool { return x.Kind == trace.Restart && x.Node == n }
}

// outageDuringVacancy returns the crash before a restart, unless a leader was at work afterwards.
func (d *director) outageDuringVacancy(n trace.Node, restart int) int {
	termEnds := func(x *trace.Record) bool {
		return x.Node == d.old && (x.Kind == trace.Crash || x.Kind == trace.StepDown)
	}
	if d.old != trace.NoNode && d.first(d.start, restart, termEnds) == none {
		return none
	}
	return d.outage(n, restart)
}

func (d *director) suspicion() {
	// A node that is drawn as stopped may have a suspicion from before its crash, or after its restart.
	d.suspicions = slices.DeleteFunc(d.suspicions, func(i int) bool {
		return d.nodes[d.Records[i].Node].Role == Stopped
	})
	if len(d.suspicions) == 0 {
		d.skip(Suspicion,
			"No running node has recorded a suspicion of the leader before this election.", "")
		return
	}

	var nodes []trace.Node
	for _, i := range d.suspicions {
		n := d.Records[i].Node
		nodes = append(nodes, n)
		if d.nodes[n].Role == Follower {
			d.set(n, Follower, "suspects "+d.name(d.old))
		}
	}

	s := Stage{Name: Suspicion, at: d.at(d.suspicions[0]), records: d.suspicions}
	s.Sentence = say("%s %s that %s has failed.", d.list(nodes), agree(nodes, "suspects", "suspect"),
		d.name(d.old))

	sawClose := func(i int) bool { return d.sawConnectionClose(&d.Records[i]) }
	switch {
	case slices.ContainsFunc(d.suspicions, sawClose):
		s.Detail = "Its connections have closed, so there is no need to wait for an election timer."
	case d.nodes[d.old].Role == Silent:
		s.Detail = "A silent leader may only be slow, so the others wait for an election timer."
	default:
		s.Detail = "Its heartbeats no longer arrive."
	}
	d.add(s)
}

// restart shows the nodes that have come back while the cluster had no leader.
func (d *director) restart(from int) {
	var nodes []trace.Node
	s := Stage{Name: Restart, Detail: "An election needs a majority of the nodes."}
	for _, i := range d.restarts(from) {
		n := d.Records[i].Node
		if d.outage(n, d.began) != none || slices.Contains(nodes, n) {
			continue
		}
		d.set(n, Follower, "restarted")
		nodes = append(nodes, n)
		s.records = append(s.records, i)
	}
	if len(nodes) == 0 {
		return
	}

	s.at = d.at(s.records[0])
	s.Sentence = say("%s %s.", d.list(nodes), agree(nodes, "restarts", "restart"))
	d.add(s)
}
