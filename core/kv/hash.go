package kv

import "encoding/binary"

// digest is a running 64-bit hash. It detects accidents, such as a diverged replica or a damaged
// snapshot. It is not cryptographic and does not detect forgery.
type digest uint64

// The kinds of state elements. The kind seeds an element's digest, so that elements of different
// kinds with equal fields hash differently. The same numbers identify the chunks of a snapshot,
// which appear in this order except where noted.
const (
	chunkKindHeader = 1 + iota
	chunkKindLease
	chunkKindKeyVersion
	chunkKindSession
	chunkKindReply
	chunkKindEnd
	chunkKindAuth        // precedes chunkKindEnd in a snapshot, but was added later
	chunkKindCommandPart // also precedes chunkKindEnd in a snapshot
)

const hashMultiplier = 0x9E3779B97F4A7C15 // 2^64 divided by the golden ratio

// addUint64 adds w to the hash: it XORs w in, multiplies by an odd constant, and folds the upper
// half onto the lower half.
func (d digest) addUint64(w uint64) digest {
	d = (d ^ digest(w)) * hashMultiplier
	return d ^ d>>32
}

// addBytes adds the length of b and then its contents, as little-endian 8-byte words. The last word
// is padded with zeros.
func (d digest) addBytes(b []byte) digest {
	// Without the length, trailing zero bytes would not change the hash.
	return d.addUint64(uint64(len(b))).addWords(b)
}

// addWords adds the contents of b, without its length.
func (d digest) addWords(b []byte) digest {
	for len(b) >= 8 {
		d = d.addUint64(binary.LittleEndian.Uint64(b))
		b = b[8:]
	}
	if len(b) == 0 {
		return d
	}
	last := uint64(0)
	for i, c := range b {
		last |= uint64(c) << (8 * i)
	}
	return d.addUint64(last)
}

// mixHashBits is a bijection that spreads each bit of u over all 64 bits of the result.
func mixHashBits(u uint64) uint64 {
	u = (u ^ u>>30) * 0xBF58476D1CE4E5B9
	u = (u ^ u>>27) * 0x94D049BB133111EB
	return u ^ u>>31
}

func (v *keyVersion) digest() uint64 {
	h := digest(chunkKindKeyVersion).addBytes(v.key()).addUint64(uint64(v.modRevision)).
		addUint64(uint64(v.subRevision))
	if !v.tombstone {
		h = h.addBytes(v.value()).addUint64(uint64(v.createRevision)).addUint64(uint64(v.putCount)).
			addUint64(uint64(v.lease))
	}
	return mixHashBits(uint64(h))
}

func (l *Lease) digest() uint64 {
	h := digest(chunkKindLease).addUint64(uint64(l.ID)).addUint64(uint64(l.TTL))
	return mixHashBits(uint64(h.addUint64(l.Renewal)))
}

func (s *clientSession) digest() uint64 {
	h := digest(chunkKindSession).addUint64(s.client).addUint64(s.highestSeq).addUint64(s.lastUsed)
	return mixHashBits(uint64(h))
}

// digestWithClient returns the digest of a reply. It reuses the digest of the response, which is
// computed once when the reply is stored.
func (r *cachedReply) digestWithClient(client uint64) uint64 {
	h := digest(chunkKindReply).addUint64(client).addUint64(r.seq).addUint64(r.responseDigest)
	return mixHashBits(uint64(h))
}

func responseDigest(response []byte) uint64 {
	return mixHashBits(uint64(digest(chunkKindReply).addBytes(response)))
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
	h := digest(chunkKindHeader)
	for _, n := range s.snapshotHeader() {
		h = h.addUint64(n)
	}
	// Releases without feature levels do not hash these fields. At level 0, leave them out, so that
	// the hash matches on replicas that run such a release.
	if s.featureLevel != 0 {
		for _, n := range s.extraSnapshotHeaderFields() {
			h = h.addUint64(n)
		}
	}
	if s.clusterMetadata != "" {
		h = h.addUint64(s.metadataDigest)
	}
	if len(s.commandParts) > 0 {
		h = h.addUint64(s.commandPartsDigest)
	}
	if s.auth != nil {
		h = h.addUint64(s.auth.accountsDigest).addUint64(s.auth.tokensDigest)
	}
	return mixHashBits(uint64(h.addUint64(s.contentDigest)))
}
