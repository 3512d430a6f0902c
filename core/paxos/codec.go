package paxos

import (
	"encoding/binary"
	"errors"
)

// The sizes of the fixed headers of an encoded message, record and entry.
const (
	MessageHeaderBytes = 63
	RecordHeaderBytes  = 45
	EntryHeaderBytes   = 21
)

var (
	errTruncated         = errors.New("paxos: decode: input is truncated")
	errUnexpectedKind    = errors.New("paxos: decode: unknown or unexpected kind")
	errBadMessageAddress = errors.New(
		"paxos: decode: sender and recipient must be less than MaxNodes (16)")
	errReversedSpan      = errors.New("paxos: decode: span ends before it begins")
	errTooManyEntries    = errors.New("paxos: decode: more entries than fit in the caller's buffer")
	errNoopWithData      = errors.New("paxos: decode: a noop must not have an identity or data")
	errEntriesExceedSpan = errors.New("paxos: decode: more entries than the span has slots")
)

var byteOrder = binary.LittleEndian

// AppendMessage appends the canonical encoding of m to dst.
func AppendMessage(dst []byte, m *Message) []byte {
	dst = append(dst, byte(m.Kind), byte(m.From), byte(m.To))
	dst = byteOrder.AppendUint16(dst, uint16(m.Life))
	dst = byteOrder.AppendUint16(dst, uint16(m.Echo))
	dst = byteOrder.AppendUint32(dst, uint32(m.Era))
	dst = byteOrder.AppendUint64(dst, uint64(m.Ballot))
	dst = byteOrder.AppendUint64(dst, uint64(m.VBallot))
	dst = byteOrder.AppendUint64(dst, uint64(m.Span.Lo))
	dst = byteOrder.AppendUint64(dst, uint64(m.Span.Hi))
	dst = byteOrder.AppendUint64(dst, uint64(m.Chosen))
	dst = byteOrder.AppendUint64(dst, m.Round)
	return appendEntries(dst, m.Entries)
}

// DecodeMessage decodes the message at the start of b into m, and returns the number of bytes read.
// It stores the entries in arena, which must be long enough, and their Data points into b. It
// accepts only the canonical encoding, so encoding m again gives the same bytes. It does not
// allocate.
func DecodeMessage(b []byte, m *Message, arena []Entry) (n int, err error) {
	if len(b) < MessageHeaderBytes {
		return 0, errTruncated
	}

	*m = Message{
		Kind:    Kind(b[0]),
		From:    NodeID(b[1]),
		To:      NodeID(b[2]),
		Life:    Life(byteOrder.Uint16(b[3:])),
		Echo:    Life(byteOrder.Uint16(b[5:])),
		Era:     Era(byteOrder.Uint32(b[7:])),
		Ballot:  Ballot(byteOrder.Uint64(b[11:])),
		VBallot: Ballot(byteOrder.Uint64(b[19:])),
		Span:    Span{Slot(byteOrder.Uint64(b[27:])), Slot(byteOrder.Uint64(b[35:]))},
		Chosen:  Slot(byteOrder.Uint64(b[43:])),
		Round:   byteOrder.Uint64(b[51:]),
	}

	switch {
	case !m.Kind.isMessage():
		return 0, errUnexpectedKind
	case m.From >= MaxNodes || m.To >= MaxNodes:
		return 0, errBadMessageAddress
	case m.Span.Hi < m.Span.Lo:
		return 0, errReversedSpan
	}

	m.Entries, n, err = decodeEntries(b[MessageHeaderBytes-4:], arena)
	if err == nil && uint64(len(m.Entries)) > m.Span.Len() {
		err = errEntriesExceedSpan
	}
	if err != nil {
		return 0, err
	}
	return MessageHeaderBytes - 4 + n, nil
}

// AppendRecord appends the canonical encoding of rec to dst.
func AppendRecord(dst []byte, rec *Record) []byte {
	dst = append(dst, byte(rec.Kind))
	dst = byteOrder.AppendUint64(dst, uint64(rec.LSN))
	dst = byteOrder.AppendUint64(dst, uint64(rec.Ballot))
	dst = byteOrder.AppendUint64(dst, uint64(rec.Span.Lo))
	dst = byteOrder.AppendUint64(dst, uint64(rec.Span.Hi))
	dst = byteOrder.AppendUint64(dst, uint64(rec.Chosen))
	return appendEntries(dst, rec.Entries)
}

// DecodeRecord decodes the record at the start of b into rec. It otherwise works like
// DecodeMessage.
func DecodeRecord(b []byte, rec *Record, arena []Entry) (n int, err error) {
	if len(b) < RecordHeaderBytes {
		return 0, errTruncated
	}

	*rec = Record{
		Kind:   Kind(b[0]),
		LSN:    LSN(byteOrder.Uint64(b[1:])),
		Ballot: Ballot(byteOrder.Uint64(b[9:])),
		Span:   Span{Slot(byteOrder.Uint64(b[17:])), Slot(byteOrder.Uint64(b[25:]))},
		Chosen: Slot(byteOrder.Uint64(b[33:])),
	}

	switch {
	case !rec.Kind.isWALRecord():
		return 0, errUnexpectedKind
	case rec.Span.Hi < rec.Span.Lo:
		return 0, errReversedSpan
	}

	rec.Entries, n, err = decodeEntries(b[RecordHeaderBytes-4:], arena)
	if err == nil && rec.Kind != Format && uint64(len(rec.Entries)) > rec.Span.Len() {
		err = errEntriesExceedSpan
	}
	if err != nil {
		return 0, err
	}
	return RecordHeaderBytes - 4 + n, nil
}

// appendEntries appends the number of entries, followed by the entries.
func appendEntries(dst []byte, entries []Entry) []byte {
	dst = byteOrder.AppendUint32(dst, uint32(len(entries)))
	for i := range entries {
		e := &entries[i]
		dst = append(dst, byte(e.Kind))
		dst = byteOrder.AppendUint64(dst, e.Client)
		dst = byteOrder.AppendUint64(dst, e.Seq)
		dst = byteOrder.AppendUint32(dst, uint32(len(e.Data)))
		dst = append(dst, e.Data...)
	}
	return dst
}

// decodeEntries decodes the output of appendEntries. It checks every length against the remaining
// input before using it.
func decodeEntries(b []byte, arena []Entry) ([]Entry, int, error) {
	if len(b) < 4 {
		return nil, 0, errTruncated
	}

	count := byteOrder.Uint32(b)
	at := 4
	if uint64(count) > uint64(len(arena)) {
		return nil, 0, errTooManyEntries
	}

	for i := range arena[:count] {
		if len(b)-at < EntryHeaderBytes {
			return nil, 0, errTruncated
		}

		e := &arena[i]
		size := byteOrder.Uint32(b[at+17:])
		e.Kind = Kind(b[at])
		e.Client = byteOrder.Uint64(b[at+1:])
		e.Seq = byteOrder.Uint64(b[at+9:])
		at += EntryHeaderBytes

		if uint64(size) > uint64(len(b)-at) {
			return nil, 0, errTruncated
		}
		end := at + int(size)
		e.Data = b[at:end:end]
		at = end

		if !e.Kind.isEntry() {
			return nil, 0, errUnexpectedKind
		}
		if e.Kind == Noop && (e.Client != 0 || e.Seq != 0 || size != 0) {
			return nil, 0, errNoopWithData
		}
	}

	if count == 0 {
		return nil, at, nil
	}
	return arena[:count:count], at, nil
}
