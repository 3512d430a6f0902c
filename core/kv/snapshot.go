package kv

import (
	"bytes"
	"encoding/binary"
	"math"
)

// A snapshot is encoded as follows, with numbers and bytes encoded as in requests. Leases,
// versions, sessions and replies are each written in ascending order, in chunks of their own kind.
// Every chunk of a kind except the last is full, so equal stores have identical encodings. Derived
// data is omitted: the changes tree, the pairs attached to each lease, and the counters.
//
//	snapshot  version(1)=2, or 3 if the feature level is not 0  chunks
//	chunk     kind(1)  body bytes
//	kind 1    the head: numbers, as Store.headerFields lists them, and in version 3 those of
//	          Store.levelHeaderFields; the first chunk
//	          from level 2 on, unless it is empty: memo bytes
//	kind 2    leases    id  ttl  renewal                   numbers, until the body ends
//	kind 3    versions  flags(1: 1 key of the one before, 2 deleted)  key bytes unless flag 1
//	                    revision  sub  numbers, and unless flag 2:
//	                    value bytes  create  version  lease  numbers
//	kind 4    sessions  client  high  used                 numbers
//	kind 5    replies   client  seq  kept(1)  response bytes if kept, else its digest number
//	kind 7    from level 2 on: auth, as described in auth_codec.go, split into bodies of 64 KiB
//	kind 8    from level 4 on: one part of an unfinished command, as in a request
//	kind 6    the end: the state's Hash, number; the last chunk

// The first byte of a snapshot is stateVersion at feature level 0, and levelVersion above it. The
// newer format is thus written only when every node can read it.
const (
	stateVersion = 2
	levelVersion = 3
)

const (
	// chunkBytes is the body size at which a chunk is full. The element that reaches this size is
	// the chunk's last.
	chunkBytes = 64 << 10
	// MaxChunkBytes is the maximum size of a snapshot chunk: an almost full body plus one more
	// element. From feature level 4 on, a chunk can be larger, because one element may have up to
	// MaxLargeBytes.
	MaxChunkBytes = chunkBytes + MaxCommandBytes
)

// Snapshot encodes the state of a store chunk by chunk. The store must not be modified meanwhile,
// so take the snapshot of a Clone while the original keeps applying commands.
type Snapshot struct {
	store *Store
	kind  byte            // of the next chunk; 0 at the start
	body  []byte          // of the chunk being built
	auth  []byte          // encoded users and roles that are not yet written
	parts []*bufferedPart // parts of unfinished commands that are not yet written

	consumesStore bool // versions are dropped from the store once written; see IntoSnapshot
	hash          uint64
	head          [13]uint64

	upcoming       []*version // the versions to write next; points into the array below
	upcomingBuffer [128]*version
	prefetchSink   byte // result of the prefetch in readAhead, so that it is not optimized away

	// The last element written of each kind. The search for the next element starts there.
	lastLease   *Lease
	lastVersion *version
	lastClient  uint64
	lastReply   commandID
}

// commandID names the command that a reply belongs to.
type commandID struct{ client, seq uint64 }

// Snapshot returns an encoder for the current state of s.
func (s *Store) Snapshot() *Snapshot {
	return &Snapshot{
		store: s, lastLease: &Lease{ID: math.MinInt64}, lastVersion: &version{}, hash: s.Hash(),
		head: s.headerFields(),
	}
}

// IntoSnapshot is like Snapshot, but destroys s, which should be a Clone that is not needed
// afterwards. It removes versions from s once they are written. This saves memory, because the
// clone would otherwise keep alive the versions that the original store compacts in the meantime.
func (s *Store) IntoSnapshot() *Snapshot {
	p := s.Snapshot()
	p.consumesStore, s.changes, s.leasedKeys = true, nil, nil
	return p
}

// AppendState appends a complete snapshot to dst, including the sessions with their replies and the
// leases (B-35). Its cost is proportional to the size of the store.
func (s *Store) AppendState(dst []byte) []byte {
	p := s.Snapshot()
	for more := true; more; {
		dst, more = p.Append(dst)
	}
	return dst
}

// Append appends the next chunk to dst, and reports whether another chunk follows. A chunk is
// usually about 64 KiB; see MaxChunkBytes for the limit.
func (p *Snapshot) Append(dst []byte) (chunk []byte, more bool) {
	if p.kind == 0 {
		version := byte(stateVersion)
		if p.store.level != 0 {
			version = levelVersion
		}
		dst = append(dst, version)
		p.kind, p.auth, p.parts = kindHead, appendAuth(nil, p.store.auth), p.store.parts
	}
	p.body = p.body[:0]
	kind := p.kind
	for len(p.body) == 0 {
		if n := min(len(p.auth), chunkBytes); n > 0 && p.kind == kindEnd {
			dst, p.auth = appendBytes(append(dst, kindAuth), p.auth[:n]), p.auth[n:]
			return dst, true
		}
		if len(p.parts) > 0 && p.kind == kindEnd {
			p.body, p.parts = appendPart(p.body, &p.parts[0].Part), p.parts[1:]
			return appendBytes(append(dst, kindPart), p.body), true
		}
		if kind = p.kind; p.fillChunk() {
			p.kind++
		}
	}
	return appendBytes(append(dst, kind), p.body), p.kind <= kindEnd
}

// fillChunk appends elements of the current kind to the body until it is full, and reports whether
// all elements of that kind have been written.
func (p *Snapshot) fillChunk() (last bool) {
	switch p.kind {
	case kindHead:
		for _, n := range p.head {
			p.body = binary.AppendUvarint(p.body, n)
		}
		if p.store.level != 0 {
			for _, n := range p.store.levelHeaderFields() {
				p.body = binary.AppendUvarint(p.body, n)
			}
		}
		if p.store.memo != "" {
			p.body = appendBytes(p.body, []byte(p.store.memo))
		}
	case kindLease:
		return p.appendLeases()
	case kindVersion:
		return p.appendVersions()
	case kindSession:
		return p.appendSessions()
	case kindReply:
		return p.appendReplies()
	case kindEnd:
		p.body = binary.AppendUvarint(p.body, p.hash)
	}
	return true
}

func (p *Snapshot) chunkFull() bool { return len(p.body) >= chunkBytes }

// headerFields returns the limits and counters that form a snapshot's header. They include the
// position of the oldest change that compaction has not cleaned up, or {0, 0} if there is none. A
// Loader uses that position to decide which versions belong in the changes tree.
func (s *Store) headerFields() [13]uint64 {
	var first Position
	if v, ok := s.changes.Min(); ok {
		first = v.position()
	}
	l := &s.limits
	return [...]uint64{
		uint64(l.Sessions), uint64(l.Window), uint64(l.ReplyBytes), uint64(l.Leases),
		uint64(l.Bytes),
		uint64(s.revision), uint64(s.compacted), uint64(first.Revision), uint64(first.Sub),
		s.lastRenewal, s.leaseIDCounter, s.maxEvictedClient, s.sessionClock,
	}
}

// levelHeaderFields returns the additional header fields of a store above feature level 0.
func (s *Store) levelHeaderFields() [4]uint64 {
	return [...]uint64{
		uint64(s.level), s.alarms.NoSpace, s.alarms.Corrupt, uint64(s.sweptChanges),
	}
}

func (p *Snapshot) appendLeases() (last bool) {
	written := p.lastLease
	last = true
	p.store.leases.Ascend(written, func(l *Lease) bool {
		// The search begins at the last element written, which is not written again.
		if l == written {
			return true
		}
		if last = !p.chunkFull(); last {
			p.body = appendLease(p.body, l)
			p.lastLease = l
		}
		return last
	})
	return last
}

func (p *Snapshot) appendVersions() (last bool) {
	for {
		if len(p.upcoming) == 0 {
			p.readAhead()
		}
		if len(p.upcoming) == 0 || p.chunkFull() {
			return len(p.upcoming) == 0
		}
		p.appendVersion(p.upcoming[0])
		p.upcoming = p.upcoming[1:]
	}
}

// readAhead finds the versions that follow the last one written.
func (p *Snapshot) readAhead() {
	written, ahead := p.lastVersion, p.upcomingBuffer[:0]
	if p.consumesStore {
		p.store.keys.dropBefore(p.store.owner, written.key())
	}
	p.store.keys.ascend(written.key(), func(c *versionChain) bool {
		i := 0
		if len(ahead) == 0 && bytes.Equal(c.head.key(), written.key()) {
			i = c.countUpTo(written.mod)
		}
		for ; i < c.len() && len(ahead) < cap(ahead); i++ {
			ahead = append(ahead, c.version(i))
		}
		return len(ahead) < cap(ahead)
	})
	// Prefetch the versions, which are scattered in memory. In these short loops the processor
	// overlaps many cache misses, whereas the encoder would wait for each in turn.
	const line, most = 64, 512
	sum := byte(0)
	for _, v := range ahead {
		sum += byte(v.keyBytes)
	}
	for _, v := range ahead {
		value := v.value()
		for i := min(len(value), most) - 1; i >= 0; i -= line {
			sum += value[i]
		}
	}
	p.upcoming, p.prefetchSink = ahead, sum
}

func (p *Snapshot) appendVersion(v *version) {
	same := len(p.body) > 0 && bytes.Equal(p.lastVersion.key(), v.key())
	p.body = append(p.body, flagIf(same, 1)|flagIf(v.tombstone, 2))
	if !same {
		p.body = appendBytes(p.body, v.key())
	}
	p.body = appendInt64(appendInt64(p.body, v.mod), int64(v.sub))
	if !v.tombstone {
		p.body = appendBytes(p.body, v.value())
		p.body = appendInt64(p.body, v.create)
		p.body = appendInt64(p.body, v.count)
		p.body = appendInt64(p.body, v.lease)
	}
	p.lastVersion = v
}

func (p *Snapshot) appendSessions() (last bool) {
	written := p.lastClient
	last = true
	p.store.sessions.Ascend(&session{client: written}, func(known *session) bool {
		if known.client == written { // no client is 0
			return true
		}
		if last = !p.chunkFull(); last {
			p.body = binary.AppendUvarint(p.body, known.client)
			p.body = binary.AppendUvarint(p.body, known.highestSeq)
			p.body = binary.AppendUvarint(p.body, known.lastUsed)
			p.lastClient = known.client
		}
		return last
	})
	return last
}

func (p *Snapshot) appendReplies() (last bool) {
	written := p.lastReply
	last = true
	p.store.sessions.Ascend(&session{client: written.client}, func(k *session) bool {
		if k.client != written.client {
			written.seq = 0
		}
		first, _ := k.pageOf(written.seq)
		for _, page := range k.pages[first:] {
			for i := range page.replies {
				if page.replies[i].seq <= written.seq {
					continue
				}
				if last = !p.chunkFull(); !last {
					return false
				}
				p.appendReply(k.client, &page.replies[i])
			}
		}
		return true
	})
	return last
}

func (p *Snapshot) appendReply(client uint64, r *reply) {
	p.body = binary.AppendUvarint(p.body, client)
	p.body = binary.AppendUvarint(p.body, r.seq)
	p.body = appendBool(p.body, r.response != nil)
	if r.response != nil {
		p.body = appendBytes(p.body, r.response)
	} else {
		p.body = binary.AppendUvarint(p.body, r.digest)
	}
	p.lastReply = commandID{client, r.seq}
}
