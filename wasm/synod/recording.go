//go:build wasip1

package main

import (
	"strconv"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/trace"
)

// recordingConverter converts one node's recording into a trace that the page can draw. The
// recording has only this node's end of each message, so the other end is drawn as if the message
// had a short, fixed delay.
type recordingConverter struct {
	replayer           *paxos.Player
	unparsedInput      []byte
	nodeName           string
	lastMessageID      uint32
	isLeader           bool
	eventsAwaitingSync []eventAwaitingSync

	// The remaining fields apply only to excerpts from `synod trace`, which may span millions of
	// commands and several restarts of the node.
	//
	// incarnationStart is the start time of the node's current incarnation, or 0 if this is not an
	// excerpt.
	incarnationStart int64
	lastEventTime    int64 // the time of the last event
	eventsThisSecond int   // the number of command events seen in the current second
	hasOmittedEvents bool  // whether any command events were omitted
	replayDiverged   bool  // whether a replayed output has differed from the recorded one
}

// eventAwaitingSync is a promise or accept event that is held back until its log record is durable.
type eventAwaitingSync struct {
	lsn        paxos.LSN
	event      trace.Record
	entryLabel string
}

const (
	// recordingStartMicros is an arbitrary start time for a recording, whose real start time is
	// unknown. messageDelayMicros is the assumed delay of a message. Both are in microseconds.
	recordingStartMicros = 1e15
	messageDelayMicros   = 300
	// maxDrawnEventsPerSecond limits how many command events are drawn for each second of an
	// excerpt.
	maxDrawnEventsPerSecond = 100
)

// convertRecordingChunk adds the input to the trace that openExternalTrace opened. The input is the
// next chunk of a recording from `synod serve --record` or `synod trace`. If the recording is
// invalid, it returns 0 and the result is the error.
//
//go:wasmexport feedrecording
func convertRecordingChunk(n uint32) uint32 {
	if session.externalTrace == nil {
		return setErrorResult(notFoundError("no feed is open"))
	}
	r := &session.recordingConverter
	if r.replayer == nil {
		r.replayer = paxos.NewPlayer(maxReplayMemoryBytes)
		r.replayer.Watch = r.addTraceEvents
	}
	r.unparsedInput = append(r.unparsedInput, inputText(n)...)
	played, err := r.replayer.Play(r.unparsedInput)
	if err != nil {
		return setErrorResult(err)
	}
	r.unparsedInput = r.unparsedInput[:copy(r.unparsedInput, r.unparsedInput[played:])]
	return 1
}

// addTraceEvents adds trace events for an incoming message or, if in is nil, for the replica's
// output.
func (r *recordingConverter) addTraceEvents(at paxos.Time, in *paxos.Message, out *paxos.Output) {
	replica := r.replayer.Replica()
	r.nodeName = nodeName(replica.Node())
	now := r.advanceClock(at)

	kept := r.eventsAwaitingSync[:0]
	for _, h := range r.eventsAwaitingSync {
		if h.lsn > replica.Durable() {
			kept = append(kept, h)
			continue
		}
		h.event.At = now
		session.externalTrace.Tell(h.event, r.nodeName, "", "", "", h.entryLabel)
	}
	r.eventsAwaitingSync = kept

	if in != nil {
		r.addMessageEvents(in, now-messageDelayMicros, now)
		return
	}

	for i := range out.Send {
		r.addMessageEvents(&out.Send[i], now, now+messageDelayMicros)
	}
	for i := range out.Write {
		r.holdEventsUntilDurable(&out.Write[i])
	}

	for i := range out.Chosen {
		if !r.shouldDrawCommand(i) {
			break
		}
		x := newTraceEvent(trace.Chosen, now, 0, out.First+paxos.Slot(i))
		session.externalTrace.Tell(x, r.nodeName, "", "", "", r.entryLabel(&out.Chosen[i]))
	}

	if leads := replica.Role() == paxos.Leader; leads != r.isLeader {
		r.isLeader = leads
		kind := trace.StepDown
		if leads {
			kind = trace.Lead
		}
		session.externalTrace.Tell(newTraceEvent(kind, now, replica.Ballot(), 0),
			r.nodeName, "", "", "", "")
	}
}

// advanceClock converts a time on the replica's clock to a time in the diagram. It also adds events
// to the diagram for restarts of the node, and for the first replayed output that differs from the
// recording.
func (r *recordingConverter) advanceClock(at paxos.Time) int64 {
	c := r.replayer.Comparison()
	if c.Images == 0 {
		return recordingStartMicros + int64(at)/1000
	}

	session.externalTrace.Whole = true
	now := c.Epoch + int64(at)/1000

	if c.Different > r.replayer.Foreign().Different && !r.replayDiverged {
		r.replayDiverged = true
		var w trace.JSONWriter
		w.Open("", '{')
		w.Int("at", r.lastEventTime)
		w.String("node", r.nodeName)
		w.String("kind", "note")
		w.String("note", trace.Alarm)
		w.String("value", "not as recorded")
		w.Close('}')
		session.externalTrace.Take(append(w.Buf, '\n'))
	}

	if r.incarnationStart != 0 && r.incarnationStart != c.Epoch {
		r.addNodeEvent(trace.Crash, r.lastEventTime)
		r.addNodeEvent(trace.Restart, now)
		r.eventsAwaitingSync = nil
		r.isLeader = false
	}

	if now/1e6 != r.lastEventTime/1e6 {
		r.eventsThisSecond = 0
	}
	r.incarnationStart = c.Epoch
	r.lastEventTime = now
	return now
}

func (r *recordingConverter) addNodeEvent(kind trace.Kind, at int64) {
	session.externalTrace.Tell(newTraceEvent(kind, at, 0, 0), r.nodeName, "", "", "", "")
}

// shouldDrawCommand reports whether to draw another command event. The argument i is the command's
// index in its batch.
func (r *recordingConverter) shouldDrawCommand(i int) bool {
	r.eventsThisSecond++
	if r.incarnationStart != 0 && (i > 0 || r.eventsThisSecond > maxDrawnEventsPerSecond) {
		r.hasOmittedEvents = true
		return false
	}
	return true
}

// writeReplayDifferences writes two optional fields to the JSON description of a replayed
// recording. It adds `foreign` if another version of Synod made the recording, and `replayed` if
// the recording is an excerpt from `synod trace`.
func (r *recordingConverter) writeReplayDifferences(w *trace.JSONWriter) {
	if r.replayer == nil {
		return
	}
	if f := r.replayer.Foreign(); f.Parts > 0 {
		w.Open("foreign", '{')
		w.String("program", f.Program)
		w.Uint("different", f.Different)
		w.Uint("abandoned", f.Abandoned)
		w.Close('}')
	}
	if r.incarnationStart != 0 {
		c := r.replayer.Comparison()
		w.Open("replayed", '{')
		w.Uint("decisions", c.Decisions)
		w.Uint("different", c.Different)
		w.Uint("first", c.First)
		w.Bool("thinned", r.hasOmittedEvents)
		w.Close('}')
	}
}

// addMessageEvents adds the send event and the deliver event of a message to the trace.
func (r *recordingConverter) addMessageEvents(m *paxos.Message, sent, arrived int64) {
	switch m.Kind {
	case paxos.Prepare, paxos.Promise, paxos.Nack, paxos.Beat:
	default:
		if !r.shouldDrawCommand(0) {
			return
		}
	}
	r.lastMessageID++
	value := ""
	if len(m.Entries) > 0 {
		value = r.entryLabel(&m.Entries[0])
	}
	x := newTraceEvent(trace.Send, sent, m.Ballot, m.Span.Lo)
	x.Message = r.lastMessageID
	if n := len(m.Entries); n > 1 {
		x.Note = session.externalTrace.Log.Names.OfFact(trace.Fact{Kind: trace.Batch, Amount: int64(n)})
	}
	from, to := nodeName(m.From), nodeName(m.To)
	session.externalTrace.Tell(x, from, from, to, m.Kind.String(), value)
	x.Kind = trace.Deliver
	x.At = arrived
	session.externalTrace.Tell(x, to, from, to, m.Kind.String(), value)
}

func (r *recordingConverter) holdEventsUntilDurable(rec *paxos.Record) {
	switch rec.Kind {
	case paxos.Promised:
		x := newTraceEvent(trace.Promise, 0, rec.Ballot, 0)
		r.eventsAwaitingSync = append(r.eventsAwaitingSync, eventAwaitingSync{rec.LSN, x, ""})
	case paxos.Accepted:
		for i := range rec.Entries {
			if !r.shouldDrawCommand(i) {
				break
			}
			x := newTraceEvent(trace.Accept, 0, rec.Ballot, rec.Span.Lo+paxos.Slot(i))
			r.eventsAwaitingSync = append(r.eventsAwaitingSync,
				eventAwaitingSync{rec.LSN, x, r.entryLabel(&rec.Entries[i])})
		}
	}
}

func newTraceEvent(kind trace.Kind, at int64, b paxos.Ballot, s paxos.Slot) trace.Record {
	x := trace.New(kind, trace.NoNode)
	x.At = at
	x.Ballot = trace.Parts(b.Round(), uint16(b.Life()), uint8(b.Node()))
	if s != 0 {
		x.Slot = int64(s)
	}
	return x
}

func nodeName(n paxos.NodeID) string { return strconv.Itoa(int(n)) }

func (r *recordingConverter) entryLabel(e *paxos.Entry) string {
	if e.Kind != paxos.Value {
		return e.Kind.String()
	}
	if r.incarnationStart != 0 { // use the same short digest as the node's own trace
		return strconv.FormatUint(e.Digest()>>48|1<<15, 16)
	}
	const shown = 32
	var q kv.Request
	if kv.DecodeRequest(e.Data, &q) == nil && q.Op == kv.OpPut {
		key, value := q.Put.Key, q.Put.Value
		return "put " + string(key[:min(len(key), shown)]) + "=" +
			string(value[:min(len(value), shown)])
	}
	hash := trace.NewHash()
	hash.Write(e.Data)
	return strconv.FormatUint(uint64(hash)>>48, 16)
}
