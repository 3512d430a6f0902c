package electionreplay

import (
	"cmp"
	"slices"
	"strings"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight/events"
)

// This file builds the stages before the first ballot.

// maxVacancyStages leaves room for the three stages of Paxos. The page plays at most twelve.
const maxVacancyStages = 9

// vacancy shows the fault, and everything that has happened to the nodes until the first ballot.
func (d *director) vacancy() {
	if d.old != trace.NoNode && d.hasCause {
		d.set(d.old, Leader, "leader")
		d.nodes[d.old].Owner = d.Nodes[d.old]
	}
	for _, x := range d.earlier {
		d.apply(x)
	}
	if !d.hasCause {
		d.unknownFailure()
	}

	// An election that has waited for nodes to return needs no suspicion.
	lacksSuspicion := !slices.ContainsFunc(d.story.vacancy, func(x change) bool {
		return x.kind == suspects || x.isReturn()
	})
	room := maxVacancyStages - len(d.stages)
	if lacksSuspicion {
		room--
	}

	groups := group(d.story.vacancy)
	if excess := len(groups) - room; excess > 0 {
		middle := room / 2
		d.showGroups(groups[:middle])
		d.meanwhile(slices.Concat(groups[middle : middle+excess+1]...))
		groups = groups[middle+excess+1:]
	}
	d.showGroups(groups)
	if lacksSuspicion {
		d.skip(Suspicion,
			"No running node has recorded a suspicion of the leader before this election.", "")
	}

	for _, x := range d.earlier {
		d.stages[0].include(x)
	}
}

func (d *director) showGroups(groups [][]change) {
	for _, changes := range groups {
		var s Stage
		switch first := changes[0]; {
		case first.isFailure():
			s = d.failure(changes)
		case first.isReturn():
			s = d.comeback(changes)
		case first.kind == fallsSilent:
			s = d.silence()
		case first.kind == stepsDown:
			s = d.stepDown(first)
		default:
			s = d.suspicion(changes)
		}
		d.addChanges(s, changes)
	}
}

// addChanges ends a stage with the picture after the changes.
func (d *director) addChanges(s Stage, changes []change) {
	s.at = changes[0].at
	for _, x := range changes {
		d.apply(x)
		s.include(x)
		s.times = append(s.times, x.at)
	}
	d.add(s)
}

func (s *Stage) include(x change) {
	if x.record != none {
		s.records = append(s.records, x.record)
	}
}

// apply draws a change.
func (d *director) apply(x change) {
	switch x.kind {
	case stops:
		d.set(x.node, Stopped, "stopped")
	case freezes:
		d.set(x.node, Silent, "frozen")
	case fallsSilent:
		d.set(x.node, Silent, "silent")
	case restarts:
		d.set(x.node, Follower, "restarted")
	case wakes:
		d.set(x.node, Follower, "runs again")
	case stepsDown:
		d.set(x.node, Follower, "follower")
	case suspects:
		if d.nodes[x.node].Role == Follower {
			d.set(x.node, Follower, "suspects "+d.name(d.old))
		}
	}
	d.nodes[x.node].Owner = ""
}

// unknownFailure says that the recordings do not show how the old leader's term has ended.
func (d *director) unknownFailure() {
	s := Stage{Name: Failure, Skipped: true, at: d.from}
	s.Sentence = "The recordings do not show an earlier leader, or what happened to it."
	if d.old != trace.NoNode {
		s.Sentence = say("The recordings do not show that %s, the earlier leader, has stopped or frozen.", d.name(d.old))
	}
	s.Detail = d.otherFailures(d.earlier, []trace.Node{d.old}, "")
	d.add(s)
}

// failure describes some nodes that stop together, or that freeze together.
func (d *director) failure(changes []change) Stage {
	s := Stage{Name: Failure}
	leader := slices.IndexFunc(changes, func(x change) bool { return d.isLed() && x.node == d.old })
	subjects := changes
	if leader >= 0 {
		subjects = changes[leader : leader+1]
	}

	nodes := nodesOf(subjects)
	who := d.list(nodes)
	verb := agree(nodes, "stops", "stop")
	if changes[0].kind == freezes {
		verb = agree(nodes, "freezes", "freeze")
	}
	if leader >= 0 {
		d.title = who + " " + verb
		who += ", the leader,"
		s.Detail = "Nothing can be written until the others have elected a leader."
	} else if d.isLed() && d.lacksMajority(changes[len(changes)-1].at) {
		s.LacksMajority = true
		s.Detail = say("%s, the leader, cannot write anything without a majority.", d.name(d.old))
	}

	switch length := commonLength(subjects); {
	case length != 0:
		s.Sentence = say("%s %s, and %s not run for %s.", who, verb, agree(nodes, "does", "do"),
			formatMicros(length))
	case leader >= 0 && changes[0].kind == stops:
		s.Sentence = say("%s has stopped, and the cluster has no leader.", who)
	default:
		s.Sentence = say("%s %s.", who, verb)
	}

	others := changes
	if len(d.stages) == 0 {
		others = slices.Concat(d.earlier, changes)
	}
	s.Detail = join(s.Detail, d.otherFailures(others, nodes, " too"))
	return s
}

// commonLength returns the length of some freezes, or 0 if they differ or have not ended.
func commonLength(changes []change) int64 {
	byLength := func(a, b change) int { return cmp.Compare(a.length, b.length) }
	shortest := slices.MinFunc(changes, byLength).length
	if slices.MaxFunc(changes, byLength).length-shortest >= togetherMicros {
		return 0
	}
	return shortest
}

// otherFailures describes the failures of the nodes that a caption has not named yet.
func (d *director) otherFailures(failures []change, named []trace.Node, suffix string) string {
	others := slices.DeleteFunc(slices.Clone(failures), func(x change) bool {
		return slices.Contains(named, x.node)
	})
	return d.recount(others, suffix)
}

// recount describes failures and returns in the present perfect, with a sentence for each kind.
func (d *director) recount(changes []change, suffix string) (text string) {
	participles := []string{stops: "stopped", freezes: "frozen", restarts: "restarted", wakes: "resumed"}
	for kind, participle := range participles {
		nodes := nodesOf(slices.DeleteFunc(slices.Clone(changes), func(x change) bool {
			return x.kind != changeKind(kind)
		}))
		if len(nodes) > 0 {
			text = join(text, say("%s %s %s%s.", d.list(nodes), agree(nodes, "has", "have"), participle, suffix))
		}
	}
	return text
}

func (d *director) silence() Stage {
	d.title = d.name(d.old) + " falls silent"
	s := Stage{
		Name:     Failure,
		Sentence: say("%s, the leader, falls silent.", d.name(d.old)),
		Detail:   "Its messages no longer reach the others, who cannot tell why.",
	}
	if len(d.stages) == 0 {
		s.Detail = join(s.Detail, d.otherFailures(d.earlier, nil, ""))
	}
	return s
}

func (d *director) stepDown(x change) Stage {
	s := Stage{
		Name:     StepDown,
		Sentence: say("%s is no longer the leader.", d.name(x.node)),
		Detail:   "A leader steps down when it loses its majority, or is asked to.",
	}
	if d.lacksMajority(x.at) {
		s.LacksMajority = true
		s.Detail = "It has lost its majority, so it steps down."
	}
	// The recordings show no other fault.
	if len(d.stages) == 0 {
		s.Name = Failure
		s.Detail = join(s.Detail, d.otherFailures(d.earlier, nil, ""))
	}
	d.title = cmp.Or(d.title, d.name(x.node)+" steps down")
	return s
}

func (d *director) suspicion(changes []change) Stage {
	nodes := nodesOf(changes)
	s := Stage{Name: Suspicion}
	s.Sentence = say("%s %s that %s has failed.", d.list(nodes), agree(nodes, "suspects", "suspect"),
		d.name(d.old))

	sawClose := func(x change) bool { return d.sawConnectionClose(&d.Records[x.record]) }
	var silence events.Time
	for _, x := range changes {
		if length, isDoubt := events.ParseSilence(d.Names.Text(d.Records[x.record].Value)); isDoubt {
			silence = cmp.Or(silence, length)
		}
	}

	switch {
	case slices.ContainsFunc(changes, sawClose):
		s.Detail = "Its connections have closed, so there is no need to wait for an election timer."
	case silence != 0:
		s.Detail = say("It has been silent for %s, which is longer than usual, so there is no need to wait for an election timer.",
			formatMicros(int64(silence)))
	case d.nodes[d.old].Role == Silent:
		s.Detail = "A silent leader may only be slow, so the others wait for an election timer."
	default:
		s.Detail = "Its heartbeats no longer arrive."
	}
	return s
}

// comeback describes some nodes that restart together, or that wake together.
func (d *director) comeback(changes []change) Stage {
	nodes := nodesOf(changes)
	s := Stage{
		Name:     Restart,
		Sentence: say("%s %s.", d.list(nodes), agree(nodes, "restarts", "restart")),
		Detail:   "An election needs a majority of the nodes.",
	}
	if changes[0].kind == wakes {
		s.Name = Return
		s.Sentence = say("%s %s again.", d.list(nodes), agree(nodes, "runs", "run"))
	}
	if d.lacksMajority(changes[len(changes)-1].at) {
		s.LacksMajority = true
		s.Detail = "An election needs a majority of the nodes, and there are still too few."
	}
	return s
}

// meanwhile sums up the changes for which a replay has no room.
func (d *director) meanwhile(changes []change) {
	s := Stage{
		Name:     Meanwhile,
		Sentence: say("%d more events happen at %s.", len(changes), d.list(nodesOf(changes))),
		Detail:   "They are too many to show one by one. The picture shows the cluster after the last one.",
	}
	d.addChanges(s, changes)
}

func join(sentences, more string) string { return strings.TrimSpace(sentences + " " + more) }
