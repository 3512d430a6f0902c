package election

import (
	"cmp"
	"slices"

	"github.com/synodlab/synod/core/trace"
)

// This file lists what has happened to the nodes between the fault and the victory.

// A changeKind says what has happened to a node. Changes with the same time are in this order.
type changeKind uint8

const (
	stops changeKind = iota
	freezes
	restarts
	wakes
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

func (a absence) beginning() change {
	c := change{kind: stops, node: a.node, at: a.from, record: a.crash}
	if a.isFrozen {
		c.kind = freezes
		if a.comeback != none {
			c.length = a.to - a.from
		}
	}
	return c
}

func (a absence) ending() change {
	c := change{kind: restarts, node: a.node, at: a.to, record: a.comeback}
	if a.isFrozen {
		c.kind = wakes
	}
	return c
}

func (c *contest) changeAt(kind changeKind, record int) change {
	return change{kind: kind, node: c.Records[record].Node, at: c.at(record), record: record}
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
	stepDown := c.first(c.start, c.began, isStepDownOf(c.old))
	s := c.findFault(stepDown)

	var all []change
	if stepDown != none {
		all = append(all, c.changeAt(stepsDown, stepDown))
	}
	// Several nodes that fail together are one fault, although only the last one is decisive.
	faultFrom := max(s.from-togetherMicros, c.startsAt())
	for _, a := range c.absences {
		switch {
		case a.to < s.from:
			continue
		case a.from < faultFrom:
			s.earlier = append(s.earlier, a.beginning())
		case a.from < a.to:
			all = append(all, a.beginning())
		}
		if a.comeback != none {
			all = append(all, a.ending())
		}
	}
	for _, i := range c.suspicions {
		if suspicion := c.changeAt(suspects, i); c.isAboutTheFault(suspicion, s.from) {
			all = append(all, suspicion)
		}
	}

	// The time of a fault is an estimate, which must not put it after the suspicions that it causes.
	place := func(x change) int64 {
		if x.kind == suspects && x.at >= s.from-togetherMicros {
			return min(max(x.at, s.from), c.at(c.began))
		}
		return x.at
	}
	slices.SortStableFunc(all, func(a, b change) int {
		return cmp.Or(cmp.Compare(place(a), place(b)), cmp.Compare(a.kind, b.kind))
	})
	for _, x := range all {
		if place(x) <= c.at(c.began) {
			s.vacancy = append(s.vacancy, x)
		} else if x.at < c.at(c.won) {
			s.during = append(s.during, x)
		}
	}
	return s
}

// findFault returns a story that has only its beginning.
func (c *contest) findFault(stepDown int) story {
	termEnd := c.at(c.began)
	if stepDown != none {
		termEnd = c.at(stepDown)
	}
	crash := slices.IndexFunc(c.absences, func(a absence) bool {
		return a.crash != none && a.crash == c.oldCrash
	})
	if crash >= 0 {
		termEnd = min(termEnd, c.absences[crash].from)
	}

	s := story{from: termEnd, hasCause: stepDown != none || crash >= 0}
	if at, found := c.lastDisabled(termEnd); found {
		from, isRecorded := c.onset(at)
		s.from = from
		s.hasCause = s.hasCause || isRecorded
	} else if !s.hasCause && len(c.suspicions) > 0 {
		s.from = min(s.from, c.at(c.suspicions[0]))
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
