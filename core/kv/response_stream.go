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

func (w *responseStream) write(b []byte) {
	w.size += int64(len(b))
	for w.emit != nil && len(b) > 0 {
		n := min(len(b), streamPieceBytes-len(w.piece))
		w.piece, b = append(w.piece, b[:n]...), b[n:]
		if len(w.piece) == streamPieceBytes {
			w.emit(w.piece)
			w.piece = w.piece[:0]
		}
	}
}

// writeScratch writes b, which was appended to w.scratch.
func (w *responseStream) writeScratch(b []byte) {
	w.write(b)
	w.scratch = b[:0]
}

// writeResult writes the revision and the answer of one operation.
func (w *responseStream) writeResult(r *Response) {
	if len(w.omitted) == 0 || w.omitted[0].of != r {
		w.writeHeldResult(r)
		return
	}
	l := &w.omitted[0]
	w.omitted = w.omitted[1:]
	if w.emit != nil {
		w.writeHead(r, l.len)
		w.writeOmittedList(l)
		return
	}
	// The head holds the length of the list, so it has to be measured afterwards.
	before := w.elements
	w.writeOmittedList(l)
	l.len = int(w.elements - before)
	w.writeHead(r, l.len)
}

func (w *responseStream) writeHeldResult(r *Response) {
	switch r.Op {
	case OpTxn:
		w.writeHead(r, len(r.Responses))
		for i := range r.Responses {
			w.writeResult(&r.Responses[i])
		}
	case OpRange, OpPut, OpDelete:
		w.writeHead(r, len(r.KVs))
		for i := range r.KVs {
			w.writePair(&r.KVs[i])
		}
	case OpLeaseTimeToLive:
		w.writeHead(r, len(r.Keys))
		for _, key := range r.Keys {
			w.writeKey(key)
		}
	case OpLeases:
		w.writeHead(r, len(r.Leases))
		for i := range r.Leases {
			w.writeLease(&r.Leases[i])
		}
	default:
		w.writeScratch(appendOpResult(appendInt64(w.scratch, r.Revision), r))
	}
}

// writeHead writes a result up to the first element of its last list, which has n elements.
func (w *responseStream) writeHead(r *Response, n int) {
	head := *r
	head.KVs, head.Responses, head.Keys = nil, nil, nil
	if r.Op == OpLeases {
		head.Leases = nil
	}
	b := appendOpResult(appendInt64(w.scratch, r.Revision), &head)
	w.writeScratch(binary.AppendUvarint(b[:len(b)-1], uint64(n))) // replaces the length 0
}

func (w *responseStream) writeOmittedList(l *omittedList) {
	switch s, q := w.store, l.query; l.of.Op {
	case OpLeaseTimeToLive:
		s.eachLeasedKey(l.of.Leases[0].ID, func(v *keyVersion) bool {
			w.writeKey(v.key())
			return true
		})
	case OpLeases:
		s.leases.Scan(func(lease *Lease) bool {
			w.writeLease(lease)
			return true
		})
	default:
		if w.emit == nil && q.Limit <= 0 {
			q.Target = SortByKey // the order does not affect the size of a whole list
		}
		l.of.More = s.eachRangeResult(&q, l.at, s.bound.sortBatch, func(v *keyVersion) {
			pair := q.pairOf(v)
			w.writePair(&pair)
		})
	}
}

func (w *responseStream) writePair(p *KeyValue) {
	w.writeKey(p.Key)
	w.writeBytes(p.Value)
	w.writeScratch(appendKeyValueNumbers(w.scratch, p))
}

func (w *responseStream) writeKey(key []byte) {
	w.elements++
	w.writeBytes(key)
}

func (w *responseStream) writeLease(l *Lease) {
	w.elements++
	w.writeScratch(appendLease(w.scratch, l))
}

func (w *responseStream) writeBytes(b []byte) {
	w.writeScratch(binary.AppendUvarint(w.scratch, uint64(len(b))))
	w.write(b)
}
