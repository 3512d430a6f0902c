package electionreplay

import (
	"cmp"
	"slices"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight/events"
)

// This file lists what has happened to the nodes between the fault and the victory.

// A changeKind says what has happened to a node. Changes with the same time are in this order.
type changeKind uint8

const (
	stops changeKind = iota
	freezes
	restarts
	wakes
	fallsSilent
	stepsDown
	suspects
)

// A change is one event of one node.
type change struct {
	kind   changeKind
	node   trace.Node
	at     int64
	record int   // or none
	length int64 // of a freeze from which the node has woken, and otherwise 0
}

func (c change) isFailure() bool { return c.kind == stops || c.kind == freezes }
func (c change) isReturn() bool  { return c.kind == restarts || c.kind == wakes }

// changesOf returns the beginning of an absence, and its end.
func (c *contest) changesOf(a absence) (beginning, end change) {
	if !a.isFrozen {
		return c.newChange(stops, a.node, a.from), c.newChange(restarts, a.node, a.to)
	}
	beginning = c.newChange(freezes, a.node, a.from)
	if c.hasEnded(a) {
		beginning.length = a.to - a.from
	}
	return beginning, c.newChange(wakes, a.node, a.to)
}

// hasEnded reports whether a node runs after an absence. It may be killed while it is frozen.
func (c *contest) hasEnded(a absence) bool {
	return a.to <= c.logTime(c.facts.End()) && !c.isAbsent(a.node, a.to)
}

// newChange returns a change with the record that shows it, if the log has one.
func (c *contest) newChange(kind changeKind, n trace.Node, at int64) change {
	// Merging the events of several nodes can delay a record.
	record := c.first(c.after(at-1), c.after(at+togetherMicros), func(x *trace.Record) bool {
		shows := [...]bool{
			stops:     x.Kind == trace.Crash,
			restarts:  x.Kind == trace.Restart || c.isNote(x, events.Starts),
			wakes:     c.isNote(x, events.Wakes),
			stepsDown: x.Kind == trace.StepDown,
		}
		return x.Node == n && shows[kind]
	})
	return change{kind: kind, node: n, at: at, record: record}
}

// A story holds the changes of a contest, in the order of their times.
type story struct {
	from     int64    // the time of the fault
	hasCause bool     // the changes show why the old leader's term has ended
	earlier  []change // the failures that are older than the fault, and still in effect
	vacancy  []change // up to the first ballot
	during   []change // from then on, up to the victory
}

func (c *contest) story() story {
	s := story{from: min(c.faultAt, c.at(c.began))}
	termEnd := c.logTime(c.oldTerm.To)

	var all []change
	if c.old != trace.NoNode && c.oldTerm.StepsDown && termEnd <= c.at(c.began) {
		all = append(all, c.newChange(stepsDown, c.old, termEnd))
		s.hasCause = true
	}

	// Several nodes that fail together are one fault, although only the last one is decisive.
	faultFrom := max(s.from-togetherMicros, c.logTime(c.oldTerm.From))
	for _, a := range c.absences {
		if a.to < s.from || a.from >= c.at(c.won) || !c.takesPart(a.node) {
			continue
		}
		beginning, end := c.changesOf(a)
		if a.from < faultFrom {
			s.earlier = append(s.earlier, beginning)
		} else {
			all = append(all, beginning)
			endsTerm := a.node == c.old || (a.from <= termEnd && c.lacksMajority(a.from))
			s.hasCause = s.hasCause || (endsTerm && a.from <= c.at(c.began))
		}
		if c.hasEnded(a) {
			all = append(all, end)
		}
	}

	// A stop or a freeze says more than the silence that it causes.
	isExplained := slices.ContainsFunc(all, func(x change) bool {
		return x.node == c.old && x.isFailure() && x.at <= c.at(c.began)
	})
	if c.old != trace.NoNode && c.oldTerm.SilentFrom != 0 && !isExplained {
		all = append(all, c.newChange(fallsSilent, c.old, c.logTime(c.oldTerm.SilentFrom)))
		s.hasCause = true
	}

	for _, i := range c.suspicions {
		suspicion := change{kind: suspects, node: c.Records[i].Node, at: c.at(i), record: i}
		// An older suspicion, such as one across a broken link, has not caused this election.
		if (suspicion.at >= faultFrom || !s.hasCause) && c.isAboutTheFault(suspicion, s.from) {
			all = append(all, suspicion)
		}
	}

	slices.SortStableFunc(all, func(a, b change) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.kind, b.kind))
	})
	for _, x := range all {
		// A follower may suspect the leader only after another one has started its ballot.
		if x.at <= c.at(c.began) || x.kind == suspects {
			s.vacancy = append(s.vacancy, x)
		} else if x.at < c.at(c.won) {
			s.during = append(s.during, x)
		}
	}
	return s
}

// isAboutTheFault reports whether a suspicion helps to explain the election.
func (c *contest) isAboutTheFault(suspicion change, faultAt int64) bool {
	return !slices.ContainsFunc(c.absences, func(a absence) bool {
		if a.node != suspicion.node {
			return false
		}
		leftBeforeFault := suspicion.at <= a.from && a.from <= faultAt
		// A node that has just returned suspects healthy peers too.
		hasReturned := faultAt <= a.to && a.to <= suspicion.at
		sawFailure := a.isFrozen && c.isAbsent(c.old, suspicion.at)
		return leftBeforeFault || (hasReturned && !sawFailure)
	})
}

// group returns the changes of each stage. Equal changes share one if they have happened together.
// Suspicions always do, because the timers of the nodes differ by design.
func group(changes []change) (groups [][]change) {
	for _, x := range changes {
		if n := len(groups); n > 0 {
			first := groups[n-1][0]
			if x.kind == first.kind && (x.kind == suspects || x.at-first.at < togetherMicros) {
				groups[n-1] = append(groups[n-1], x)
				continue
			}
		}
		groups = append(groups, []change{x})
	}
	return groups
}

func nodesOf(changes []change) (nodes []trace.Node) {
	for _, x := range changes {
		if !slices.Contains(nodes, x.node) {
			nodes = append(nodes, x.node)
		}
	}
	return nodes
}
