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
	store         *Store
	buf           []byte // the start of an incomplete chunk
	consumed      int    // bytes of the snapshot before buf
	kind          byte   // kind of the previous chunk; 0 before the first
	hasLevel      bool   // the snapshot's header includes a feature level
	lastChunkFull bool   // the previous chunk was full, so another of the same kind may follow
	auth          []byte // concatenated bodies of the kindAuth chunks
	ended         bool
	verifyOnly    bool // versions are verified but not kept; see NewVerifier
	err           error

	// The last element read of each kind.
	lastLease    Lease
	chain        versionChain // not in the index yet
	lastClient   uint64
	lastReply    commandID
	firstUnswept Position // the oldest change that compaction has not cleaned up; {0, 0} if none
	changes      []change // the changes at or after first, in the order read
}

// NewLoader returns a Loader that is ready to read a snapshot from its first byte.
func NewLoader() *Loader { return &Loader{} }

// NewVerifier returns a Loader that checks a snapshot against its hash without keeping its
// versions, so it needs little memory. Only the Level, Limits and Stats of its Store may be used.
func NewVerifier() *Loader { return &Loader{verifyOnly: true} }

// Restore returns the store that AppendState encoded. It copies state. The error is a *FormatError.
func Restore(state []byte) (*Store, error) {
	l := NewLoader()
	if _, err := l.Write(state); err != nil {
		return nil, err
	}
	return l.Store()
}

// Write implements io.Writer. It reads the next bytes of the snapshot and does not retain p. An
// error is a *FormatError, and all later calls return the same error.
func (l *Loader) Write(p []byte) (n int, err error) {
	data, joined := p, len(l.buf) > 0
	if joined {
		l.buf = append(l.buf, p...)
		data = l.buf
	}
	start := l.consumed
	for len(data) > 0 && l.err == nil {
		used := l.readChunk(data)
		if used == 0 {
			break
		}
		l.consumed += used
		data = data[used:]
	}
	if l.err != nil {
		return 0, l.err
	}
	if !joined || l.consumed > start {
		l.buf = append(l.buf[:0], data...)
	}
	return len(p), nil
}

// Store returns the restored store. Call it after writing the last byte of the snapshot. An error
// is a *FormatError.
func (l *Loader) Store() (*Store, error) {
	if l.err == nil && (!l.ended || len(l.buf) > 0) {
		l.err = &FormatError{What: "state", Offset: l.consumed + len(l.buf), Want: "more bytes"}
	}
	if l.err != nil {
		return nil, l.err
	}
	return l.store, nil
}

// readChunk reads the chunk at the start of data and returns its size. It returns 0 if the chunk is
// incomplete or its header is invalid.
func (l *Loader) readChunk(data []byte) int {
	c := decoder{subject: "state", data: data, base: l.consumed}
	if l.kind == 0 && l.store == nil && l.consumed == 0 {
		if c.byte(levelVersion, "format version 2 or 3") < stateVersion {
			c.offset = 0
			c.fail("format version 2 or 3")
		}
		l.hasLevel = data[0] == levelVersion
		l.err = c.failure()
		return c.offset
	}
	kind := c.byte(kindPart, "a chunk kind")
	size, n := binary.Uvarint(data[1:])
	switch {
	case c.err != nil:
	case l.ended || kind < max(l.kind, kindHead) && kind != kindEnd ||
		kind > kindHead && l.store == nil || kind == l.kind && !l.lastChunkFull:
		c.offset--
		c.fail("chunks in the correct order")
	case n < 0 || size > uint64(chunkBytes+l.commandLimits().commandBytes) ||
		size == 0 && n > 0 || n > 1 && data[n] == 0:
		c.fail("a valid chunk length")
	case n == 0 || size > uint64(len(data)-1-n):
		return 0
	default:
		l.kind = kind
		l.readBody(data[1+n:1+n+int(size)], l.consumed+1+n)
		return 1 + n + int(size)
	}
	l.err = c.failure()
	return 0
}

func (l *Loader) commandLimits() *commandLimits { return commandLimitsFor(l.Level() >= LargeLevel) }

// readBody reads the body of a chunk, which begins at byte base of the snapshot.
func (l *Loader) readBody(data []byte, base int) {
	c := decoder{subject: "state", data: data, base: base}
	switch l.kind {
	case kindHead:
		l.readHead(&c)
	case kindAuth:
		l.auth = append(l.auth, data...)
	case kindPart:
		l.readPart(&c)
	case kindEnd:
		l.readAuth(&c)
		l.readEnd(&c)
	default:
		l.readElements(&c)
	}
	l.lastChunkFull = len(data) >= chunkBytes || l.kind == kindPart
	l.err = c.failure()
}

func (l *Loader) readElements(c *decoder) {
	for start := true; c.offset < len(c.data) && c.err == nil; start = false {
		if c.offset >= chunkBytes {
			c.fail("the end of a full chunk")
			return
		}
		switch l.kind {
		case kindLease:
			l.readLease(c)
		case kindVersion:
			l.readVersion(c, start)
		case kindSession:
			l.readSession(c)
		case kindReply:
			l.readReply(c)
		}
	}
}

// maxRevision is the highest revision that a snapshot or backup may contain. It leaves ample
// headroom against overflow, and no real store comes near it because revisions increase by one.
const maxRevision = 1 << 62

func (l *Loader) readHead(c *decoder) {
	limits := Limits{
		Sessions: c.positiveInt("the session limit"), Window: c.positiveInt("the session window"),
		ReplyBytes: c.positiveInt("the reply size limit"), Leases: c.positiveInt("the lease limit"),
		Bytes: c.int64("the size limit"),
	}
	s := New(limits)
	if s.limits != limits {
		c.fail("limits within their bounds")
	}
	s.revision, s.compacted = c.int64("a revision"), c.int64("a revision")
	if s.revision < firstRevision || s.revision > maxRevision ||
		s.compacted < neverCompacted || s.compacted > s.revision {
		c.fail("a revision from 1 to 2^62, and a compaction revision no later than it")
	}
	l.firstUnswept = Position{Revision: c.int64("a revision"), Sub: c.int64("a sub-revision")}
	s.lastRenewal, s.leaseIDCounter = c.uvarint("a renewal number"), c.uvarint("a number of leases")
	s.maxEvictedClient, s.sessionClock = c.uvarint("a client"), c.uvarint("a command count")
	if l.hasLevel {
		level := c.uvarint("a feature level")
		if s.level = uint16(level & math.MaxUint16); level != uint64(s.level) || level == 0 {
			c.fail("a feature level from 1 to 65535")
		}
		s.alarms, s.sweptChanges = c.alarms(), c.int64("a sub-revision")
	}
	if s.level >= memoLevel && c.offset < len(c.data) {
		if s.setMemo(c.memo()); s.memo == "" {
			c.fail("a memo that is not empty")
		}
	}
	if c.offset != len(c.data) {
		c.fail("the end of the header")
	}
	l.store, l.chain.head = s, &version{}
	l.lastLease.ID = math.MinInt64
}

func (l *Loader) readLease(c *decoder) {
	next := c.lease()
	switch {
	case c.err != nil:
		return
	case next.ID <= l.lastLease.ID && l.store.leases.Len() > 0 || next.ID == 0:
		c.fail("nonzero lease ids in ascending order")
	case next.TTL < MinLeaseTTL || next.TTL > MaxLeaseTTL:
		c.fail("a lease TTL within its bounds")
	case next.Renewal == 0 || next.Renewal > l.store.lastRenewal:
		c.fail("a renewal number from 1 to the latest renewal")
	case l.store.leases.Len() >= l.store.limits.Leases && l.store.level < LargeLevel:
		c.fail("no more leases than the limit")
	default:
		kept := next
		if _, twice := l.store.renewals.Set(&kept); twice {
			c.fail("a unique renewal number")
		}
		l.store.leases.Load(&kept)
		l.store.digestSum += kept.digest()
		l.lastLease = next
	}
}

func (l *Loader) readSession(c *decoder) {
	client := c.uvarint("a client")
	known := &session{
		highestSeq: c.uvarint("a sequence number"), lastUsed: c.uvarint("a command count"),
	}
	switch {
	case c.err != nil:
		return
	case client <= l.lastClient || known.highestSeq == 0 || known.lastUsed == 0 ||
		known.lastUsed > l.store.sessionClock:
		c.fail("sessions in ascending order, each with a valid sequence number and last use")
	case l.store.sessions.Len() >= l.store.limits.Sessions:
		c.fail("no more sessions than the limit")
	default:
		known.owner, known.client = l.store.owner, client
		l.store.sessions.Load(known)
		l.store.digestSum += known.digest()
		l.lastClient = client
	}
}

func (l *Loader) readReply(c *decoder) {
	client := c.uvarint("a client")
	next := reply{seq: c.uvarint("a sequence number")}
	if c.bool("kept, 0 or 1") {
		next.response = append([]byte{}, c.bytes("a response")...)
		next.digest = responseDigest(next.response)
	} else {
		next.digest = c.uvarint("a digest")
	}
	known, before := l.store.session(client), l.lastReply
	switch {
	case c.err != nil:
		return
	case known == nil || next.seq > known.highestSeq ||
		next.seq <= l.store.lastForgottenSeq(known.highestSeq) ||
		len(next.response) > l.store.limits.ReplyBytes || client < before.client ||
		client == before.client && next.seq <= before.seq:
		c.fail("replies in ascending order, each within the limits of a known session")
	default:
		known.add(next)
		l.store.digestSum += next.sum(client)
		l.lastReply = commandID{client, next.seq}
	}
}

// readVersion reads one version. start is true for the first version of a chunk, which always
// includes its key.
func (l *Loader) readVersion(c *decoder, start bool) {
	flags := c.byte(1|2, "version flags")
	key, order := l.chain.head.key(), 0
	if flags&1 == 0 || start {
		next := c.bytes("a key")
		key, order = next, bytes.Compare(next, key)
		if order < 0 || order == 0 && !start || order > 0 && flags&1 != 0 {
			c.fail("keys in ascending order")
		}
	}
	mod, sub, dead := c.int64("a revision"), c.int64("a sub-revision"), flags&2 != 0
	var value []byte
	if !dead {
		value = c.bytes("a value")
	}
	if b := l.commandLimits(); len(key) == 0 || len(key) > b.keyBytes ||
		len(value) > b.commandBytes || sub != int64(int32(sub)) {
		c.fail("a key, value and sub-revision within their bounds")
		return
	}
	v := newVersion(key, value)
	if v.mod, v.sub, v.tombstone = mod, int32(sub), dead; !dead {
		v.create, v.count, v.lease = c.int64("a revision"), c.int64("a version"), c.int64("a lease")
	}
	if c.err == nil {
		l.addVersion(c, v, order == 0)
	}
}

// addVersion appends v to the current chain if sameKey is set, and otherwise starts a new chain.
func (l *Loader) addVersion(c *decoder, v *version, sameKey bool) {
	if sameKey {
		if v.mod <= l.chain.head.mod {
			c.fail("the revisions of a key in ascending order")
		}
		if l.chain.push(v); l.verifyOnly {
			l.chain = versionChain{head: v}
		}
	} else {
		l.finishKey(c)
		l.chain = versionChain{head: v}
	}
	swept := l.firstUnswept == Position{} || v.position().Before(l.firstUnswept)
	switch {
	case v.mod <= 0 || v.mod > l.store.revision || v.sub < 0:
		c.fail("a revision from 1 to the store's revision")
	case swept && v.mod >= l.store.compacted:
		c.fail("a change that is compacted, or no earlier than the first unswept change")
	case !swept && (!l.verifyOnly || v.position() == l.firstUnswept):
		if len(l.changes) == cap(l.changes) { // doubling leaves less garbage than append's growth
			l.changes = append(make([]change, 0, 2*len(l.changes)+8), l.changes...)
		}
		l.changes = append(l.changes, change{v.position(), v})
	}
	l.store.noteAdded(v)
}

// finishKey adds the most recently read key, with all its versions, to the index.
func (l *Loader) finishKey(c *decoder) {
	v := l.chain.head
	if v.keyBytes == 0 {
		return
	}
	if !l.verifyOnly {
		l.store.keys.insert(l.store.owner, l.chain)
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

// change is a version with a copy of its position, so that sorting need not follow pointers.
type change struct {
	position Position
	version  *version
}

// finishChanges builds the tree that orders the changes by revision. The changes arrived in key
// order, and sorting them first is several times faster than inserting each at a random position.
func (l *Loader) finishChanges(c *decoder) {
	slices.SortFunc(l.changes, func(a, b change) int {
		if a.position.Revision != b.position.Revision {
			return cmp.Compare(a.position.Revision, b.position.Revision)
		}
		return cmp.Compare(a.position.Sub, b.position.Sub)
	})
	for _, next := range l.changes {
		if _, twice := l.store.changes.Load(next.version); twice {
			c.fail("a distinct sub-revision for each change of a revision")
		}
	}
	l.changes = nil
}

// readEnd reads the last chunk, and compares the hash of the snapshot with that of the store.
func (l *Loader) readEnd(c *decoder) {
	l.finishKey(c)
	l.finishChanges(c)
	if v, _ := l.store.changes.Min(); v != nil && v.position() != l.firstUnswept ||
		v == nil && l.firstUnswept != (Position{}) {
		c.fail("a first unswept change that matches the header")
	}
	if c.uvarint("a hash") != l.store.Hash() || c.offset != len(c.data) {
		c.fail("a hash that matches the snapshot's contents")
	}
	l.ended = true
}

func (c *decoder) positiveInt(want string) int {
	n := c.uvarint(want)
	if n == 0 || n > math.MaxInt32 {
		c.fail("a positive number for " + want)
	}
	return int(n & math.MaxInt32)
}
