package kv

// A small command can have a huge response. The store remembers only the digest of such a response,
// so this file computes the digest without encoding the response or holding its lists.

const (
	// maxEncodedResponseBytes is the size up to which ApplyShared encodes a response.
	maxEncodedResponseBytes = 64 << 10
	// maxSortBatch is the number of pairs that are sorted at a time for a list that is not held. A
	// longer list takes several scans.
	maxSortBatch = 1 << 19
	// elementBytes estimates the memory that a server needs for each element of a response's lists,
	// in addition to its key and value. It includes the copy in the server's own protocol.
	elementBytes = 256
)

// A responseBound limits the memory of the response to the current command. The zero value sets no
// limit.
type responseBound struct {
	// appendLong is appendLongResponse. It is a field, so that the linker omits that code
	// from a program that never calls ApplyShared.
	appendLong   func(s *Store, dst []byte) []byte
	encodedBytes int64 // the largest response to encode
	sharedBytes  int64 // the largest response to return without encoding it
	sortBatch    int64

	heldElements int64
	omitted      []omittedList // in the order of the response

	streamed bool      // the response was not encoded, and the next two fields are valid
	digest   uint64    // of its encoding
	shared   *Response // nil if it exceeds sharedBytes
}

// An omittedList is the list of pairs, keys or leases of one operation, which was too long to hold.
// It can be read again until the command ends, because no version is freed before then.
type omittedList struct {
	of    *Response
	query Range    // for a list of pairs
	at    Position // the moment at which the operation read them
	len   int
}

// ApplyShared is like ApplyOnce, and leaves the store in the same state, but never encodes a large
// response. It returns dst unchanged and the response as shared instead. The pairs of that response
// share memory with the store: the caller may keep them but must not modify them.
//
// If a large response exceeds maxBytes, the store never holds it in memory. The command is executed
// all the same, and is answered with ReplyGone. The size of a response is that of its encoding,
// plus 256 bytes for each pair, key or lease. Pass 0 if no client is waiting for the response.
func (s *Store) ApplyShared(
	client, seq uint64, command, dst []byte, maxBytes int64,
) (encoded []byte, shared *Response) {
	s.bound.encodedBytes = maxEncodedResponseBytes
	s.bound.sortBatch = maxSortBatch
	s.bound.sharedBytes = maxBytes
	return s.applyWithinBound(client, seq, command, dst)
}

// applyWithinBound implements ApplyShared, once the sizes in s.bound are set.
func (s *Store) applyWithinBound(client, seq uint64, command, dst []byte) ([]byte, *Response) {
	b := &s.bound
	b.appendLong = (*Store).appendLongResponse
	// A reply that is stored for retries has to be encoded.
	b.encodedBytes = max(b.encodedBytes, int64(s.limits.ReplyBytes))
	dst = s.applyInSession(client, seq, false, command, dst)
	shared := b.shared
	*b = responseBound{}
	return dst, shared
}

// mayHold reports whether the response has room for n more elements, and if so, reserves it.
func (s *Store) mayHold(n int64) bool {
	b := &s.bound
	if b.appendLong == nil {
		return true
	}
	if (b.heldElements+n)*elementBytes > max(b.sharedBytes, b.encodedBytes) {
		return false
	}
	b.heldElements += n
	return true
}

// omit notes that the list of the operation that is being executed is missing from out.
func (s *Store) omit(out *Response, q Range) {
	at := Position{Revision: s.revision + 1, Sub: s.nextSubRevision}
	if q.Revision > 0 {
		at = endOfRevision(q.Revision)
	}
	s.bound.omitted = append(s.bound.omitted, omittedList{of: out, query: q, at: at})
}

// isExceededBy reports whether r may be too long to encode.
func (b *responseBound) isExceededBy(r *Response) bool {
	// Most commands are puts that return no pair, so do not measure those.
	return b.appendLong != nil && (r.Op != OpPut || len(r.KVs) > 0) &&
		(len(b.omitted) > 0 || r.roughSize() > b.encodedBytes)
}

// appendLongResponse leaves the digest of s.scratchResponse in s.bound. If the response turns out
// to be short, it appends the encoding to dst instead.
func (s *Store) appendLongResponse(dst []byte) []byte {
	b := &s.bound
	out := &s.scratchResponse
	// A digest begins with the length of its input, so it takes two passes.
	measured := s.streamResponse(nil)
	if measured.size <= b.encodedBytes {
		s.streamResponse(func(piece []byte) { dst = append(dst, piece...) })
		return dst
	}

	h := digest(chunkKindReply).addUint64(uint64(measured.size))
	s.streamResponse(func(piece []byte) { h = h.addWords(piece) })
	b.streamed = true
	b.digest = mixHashBits(uint64(h))
	if measured.size+elementBytes*measured.elements > b.sharedBytes {
		return s.appendErrorResponse(dst, ReplyGone)
	}

	// Filters can make a list much shorter than its range, so an omitted list may fit after all.
	for i := range b.omitted {
		l := &b.omitted[i]
		l.of.KVs = make([]KeyValue, 0, l.len)
		s.eachRangeResult(&l.query, l.at, b.sortBatch, func(v *keyVersion) {
			l.of.KVs = append(l.of.KVs, l.query.pairOf(v))
		})
	}

	b.shared = new(*out)
	*out = Response{} // its lists now belong to the caller
	return dst
}

// roughSize returns a lower bound for the size of r's encoding, which is never far too low.
func (r *Response) roughSize() int64 {
	size := int64(minResultBytes + minEncodedLeaseBytes*len(r.Leases))
	for i := range r.KVs {
		size += int64(minKeyValueBytes + len(r.KVs[i].Key) + len(r.KVs[i].Value))
	}
	for _, key := range r.Keys {
		size += int64(len(key))
	}
	for i := range r.Responses {
		size += r.Responses[i].roughSize()
	}
	return size
}
