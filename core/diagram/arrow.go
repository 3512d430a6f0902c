package diagram

import "github.com/synodlab/synod/core/trace"

// An Arrow is the layout of one message. It is 32 bytes long and holds no pointers.
type Arrow struct {
	X1     int32  // where it leaves the lifeline From
	X2     int32  // where it ends; for a message in flight, where its stub ends
	Send   uint32 // index of its Send record, or of the Duplicate record of a copy
	End    int32  // index of its Deliver or Lose record; -1 while it is in flight
	Label  uint32 // index of its label in Labels, or 0 if it has none
	LabelX int32  // position of its label on the time axis, or NoPlace if hidden
	From   uint8  // rows of the sender and the receiver
	To     uint8
	Type   uint8 // kind of the message plus 1, as in trace.Record
	Owner  uint8 // proposer of its ballot, or issuer of its command, or trace.NoNode
	Hue    uint8 // the owner's color: an index into Palette
	Style  uint8 // dash pattern (low four bits) and arrowhead (high four bits)
	Reach  uint8 // how far it is drawn from row From to row To, in sixteenths
	Flags  Flags
}

// NoPlace is the LabelX of a text that is not shown.
const NoPlace int32 = -1

// Flags is a set of attributes of an arrow.
type Flags uint8

// The flags of an arrow.
const (
	Lost    Flags = 1 << iota // ends in a cross
	Copy                      // the second copy of a message
	Self                      // to the sender itself: a loop
	Held                      // was held in flight
	Corrupt                   // was corrupted in flight
	// the label is drawn below the lifeline, and a Self loop above it
	Below
	// shares its start and label with the previous arrow, as in a broadcast
	Fan
)

// Values of Arrow.Reach, in sixteenths of the distance between the two lifelines.
const (
	arrowReachFull         = 16 // it arrived, or was lost at a node that is down
	arrowReachLost         = 9
	arrowReachNearReceiver = 13
	arrowReachInFlight     = 6
)

// addArrow adds the arrow for a Send or Duplicate record, and returns the record's X.
func (d *Diagram) addArrow(log *trace.Log, i int, r *trace.Record) int32 {
	if !d.hasLifeline(r.From) || !d.hasLifeline(r.To) {
		return d.timeColumn.startX
	}

	a := Arrow{
		Send:   uint32(i),
		End:    -1,
		LabelX: NoPlace,
		From:   uint8(r.From),
		To:     uint8(r.To),
		Type:   r.Type,
		Style:  d.arrowStyleOf(r.Type),
		Reach:  arrowReachInFlight,
	}
	a.Owner, a.Hue = d.colorAssigner.ownerAndHue(log, r)
	if r.From == r.To {
		a.Flags |= Self
	}
	a.Label = uint32(d.messageLabel(log, i))

	if r.Kind == trace.Duplicate {
		d.placeDuplicateArrow(log, r, i, &a)
	} else {
		d.placeArrowStart(&a)
	}
	a.X2 = a.X1 + minArrowLength(a.From, a.To)*arrowReachInFlight/arrowReachFull

	d.insertArrow(a)
	return a.X1
}

// placeArrowStart sets the start of arrow a. If the sender has just sent the same message to
// another node, the two arrows share one starting point and one label.
func (d *Diagram) placeArrowStart(a *Arrow) {
	l := &d.lifelines[a.From]
	f := &l.lastBroadcast
	// One message to several nodes leaves from one point, with one label.
	if f.canAddArrows && f.messageType == a.Type && uint32(f.label) == a.Label &&
		l.lastEventTime == d.timeColumn.timestamp && f.startX >= d.timeColumn.startX {
		a.X1 = f.startX
		a.Flags |= Fan
		d.addArrowToBroadcast(a)
		if k := d.arrowByRecord[f.firstSendRecord]; a.Flags&Self != 0 && k != 0 {
			a.Flags |= d.Arrows[k-1].Flags & Below
		}
		return
	}
	a.X1 = d.earliestEventX(trace.Node(a.From), true)
	d.labelArrow(a)
	d.setLastEventX(trace.Node(a.From), a.X1)
	*f = broadcastArrows{
		canAddArrows:    true,
		messageType:     a.Type,
		label:           trace.Value(a.Label),
		startX:          a.X1,
		firstSendRecord: a.Send,
	}
}

// labelArrow places the label of a on the side of the lifeline that the arrow does not cross.
func (d *Diagram) labelArrow(a *Arrow) {
	if d.opt.NoLabels || a.Label == 0 {
		return
	}
	lane := Before
	if d.arrowLabelSide(a) == After {
		lane = After
		a.Flags |= Below
	}
	a.X1 = d.placeLabel(trace.Node(a.From), lane, trace.Value(a.Label), a.X1)
	a.LabelX = a.X1
}

// arrowLabelSide returns the side of the sender's lifeline, Before or After, on which to draw the
// label of a. In a vertical picture, the first and last lifelines have space for labels only on
// their inner side.
func (d *Diagram) arrowLabelSide(a *Arrow) uint8 {
	switch {
	case d.opt.Vertical && a.From == 0:
		return After
	case d.opt.Vertical && int(a.From) == d.rowCount-1:
		return Before
	case a.To < a.From:
		return After
	}
	return Before
}

// addArrowToBroadcast adds arrow a to a broadcast, whose arrows share one label. If a points the
// opposite way from the first arrow, it would cross that label, so the label is shifted along the
// time axis.
func (d *Diagram) addArrowToBroadcast(a *Arrow) {
	f := &d.lifelines[a.From].lastBroadcast
	k := d.arrowByRecord[f.firstSendRecord]
	if k == 0 || f.pointsBothWays || d.opt.Vertical || a.Flags&Self != 0 {
		return
	}
	first := &d.Arrows[k-1]
	if first.LabelX == NoPlace || (a.To < a.From) == (first.Flags&Below != 0) {
		return
	}
	f.pointsBothWays = true
	first.LabelX += broadcastLabelShift
	lane := Before
	if first.Flags&Below != 0 {
		lane = After
	}
	d.lifelines[a.From].nextFreeLabelX[lane] += broadcastLabelShift
}

// placeDuplicateArrow sets the start of a, the arrow of a duplicated message. It links a to the
// original arrow, so that a later delivery can end whichever of the two is still in flight.
func (d *Diagram) placeDuplicateArrow(log *trace.Log, r *trace.Record, i int, a *Arrow) {
	a.Flags |= Copy
	a.X1 = d.timeColumn.startX
	k := d.arrowIndex(log, r)
	if k < 0 {
		return
	}
	a.X1 = max(a.X1, d.Arrows[k].X1)
	at := d.Arrows[k].Send
	for d.duplicateByRecord[at] != 0 {
		at = uint32(d.duplicateByRecord[at] - 1)
	}
	d.duplicateByRecord[at] = int32(i) + 1
}

// endArrow ends the arrow whose message r delivers or loses.
func (d *Diagram) endArrow(log *trace.Log, i int, r *trace.Record) int32 {
	k := d.arrowIndex(log, r)
	if k < 0 {
		return d.timeColumn.startX
	}
	k = d.inFlightArrowIndex(k)
	a := &d.Arrows[k]
	if a.End >= 0 {
		return d.timeColumn.startX
	}
	a.End = int32(i)
	if r.Kind == trace.Deliver {
		a.Reach = arrowReachFull
		a.X2 = max(d.earliestEventX(trace.Node(a.To), false), a.X1+minArrowLength(a.From, a.To))
		d.setLastEventX(trace.Node(a.To), a.X2)
		return a.X2
	}
	a.Flags |= Lost
	a.Reach = d.lostArrowExtent(r)
	a.X2 = max(d.timeColumn.startX, a.X1+minArrowLength(a.From, a.To)*int32(a.Reach)/arrowReachFull)
	return a.X2
}

// lostArrowExtent returns how far to draw the arrow of a lost message. It reaches the receiver if
// that node was down or the message was corrupt, stops just short if the link was cut on arrival,
// and otherwise stops about halfway.
func (d *Diagram) lostArrowExtent(r *trace.Record) uint8 {
	switch {
	case r.Node != r.To || r.From == r.To:
		return arrowReachLost
	case d.lifelines[r.To].ongoingCrashIndex != 0 ||
		d.annotationIDs.kindOf(r.Note) == messageCorruptedNote:
		return arrowReachFull
	}
	return arrowReachNearReceiver
}

// arrowIndex returns the index of the arrow for the message that r concerns, or -1 if there is
// none. Normally r.Cause points to the record that sent the message. If it does not, arrowIndex
// searches the recent arrows for the message's ID.
func (d *Diagram) arrowIndex(log *trace.Log, r *trace.Record) int {
	if c := int(r.Cause) - 1; c >= 0 && c < len(d.arrowByRecord) && d.arrowByRecord[c] != 0 &&
		log.Records[c].Message == r.Message {
		return int(d.arrowByRecord[c]) - 1
	}
	for k := len(d.Arrows) - 1; k >= max(0, len(d.Arrows)-maxArrowLookback); k-- {
		a := &d.Arrows[k]
		if log.Records[a.Send].Message == r.Message && r.Message != 0 && a.End < 0 {
			return k
		}
	}
	return -1
}

// maxArrowLookback is the number of recent arrows that arrowIndex searches when a record has no
// Cause.
const maxArrowLookback = 256

// inFlightArrowIndex returns k if arrow k is still in flight. Otherwise it returns the index of the
// first duplicate of that message that is still in flight.
func (d *Diagram) inFlightArrowIndex(k int) int {
	at := d.Arrows[k].Send
	for d.Arrows[k].End >= 0 && d.duplicateByRecord[at] != 0 {
		at = uint32(d.duplicateByRecord[at] - 1)
		k = int(d.arrowByRecord[at]) - 1
	}
	return k
}

// insertArrow adds a to Arrows, which stays sorted by X1. Only simultaneous arrows can be out of
// order, so few elements have to move.
func (d *Diagram) insertArrow(a Arrow) {
	d.Arrows = append(d.Arrows, a)
	k := len(d.Arrows) - 1
	for ; k > 0 && d.Arrows[k-1].X1 > a.X1; k-- {
		d.Arrows[k] = d.Arrows[k-1]
		d.arrowByRecord[d.Arrows[k].Send] = int32(k) + 1
	}
	d.Arrows[k] = a
	d.arrowByRecord[a.Send] = int32(k) + 1
}
