package diagram

import "github.com/synodlab/synod/core/trace"

// lifeline is the layout state of one node.
type lifeline struct {
	x         int32       // position of its last event
	lastTime  int64       // time of its last event
	hasEvent  bool        // it has an event
	laneEnds  [2]int32    // first free px for labels above and below the line
	broadcast broadcast   // its latest broadcast, which the next arrow may join
	lastIsBig bool        // its last event has a large symbol, such as a crash
	lastLabel trace.Value // label of its last event symbol, until time advances
	down      int32       // 1 + index in Gaps of its ongoing crash; 0 if none
	paused    int32       // 1 + index in Gaps of its ongoing pause; 0 if none
}

// A broadcast is the drawing of a broadcast: several arrows that leave one point and share one
// label.
type broadcast struct {
	open     bool
	bothWays bool // its arrows go both up and down
	typ      uint8
	label    trace.Value
	x        int32
	first    uint32 // index of the Send record of its first arrow
}

// earliestX returns the earliest position for the next event of node n. effect says that the event
// results from the node's previous event, in which case the two may be closer together.
func (d *Diagram) earliestX(n trace.Node, effect bool) int32 {
	l, gap := &d.lifelines[n], d.opt.MinGap
	if !l.hasEvent {
		return d.column.base
	}
	if effect && l.lastTime == d.column.at {
		gap = gap * 5 / 8
	}
	if l.lastIsBig {
		gap += bigGlyphPadding
	}
	return max(d.column.base, l.x+gap)
}

// bigGlyphPadding is the extra space that a large symbol, such as a crash, needs on each side, in
// px.
const bigGlyphPadding = 5

// setLastEvent records x as the position of the last event of node n.
func (d *Diagram) setLastEvent(n trace.Node, x int32) {
	l := &d.lifelines[n]
	if l.lastTime != d.column.at {
		l.lastLabel = 0
	}
	l.x, l.lastTime, l.hasEvent, l.lastIsBig, l.broadcast.open = x, d.column.at, true, false, false
}
