package diagram

import "github.com/synodlab/synod/core/trace"

// lifeline is the layout state of one node.
type lifeline struct {
	lastEventX        int32           // position of its last event
	lastEventTime     int64           // time of its last event
	hasEvent          bool            // it has an event
	nextFreeLabelX    [2]int32        // first free px for labels above and below the line
	lastBroadcast     broadcastArrows // its latest broadcast, which the next arrow may join
	lastGlyphIsBig    bool            // its last event has a large symbol, such as a crash
	lastLabel         trace.Value     // label of its last event symbol, until time advances
	ongoingCrashIndex int32           // 1 + index in Gaps of its ongoing crash; 0 if none
	ongoingPauseIndex int32           // 1 + index in Gaps of its ongoing pause; 0 if none
}

// A broadcastArrows is the drawing of a broadcast: several arrows that leave one point and share
// one label.
type broadcastArrows struct {
	canAddArrows    bool
	pointsBothWays  bool // its arrows go both up and down
	messageType     uint8
	label           trace.Value
	startX          int32
	firstSendRecord uint32 // index of the Send record of its first arrow
}

// earliestEventX returns the earliest position for the next event of node n. effect says that the
// event results from the node's previous event, in which case the two may be closer together.
func (d *Diagram) earliestEventX(n trace.Node, effect bool) int32 {
	l := &d.lifelines[n]
	gap := d.opt.MinGap
	if !l.hasEvent {
		return d.timeColumn.startX
	}
	if effect && l.lastEventTime == d.timeColumn.timestamp {
		gap = gap * 5 / 8
	}
	if l.lastGlyphIsBig {
		gap += bigGlyphPadding
	}
	return max(d.timeColumn.startX, l.lastEventX+gap)
}

// bigGlyphPadding is the extra space that a large symbol, such as a crash, needs on each side, in
// px.
const bigGlyphPadding = 5

// setLastEventX records x as the position of the last event of node n.
func (d *Diagram) setLastEventX(n trace.Node, x int32) {
	l := &d.lifelines[n]
	if l.lastEventTime != d.timeColumn.timestamp {
		l.lastLabel = 0
	}
	l.lastEventX = x
	l.lastEventTime = d.timeColumn.timestamp
	l.hasEvent = true
	l.lastGlyphIsBig = false
	l.lastBroadcast.canAddArrows = false
}
