package paxos

import (
	"encoding/binary"
	"errors"
)

// An Excerpt is a transcript of version 3, cheap enough to be recorded always. It begins in the
// middle of a run, with an image of the replica. Of a command it holds identity and length, and no
// payload: a replica looks into one only to see that a peer does not contradict itself. Of each
// output it holds a digest, with which a Player compares its own.
//
// The methods of Transcript record the inputs without commands. These events are added:
//
//	19 resume    digest of the rest 8 · epoch 8 · an open event · image
//	20 step      time 8 · message without entries · bare entries
//	21 propose   bare entries, each of which was offered
//	22 supplied  digest 8, of the message or 0 · as 9, with bare entries
//	23 drain     digest of the output 8
//
// A bare entry is varints: twice its length, plus 1 if kind, client and seq follow. Without them it
// is the next command of the client before. A configuration has its data behind that.
//
// Excerpts may be joined: each resume begins anew.
type Excerpt struct {
	Transcript
	last Entry // that was proposed
	// The body of the last propose event. While nothing stands behind it, it takes more entries.
	proposeFrom, proposeTo int
}

// Take returns what was recorded since the last call; it is borrowed until the next event.
func (x *Excerpt) Take() []byte {
	b := x.Transcript
	x.Transcript, x.proposeTo = b[:0], 0
	return b
}

// Resume records r as it is now, after Start. It comes before all inputs. epoch is what a wall
// clock showed at the replica's time 0, in microseconds since 1970.
func (x *Excerpt) Resume(r *Replica, epoch int64) {
	at := x.begin(eventResume)
	x.Transcript = appendWords(x.Transcript, 0, uint64(epoch))
	x.Open(&r.config)
	m := image{b: x.Transcript}
	m.replica(r)
	x.Transcript = m.b
	order.PutUint64(m.b[at:], digestBytes(m.b[at+8:]))
	x.end(at)
}

// Step records a message that came in.
func (x *Excerpt) Step(now Time, m *Message) {
	at, head := x.begin(eventBareStep), *m
	head.Entries = nil
	b := AppendMessage(order.AppendUint64(x.Transcript, uint64(now)), &head)
	x.Transcript = appendAllBare(b, m.Entries)
	x.end(at)
}

// Propose records a command that was offered, taken or not.
func (x *Excerpt) Propose(e *Entry) {
	if x.proposeTo == 0 || x.proposeTo != len(x.Transcript) {
		x.proposeFrom, x.last = x.begin(eventBarePropose), Entry{}
	}
	x.Transcript = appendBare(x.Transcript, e, &x.last)
	x.proposeTo = len(x.Transcript)
	x.end(x.proposeFrom)
}

// Supplied records entries that came from the driver's log, and the message that the replica has
// made of them; nil is none.
func (x *Excerpt) Supplied(s *Supply, entries []Entry, made *Message) {
	at, digest := x.begin(eventBareSupplied), uint64(0)
	if made != nil {
		digest = made.digest(0)
	}
	x.Transcript = appendAllBare(s.appendTo(order.AppendUint64(x.Transcript, digest)), entries)
	x.end(at)
}

// Drain records the output that was taken.
func (x *Excerpt) Drain(o *Output) { x.number(eventCheckedDrain, o.digest()) }

func appendAllBare(dst []byte, entries []Entry) []byte {
	var last Entry
	for i := range entries {
		dst = appendBare(dst, &entries[i], &last)
	}
	return dst
}

func appendBare(dst []byte, e, last *Entry) []byte {
	size := uint64(len(e.Data)) << 1
	if last.Seq++; e.Kind == Value && e.Client == last.Client && e.Seq == last.Seq {
		return binary.AppendUvarint(dst, size)
	}
	last.Client, last.Seq = e.Client, e.Seq
	for _, n := range [...]uint64{size | 1, uint64(e.Kind), e.Client, e.Seq} {
		dst = binary.AppendUvarint(dst, n)
	}
	if e.Kind == Configure {
		dst = append(dst, e.Data...)
	}
	return dst
}

// bare reads what appendBare wrote. A command's payload is zeros.
func (m *image) bare(e *Entry) {
	p, head := m.player, m.word(0)
	*e = Entry{Kind: Value, Client: m.last.Client, Seq: m.last.Seq + 1}
	if head&1 != 0 {
		walk(m, &e.Kind)
		walk(m, &e.Client, &e.Seq)
	}
	m.last = *e
	switch size := head >> 1; {
	case e.Kind != Configure:
		e.Data = p.zeros[:min(size, uint64(len(p.zeros)))] // what is too large stays so
	case size <= uint64(len(m.b)):
		e.Data, m.b = m.b[:size], m.b[size:]
	default:
		m.bad = true
	}
}

// A Comparison says whether a replica that was played decided as the recorded one did. A decision
// is the output of one drain, or a message that was made of supplied entries.
type Comparison struct {
	Images    uint64 // from which the replica began; 0: the transcript is no excerpt
	Epoch     int64  // of the last one: see [Excerpt.Resume]
	Decisions uint64 // that were compared
	Different uint64 // of these
	First     uint64 // the event of the first that differs, counted from 1
}

// Comparison returns how the decisions compare that were played so far.
func (p *Player) Comparison() Comparison { return p.compared }

var errImage = errors.New("paxos: transcript: the image of the replica is damaged")

func (p *Player) resume(b []byte) error {
	const fixed = 8 + 8 + eventHeaderBytes
	if len(b) < fixed || order.Uint64(b) != digestBytes(b[8:]) {
		return errImage
	}
	end := fixed + uint64(order.Uint32(b[fixed-4:]))
	if end > uint64(len(b)) {
		return errImage
	}
	if err := p.open(b[fixed:end]); err != nil {
		return err
	}
	p.compared.Images++
	p.compared.Epoch = int64(order.Uint64(b[8:]))
	p.zeros = reuse(p.zeros, p.replica.log.limits.largest()+1)
	m := image{b: b[end:], player: p}
	if m.replica(p.replica); m.bad || len(m.b) > 0 {
		return errImage
	}
	p.now = p.replica.now
	return nil
}

// bareEntries reads the entries of one message, which fill b.
func (p *Player) bareEntries(b []byte) ([]Entry, error) {
	m, n := image{b: b, player: p}, 0
	for ; len(m.b) > 0 && n < len(p.arena); n++ {
		m.bare(&p.arena[n])
	}
	if m.bad || len(m.b) > 0 {
		return nil, errEventBody
	}
	return p.arena[:n], nil
}

func (p *Player) barePropose(b []byte) error {
	for m := (image{b: b, player: p}); len(m.b) > 0; {
		if m.bare(&p.arena[0]); m.bad {
			return errEventBody
		}
		p.replica.Propose(&p.arena[0])
	}
	return nil
}

func (p *Player) bareSupplied(b []byte) error {
	if len(b) < 8+supplyBytes {
		return errEventBody
	}
	entries, err := p.bareEntries(b[8+supplyBytes:])
	if err != nil {
		return err
	}
	var m Message
	s, digest := decodeSupply(b[8:]), uint64(0)
	if p.replica.Supplied(&s, entries, &m) {
		digest = m.digest(0)
	}
	p.compare(digest, order.Uint64(b))
	return nil
}

func (p *Player) compare(played, recorded uint64) {
	c := &p.compared
	c.Decisions++
	if played != recorded {
		if c.Different++; c.First == 0 {
			c.First = p.events + 1
		}
		if p.isForeign {
			p.foreign.Different++
		}
	}
	p.buf = order.AppendUint64(p.buf[:0], played)
	p.sum()
}
