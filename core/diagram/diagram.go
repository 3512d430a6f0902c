// Package diagram is a supporting package that lays out a run as a space-time diagram and draws it
// as SVG.
//
// To run a scenario, use [github.com/synodlab/synod/core/scenario].
//
// Each node is a lifeline along which time runs, and each message is an arrow between two lifelines
// (M-04, K-15). The layout depends only on the trace and the options. At full detail it is also
// append-only: when the log grows, existing elements keep their positions. A page can therefore
// draw a run while it streams in, and laying out a log in pieces gives the same result as laying it
// out at once. Layout takes time linear in the number of new records.
//
// The time axis shows virtual time, but is not linear. Three rules determine the X of each record,
// its position in pixels along that axis:
//
//	order    a later event is never left of an earlier one, though simultaneous events at
//	         different nodes may share an X
//	spacing  two events at one node keep a minimum distance, a message has a minimum length,
//	         and a label that does not fit pushes its event to the right
//	folding  a long interval without events is collapsed into a fold
//
// The results are arrays of fixed-size structs without pointers, sorted along the time axis, so
// that a canvas can read them directly from WebAssembly memory and find the visible ones by binary
// search. All arithmetic uses integers, so the output is identical on every platform.
package diagram

import "github.com/synodlab/synod/core/trace"

// Options controls the spacing and the level of detail. The zero value is a readable default. Equal
// options and equal logs give equal layouts.
type Options struct {
	Words     *Words // notation of labels, which must not be modified; nil: protocol's names
	RowHeight int32  // px between two lifelines; 0: 64
	MinGap    int32  // px between two events at one node; 0: 18
	Scale     int32  // microseconds per px; 0: 110
	Vertical  bool   // time runs downward, so a label takes one line of the time axis
	NoLabels  bool   // labels are not placed and take no space
	Detail    Detail // which events are omitted
	Beats     uint64 // set of heartbeat kinds: bit k stands for trace.Log.Kinds[k]
}

const (
	defaultRowHeight   = 64
	defaultMinEventGap = 18
	defaultMicrosPerPx = 110

	// maxRowHeight is the maximum RowHeight in pixels. It keeps sums of coordinates from
	// overflowing.
	maxRowHeight = 1 << 10
)

func (o *Options) withDefaults() (f Options) {
	if o != nil {
		f = *o
	}
	f.RowHeight = clampOption(f.RowHeight, 16, maxRowHeight, defaultRowHeight)
	f.MinGap = clampOption(f.MinGap, 4, 64, defaultMinEventGap)
	f.Scale = clampOption(f.Scale, 1, 1<<30, defaultMicrosPerPx)
	return f
}

func clampOption(n, lo, hi, absent int32) int32 {
	if n == 0 {
		return absent
	}
	return max(lo, min(n, hi))
}

// Diagram is the layout of a log. The zero value is ready to use. Its slices are borrowed: they
// are valid until the next call of Layout or Reset, and no one else may change them.
type Diagram struct {
	X      []int32     // by record: its position on the time axis, in px
	Head   []int32     // by record: the largest X so far, where playback draws its cursor
	Arrows []Arrow     // sorted by X1
	Marks  []Mark      // sorted by X
	Gaps   []Gap       // sorted by X1
	Folds  []Fold      // sorted by X
	Ticks  []Tick      // sorted by X
	Labels trace.Names // the label texts of all arrows and event symbols
	Width  int32       // length of the time axis in px, including the final margin
	Lanes  int32       // number of label rows in use above the diagram
	Left   []bool      // by record: whether it is omitted; empty if none is

	FoldBeats []uint32 // by element of Folds: heartbeats hidden in that interval

	opt               Options
	timeAxisStarted   bool
	timeColumn        timeColumn
	lifelines         [trace.MaxNodes]lifeline
	rowCount          int
	headerRowEndX     [numHeaderRows]int32 // by label row above the diagram: the first free px
	textEndX          int32                // where the last text ends
	outageIndexByLink map[networkLink]int32
	colorAssigner     colorAssigner
	annotationIDs     noteIDsByKind
	arrowByRecord     []int32 // by record: index of the arrow that begins there, plus 1
	duplicateByRecord []int32 // by record: the Duplicate record that copied its message, plus 1
	labelWidths       []int32 // by label
	arrowStyles       []uint8 // by kind of message
	labelBuf          []byte
	hasOmittedRecords bool   // a record was omitted since the last visible instant
	omittedHeartbeats uint32 // number of heartbeats omitted since then
}

// Reset clears the layout, but keeps its memory for reuse.
func (d *Diagram) Reset() {
	*d = Diagram{
		X:                 d.X[:0],
		Head:              d.Head[:0],
		Arrows:            d.Arrows[:0],
		Marks:             d.Marks[:0],
		Gaps:              d.Gaps[:0],
		Folds:             d.Folds[:0],
		Ticks:             d.Ticks[:0],
		Left:              d.Left[:0],
		FoldBeats:         d.FoldBeats[:0],
		arrowByRecord:     d.arrowByRecord[:0],
		duplicateByRecord: d.duplicateByRecord[:0],
		labelWidths:       d.labelWidths[:0],
		labelBuf:          d.labelBuf[:0],
	}
}

// Layout lays out the records that were added to log since the last call. It starts over if the
// options have changed or the log has shrunk. If Detail is not All, it also starts over whenever
// the log has grown, because a new record can make an omitted one significant. Call Reset before
// reusing the same log for another run. An invalid record, such as one with an unknown node or a
// delivery without a send, gets an X but is not drawn.
func (d *Diagram) Layout(log *trace.Log, opt *Options) {
	filled := opt.withDefaults()
	old := len(d.X)
	if filled != d.opt || len(log.Records) < old ||
		(filled.Detail != All && len(log.Records) > old) {
		d.Reset()
		d.opt = filled
	}

	d.rowCount = min(len(log.Nodes), trace.MaxNodes)
	d.annotationIDs.loadFromTrace(log)
	if len(d.arrowStyles) != len(log.Kinds) {
		d.arrowStyles = appendArrowStyles(d.arrowStyles[:0], log.Kinds)
	}
	if d.opt.Detail != All && len(d.X) == 0 {
		d.markOmittedRecords(log)
	}

	for i := len(d.X); i < len(log.Records); i++ {
		if i < len(d.Left) && d.Left[i] {
			d.assignOmittedRecordPosition(log, i)
		} else {
			d.addRecord(log, i)
		}
	}

	d.extendAxisToLastRecord(log)
	d.Width = max(d.lastX()+marginAfterLastEvent, d.textEndX+labelGapPx)
}

// marginAfterLastEvent is the margin after the last event, for an arrowhead and the ends of the
// lifelines.
const marginAfterLastEvent = 56

// Rows returns the number of lifelines.
func (d *Diagram) Rows() int { return d.rowCount }

func (d *Diagram) lastX() int32 {
	if len(d.Head) == 0 {
		return 0
	}
	return d.Head[len(d.Head)-1]
}

// addRecord lays out record i. A record that is not drawn gets the X at which the events with its
// timestamp begin.
func (d *Diagram) addRecord(log *trace.Log, i int) {
	r := &log.Records[i]
	d.moveToTime(r.At, i)
	d.arrowByRecord = append(d.arrowByRecord, 0)
	d.duplicateByRecord = append(d.duplicateByRecord, 0)
	d.colorAssigner.observeRecord(log, r, &d.annotationIDs)
	// The ballot's owner determines the color in which the record is drawn, so it must be known
	// first. The ballot may appear in this record for the first time.
	x := d.placeRecord(log, i, r)
	d.X = append(d.X, x)
	d.Head = append(d.Head, max(x, d.lastX()))
}

func (d *Diagram) placeRecord(log *trace.Log, i int, r *trace.Record) int32 {
	switch r.Kind {
	case trace.Send, trace.Duplicate:
		return d.addArrow(log, i, r)
	case trace.Deliver, trace.Lose:
		return d.endArrow(log, i, r)
	case trace.Note:
		return d.addTraceNote(log, i, r)
	default:
		return d.addEvent(log, i, r)
	}
}

// hasLifeline reports whether n has a lifeline.
func (d *Diagram) hasLifeline(n trace.Node) bool { return int(n) < d.rowCount }
