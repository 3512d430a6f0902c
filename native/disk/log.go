package disk

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
)

const (
	// DefaultSegmentBytes is the default for Options.SegmentBytes.
	DefaultSegmentBytes = 64 << 20
	// DefaultBatchBytes is the default for Options.BatchBytes.
	DefaultBatchBytes = 4 << 20

	minSegmentBytes = 4 * blockBytes
	maxHeaderBytes  = 1 << 20
)

// Options configure a log. Only Header is required.
type Options struct {
	// Header appends to dst the header record that starts each segment. It must contain all state
	// that a restart needs after the records that held the state have been released (`synod run
	// B-05`). It may only contain state that is safe to persist before the record that is about to
	// be appended. Its size is limited to a quarter of a segment, and to 1 MiB.
	//
	// The log calls Header on the caller's goroutine, when Open creates a new log and whenever a
	// new segment starts. Header must not call the log.
	Header func(dst []byte) []byte
	// SegmentBytes is the size of new segments. It must be a multiple of 4096 and at least 16 KiB.
	SegmentBytes int64
	// BatchBytes limits how much one Sync writes, and therefore also the size of a record. The log
	// allocates two buffers of this size.
	BatchBytes int
	// Buffered makes the log use pwrite and fdatasync even where direct writes are possible.
	Buffered bool
	// Logger receives messages about fallbacks to buffered writes, torn tails and failed writes. If
	// it is nil, nothing is logged.
	Logger *slog.Logger
	// FS replaces the operating system's file system, for example in tests.
	FS FS
	// Rand is the source of disk IDs and salts. If it is nil, crypto/rand is used.
	Rand io.Reader
	// SkipDamagedHeads lets Open succeed if a segment other than the last is missing or has a
	// damaged header. The log then starts after that segment, and [Log.Skipped] reports the damage.
	// The caller must refuse the log unless a snapshot covers the lost records. If DISK is damaged,
	// Open uses the segments that it finds in the directory.
	SkipDamagedHeads bool
	// KeepSummary protects the end of the log and the segments' headers with a [Summary], which the
	// caller supplies through [Log.WriteSummary] and [Log.SetTrailer]. Open then succeeds whichever
	// files are damaged, provided that it can tell where the newest segment begins, and
	// [Log.ReplayWithGaps] returns every record that is still readable. Damaged files are set aside
	// instead of being deleted. KeepSummary overrides SkipDamagedHeads.
	KeepSummary bool
}

// Log is the write-ahead log in one directory. Call Open, then Replay, and only then the other
// methods. One goroutine may append and release while another syncs. Each goroutine that reads
// needs its own Reader.
type Log struct {
	dir     string
	fs      FS
	lock    io.Closer
	opt     Options
	mode    string // human-readable description of how writes are made durable
	created bool
	maxHead int64
	skipped error // damage that Open skipped
	gaps    error // damage that the last replay skipped
	ignored error // the damage in a newest segment that Open took to be empty
	id      ID

	summaries    summaries
	foundTrailer Summary       // the newest trailer that the last replay found
	damaged      *damagedFiles // nil unless Options.KeepSummary is set

	// io is held while a file is written and while the set of segments changes. The lock order is
	// io, then files, then mu.
	io   sync.Mutex
	disk manifest
	dead error // set with io and mu held; read with either

	// unnamed is set if the disk was too full to add the newest segment to the manifest file, DISK.
	unnamed bool
	trailer Summary // follows each batch, if it has any data
	ballast bool    // the small file that reserves space for a full disk exists

	floor atomic.Int64 // bytes that must remain free after a new segment is created
	begun atomic.Int64 // bytes already written of the snapshot in progress; they count toward floor

	// files is read-locked while a Reader reads, and write-locked while segments are added or
	// removed.
	files sync.RWMutex
	segs  []*segment // ascending; changed with io, files and mu held

	mu       sync.Mutex
	replayed bool
	fill     *batch // receives appended records
	idle     *batch // is being written, or is waiting to replace fill
	next     uint64 // LSN of the next record
	durable  uint64
	late     bool // a full disk rejected the batch in idle; it must be written first
	spare    bool // a discarded segment's file is ready for reuse; changed with io and mu held
	stats    Stats
	cut      Cut
	lostEnd  error
}

// Open opens the log in dir, or creates the directory and an empty log. It returns a *LockedError
// if another process has the log open, and a *CorruptError if a file is missing or has a damaged
// header.
func Open(dir string, opt Options) (*Log, error) {
	if err := opt.fill(); err != nil {
		return nil, err
	}
	l := &Log{dir: dir, fs: opt.FS, opt: opt, mode: "the caller's file layer", next: 1}
	l.maxHead = min(blockDown(opt.SegmentBytes/4), maxHeaderBytes)
	if opt.KeepSummary {
		l.damaged = &damagedFiles{names: map[string]bool{}}
	}
	if l.fs == nil {
		if err := l.openOS(); err != nil {
			return nil, fmt.Errorf("disk: opening %s: %w", dir, err)
		}
	}
	lock, err := l.fs.Lock()
	if err != nil {
		return nil, err
	}
	l.lock = lock
	if err := l.openFiles(); err != nil {
		l.Close()
		return nil, err
	}
	direct := l.Status().Direct
	l.fill, l.idle = newBatch(opt.BatchBytes, direct), newBatch(opt.BatchBytes, direct)
	return l, nil
}

// fill sets defaults for unset options and validates the result.
func (o *Options) fill() error {
	if o.SegmentBytes == 0 {
		o.SegmentBytes = DefaultSegmentBytes
	}
	if o.BatchBytes == 0 {
		o.BatchBytes = DefaultBatchBytes
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Rand == nil {
		o.Rand = rand.Reader
	}
	if o.Header == nil {
		return errors.New("disk: Options.Header is missing")
	}
	if o.SegmentBytes < minSegmentBytes || o.SegmentBytes%blockBytes != 0 {
		return fmt.Errorf("disk: segment size %d must be a multiple of %d and at least %d",
			o.SegmentBytes, blockBytes, minSegmentBytes)
	}
	if o.BatchBytes <= frameBytes {
		return fmt.Errorf("disk: batch size %d is too small for one record", o.BatchBytes)
	}
	return nil
}

func (l *Log) openOS() error {
	dir, refused, err := openDir(l.dir, l.opt.Buffered)
	if err != nil {
		return err
	}
	l.fs, l.mode = dir, "O_DIRECT|O_DSYNC"
	if refused != "" {
		l.mode = "pwrite and fdatasync (" + refused + ")"
		l.opt.Logger.Warn("log writes go through the page cache", "dir", l.dir, "why", refused)
	}
	return nil
}

// MaxRecordBytes returns the size of the largest record that Append accepts.
func (l *Log) MaxRecordBytes() int {
	room := min(int64(l.opt.BatchBytes), l.opt.SegmentBytes-l.maxHead-l.trailerBytes())
	return int(room) - frameBytes
}

// trailerBytes returns the space that must remain in a segment after each batch.
func (l *Log) trailerBytes() int64 {
	if l.opt.KeepSummary {
		return blockBytes
	}
	return 0
}

// Append copies a record into the batch that the next Sync writes, and returns the record's LSN.
// Append blocks on the disk when it has to write out a full batch or start a new segment. If the
// disk is full, the error wraps ErrNoRoom; the record was not appended, and the call may be
// retried. Only one goroutine may append.
func (l *Log) Append(record []byte) (lsn uint64, err error) {
	if len(record) == 0 || len(record) > l.MaxRecordBytes() {
		return 0, fmt.Errorf("%w: %d bytes, must be between 1 and %d", ErrRecordSize, len(record),
			l.MaxRecordBytes())
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.ready(); err != nil {
		return 0, err
	}
	need := frameBytes + len(record)
	if !l.fits(need) {
		l.mu.Unlock() // makeRoom locks io, which must be taken before mu
		err := l.makeRoom(need)
		l.mu.Lock()
		if err != nil {
			return 0, err
		}
	}
	seg := l.segs[len(l.segs)-1]
	lsn = l.next
	l.next++
	seg.addMark(lsn, l.fill.end())
	l.fill.add(seg.salt, lsn, record)
	l.stats.Records++
	return lsn, nil
}

// fits reports whether both the batch and the last segment have space for another need bytes. The
// caller holds io or mu.
func (l *Log) fits(need int) bool {
	b, seg := l.fill, l.segs[len(l.segs)-1]
	return b.n+need+blockBytes <= len(b.buf) && !seg.damaged &&
		b.end()+int64(need)+l.trailerBytes() <= seg.size
}

// makeRoom writes the current batch. It then starts a new segment if the current one has fewer than
// need bytes left.
func (l *Log) makeRoom(need int) error {
	l.io.Lock()
	defer l.io.Unlock()
	if err := l.flush(); err != nil {
		return err
	}
	if l.fits(need) {
		return nil
	}
	err := l.roll()
	if errors.Is(err, ErrNoRoom) {
		return err
	}
	return l.die(err)
}

// Sync makes all records appended before the call durable with one write, and returns the highest
// durable LSN. If the error wraps ErrNoRoom, Sync may be retried; after any other error the log is
// unusable. Only one goroutine may sync. If it is not the appending goroutine, Append can continue
// while Sync waits for the disk.
func (l *Log) Sync() (to uint64, err error) {
	l.io.Lock()
	defer l.io.Unlock()
	err = l.flush()
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.durable, err
}

// flush writes the current batch unless it is empty. The caller holds io.
func (l *Log) flush() error {
	for {
		l.mu.Lock()
		if err := l.ready(); err != nil || l.fill.empty() && !l.late {
			l.mu.Unlock()
			return err
		}
		if !l.late {
			// Swap the batches, so that Append can fill one while the other is written.
			l.idle.follow(l.fill)
			l.fill, l.idle = l.idle, l.fill
		}
		b, seg, late := l.idle, l.segs[len(l.segs)-1], l.late
		l.mu.Unlock()
		if err := l.writeBatch(b, seg); err != nil || !late {
			return err
		}
	}
}

// writeBatch makes a batch durable. A copy-on-write file system may run out of space even within a
// preallocated file, in which case the next flush writes the batch again.
func (l *Log) writeBatch(b *batch, seg *segment) error {
	trailer := int(l.trailerBytes())
	blocks := b.blocks(trailer + seg.zerosBehind(b, trailer))
	if trailer > 0 && l.trailer.Data != nil {
		putTrailer(blocks[blockUp(b.n):], seg.salt, l.trailer)
	}
	_, err := seg.file.WriteAt(blocks, b.start)
	full := Full(err)
	if err == nil && !seg.file.Durable() {
		err = seg.file.Sync() // never retried; see writeDurable
	}
	if err != nil && !full {
		return l.die(err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.late = full; full {
		return noRoom(err)
	}
	l.durable, seg.written = b.last, max(seg.written, b.start+int64(len(blocks)))
	l.stats.Writes++
	l.stats.Bytes += uint64(len(blocks))
	return nil
}

// writeDurable writes b and returns once it is durable. It never retries, because after a failed
// sync the kernel may report success even though it has dropped the data (`synod run B-08`).
func writeDurable(f File, b []byte, off int64) error {
	if _, err := f.WriteAt(b, off); err != nil {
		return err
	}
	if f.Durable() {
		return nil
	}
	return f.Sync()
}

// die marks the log as permanently failed with err. It does nothing if err is nil. The caller holds
// io.
func (l *Log) die(err error) error {
	if err == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.dead == nil {
		l.dead = fmt.Errorf("%w: %s: %w", ErrDead, l.dir, err)
		l.opt.Logger.Error("the log is unusable after a failed write", "dir", l.dir, "err", err)
	}
	return l.dead
}

// ready returns an error if the log cannot accept appends. The caller holds mu.
func (l *Log) ready() error {
	if l.dead != nil {
		return l.dead
	}
	if !l.replayed {
		return ErrNotReplayed
	}
	return nil
}

// Close closes the files and unlocks the directory. Records that were not synced are lost. All
// Readers must have stopped before the call.
func (l *Log) Close() error {
	l.io.Lock()
	defer l.io.Unlock()
	l.files.Lock()
	defer l.files.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if errors.Is(l.dead, ErrClosed) {
		return nil
	}
	l.dead = ErrClosed
	var err error
	for _, s := range l.segs {
		err = errors.Join(err, s.file.Close())
	}
	return errors.Join(err, l.lock.Close())
}
