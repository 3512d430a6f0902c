package kv

import "encoding/binary"

// streamPieceBytes is the size of the pieces of a streamed response. It is a multiple of the word
// size of a digest.
const streamPieceBytes = 8 << 10

// A responseStream produces the same bytes as AppendResponse, a piece at a time, and reads the
// omitted lists from the store as it goes.
type responseStream struct {
	store   *Store
	omitted []omittedList // those that are still to come
	emit    func([]byte)  // nil if the response is only measured
	piece   []byte
	scratch []byte

	size, elements int64
}

// streamResponse passes the encoding of s.scratchResponse to emit. Every piece but the last has
// streamPieceBytes. It must first be called with nil, which only measures the response and its
// omitted lists.
func (s *Store) streamResponse(emit func(piece []byte)) *responseStream {
	w := &responseStream{store: s, omitted: s.bound.omitted, emit: emit}
	if emit != nil {
		w.piece = make([]byte, 0, streamPieceBytes)
	}
	w.write([]byte{formatVersion, byte(OK)})
	w.writeResult(&s.scratchResponse)
	if len(w.piece) > 0 {
		emit(w.piece)
	}
	return w
}

func (rs *responseStream) write(b []byte) {
	rs.size += int64(len(b))
	for rs.emit != nil && len(b) > 0 {
		n := min(len(b), streamPieceBytes-len(rs.piece))
		rs.piece = append(rs.piece, b[:n]...)
		b = b[n:]
		if len(rs.piece) == streamPieceBytes {
			rs.emit(rs.piece)
			rs.piece = rs.piece[:0]
		}
	}
}

// writeScratch writes b, which was appended to rs.scratch.
func (rs *responseStream) writeScratch(b []byte) {
	rs.write(b)
	rs.scratch = b[:0]
}

// writeResult writes the revision and the answer of one operation.
func (rs *responseStream) writeResult(r *Response) {
	if len(rs.omitted) == 0 || rs.omitted[0].of != r {
		rs.writeHeldResult(r)
		return
	}
	l := &rs.omitted[0]
	rs.omitted = rs.omitted[1:]
	if rs.emit != nil {
		rs.writeHead(r, l.len)
		rs.writeOmittedList(l)
		return
	}
	// The head holds the length of the list, so it has to be measured afterwards.
	before := rs.elements
	rs.writeOmittedList(l)
	l.len = int(rs.elements - before)
	rs.writeHead(r, l.len)
}

func (rs *responseStream) writeHeldResult(r *Response) {
	switch r.Op {
	case OpTxn:
		rs.writeHead(r, len(r.Responses))
		for i := range r.Responses {
			rs.writeResult(&r.Responses[i])
		}
	case OpRange, OpPut, OpDelete:
		rs.writeHead(r, len(r.KVs))
		for i := range r.KVs {
			rs.writePair(&r.KVs[i])
		}
	case OpLeaseTimeToLive:
		rs.writeHead(r, len(r.Keys))
		for _, key := range r.Keys {
			rs.writeKey(key)
		}
	case OpLeases:
		rs.writeHead(r, len(r.Leases))
		for i := range r.Leases {
			rs.writeLease(&r.Leases[i])
		}
	default:
		rs.writeScratch(appendOpResult(appendInt64(rs.scratch, r.Revision), r))
	}
}

// writeHead writes a result up to the first element of its last list, which has n elements.
func (rs *responseStream) writeHead(r *Response, n int) {
	head := *r
	head.KVs = nil
	head.Responses = nil
	head.Keys = nil
	if r.Op == OpLeases {
		head.Leases = nil
	}
	b := appendOpResult(appendInt64(rs.scratch, r.Revision), &head)
	rs.writeScratch(binary.AppendUvarint(b[:len(b)-1], uint64(n))) // replaces the length 0
}

func (rs *responseStream) writeOmittedList(l *omittedList) {
	switch s, q := rs.store, l.query; l.of.Op {
	case OpLeaseTimeToLive:
		s.eachLeasedKey(l.of.Leases[0].ID, func(v *keyVersion) bool {
			rs.writeKey(v.key())
			return true
		})
	case OpLeases:
		s.leases.Scan(func(lease *Lease) bool {
			rs.writeLease(lease)
			return true
		})
	default:
		if rs.emit == nil && q.Limit <= 0 {
			q.Target = SortByKey // the order does not affect the size of a whole list
		}
		l.of.More = s.eachRangeResult(&q, l.at, s.bound.sortBatch, func(v *keyVersion) {
			pair := q.pairOf(v)
			rs.writePair(&pair)
		})
	}
}

func (rs *responseStream) writePair(p *KeyValue) {
	rs.writeKey(p.Key)
	rs.writeBytes(p.Value)
	rs.writeScratch(appendKeyValueNumbers(rs.scratch, p))
}

func (rs *responseStream) writeKey(key []byte) {
	rs.elements++
	rs.writeBytes(key)
}

func (rs *responseStream) writeLease(l *Lease) {
	rs.elements++
	rs.writeScratch(appendLease(rs.scratch, l))
}

func (rs *responseStream) writeBytes(b []byte) {
	rs.writeScratch(binary.AppendUvarint(rs.scratch, uint64(len(b))))
	rs.write(b)
}
