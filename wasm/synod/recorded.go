//go:build wasip1

package main

import (
	"strconv"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/trace"
)

// recorded is the recording of a node that becomes a feed. It holds every message at one end alone:
// the other end is drawn as if it had been quick.
type recorded struct {
	player *paxos.Player
	rest   []byte
	self   string
	sent   uint32
	leads  bool
	held   []promised

	// Of an excerpt, which may hold millions of commands and several starts of its node.
	epoch   int64 // of the start that is played; 0: the recording is no excerpt
	now     int64 // of the last event
	drawn   int   // events of commands in this second
	thinned bool  // some were not drawn
	differs bool  // a decision did, and that is drawn
}

// promised is a promise or an accept whose record is not durable yet: it has not happened.
type promised struct {
	lsn   paxos.LSN
	event trace.Record
	value string
}

const (
	// recordedFrom stands for the unknown time at which a recording begins, and quick for how long
	// a message is under way, in microseconds.
	recordedFrom = 1e15
	quick        = 300
	// drawnPerSecond bounds the events of commands that are drawn of an excerpt.
	drawnPerSecond = 100
)

// feedrecording takes the next piece of a recording of `synod serve --record` or `synod trace`.
// It returns 0 if the recording is refused; the result then says why.
//
//go:wasmexport feedrecording
func feedrecording(n uint32) uint32 {
	if session.feed == nil {
		return fail(missing("no feed is open"))
	}
	r := &session.recorded
	if r.player == nil {
		r.player = paxos.NewPlayer(maxReplica)
		r.player.Watch = r.watch
	}
	r.rest = append(r.rest, text(n)...)
	played, err := r.player.Play(r.rest)
	if err != nil {
		return fail(err)
	}
	r.rest = r.rest[:copy(r.rest, r.rest[played:])]
	return 1
}

// watch tells the feed of a message that came in, or of what the replica put out.
func (r *recorded) watch(at paxos.Time, in *paxos.Message, out *paxos.Output) {
	replica := r.player.Replica()
	r.self = name(replica.Node())
	now := r.advance(at)
	kept := r.held[:0]
	for _, h := range r.held {
		if h.lsn > replica.Durable() {
			kept = append(kept, h)
			continue
		}
		h.event.At = now
		session.feed.Tell(h.event, r.self, "", "", "", h.value)
	}
	r.held = kept
	if in != nil {
		r.message(in, now-quick, now)
		return
	}
	for i := range out.Send {
		r.message(&out.Send[i], now, now+quick)
	}
	for i := range out.Write {
		r.write(&out.Write[i])
	}
	for i := range out.Chosen {
		if !r.draws(i) {
			break
		}
		x := event(trace.Chosen, now, 0, out.First+paxos.Slot(i))
		session.feed.Tell(x, r.self, "", "", "", r.valueOf(&out.Chosen[i]))
	}
	if leads := replica.Role() == paxos.Leader; leads != r.leads {
		r.leads = leads
		kind := trace.StepDown
		if leads {
			kind = trace.Lead
		}
		session.feed.Tell(event(kind, now, replica.Ballot(), 0), r.self, "", "", "", "")
	}
}

// advance returns the time of the picture for one of the replica. It marks where the node was
// started again, and the first decision that is not the recorded one.
func (r *recorded) advance(at paxos.Time) int64 {
	c := r.player.Comparison()
	if c.Images == 0 {
		return recordedFrom + int64(at)/1000
	}
	session.feed.Whole = true
	now := c.Epoch + int64(at)/1000
	if c.Different > r.player.Foreign().Different && !r.differs {
		r.differs = true
		line := strconv.AppendInt([]byte(`{"at":`), r.now, 10)
		session.feed.Take(append(line, `,"node":"`+r.self+`","kind":"note","note":"`+trace.Alarm+
			`","value":"not as recorded"}`+"\n"...))
	}
	if r.epoch != 0 && r.epoch != c.Epoch {
		r.mark(trace.Crash, r.now)
		r.mark(trace.Restart, now)
		r.held, r.leads = nil, false
	}
	if now/1e6 != r.now/1e6 {
		r.drawn = 0
	}
	r.epoch, r.now = c.Epoch, now
	return now
}

func (r *recorded) mark(kind trace.Kind, at int64) {
	session.feed.Tell(event(kind, at, 0, 0), r.self, "", "", "", "")
}

// draws reports whether one more event of a command is drawn; i is its place in a batch.
func (r *recorded) draws(i int) bool {
	if r.drawn++; r.epoch != 0 && (i > 0 || r.drawn > drawnPerSecond) {
		r.thinned = true
		return false
	}
	return true
}

// appendComparison appends two fields of a feed's description: `foreign` if another version made
// the recording, and `replayed` if it is an excerpt.
func (r *recorded) appendComparison(dst []byte) []byte {
	if r.player == nil {
		return dst
	}
	if f := r.player.Foreign(); f.Parts > 0 {
		dst = trace.AppendString(append(dst, `,"foreign":{"program":`...), f.Program)
		dst = strconv.AppendUint(append(dst, `,"different":`...), f.Different, 10)
		dst = append(strconv.AppendUint(append(dst, `,"abandoned":`...), f.Abandoned, 10), '}')
	}
	if r.epoch == 0 {
		return dst
	}
	c := r.player.Comparison()
	dst = strconv.AppendUint(append(dst, `,"replayed":{"decisions":`...), c.Decisions, 10)
	dst = strconv.AppendUint(append(dst, `,"different":`...), c.Different, 10)
	dst = strconv.AppendUint(append(dst, `,"first":`...), c.First, 10)
	return append(strconv.AppendBool(append(dst, `,"thinned":`...), r.thinned), '}')
}

// message tells of both ends of a message.
func (r *recorded) message(m *paxos.Message, sent, arrived int64) {
	switch m.Kind {
	case paxos.Prepare, paxos.Promise, paxos.Nack, paxos.Beat:
	default:
		if !r.draws(0) {
			return
		}
	}
	r.sent++
	value := ""
	if len(m.Entries) > 0 {
		value = r.valueOf(&m.Entries[0])
	}
	x := event(trace.Send, sent, m.Ballot, m.Span.Lo)
	x.Message = r.sent
	if n := len(m.Entries); n > 1 {
		x.Note = session.feed.Log.Names.Of(strconv.Itoa(n) + " slots")
	}
	from, to := name(m.From), name(m.To)
	session.feed.Tell(x, from, from, to, m.Kind.String(), value)
	x.Kind, x.At = trace.Deliver, arrived
	session.feed.Tell(x, to, from, to, m.Kind.String(), value)
}

func (r *recorded) write(rec *paxos.Record) {
	switch rec.Kind {
	case paxos.Promised:
		x := event(trace.Promise, 0, rec.Ballot, 0)
		r.held = append(r.held, promised{rec.LSN, x, ""})
	case paxos.Accepted:
		for i := range rec.Entries {
			if !r.draws(i) {
				break
			}
			x := event(trace.Accept, 0, rec.Ballot, rec.Span.Lo+paxos.Slot(i))
			r.held = append(r.held, promised{rec.LSN, x, r.valueOf(&rec.Entries[i])})
		}
	}
}

func event(kind trace.Kind, at int64, b paxos.Ballot, s paxos.Slot) trace.Record {
	x := trace.New(kind, trace.NoNode)
	x.At, x.Ballot = at, trace.Parts(b.Round(), uint16(b.Life()), uint8(b.Node()))
	if s != 0 {
		x.Slot = int64(s)
	}
	return x
}

func name(n paxos.NodeID) string { return strconv.Itoa(int(n)) }

func (r *recorded) valueOf(e *paxos.Entry) string {
	if e.Kind != paxos.Value {
		return e.Kind.String()
	}
	if r.epoch != 0 { // as the trace of the same node names it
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
