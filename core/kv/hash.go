package kv

import "encoding/binary"

// digest is a running 64-bit hash. It detects accidents, such as a diverged replica or a damaged
// snapshot. It is not cryptographic and does not detect forgery.
type digest uint64

// The kinds of state elements. The kind seeds an element's digest, so that elements of different
// kinds with equal fields hash differently. The same numbers identify the chunks of a snapshot,
// which appear in this order except where noted.
const (
	kindHead = 1 + iota
	kindLease
	kindVersion
	kindSession
	kindReply
	kindEnd
	kindAuth // precedes kindEnd in a snapshot; added later, so it has a higher number
	kindPart // also precedes kindEnd in a snapshot
)

const goldenRatio = 0x9E3779B97F4A7C15 // 2^64 divided by the golden ratio

// word adds w to the hash: it XORs w in, multiplies by an odd constant, and folds the upper half
// onto the lower half.
func (h digest) word(w uint64) digest {
	h = (h ^ digest(w)) * goldenRatio
	return h ^ h>>32
}

// bytes adds the length of b and then its contents, as little-endian 8-byte words. The last word is
// padded with zeros.
func (h digest) bytes(b []byte) digest {
	// Without the length, trailing zero bytes would not change the hash.
	h = h.word(uint64(len(b)))
	for len(b) >= 8 {
		h = h.word(binary.LittleEndian.Uint64(b))
		b = b[8:]
	}
	if len(b) == 0 {
		return h
	}
	last := uint64(0)
	for i, c := range b {
		last |= uint64(c) << (8 * i)
	}
	return h.word(last)
}

// mix is a bijection that spreads each bit of u over all 64 bits of the result.
func mix(u uint64) uint64 {
	u = (u ^ u>>30) * 0xBF58476D1CE4E5B9
	u = (u ^ u>>27) * 0x94D049BB133111EB
	return u ^ u>>31
}

func (v *version) digest() uint64 {
	h := digest(kindVersion).bytes(v.key()).word(uint64(v.mod)).word(uint64(v.sub))
	if !v.tombstone {
		h = h.bytes(v.value()).word(uint64(v.create)).word(uint64(v.count)).word(uint64(v.lease))
	}
	return mix(uint64(h))
}

func (l *Lease) digest() uint64 {
	return mix(uint64(digest(kindLease).word(uint64(l.ID)).word(uint64(l.TTL)).word(l.Renewal)))
}

func (k *session) digest() uint64 {
	return mix(uint64(digest(kindSession).word(k.client).word(k.highestSeq).word(k.lastUsed)))
}

// sum returns the digest of a reply. It reuses the digest of the response, which is computed once
// when the reply is stored.
func (r *reply) sum(client uint64) uint64 {
	return mix(uint64(digest(kindReply).word(client).word(r.seq).word(r.digest)))
}

func responseDigest(response []byte) uint64 {
	return mix(uint64(digest(kindReply).bytes(response)))
}

// Hash returns a hash of the whole state. Replicas that applied the same commands have the same
// hash on any machine, so comparing hashes after each slot shows where a replica diverged (B-32).
// States that differ have different hashes, except with a probability of about 2^-64.
//
// The hash is maintained incrementally, so Hash takes constant time. It combines the store's
// counters with the sum, modulo 2^64, of the digests of all versions, leases, sessions and stored
// replies. The sum does not depend on the order of the elements, and removing an element subtracts
// its digest.
func (s *Store) Hash() uint64 {
	h := digest(kindHead)
	for _, n := range s.headerFields() {
		h = h.word(n)
	}
	// Releases without feature levels do not hash these fields. At level 0, leave them out, so that
	// the hash matches on replicas that run such a release.
	if s.level != 0 {
		for _, n := range s.levelHeaderFields() {
			h = h.word(n)
		}
	}
	if s.memo != "" {
		h = h.word(s.memoSum)
	}
	if len(s.parts) > 0 {
		h = h.word(s.partsSum)
	}
	if s.auth != nil {
		h = h.word(s.auth.accountsDigest).word(s.auth.tokensSum)
	}
	return mix(uint64(h.word(s.digestSum)))
}
