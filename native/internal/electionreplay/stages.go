package electionreplay

import (
	"slices"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight/account"
)

// This file turns the records of a contest into pictures and captions. The captions use the words
// of Play, which are in wasm/synod/internal/scene/caption.go.

// A director builds the stages of a contest in turn.
type director struct {
	*contest
	story
	nodes  []Node // the picture so far, by the log's numbers of the nodes
	stages []Stage
	title  string // what has happened to the old leader, as a clause, or ""
}

func (c *contest) replay() Replay {
	d := &director{contest: c, story: c.story()}
	d.cast()

	d.vacancy()
	d.prepare()
	d.promises()
	d.slot()
	d.setTimes()
	d.removeBystanders()

	title := d.name(c.winner) + " becomes the leader"
	if c.winner == c.old {
		title += " again"
	}
	if d.title != "" {
		title = d.title + ", and " + title
	}
	return Replay{
		Version: Version,
		Title:   say("%s", title),
		Winner:  c.Nodes[c.winner],
		Stages:  d.stages,
	}
}

// cast draws every node as a follower, unless it has recorded nothing around the election.
func (d *director) cast() {
	for n, name := range d.Nodes {
		node := Node{Name: name, Role: Follower, Status: "follower"}
		isOwn := func(x *trace.Record) bool { return int(x.Node) == n && isOwnEvent(x) }
		if d.first(d.start, d.phaseOneEnd(), isOwn) == none {
			node.Role = Unknown
			node.Status = "not recorded"
		}
		d.nodes = append(d.nodes, node)
	}
}

// isLed reports whether the picture shows the old leader in that role.
func (d *director) isLed() bool { return d.old != trace.NoNode && d.nodes[d.old].Role == Leader }

func (d *director) set(n trace.Node, role Role, status string) {
	d.nodes[n].Role = role
	d.nodes[n].Status = status
}

// add ends a stage with the picture as it is now.
func (d *director) add(s Stage) {
	at := slices.Max(append(s.times, s.at))
	s.PictureAt = d.zero + account.Time(at)
	// The term of a node without a recording ends with the last sign of it.
	if d.isLed() && at > d.logTime(d.oldTerm.To)+togetherMicros && at < d.at(d.won) {
		d.nodes[d.old] = Node{Name: d.Nodes[d.old], Role: Unknown, Status: "not recorded"}
	}

	// A ballot can take longer than the silence that has caused it.
	if d.old != trace.NoNode && d.nodes[d.old].Role == Silent && d.winnerHearsOldLeaderBy(at) {
		d.set(d.old, Unknown, "heard again")
	}

	s.Nodes = slices.Clone(d.nodes)
	slices.SortFunc(s.Nodes, func(a, b Node) int { return compareNames(a.Name, b.Name) })
	d.stages = append(d.stages, s)
}

// winnerHearsOldLeaderBy reports whether the old leader is running at the given time, and the winner
// has received a message from it since the first ballot.
func (d *director) winnerHearsOldLeaderBy(at int64) bool {
	isHeard := func(x *trace.Record) bool {
		return x.Kind == trace.Deliver && x.From == d.old && x.Node == d.winner
	}
	return !d.isAbsent(d.old, at) && d.first(d.began, d.after(at), isHeard) != none
}

func (d *director) skip(name, sentence, detail string) {
	d.add(Stage{Name: name, Sentence: sentence, Detail: detail, Skipped: true})
}

// removeBystanders removes the nodes without a vote from all pictures, unless a message needs them.
func (d *director) removeBystanders() {
	isNeeded := map[string]bool{}
	for n, name := range d.Nodes {
		isNeeded[name] = d.takesPart(trace.Node(n)) || trace.Node(n) == d.winner
	}
	for _, s := range d.stages {
		for _, m := range s.Messages {
			isNeeded[m.From] = true
			isNeeded[m.To] = true
		}
	}
	for i := range d.stages {
		s := &d.stages[i]
		s.Nodes = slices.DeleteFunc(s.Nodes, func(n Node) bool { return !isNeeded[n.Name] })
	}
}

// setTimes gives each recorded stage its time since the first, and keeps the stages in order.
func (d *director) setTimes() {
	var zero, latest int64
	hasZero := false
	for i := range d.stages {
		s := &d.stages[i]
		if !s.Skipped && !hasZero {
			zero = s.at
			hasZero = true
		}
		latest = max(latest, s.at)
		s.at = latest
		if !s.Skipped && s.Elapsed == "" {
			s.Elapsed = s.elapsedSince(zero)
		}
	}
}

func (s *Stage) elapsedSince(zero int64) string {
	times := append(s.times, s.at)
	first := max(slices.Min(times), zero)
	last := slices.Max(times)
	if last-first < togetherMicros {
		return formatMicros(s.at - zero)
	}
	return formatMicros(first-zero) + " to " + formatMicros(last-zero)
}
