package diagram

import "math"

// Distances along the time axis, in px.
const (
	minTimeStepPx           = 8   // minimum distance between two instants
	idleCollapseThresholdPx = 220 // an idle interval longer than this is collapsed
	collapsedIdleWidth      = 84  // width of a collapsed interval
	maxColumnWidth          = 220 // simultaneous events that need more width start a new column

	baseArrowLength       = 26 // minimum length of a message that crosses no row
	arrowLengthPerRow     = 8
	maxRowsForArrowLength = 6 // maximum number of rows that add to the length
)

// timeColumn is the position on the time axis where simultaneous events start. From there, each
// node lays out its own events, so that those of different nodes line up. A column has a maximum
// width, which limits the cost of keeping its arrows and event symbols sorted.
type timeColumn struct {
	timestamp int64
	startX    int32
}

// A Fold is an interval without visible events that is collapsed in the picture. It is 16 bytes
// long.
type Fold struct {
	Micros int64  // how much time passes
	X      int32  // position of its middle on the time axis, in px
	Event  uint32 // the first record after it
}

// A Tick is a labeled point on the time axis. It is 16 bytes long.
type Tick struct {
	At    int64 // virtual time, microseconds
	X     int32 // px along time
	Event uint32
}

// The minimum distance between two ticks, in px. A tick's label is about 40 px wide and 12 px high.
const (
	minAxisTickGap         = 72
	minAxisTickGapVertical = 48
)

// moveToTime advances the current position on the time axis to time at, the timestamp of record i.
// The position never moves backward: a timestamp that is earlier than the previous one is treated
// as equal to it.
func (d *Diagram) moveToTime(at int64, i int) {
	c := &d.timeColumn
	switch {
	case !d.timeAxisStarted:
		d.timeAxisStarted = true
		c.timestamp = at
	case at > c.timestamp:
		d.advanceTimeAxis(uint64(at)-uint64(c.timestamp), i)
		c.timestamp = at
	case d.lastX()-c.startX > maxColumnWidth:
		c.startX = d.lastX() + minTimeStepPx
		return
	default:
		return
	}
	d.addAxisTick(at, i)
}

// advanceTimeAxis moves the current position on the time axis forward by dt microseconds, and at
// least past the last event. The distance is proportional to dt, except that a long interval is
// collapsed to a fixed width and recorded in Folds.
func (d *Diagram) advanceTimeAxis(dt uint64, i int) {
	c := &d.timeColumn
	edge := d.lastX()
	px := dt / uint64(d.opt.Scale)
	most := uint64(idleCollapseThresholdPx)
	beats := d.omittedHeartbeats
	if d.hasOmittedRecords {
		most = collapsedIdleWidth * 3 / 2 // collapse sooner, to show that records were omitted
	}
	d.hasOmittedRecords = false
	d.omittedHeartbeats = 0
	if px <= most+uint64(edge-c.startX) {
		c.startX = max(c.startX+int32(px), edge+minTimeStepPx)
		return
	}
	c.startX = edge + collapsedIdleWidth
	d.Folds = append(d.Folds,
		Fold{
			Micros: int64(min(dt, math.MaxInt64)),
			X:      edge + collapsedIdleWidth/2,
			Event:  uint32(i),
		})
	d.FoldBeats = append(d.FoldBeats, beats)
}

func (d *Diagram) addAxisTick(at int64, i int) {
	gap := int32(minAxisTickGap)
	if d.opt.Vertical {
		gap = minAxisTickGapVertical
	}
	if n := len(d.Ticks); n > 0 && d.timeColumn.startX-d.Ticks[n-1].X < gap {
		return
	}
	d.Ticks = append(d.Ticks, Tick{At: at, X: d.timeColumn.startX, Event: uint32(i)})
}

// minArrowLength returns the minimum length along the time axis of a message between two rows, in
// px.
func minArrowLength(from, to uint8) int32 {
	rows := int32(to) - int32(from)
	if rows < 0 {
		rows = -rows
	}
	return baseArrowLength + arrowLengthPerRow*min(rows, maxRowsForArrowLength)
}
