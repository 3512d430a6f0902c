package sim

import (
	"slices"

	"github.com/synodlab/synod/core/trace"
)

// annotationKind identifies a kind of event that the simulator itself adds to the trace as a
// trace.Note record, such as a cut link or a paused node. Its text is added to the log's table of
// texts on first use.
type annotationKind uint8

const (
	traceNoteLinkCut annotationKind = iota
	traceNoteLinkHealed
	traceNoteMessageHeld
	traceNoteMessageReleased
	traceNoteMessageCorrupted
	traceNoteNodePaused
	traceNoteNodeResumed
	traceNoteDiskWiped
	traceNotePeerSuspected
	traceNotePeerTrusted
	numTraceNoteKinds
)

var annotationTexts = [numTraceNoteKinds]string{
	trace.Cuts, trace.Mends, trace.Holds,
	trace.Releases, trace.Corrupts, trace.Pauses, trace.Resumes, trace.Wiped,
	trace.Suspects, trace.Trusts,
}

func (w *World) internAnnotation(n annotationKind) trace.Value {
	if w.internedTraceNotes[n] == 0 {
		w.internedTraceNotes[n] = w.Log.Names.Of(annotationTexts[n])
	}
	return w.internedTraceNotes[n]
}

// Record appends r to the trace at the current time, and returns its index.
func (w *World) Record(r Record) int { return w.addTraceRecord(r) }

func (w *World) addTraceRecord(r Record) int {
	r.At = int64(w.Now)
	r.Line = w.Line
	if r.Cause == 0 {
		r.Cause = w.causingEvent
	}
	w.growTraceLog()
	return w.Log.Append(r)
}

// growTraceLog makes sure that the log has capacity for one more record. It doubles the capacity,
// because append grows large slices so slowly that each record would be copied about five times.
func (w *World) growTraceLog() {
	if n := len(w.Log.Records); n == cap(w.Log.Records) {
		w.Log.Records = slices.Grow(w.Log.Records, max(n, 256))
	}
}

func (w *World) addMessageTraceRecord(kind trace.Kind, at Node, m *Message, cause uint32) int {
	w.growTraceLog()
	n := len(w.Log.Records)
	w.Log.Records = w.Log.Records[:n+1]
	r := &w.Log.Records[n]

	*r = trace.New(kind, at)
	r.At = int64(w.Now)
	r.Line = w.Line

	// Type is the kind plus 1, because 0 means that a record concerns no message.
	r.From = m.From
	r.To = m.To
	r.Type = m.Kind + 1
	r.Message = m.ID
	r.Ballot = m.N
	r.VBallot = m.NA
	r.Slot = m.Seq
	r.Value = m.V
	r.VValue = m.VA
	r.State = m.H
	if m.Max != NoNumber {
		r.VBallot = m.Max
	}

	r.Cause = cause
	if cause == 0 {
		r.Cause = w.causingEvent
	}

	return n
}

func (w *World) annotateNodeInTrace(n annotationKind, at Node) int {
	r := trace.New(trace.Note, at)
	r.Note = w.internAnnotation(n)
	return w.addTraceRecord(r)
}

func (w *World) traceFact(n Node, f trace.Fact) {
	r := trace.New(trace.Note, n)
	r.Note = w.Log.Names.OfFact(f)
	w.addTraceRecord(r)
}

func (w *World) annotateLinkInTrace(n annotationKind, from, to Node) {
	r := trace.New(trace.Note, from)
	r.From = from
	r.To = to
	r.Note = w.internAnnotation(n)
	w.addTraceRecord(r)
}

func (w *World) annotateMessageInTrace(n annotationKind, f *Flight) {
	w.Log.Records[w.addMessageTraceRecord(trace.Note, f.Message.From, &f.Message,
		f.Sent+1)].Note = w.internAnnotation(n)
}

// Rows fills cells with the table that shows the state of node n to users. If n is down, the table
// shows its state at the time of the crash.
func (w *World) Rows(n Node, cells []Cell) {
	for i := range cells {
		cells[i] = trace.Absent
	}
	w.nodes[n].process.Rows(cells)
}

// AppendNode appends the canonical encoding of the process and the disk of n.
func (w *World) AppendNode(dst []byte, n Node) []byte {
	nd := &w.nodes[n]
	if nd.up {
		dst = append(dst, 1)
		dst = nd.process.AppendState(dst)
	} else {
		dst = append(dst, 0)
	}
	return nd.disk.encodeState(dst)
}

// Machined is implemented by a Process that holds a state machine.
type Machined interface {
	// AppendMachine appends the canonical bytes of the state machine alone.
	AppendMachine(dst []byte) []byte
}

// Process returns the process that runs at n. The caller must not change it.
func (w *World) Process(n Node) Process { return w.nodes[n].process }

// AppendMachine appends the canonical bytes of the state machine at n, and reports whether it has
// one.
func (w *World) AppendMachine(dst []byte, n Node) ([]byte, bool) {
	if m, ok := w.nodes[n].process.(Machined); ok {
		return m.AppendMachine(dst), true
	}
	return dst, false
}

// StateHash returns the FNV-1a hash of every node's state, in order.
func (w *World) StateHash() uint64 {
	h := trace.NewHash()
	var buf []byte
	for i := range w.nodes {
		buf = w.AppendNode(buf[:0], Node(i))
		h.Write(appendUint64(nil, uint64(len(buf))))
		h.Write(buf)
	}
	return uint64(h)
}
