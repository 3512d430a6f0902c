package kv

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"
)

// Loader reads a snapshot in pieces. It validates everything, because the bytes come from a disk or
// a peer. Invalid input results in an error, and memory use is proportional to the size of the
// versions received, counted with their keys as in Stats.Bytes.
type Loader struct {
	store           *Store
	buf             []byte // the start of an incomplete chunk
	bytesConsumed   int    // bytes of the snapshot before buf
	lastChunkKind   byte   // 0 before the first chunk
	hasFeatureLevel bool   // the snapshot's header includes a feature level
	lastChunkFull   bool   // the previous chunk was full, so another of the same kind may follow
	encodedAuth     []byte // concatenated bodies of the chunkKindAuth chunks
	sawEndChunk     bool
	verifyOnly      bool // versions are verified but not kept; see NewVerifier
	err             error

	// The last element read of each kind.
	lastLease          Lease
	currentKeyVersions versionChain // not in the index yet
	lastClientID       uint64
	lastReplyID        commandID
	changeLogStart     Position         // the oldest change not yet cleaned up; {0, 0} if none
	unsortedChanges    []changeLogEntry // the changes at or after changeLogStart, as read
}

// NewLoader returns a Loader that is ready to read a snapshot from its first byte.
func NewLoader() *Loader { return &Loader{} }

// NewVerifier returns a Loader that checks a snapshot against its hash without keeping its
// versions, so it needs little memory. Only the Level, Limits and Stats of its Store may be used.
func NewVerifier() *Loader { return &Loader{verifyOnly: true} }

// Write implements io.Writer. It reads the next bytes of the snapshot and does not retain p. An
// error is a *FormatError, and all later calls return the same error.
func (l *Loader) Write(p []byte) (n int, err error) {
	data := p
	joined := len(l.buf) > 0
	if joined {
		l.buf = append(l.buf, p...)
		data = l.buf
	}
	start := l.bytesConsumed
	for len(data) > 0 && l.err == nil {
		used := l.readChunk(data)
		if used == 0 {
			break
		}
		l.bytesConsumed += used
		data = data[used:]
	}
	if l.err != nil {
		return 0, l.err
	}
	if !joined || l.bytesConsumed > start {
		l.buf = append(l.buf[:0], data...)
	}
	return len(p), nil
}

// Store returns the restored store. Call it after writing the last byte of the snapshot. An error
// is a *FormatError.
func (l *Loader) Store() (*Store, error) {
	if l.err == nil && (!l.sawEndChunk || len(l.buf) > 0) {
		l.err = &FormatError{
			What:   "state",
			Offset: l.bytesConsumed + len(l.buf),
			Want:   "more bytes",
		}
	}
	if l.err != nil {
		return nil, l.err
	}
	return l.store, nil
}

// readChunk reads the chunk at the start of data and returns its size. It returns 0 if the chunk is
// incomplete or its header is invalid.
func (l *Loader) readChunk(data []byte) int {
	c := decoder{inputName: "state", data: data, baseOffset: l.bytesConsumed}
	if l.lastChunkKind == 0 && l.store == nil && l.bytesConsumed == 0 {
		if c.byte(snapshotFormatV3, "format version 2 or 3") < snapshotFormatV2 {
			c.offset = 0
			c.fail("format version 2 or 3")
		}
		l.hasFeatureLevel = data[0] == snapshotFormatV3
		l.err = c.firstError()
		return c.offset
	}

	kind := c.byte(chunkKindCommandPart, "a chunk kind")
	size, n := binary.Uvarint(data[1:])
	switch {
	case c.err != nil:
	case l.sawEndChunk || (kind < max(l.lastChunkKind, chunkKindHeader) && kind != chunkKindEnd) ||
		(kind > chunkKindHeader && l.store == nil) || (kind == l.lastChunkKind && !l.lastChunkFull):
		c.offset--
		c.fail("chunks in the correct order")
	case n < 0 || size > uint64(snapshotChunkBytes+l.commandLimits().commandBytes) ||
		(size == 0 && n > 0) || (n > 1 && data[n] == 0):
		c.fail("a valid chunk length")
	case n == 0 || size > uint64(len(data)-1-n):
		return 0
	default:
		l.lastChunkKind = kind
		l.readChunkBody(data[1+n:1+n+int(size)], l.bytesConsumed+1+n)
		return 1 + n + int(size)
	}

	l.err = c.firstError()
	return 0
}

func (l *Loader) commandLimits() *commandLimits { return commandLimitsFor(l.Level() >= LargeLevel) }

// readChunkBody reads the body of a chunk, which begins at byte base of the snapshot.
func (l *Loader) readChunkBody(data []byte, base int) {
	c := decoder{inputName: "state", data: data, baseOffset: base}
	switch l.lastChunkKind {
	case chunkKindHeader:
		l.readSnapshotHeader(&c)
	case chunkKindAuth:
		l.encodedAuth = append(l.encodedAuth, data...)
	case chunkKindCommandPart:
		l.readLargeCommandPart(&c)
	case chunkKindEnd:
		l.readAuth(&c)
		l.readSnapshotTrailer(&c)
	default:
		l.readChunkElements(&c)
	}
	l.lastChunkFull = len(data) >= snapshotChunkBytes || l.lastChunkKind == chunkKindCommandPart
	l.err = c.firstError()
}

func (l *Loader) readChunkElements(c *decoder) {
	for start := true; c.offset < len(c.data) && c.err == nil; start = false {
		if c.offset >= snapshotChunkBytes {
			c.fail("the end of a full chunk")
			return
		}
		switch l.lastChunkKind {
		case chunkKindLease:
			l.readLease(c)
		case chunkKindKeyVersion:
			l.readKeyVersion(c, start)
		case chunkKindSession:
			l.readSession(c)
		case chunkKindReply:
			l.readCachedReply(c)
		}
	}
}

// maxRevision is the highest revision that a snapshot or backup may contain. It leaves ample
// headroom against overflow, and no real store comes near it because revisions increase by one.
const maxRevision = 1 << 62

func (l *Loader) readSnapshotHeader(c *decoder) {
	limits := Limits{
		Sessions:   c.positiveInt("the session limit"),
		Window:     c.positiveInt("the session window"),
		ReplyBytes: c.positiveInt("the reply size limit"),
		Leases:     c.positiveInt("the lease limit"),
		Bytes:      c.int64("the size limit"),
	}
	s := New(limits)
	if s.limits != limits {
		c.fail("limits within their bounds")
	}

	s.revision, s.compactRevision = c.int64("a revision"), c.int64("a revision")
	if s.revision < firstRevision || s.revision > maxRevision ||
		s.compactRevision < noCompactRevision || s.compactRevision > s.revision {
		c.fail("a revision from 1 to 2^62, and a compaction revision no later than it")
	}
	l.changeLogStart = Position{Revision: c.int64("a revision"), Sub: c.int64("a sub-revision")}
	s.leaseRenewalCounter = c.uvarint("a renewal number")
	s.leaseIDCounter = c.uvarint("a number of leases")
	s.maxEvictedClient, s.sessionLRUClock = c.uvarint("a client"), c.uvarint("a command count")

	if l.hasFeatureLevel {
		level := c.uvarint("a feature level")
		s.featureLevel = uint16(level & math.MaxUint16)
		if level != uint64(s.featureLevel) || level == 0 {
			c.fail("a feature level from 1 to 65535")
		}
		s.alarms, s.compactionCursor = c.alarms(), c.int64("a sub-revision")
	}

	if s.featureLevel >= metadataFeatureLevel && c.offset < len(c.data) {
		s.setClusterMetadata(c.clusterMetadata())
		if s.clusterMetadata == "" {
			c.fail("a memo that is not empty")
		}
	}

	if c.offset != len(c.data) {
		c.fail("the end of the header")
	}
	l.store = s
	l.currentKeyVersions.head = &keyVersion{}
	l.lastLease.ID = math.MinInt64
}

func (l *Loader) readLease(c *decoder) {
	next := c.lease()
	switch {
	case c.err != nil:
		return
	case (next.ID <= l.lastLease.ID && l.store.leases.Len() > 0) || next.ID == 0:
		c.fail("nonzero lease ids in ascending order")
	case next.TTL < MinLeaseTTL || next.TTL > MaxLeaseTTL:
		c.fail("a lease TTL within its bounds")
	case next.Renewal == 0 || next.Renewal > l.store.leaseRenewalCounter:
		c.fail("a renewal number from 1 to the latest renewal")
	case l.store.leases.Len() >= l.store.limits.Leases && l.store.featureLevel < LargeLevel:
		c.fail("no more leases than the limit")
	default:
		kept := next
		if _, twice := l.store.leasesByRenewal.Set(&kept); twice {
			c.fail("a unique renewal number")
		}
		l.store.leases.Load(&kept)
		l.store.contentDigest += kept.digest()
		l.lastLease = next
	}
}

func (l *Loader) readSession(c *decoder) {
	client := c.uvarint("a client")
	known := &clientSession{
		highestSeq: c.uvarint("a sequence number"),
		lastUsed:   c.uvarint("a command count"),
	}
	switch {
	case c.err != nil:
		return
	case client <= l.lastClientID || known.highestSeq == 0 || known.lastUsed == 0 ||
		known.lastUsed > l.store.sessionLRUClock:
		c.fail("sessions in ascending order, each with a valid sequence number and last use")
	case l.store.sessions.Len() >= l.store.limits.Sessions:
		c.fail("no more sessions than the limit")
	default:
		known.cowOwner = l.store.cowOwner
		known.client = client
		l.store.sessions.Load(known)
		l.store.contentDigest += known.digest()
		l.lastClientID = client
	}
}

func (l *Loader) readCachedReply(c *decoder) {
	client := c.uvarint("a client")
	next := cachedReply{seq: c.uvarint("a sequence number")}
	if c.bool("kept, 0 or 1") {
		next.response = append([]byte{}, c.bytes("a response")...)
		next.responseDigest = responseDigest(next.response)
	} else {
		next.responseDigest = c.uvarint("a digest")
	}
	known := l.store.session(client)
	before := l.lastReplyID
	switch {
	case c.err != nil:
		return
	case known == nil || next.seq > known.highestSeq ||
		next.seq <= l.store.lastForgottenRequestSeq(known.highestSeq) ||
		len(next.response) > l.store.limits.ReplyBytes || client < before.client ||
		(client == before.client && next.seq <= before.seq):
		c.fail("replies in ascending order, each within the limits of a known session")
	default:
		known.addReply(next)
		l.store.contentDigest += next.digestWithClient(client)
		l.lastReplyID = commandID{client, next.seq}
	}
}

// readKeyVersion reads one version. start is true for the first version of a chunk, which always
// includes its key.
func (l *Loader) readKeyVersion(c *decoder, start bool) {
	flags := c.byte(1|2, "version flags")
	key := l.currentKeyVersions.head.key()
	order := 0
	if flags&1 == 0 || start {
		next := c.bytes("a key")
		key, order = next, bytes.Compare(next, key)
		if order < 0 || (order == 0 && !start) || (order > 0 && flags&1 != 0) {
			c.fail("keys in ascending order")
		}
	}

	mod := c.int64("a revision")
	sub := c.int64("a sub-revision")
	dead := flags&2 != 0
	var value []byte
	if !dead {
		value = c.bytes("a value")
	}
	if b := l.commandLimits(); len(key) == 0 || len(key) > b.keyBytes ||
		len(value) > b.commandBytes || sub != int64(int32(sub)) {
		c.fail("a key, value and sub-revision within their bounds")
		return
	}

	v := newKeyVersion(key, value)
	v.modRevision = mod
	v.subRevision = int32(sub)
	v.tombstone = dead
	if !dead {
		v.createRevision = c.int64("a revision")
		v.putCount = c.int64("a version")
		v.lease = c.int64("a lease")
	}

	if c.err == nil {
		l.addKeyVersion(c, v, order == 0)
	}
}

// addKeyVersion appends v to the current chain if sameKey is set, and otherwise starts a new chain.
func (l *Loader) addKeyVersion(c *decoder, v *keyVersion, sameKey bool) {
	if sameKey {
		if v.modRevision <= l.currentKeyVersions.head.modRevision {
			c.fail("the revisions of a key in ascending order")
		}
		l.currentKeyVersions.push(v)
		if l.verifyOnly {
			l.currentKeyVersions = versionChain{head: v}
		}
	} else {
		l.addLastReadKeyToIndex(c)
		l.currentKeyVersions = versionChain{head: v}
	}

	swept := l.changeLogStart == Position{} || v.changeLogPosition().Before(l.changeLogStart)
	switch {
	case v.modRevision <= 0 || v.modRevision > l.store.revision || v.subRevision < 0:
		c.fail("a revision from 1 to the store's revision")
	case swept && v.modRevision >= l.store.compactRevision:
		c.fail("a change that is compacted, or no earlier than the first unswept change")
	case !swept && (!l.verifyOnly || v.changeLogPosition() == l.changeLogStart):
		if len(l.unsortedChanges) == cap(l.unsortedChanges) { // doubling leaves less garbage
			l.unsortedChanges = append(make([]changeLogEntry, 0, 2*len(l.unsortedChanges)+8),
				l.unsortedChanges...)
		}
		l.unsortedChanges = append(l.unsortedChanges, changeLogEntry{v.changeLogPosition(), v})
	}

	l.store.accountForNewVersion(v)
}

// addLastReadKeyToIndex adds the most recently read key, with all its versions, to the index.
func (l *Loader) addLastReadKeyToIndex(c *decoder) {
	v := l.currentKeyVersions.head
	if v.keyBytes == 0 {
		return
	}
	if !l.verifyOnly {
		l.store.keys.insert(l.store.cowOwner, l.currentKeyVersions)
	}
	if v.tombstone {
		return
	}
	l.store.liveKeys++
	if v.lease != 0 {
		if l.store.lease(v.lease) == nil {
			c.fail("the id of an existing lease")
		}
		if !l.verifyOnly {
			l.store.leasedKeys.Set(v)
		}
	}
}

// changeLogEntry is a version with a copy of its position, so that sorting need not follow
// pointers.
type changeLogEntry struct {
	position Position
	version  *keyVersion
}

// buildChangeLog builds the tree that orders the changes by revision. The changes arrived in key
// order, and sorting them first is several times faster than inserting each at a random position.
func (l *Loader) buildChangeLog(c *decoder) {
	slices.SortFunc(l.unsortedChanges, func(a, b changeLogEntry) int {
		if a.position.Revision != b.position.Revision {
			return cmp.Compare(a.position.Revision, b.position.Revision)
		}
		return cmp.Compare(a.position.Sub, b.position.Sub)
	})
	for _, next := range l.unsortedChanges {
		if _, twice := l.store.changeLog.Load(next.version); twice {
			c.fail("a distinct sub-revision for each change of a revision")
		}
	}
	l.unsortedChanges = nil
}

// readSnapshotTrailer reads the last chunk, and compares the hash of the snapshot with that of the
// store.
func (l *Loader) readSnapshotTrailer(c *decoder) {
	l.addLastReadKeyToIndex(c)
	l.buildChangeLog(c)
	if v, _ := l.store.changeLog.Min(); (v != nil && v.changeLogPosition() != l.changeLogStart) ||
		(v == nil && l.changeLogStart != (Position{})) {
		c.fail("a first unswept change that matches the header")
	}
	if c.uvarint("a hash") != l.store.Hash() || c.offset != len(c.data) {
		c.fail("a hash that matches the snapshot's contents")
	}
	l.sawEndChunk = true
}

func (dec *decoder) positiveInt(want string) int {
	n := dec.uvarint(want)
	if n == 0 || n > math.MaxInt32 {
		dec.fail("a positive number for " + want)
	}
	return int(n & math.MaxInt32)
}
