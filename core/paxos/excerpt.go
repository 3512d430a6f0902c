package paxos

import (
	"encoding/binary"
	"errors"
)

// An Excerpt is a compact recording of a replica's inputs (version 3 of the Transcript format) that
// is cheap enough to keep on all the time. It starts in the middle of a run, with a dump of the
// replica's state, called an image. For each command it stores the identity and length but not the
// payload, because a replica reads payloads only to detect conflicting proposals. For each output
// it stores a digest, which a Player compares with the replayed output.
//
// Inputs that contain no commands are recorded with the methods of Transcript. An Excerpt adds
// these events:
//
//	19 resume    digest of the rest 8 · epoch 8 · an open event · image
//	20 step      time 8 · message without entries · bare entries
//	21 propose   bare entries, one for each call to Propose
//	22 supplied  message digest 8 (0 if none) · as event 9, with bare entries
//	23 drain     digest of the output 8
//
// A bare entry is an entry without its payload, encoded as varints. The first is twice the payload
// length, plus 1 if the kind, client and seq follow. If they do not, the entry is the next command
// of the previous entry's client. A configuration entry is followed by its data.
//
// Excerpts may be concatenated. Each resume event starts a new replica.
type Excerpt struct {
	Transcript
	lastProposedEntry Entry // the most recently proposed entry
	// The position of the last propose event's body. Further entries are appended to that event
	// until another event follows it.
	proposeEventStart, proposeEventEnd int
}

// Take returns the bytes recorded since the previous call. They are valid until the next event is
// recorded.
func (ex *Excerpt) Take() []byte {
	b := ex.Transcript
	ex.Transcript = b[:0]
	ex.proposeEventEnd = 0
	return b
}

// Resume records the current state of r, which must have been started. Call it before recording any
// input. epoch is the wall-clock time of the replica's time 0, in microseconds since 1970.
func (ex *Excerpt) Resume(r *Replica, epoch int64) {
	at := ex.beginEvent(eventStateDump)
	ex.Transcript = appendUint64s(ex.Transcript, 0, uint64(epoch))
	ex.Open(&r.config)

	m := stateCodec{buf: ex.Transcript}
	m.visitReplica(r)
	ex.Transcript = m.buf

	byteOrder.PutUint64(m.buf[at:], digestBytes(m.buf[at+8:]))
	ex.endEvent(at)
}

// Step records a received message.
func (ex *Excerpt) Step(now Time, m *Message) {
	at := ex.beginEvent(eventStepNoPayload)
	head := *m
	head.Entries = nil
	b := byteOrder.AppendUint64(ex.Transcript, uint64(now))
	b = AppendMessage(b, &head)
	ex.Transcript = appendEncodedEntryHeaders(b, m.Entries)
	ex.endEvent(at)
}

// Propose records a call to Propose, whether or not the command was taken.
func (ex *Excerpt) Propose(e *Entry) {
	if ex.proposeEventEnd == 0 || ex.proposeEventEnd != len(ex.Transcript) {
		ex.proposeEventStart = ex.beginEvent(eventProposeNoPayload)
		ex.lastProposedEntry = Entry{}
	}
	ex.Transcript = appendEncodedEntryHeader(ex.Transcript, e, &ex.lastProposedEntry)
	ex.proposeEventEnd = len(ex.Transcript)
	ex.endEvent(ex.proposeEventStart)
}

// Supplied records a call to [Replica.Supplied]: the entries that were read from disk for a peer,
// and the message that the replica built from them. made is nil if it built no message.
func (ex *Excerpt) Supplied(s *Supply, entries []Entry, made *Message) {
	at := ex.beginEvent(eventCatchupNoPayload)
	digest := uint64(0)
	if made != nil {
		digest = made.digest(0)
	}

	b := byteOrder.AppendUint64(ex.Transcript, digest)
	b = s.appendEncoded(b)
	ex.Transcript = appendEncodedEntryHeaders(b, entries)
	ex.endEvent(at)
}

// Drain records a digest of the output of a Drain.
func (ex *Excerpt) Drain(o *Output) { ex.appendScalarEvent(eventOutputDigest, o.digest()) }

func appendEncodedEntryHeaders(dst []byte, entries []Entry) []byte {
	var last Entry
	for i := range entries {
		dst = appendEncodedEntryHeader(dst, &entries[i], &last)
	}
	return dst
}

func appendEncodedEntryHeader(dst []byte, e, last *Entry) []byte {
	size := uint64(len(e.Data)) << 1
	last.Seq++
	if e.Kind == Value && e.Client == last.Client && e.Seq == last.Seq {
		return binary.AppendUvarint(dst, size)
	}

	last.Client = e.Client
	last.Seq = e.Seq
	for _, n := range [...]uint64{size | 1, uint64(e.Kind), e.Client, e.Seq} {
		dst = binary.AppendUvarint(dst, n)
	}
	if e.Kind == Configure {
		dst = append(dst, e.Data...)
	}
	return dst
}

// decodeEntryHeader decodes an entry that appendEncodedEntryHeader encoded without its payload. It
// gives a command a payload of the original length, filled with zeros.
func (sc *stateCodec) decodeEntryHeader(e *Entry) {
	p := sc.decodingPlayer
	head := sc.visitUvarint(0)
	*e = Entry{Kind: Value, Client: sc.lastEntry.Client, Seq: sc.lastEntry.Seq + 1}
	if head&1 != 0 {
		visitVarints(sc, &e.Kind)
		visitVarints(sc, &e.Client, &e.Seq)
	}
	sc.lastEntry = *e

	size := head >> 1
	switch {
	case e.Kind != Configure:
		e.Data = p.zeroPayload[:min(size, uint64(len(p.zeroPayload)))] // oversized stays oversized
	case size <= uint64(len(sc.buf)):
		e.Data = sc.buf[:size]
		sc.buf = sc.buf[size:]
	default:
		sc.invalid = true
	}
}

// A Comparison says whether a replayed replica made the same decisions as the recorded one. A
// decision is the output of one Drain, or one message built from supplied entries.
type Comparison struct {
	Images    uint64 // number of state dumps loaded; 0 if the transcript is not an excerpt
	Epoch     int64  // wall-clock time of the last replica's time 0; see [Excerpt.Resume]
	Decisions uint64 // number of decisions compared
	Different uint64 // number of decisions that differed
	First     uint64 // event number of the first difference, starting at 1
}

// Comparison returns the result of comparing the decisions replayed so far.
func (p *Player) Comparison() Comparison { return p.outputComparison }

var errCorruptStateDump = errors.New("paxos: transcript: the image of the replica is damaged")

func (p *Player) resumeFromStateDump(b []byte) error {
	const fixed = 8 + 8 + eventHeaderBytes
	if len(b) < fixed || byteOrder.Uint64(b) != digestBytes(b[8:]) {
		return errCorruptStateDump
	}

	end := fixed + uint64(byteOrder.Uint32(b[fixed-4:]))
	if end > uint64(len(b)) {
		return errCorruptStateDump
	}

	kind := b[fixed-eventHeaderBytes]
	if err := p.playOpenReplicaEvent(kind, b[fixed:end]); err != nil {
		return err
	}

	p.outputComparison.Images++
	p.outputComparison.Epoch = int64(byteOrder.Uint64(b[8:]))
	p.zeroPayload = reuseSlice(p.zeroPayload, p.replica.log.limits.maxPayload()+1)

	m := stateCodec{buf: b[end:], decodingPlayer: p, beforeVersion6: kind != eventOpenV6}
	m.visitReplica(p.replica)
	if m.invalid || len(m.buf) > 0 {
		return errCorruptStateDump
	}

	p.now = p.replica.now
	return nil
}

// decodeEntryHeaders decodes all of b as the entries of one message, recorded without their
// payloads.
func (p *Player) decodeEntryHeaders(b []byte) ([]Entry, error) {
	m := stateCodec{buf: b, decodingPlayer: p}
	n := 0
	for ; len(m.buf) > 0 && n < len(p.entryBuffer); n++ {
		m.decodeEntryHeader(&p.entryBuffer[n])
	}
	if m.invalid || len(m.buf) > 0 {
		return nil, errMalformedEvent
	}
	return p.entryBuffer[:n], nil
}

func (p *Player) playProposeFromHeaders(b []byte) error {
	m := stateCodec{buf: b, decodingPlayer: p}
	for len(m.buf) > 0 {
		m.decodeEntryHeader(&p.entryBuffer[0])
		if m.invalid {
			return errMalformedEvent
		}
		p.replica.Propose(&p.entryBuffer[0])
	}
	return nil
}

func (p *Player) playCatchupFromHeaders(b []byte) error {
	if len(b) < 8+catchupRequestBytes {
		return errMalformedEvent
	}

	entries, err := p.decodeEntryHeaders(b[8+catchupRequestBytes:])
	if err != nil {
		return err
	}

	var m Message
	s := decodeCatchupRequest(b[8:])
	digest := uint64(0)
	if p.replica.Supplied(&s, entries, &m) {
		digest = m.digest(0)
	}
	p.compareOutputDigests(digest, byteOrder.Uint64(b))
	return nil
}

func (p *Player) compareOutputDigests(played, recorded uint64) {
	c := &p.outputComparison
	c.Decisions++
	if played != recorded {
		c.Different++
		if c.First == 0 {
			c.First = p.eventsPlayed + 1
		}
		if p.fromOtherVersion {
			p.otherVersionStats.Different++
		}
	}

	p.buf = byteOrder.AppendUint64(p.buf[:0], played)
	p.updateOutputHash()
}
