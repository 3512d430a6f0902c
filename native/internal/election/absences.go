package election

import (
	"math"
	"slices"
	"time"

	"github.com/synodlab/synod/core/trace"
	"github.com/synodlab/synod/native/internal/flight/events"
	"github.com/synodlab/synod/native/internal/timeline"
)

// This file finds the periods in which a node did not run.

const (
	beforeLog int64 = -1
	forever   int64 = math.MaxInt64
)

// An absence is a period in which a node was stopped or frozen.
type absence struct {
	node     trace.Node
	isFrozen bool
	from, to int64
	crash    int // the record of its beginning, or none
	comeback int // the node's first record afterwards, or none
}

func (a absence) includes(at int64) bool { return a.from <= at && at < a.to }

// absencesOf returns the absences of a node that the log shows.
func (h *history) absencesOf(n trace.Node) (all []absence) {
	crash := none
	hasRun := false
	for i := range h.Records {
		x := &h.Records[i]
		if x.Node != n || x.Kind == trace.Lose {
			continue
		}

		a := absence{node: n, from: x.At, to: x.At, crash: crash, comeback: i}
		switch {
		case x.Kind == trace.Crash:
			if crash == none {
				crash = i
			}
			continue
		case crash != none:
			a.from = h.at(crash)
			all = append(all, a)
		case x.Kind == trace.Restart:
			// The crash is older than the log, or has fallen into a gap and has no known time.
			if !hasRun {
				a.from = beforeLog
			}
			all = append(all, a)
		case h.isNote(x, events.Wakes):
			if length, err := time.ParseDuration(h.Names.Text(x.Value)); err == nil {
				a.isFrozen = true
				a.from = max(x.At-length.Microseconds(), 0)
				all = append(all, a)
			}
		}
		crash = none
		hasRun = true
	}

	if crash != none {
		all = append(all, absence{node: n, from: h.at(crash), to: forever, crash: crash, comeback: none})
	}
	return all
}

// unendedFreezes returns the freezes from which a node has not woken, because they go on or have
// ended with a kill. The node cannot have recorded them, but the timeline has them.
func (h *history) unendedFreezes(n trace.Node, picture *timeline.Timeline) (all []absence) {
	if picture == nil {
		return nil
	}
	lane := slices.IndexFunc(picture.Lanes, func(l timeline.Lane) bool { return l.Name == h.name(n) })
	if lane < 0 || len(picture.Lanes[lane].Rows) == 0 {
		return nil
	}

	for _, band := range picture.Lanes[lane].Rows[0].Bands {
		// A merged band has gaps, whose times are unknown.
		if band.Kind != timeline.Paused || band.Count != 0 {
			continue
		}
		a := absence{node: n, isFrozen: true, from: band.From * 1000, to: forever, crash: none, comeback: none}
		// The timeline rounds to milliseconds.
		next := h.first(h.after((band.To-2)*1000), len(h.Records), func(x *trace.Record) bool {
			return x.Node == n && x.Kind != trace.Lose
		})
		switch {
		case next == none && band.To >= picture.Length:
			all = append(all, a)
		case next != none && h.Records[next].Kind == trace.Crash && h.at(next) <= (band.To+2)*1000:
			a.to = h.at(next)
			all = append(all, a)
		}
	}
	return all
}

func (c *contest) isAbsent(n trace.Node, at int64) bool {
	return slices.ContainsFunc(c.absences, func(a absence) bool { return a.node == n && a.includes(at) })
}

func (c *contest) lacksMajority(at int64) bool {
	running := 0
	for n := range trace.Node(len(c.Nodes)) {
		if !c.isAbsent(n, at) {
			running++
		}
	}
	return running <= len(c.Nodes)/2
}

// isDisabled reports whether absences keep the old leader from working at the given time.
func (c *contest) isDisabled(at int64) bool { return c.isAbsent(c.old, at) || c.lacksMajority(at) }

// lastDisabled returns the last moment up to the given one at which the old leader could not work.
// It may step down or be replaced only after the absent nodes have returned.
func (c *contest) lastDisabled(until int64) (at int64, found bool) {
	if c.isDisabled(until) {
		return until, true
	}
	for _, a := range c.absences {
		isRecent := max(until-aftermathMicros, c.startsAt()) < a.to && a.to <= until
		if isRecent && a.to > at && c.isDisabled(a.to-1) {
			at = a.to - 1
			found = true
		}
	}
	return at, found
}

// onset returns when the old leader has stopped working, given a later time at which it still did
// not work. If that was before the contest's records, it returns their beginning and false.
func (c *contest) onset(disabledAt int64) (at int64, isRecorded bool) {
	for c.isDisabled(disabledAt) {
		at = beforeLog
		for _, a := range c.absences {
			if a.includes(disabledAt) {
				at = max(at, a.from)
			}
		}
		if at < c.startsAt() {
			return c.startsAt(), false
		}
		disabledAt = at - 1
	}
	return at, true
}
