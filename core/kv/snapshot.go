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
//	kind 1    the head: numbers, as Store.snapshotHeader lists them, and in version 3 those of
//	          Store.extraSnapshotHeaderFields; the first chunk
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

// The first byte of a snapshot is snapshotFormatV2 at feature level 0, and snapshotFormatV3 above
// it. The newer format is thus written only when every node can read it.
const (
	snapshotFormatV2 = 2
	snapshotFormatV3 = 3
)

const (
	// snapshotChunkBytes is the body size at which a chunk is full. The element that reaches this
	// size is the chunk's last.
	snapshotChunkBytes = 64 << 10
	// MaxChunkBytes is the maximum size of a snapshot chunk: an almost full body plus one more
	// element. From feature level 4 on, a chunk can be larger, because one element may have up to
	// MaxLargeBytes.
	MaxChunkBytes = snapshotChunkBytes + MaxCommandBytes
)

// Snapshot encodes the state of a store chunk by chunk. The store must not be modified meanwhile,
// so take the snapshot of a Clone while the original keeps applying commands.
type Snapshot struct {
	store         *Store
	nextChunkKind byte                   // of the next chunk; 0 at the start
	chunkBody     []byte                 // of the chunk being built
	unwrittenAuth []byte                 // encoded users and roles that are not yet written
	commandParts  []*bufferedCommandPart // of unfinished commands; not yet written

	freesWrittenKeys bool // versions are dropped from the store once written; see IntoSnapshot
	hash             uint64
	headerFields     [13]uint64

	readAheadVersions []*keyVersion // the versions to write next; points into the array below
	readAheadBuffer   [128]*keyVersion
	prefetchSink      byte // result of the prefetch in readAhead, so that it is not optimized away

	// The last element written of each kind. The search for the next element starts there.
	lastWrittenLease   *Lease
	lastWrittenVersion *keyVersion
	lastWrittenClient  uint64
	lastWrittenReply   commandID
}

// commandID names the command that a reply belongs to.
type commandID struct{ client, seq uint64 }

// Snapshot returns an encoder for the current state of s.
func (s *Store) Snapshot() *Snapshot {
	return &Snapshot{
		store:              s,
		lastWrittenLease:   &Lease{ID: math.MinInt64},
		lastWrittenVersion: &keyVersion{},
		hash:               s.Hash(),
		headerFields:       s.snapshotHeader(),
	}
}

// IntoSnapshot is like Snapshot, but destroys s, which should be a Clone that is not needed
// afterwards. It removes versions from s once they are written. This saves memory, because the
// clone would otherwise keep alive the versions that the original store compacts in the meantime.
func (s *Store) IntoSnapshot() *Snapshot {
	p := s.Snapshot()
	p.freesWrittenKeys = true
	s.changeLog = nil
	s.leasedKeys = nil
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
func (s *Snapshot) Append(dst []byte) (chunk []byte, more bool) {
	if s.nextChunkKind == 0 {
		version := byte(snapshotFormatV2)
		if s.store.featureLevel != 0 {
			version = snapshotFormatV3
		}
		dst = append(dst, version)
		s.nextChunkKind = chunkKindHeader
		s.unwrittenAuth = appendAuth(nil, s.store.auth)
		s.commandParts = s.store.commandParts
	}

	s.chunkBody = s.chunkBody[:0]
	kind := s.nextChunkKind
	for len(s.chunkBody) == 0 {
		n := min(len(s.unwrittenAuth), snapshotChunkBytes)
		if n > 0 && s.nextChunkKind == chunkKindEnd {
			dst = appendBytes(append(dst, chunkKindAuth), s.unwrittenAuth[:n])
			s.unwrittenAuth = s.unwrittenAuth[n:]
			return dst, true
		}
		if len(s.commandParts) > 0 && s.nextChunkKind == chunkKindEnd {
			s.chunkBody = appendCommandPart(s.chunkBody, &s.commandParts[0].Part)
			s.commandParts = s.commandParts[1:]
			return appendBytes(append(dst, chunkKindCommandPart), s.chunkBody), true
		}

		kind = s.nextChunkKind
		if s.fillChunk() {
			s.nextChunkKind++
		}
	}

	return appendBytes(append(dst, kind), s.chunkBody), s.nextChunkKind <= chunkKindEnd
}

// fillChunk appends elements of the current kind to the body until it is full, and reports whether
// all elements of that kind have been written.
func (s *Snapshot) fillChunk() (last bool) {
	switch s.nextChunkKind {
	case chunkKindHeader:
		for _, n := range s.headerFields {
			s.chunkBody = binary.AppendUvarint(s.chunkBody, n)
		}
		if s.store.featureLevel != 0 {
			for _, n := range s.store.extraSnapshotHeaderFields() {
				s.chunkBody = binary.AppendUvarint(s.chunkBody, n)
			}
		}
		if s.store.clusterMetadata != "" {
			s.chunkBody = appendBytes(s.chunkBody, []byte(s.store.clusterMetadata))
		}
	case chunkKindLease:
		return s.appendLeases()
	case chunkKindKeyVersion:
		return s.appendVersions()
	case chunkKindSession:
		return s.appendSessions()
	case chunkKindReply:
		return s.appendReplies()
	case chunkKindEnd:
		s.chunkBody = binary.AppendUvarint(s.chunkBody, s.hash)
	}
	return true
}

func (s *Snapshot) chunkFull() bool { return len(s.chunkBody) >= snapshotChunkBytes }

// snapshotHeader returns the limits and counters that form a snapshot's header. They include the
// position of the oldest change that compaction has not cleaned up, or {0, 0} if there is none. A
// Loader uses that position to decide which versions belong in the changes tree.
func (s *Store) snapshotHeader() [13]uint64 {
	var first Position
	if v, ok := s.changeLog.Min(); ok {
		first = v.changeLogPosition()
	}
	l := &s.limits
	return [...]uint64{
		uint64(l.Sessions), uint64(l.Window), uint64(l.ReplyBytes), uint64(l.Leases),
		uint64(l.Bytes),
		uint64(s.revision), uint64(s.compactRevision), uint64(first.Revision), uint64(first.Sub),
		s.leaseRenewalCounter, s.leaseIDCounter, s.maxEvictedClient, s.sessionLRUClock,
	}
}

// extraSnapshotHeaderFields returns the additional header fields of a store above feature level 0.
func (s *Store) extraSnapshotHeaderFields() [4]uint64 {
	return [...]uint64{
		uint64(s.featureLevel), s.alarms.NoSpace, s.alarms.Corrupt, uint64(s.compactionCursor),
	}
}

func (s *Snapshot) appendLeases() (last bool) {
	written := s.lastWrittenLease
	last = true
	s.store.leases.Ascend(written, func(l *Lease) bool {
		// The search begins at the last element written, which is not written again.
		if l == written {
			return true
		}
		last = !s.chunkFull()
		if last {
			s.chunkBody = appendLease(s.chunkBody, l)
			s.lastWrittenLease = l
		}
		return last
	})
	return last
}

func (s *Snapshot) appendVersions() (last bool) {
	for {
		if len(s.readAheadVersions) == 0 {
			s.readAhead()
		}
		if len(s.readAheadVersions) == 0 || s.chunkFull() {
			return len(s.readAheadVersions) == 0
		}
		s.appendVersion(s.readAheadVersions[0])
		s.readAheadVersions = s.readAheadVersions[1:]
	}
}

// readAhead finds the versions that follow the last one written.
func (s *Snapshot) readAhead() {
	written := s.lastWrittenVersion
	ahead := s.readAheadBuffer[:0]
	if s.freesWrittenKeys {
		s.store.keys.dropLeavesBefore(s.store.cowOwner, written.key())
	}

	s.store.keys.ascend(written.key(), func(c *versionChain) bool {
		i := 0
		if len(ahead) == 0 && bytes.Equal(c.head.key(), written.key()) {
			i = c.countUpToRevision(written.modRevision)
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

	s.readAheadVersions = ahead
	s.prefetchSink = sum
}

func (s *Snapshot) appendVersion(v *keyVersion) {
	same := len(s.chunkBody) > 0 && bytes.Equal(s.lastWrittenVersion.key(), v.key())
	s.chunkBody = append(s.chunkBody, bitOrZero(same, 1)|bitOrZero(v.tombstone, 2))
	if !same {
		s.chunkBody = appendBytes(s.chunkBody, v.key())
	}
	s.chunkBody = appendInt64(appendInt64(s.chunkBody, v.modRevision), int64(v.subRevision))
	if !v.tombstone {
		s.chunkBody = appendBytes(s.chunkBody, v.value())
		s.chunkBody = appendInt64(s.chunkBody, v.createRevision)
		s.chunkBody = appendInt64(s.chunkBody, v.putCount)
		s.chunkBody = appendInt64(s.chunkBody, v.lease)
	}
	s.lastWrittenVersion = v
}

func (s *Snapshot) appendSessions() (last bool) {
	written := s.lastWrittenClient
	last = true
	s.store.sessions.Ascend(&clientSession{client: written}, func(known *clientSession) bool {
		if known.client == written { // no client is 0
			return true
		}
		last = !s.chunkFull()
		if last {
			s.chunkBody = binary.AppendUvarint(s.chunkBody, known.client)
			s.chunkBody = binary.AppendUvarint(s.chunkBody, known.highestSeq)
			s.chunkBody = binary.AppendUvarint(s.chunkBody, known.lastUsed)
			s.lastWrittenClient = known.client
		}
		return last
	})
	return last
}

func (s *Snapshot) appendReplies() (last bool) {
	written := s.lastWrittenReply
	last = true
	s.store.sessions.Ascend(&clientSession{client: written.client}, func(k *clientSession) bool {
		if k.client != written.client {
			written.seq = 0
		}
		first, _ := k.findReplyCachePage(written.seq)
		for _, page := range k.replyPages[first:] {
			for i := range page.replies {
				if page.replies[i].seq <= written.seq {
					continue
				}
				last = !s.chunkFull()
				if !last {
					return false
				}
				s.appendReply(k.client, &page.replies[i])
			}
		}
		return true
	})
	return last
}

func (s *Snapshot) appendReply(client uint64, r *cachedReply) {
	s.chunkBody = binary.AppendUvarint(s.chunkBody, client)
	s.chunkBody = binary.AppendUvarint(s.chunkBody, r.seq)
	s.chunkBody = appendBool(s.chunkBody, r.response != nil)
	if r.response != nil {
		s.chunkBody = appendBytes(s.chunkBody, r.response)
	} else {
		s.chunkBody = binary.AppendUvarint(s.chunkBody, r.responseDigest)
	}
	s.lastWrittenReply = commandID{client, r.seq}
}
