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
	player   *paxos.Player
	unparsed []byte
	self     string
	sent     uint32
	isLeader bool
	unsynced []unsyncedEvent

	// The remaining fields apply only to excerpts from `synod trace`, which may span millions of
	// commands and several restarts of the node.
	//
	// epoch is the start time of the node's current incarnation, or 0 if this is not an excerpt.
	epoch           int64
	now             int64 // the time of the last event
	drawnThisSecond int   // the number of command events seen in the current second
	omittedEvents   bool  // whether any command events were omitted
	diverged        bool  // whether a replayed output has differed from the recorded one
}

// unsyncedEvent is a promise or accept event that is held back until its log record is durable.
type unsyncedEvent struct {
	lsn   paxos.LSN
	event trace.Record
	value string
}

const (
	// recordingStart is an arbitrary start time for a recording, whose real start time is unknown.
	// messageDelay is the assumed delay of a message. Both are in microseconds.
	recordingStart = 1e15
	messageDelay   = 300
	// drawnPerSecond limits how many command events are drawn for each second of an excerpt.
	drawnPerSecond = 100
)

// feedRecording adds the input to the trace that openFeed opened. The input is the next chunk of a
// recording from `synod serve --record` or `synod trace`. If the recording is invalid, it returns 0
// and the result is the error.
//
//go:wasmexport feedrecording
func feedRecording(n uint32) uint32 {
	if session.feed == nil {
		return setError(notFoundError("no feed is open"))
	}
	r := &session.converter
	if r.player == nil {
		r.player = paxos.NewPlayer(maxReplicaBytes)
		r.player.Watch = r.addEvents
	}
	r.unparsed = append(r.unparsed, inputText(n)...)
	played, err := r.player.Play(r.unparsed)
	if err != nil {
		return setError(err)
	}
	r.unparsed = r.unparsed[:copy(r.unparsed, r.unparsed[played:])]
	return 1
}

// addEvents adds trace events for an incoming message or, if in is nil, for the replica's output.
func (r *recordingConverter) addEvents(at paxos.Time, in *paxos.Message, out *paxos.Output) {
	replica := r.player.Replica()
	r.self = nodeName(replica.Node())
	now := r.advanceClock(at)
	kept := r.unsynced[:0]
	for _, h := range r.unsynced {
		if h.lsn > replica.Durable() {
			kept = append(kept, h)
			continue
		}
		h.event.At = now
		session.feed.Tell(h.event, r.self, "", "", "", h.value)
	}
	r.unsynced = kept
	if in != nil {
		r.addMessage(in, now-messageDelay, now)
		return
	}
	for i := range out.Send {
		r.addMessage(&out.Send[i], now, now+messageDelay)
	}
	for i := range out.Write {
		r.write(&out.Write[i])
	}
	for i := range out.Chosen {
		if !r.shouldDraw(i) {
			break
		}
		x := newEvent(trace.Chosen, now, 0, out.First+paxos.Slot(i))
		session.feed.Tell(x, r.self, "", "", "", r.valueOf(&out.Chosen[i]))
	}
	if leads := replica.Role() == paxos.Leader; leads != r.isLeader {
		r.isLeader = leads
		kind := trace.StepDown
		if leads {
			kind = trace.Lead
		}
		session.feed.Tell(newEvent(kind, now, replica.Ballot(), 0), r.self, "", "", "", "")
	}
}

// advanceClock converts a time on the replica's clock to a time in the diagram. It also adds events
// to the diagram for restarts of the node, and for the first replayed output that differs from the
// recording.
func (r *recordingConverter) advanceClock(at paxos.Time) int64 {
	c := r.player.Comparison()
	if c.Images == 0 {
		return recordingStart + int64(at)/1000
	}
	session.feed.Whole = true
	now := c.Epoch + int64(at)/1000
	if c.Different > r.player.Foreign().Different && !r.diverged {
		r.diverged = true
		var w trace.JSONWriter
		w.Open("", '{')
		w.Int("at", r.now)
		w.String("node", r.self)
		w.String("kind", "note")
		w.String("note", trace.Alarm)
		w.String("value", "not as recorded")
		w.Close('}')
		session.feed.Take(append(w.Buf, '\n'))
	}
	if r.epoch != 0 && r.epoch != c.Epoch {
		r.mark(trace.Crash, r.now)
		r.mark(trace.Restart, now)
		r.unsynced, r.isLeader = nil, false
	}
	if now/1e6 != r.now/1e6 {
		r.drawnThisSecond = 0
	}
	r.epoch, r.now = c.Epoch, now
	return now
}

func (r *recordingConverter) mark(kind trace.Kind, at int64) {
	session.feed.Tell(newEvent(kind, at, 0, 0), r.self, "", "", "", "")
}

// shouldDraw reports whether to draw another command event. The argument i is the command's index
// in its batch.
func (r *recordingConverter) shouldDraw(i int) bool {
	if r.drawnThisSecond++; r.epoch != 0 && (i > 0 || r.drawnThisSecond > drawnPerSecond) {
		r.omittedEvents = true
		return false
	}
	return true
}

// writeComparison writes two optional fields to the JSON description of a replayed recording. It
// adds `foreign` if another version of Synod made the recording, and `replayed` if the recording is
// an excerpt from `synod trace`.
func (r *recordingConverter) writeComparison(w *trace.JSONWriter) {
	if r.player == nil {
		return
	}
	if f := r.player.Foreign(); f.Parts > 0 {
		w.Open("foreign", '{')
		w.String("program", f.Program)
		w.Uint("different", f.Different)
		w.Uint("abandoned", f.Abandoned)
		w.Close('}')
	}
	if r.epoch != 0 {
		c := r.player.Comparison()
		w.Open("replayed", '{')
		w.Uint("decisions", c.Decisions)
		w.Uint("different", c.Different)
		w.Uint("first", c.First)
		w.Bool("thinned", r.omittedEvents)
		w.Close('}')
	}
}

// addMessage adds the send event and the deliver event of a message to the trace.
func (r *recordingConverter) addMessage(m *paxos.Message, sent, arrived int64) {
	switch m.Kind {
	case paxos.Prepare, paxos.Promise, paxos.Nack, paxos.Beat:
	default:
		if !r.shouldDraw(0) {
			return
		}
	}
	r.sent++
	value := ""
	if len(m.Entries) > 0 {
		value = r.valueOf(&m.Entries[0])
	}
	x := newEvent(trace.Send, sent, m.Ballot, m.Span.Lo)
	x.Message = r.sent
	if n := len(m.Entries); n > 1 {
		x.Note = session.feed.Log.Names.Of(strconv.Itoa(n) + " slots")
	}
	from, to := nodeName(m.From), nodeName(m.To)
	session.feed.Tell(x, from, from, to, m.Kind.String(), value)
	x.Kind, x.At = trace.Deliver, arrived
	session.feed.Tell(x, to, from, to, m.Kind.String(), value)
}

func (r *recordingConverter) write(rec *paxos.Record) {
	switch rec.Kind {
	case paxos.Promised:
		x := newEvent(trace.Promise, 0, rec.Ballot, 0)
		r.unsynced = append(r.unsynced, unsyncedEvent{rec.LSN, x, ""})
	case paxos.Accepted:
		for i := range rec.Entries {
			if !r.shouldDraw(i) {
				break
			}
			x := newEvent(trace.Accept, 0, rec.Ballot, rec.Span.Lo+paxos.Slot(i))
			r.unsynced = append(r.unsynced, unsyncedEvent{rec.LSN, x, r.valueOf(&rec.Entries[i])})
		}
	}
}

func newEvent(kind trace.Kind, at int64, b paxos.Ballot, s paxos.Slot) trace.Record {
	x := trace.New(kind, trace.NoNode)
	x.At, x.Ballot = at, trace.Parts(b.Round(), uint16(b.Life()), uint8(b.Node()))
	if s != 0 {
		x.Slot = int64(s)
	}
	return x
}

func nodeName(n paxos.NodeID) string { return strconv.Itoa(int(n)) }

func (r *recordingConverter) valueOf(e *paxos.Entry) string {
	if e.Kind != paxos.Value {
		return e.Kind.String()
	}
	if r.epoch != 0 { // use the same short digest as the node's own trace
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
