package diagram

import (
	"math"

	"github.com/synodlab/synod/core/trace"
)

// A Gap is an outage: an interval in which a node or a link does not work. It is 16 bytes long.
type Gap struct {
	X1    int32
	X2    int32  // Open while it lasts
	Event uint32 // the record that began it
	Kind  GapKind
	Row   uint8 // the node, or the sender's end of the link
	To    uint8 // the receiver's end of the link
	_     uint8
}

// Open is the X2 of a gap that has not ended.
const Open int32 = math.MaxInt32

// GapKind says which kind of outage a Gap shows.
type GapKind uint8

// The kinds of gaps.
const (
	Down   GapKind = iota + 1 // the node has crashed
	Paused                    // the node handles nothing
	Cut                       // the link from Row to To loses everything
)

type networkLink struct{ from, to trace.Node }

// ongoingOutageIndex returns 1 plus the index in Gaps of the ongoing outage of this kind, or 0 if
// there is none.
func (d *Diagram) ongoingOutageIndex(kind GapKind, n, to trace.Node) int32 {
	switch kind {
	case Down:
		return d.lifelines[n].ongoingCrashIndex
	case Paused:
		return d.lifelines[n].ongoingPauseIndex
	}
	return d.outageIndexByLink[networkLink{n, to}]
}

func (d *Diagram) setOngoingOutage(kind GapKind, n, to trace.Node, index int32) {
	switch kind {
	case Down:
		d.lifelines[n].ongoingCrashIndex = index
	case Paused:
		d.lifelines[n].ongoingPauseIndex = index
	default:
		if d.outageIndexByLink == nil {
			d.outageIndexByLink = make(map[networkLink]int32)
		}
		d.outageIndexByLink[networkLink{n, to}] = index
	}
}

// beginOutage records an outage that begins at x, unless the same outage is already in progress. It
// keeps Gaps sorted by X1, which is cheap because only simultaneous outages can be out of order.
func (d *Diagram) beginOutage(kind GapKind, n, to trace.Node, x int32, i int) {
	if d.ongoingOutageIndex(kind, n, to) != 0 {
		return
	}
	g := Gap{X1: x, X2: Open, Event: uint32(i), Kind: kind, Row: uint8(n), To: uint8(to)}
	d.Gaps = append(d.Gaps, g)
	k := len(d.Gaps) - 1
	for ; k > 0 && d.Gaps[k-1].X1 > x; k-- {
		moved := d.Gaps[k-1]
		d.Gaps[k] = moved
		if moved.X2 == Open {
			d.setOngoingOutage(moved.Kind, trace.Node(moved.Row), trace.Node(moved.To), int32(k)+1)
		}
	}
	d.Gaps[k] = g
	d.setOngoingOutage(kind, n, to, int32(k)+1)
}

func (d *Diagram) endOutage(kind GapKind, n, to trace.Node, x int32) {
	if k := d.ongoingOutageIndex(kind, n, to); k != 0 {
		d.Gaps[k-1].X2 = x
		d.setOngoingOutage(kind, n, to, 0)
	}
}
