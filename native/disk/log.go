package disk

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/synodlab/synod/native/internal/datafile"
)

const (
	// DefaultSegmentBytes is the default for Options.SegmentBytes.
	DefaultSegmentBytes = 64 << 20
	// DefaultBatchBytes is the default for Options.BatchBytes.
	DefaultBatchBytes = 4 << 20

	minSegmentBytes = 4 * blockBytes
	maxHeaderBytes  = 1 << 20
)

// Options configure a log. Header is required.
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
}

// Log is the write-ahead log in one directory. Call Open, then Replay, and only then the other
// methods. One goroutine may append and release while another syncs. Each goroutine that reads
// needs its own Reader.
type Log struct {
	dir                   string
	fs                    FS
	dirLock               io.Closer
	opt                   Options
	syncMode              string // human-readable description of how writes are made durable
	newlyCreated          bool
	maxHeaderBytes        int64
	damageSkippedByOpen   error // damage that Open skipped
	damageSkippedByReplay error // damage that the last replay skipped
	emptySegmentErr       error // the damage in a newest segment that Open took to be empty
	id                    ID
	strayManifestID       ID // of a manifest that Open found to belong to another disk

	// knownFiles holds the names that Open has listed, and follows WriteFile and RemoveFile.
	knownFiles sync.Map

	summaryFiles         logSummaryCopies
	replayedBatchTrailer Summary // the newest trailer that the last replay found
	damagedFiles         *damagedFiles

	// ioMu is held while a file is written and while the set of segments changes. The lock order is
	// ioMu, then filesMu, then mu.
	ioMu     sync.Mutex
	manifest manifest
	fatalErr error // set with ioMu and mu held; read with either

	// manifestStale is set if the disk was too full to add the newest segment to the manifest file,
	// DISK.
	manifestStale  bool
	batchTrailer   Summary // follows each batch, if it has any data
	hasBallastFile bool    // the small file that reserves space for a full disk exists

	ballastWritten       atomic.Bool  // its first block is more than preallocated
	hadWriteError        atomic.Bool  // see changeSmallFile
	minFreeBytes         atomic.Int64 // bytes that must remain free after a new segment is created
	snapshotBytesWritten atomic.Int64 // of the snapshot in progress; counts toward minFreeBytes

	// filesMu is read-locked while a Reader reads, and write-locked while segments are added or
	// removed.
	filesMu  sync.RWMutex
	segments []*segment // ascending; changed with ioMu, filesMu and mu held

	mu              sync.Mutex
	replayed        bool
	activeBatch     *recordBatch // receives appended records
	flushingBatch   *recordBatch // is being written, or is waiting to replace activeBatch
	nextLSN         uint64       // LSN of the next record
	durableLSN      uint64
	mustRetryFlush  bool // a full disk rejected flushingBatch; it must be written first
	hasSpareSegment bool // a discarded segment's file can be reused; changed with ioMu and mu held
	stats           Stats
	tornTail        Cut
	lostTailErr     error
}

// Open opens the log in dir, or creates the directory and an empty log. It returns a *LockedError
// if another process has the log open.
//
// Open succeeds whichever files are missing or damaged, provided that it can tell where the newest
// segment begins. Otherwise it returns a *CorruptError. [Log.Skipped] reports the damage, and
// [Log.ReplayWithGaps] returns every record that is still readable. Damaged files are set aside
// instead of being deleted.
func Open(dir string, opt Options) (*Log, error) {
	if err := opt.setDefaults(); err != nil {
		return nil, err
	}

	l := &Log{dir: dir, fs: opt.FS, opt: opt, syncMode: "the caller's file layer", nextLSN: 1}
	l.maxHeaderBytes = min(roundDownToBlock(opt.SegmentBytes/4), maxHeaderBytes)
	l.damagedFiles = &damagedFiles{names: map[string]bool{}}
	if l.fs == nil {
		if err := l.openOSDirectory(); err != nil {
			return nil, fmt.Errorf("disk: opening %s: %w", dir, wrapDirectoryError(err))
		}
	}

	lock, err := l.fs.Lock()
	if err != nil {
		return nil, err
	}
	l.dirLock = lock

	if opt.FS == nil {
		err = l.fs.(*osFS).pin()
	}
	if err == nil {
		err = l.openFiles()
	}
	if err != nil {
		l.Close()
		return nil, err
	}

	l.guardDirectory()
	direct := l.Status().Direct
	l.activeBatch = newRecordBatch(opt.BatchBytes, direct)
	l.flushingBatch = newRecordBatch(opt.BatchBytes, direct)
	if lock, ok := lock.(*directoryLock); ok && lock.exclusive {
		go l.keepLocked(lock)
	}
	return l, nil
}

// setDefaults sets defaults for unset options and validates the result.
func (o *Options) setDefaults() error {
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
	if o.BatchBytes <= frameHeaderBytes {
		return fmt.Errorf("disk: batch size %d is too small for one record", o.BatchBytes)
	}
	return nil
}

func (l *Log) openOSDirectory() error {
	// This comes first, because the test of direct writes and the lock already write files.
	err := datafile.ClaimNames(&osFS{dir: l.dir}, l.dir, datafile.IsOwn, l.opt.Logger)
	if err != nil {
		return err
	}

	dir, refused, err := openDir(l.dir, l.opt.Buffered)
	if err != nil {
		return err
	}

	l.fs = dir
	l.syncMode = "O_DIRECT|O_DSYNC"
	if refused != "" {
		l.syncMode = "pwrite and fdatasync (" + refused + ")"
		l.opt.Logger.Warn("log writes go through the page cache", "dir", l.dir, "why", refused)
	}
	return nil
}

// MaxRecordBytes returns the size of the largest record that Append accepts.
func (l *Log) MaxRecordBytes() int {
	room := min(int64(l.opt.BatchBytes), l.opt.SegmentBytes-l.maxHeaderBytes-trailerBytes)
	return int(room) - frameHeaderBytes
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
	if err := l.checkWritable(); err != nil {
		return 0, err
	}

	need := frameHeaderBytes + len(record)
	if !l.recordFits(need) {
		l.mu.Unlock() // flushAndRollIfFull locks ioMu, which must be taken before mu
		err := l.flushAndRollIfFull(need)
		l.mu.Lock()
		if err != nil {
			return 0, err
		}
	}

	seg := l.segments[len(l.segments)-1]
	lsn = l.nextLSN
	l.nextLSN++
	seg.addToIndex(lsn, l.activeBatch.endOffset())
	l.activeBatch.add(seg.crcSalt, lsn, record)
	l.stats.Records++
	return lsn, nil
}

// recordFits reports whether both the batch and the last segment have space for another need bytes.
// The caller holds ioMu or mu.
func (l *Log) recordFits(need int) bool {
	b := l.activeBatch
	seg := l.segments[len(l.segments)-1]
	return b.usedBytes+need+blockBytes <= len(b.buf) && !seg.damaged &&
		b.endOffset()+int64(need)+trailerBytes <= seg.size
}

// flushAndRollIfFull writes the current batch. It then starts a new segment if the current one has
// fewer than need bytes left.
func (l *Log) flushAndRollIfFull(need int) error {
	l.ioMu.Lock()
	defer l.ioMu.Unlock()
	if err := l.flush(); err != nil {
		return err
	}

	if l.recordFits(need) {
		return nil
	}
	err := l.rollSegment()
	if errors.Is(err, ErrNoRoom) {
		return err
	}
	return l.markFailed(err)
}

// Sync makes all records appended before the call durable with one write, and returns the highest
// durable LSN. If the error wraps ErrNoRoom, Sync may be retried; after any other error the log is
// unusable. Only one goroutine may sync. If it is not the appending goroutine, Append can continue
// while Sync waits for the disk.
func (l *Log) Sync() (to uint64, err error) {
	l.ioMu.Lock()
	defer l.ioMu.Unlock()
	err = l.flush()

	l.mu.Lock()
	defer l.mu.Unlock()
	return l.durableLSN, err
}

// flush writes the current batch unless it is empty. The caller holds ioMu.
func (l *Log) flush() error {
	for {
		l.mu.Lock()
		if err := l.checkWritable(); err != nil {
			l.mu.Unlock()
			return err
		}
		if l.activeBatch.empty() && !l.mustRetryFlush {
			l.mu.Unlock()
			return nil
		}

		if !l.mustRetryFlush {
			// Swap the batches, so that Append can fill one while the other is written.
			l.flushingBatch.resetToEndOf(l.activeBatch)
			l.activeBatch, l.flushingBatch = l.flushingBatch, l.activeBatch
		}
		b := l.flushingBatch
		seg := l.segments[len(l.segments)-1]
		late := l.mustRetryFlush
		l.mu.Unlock()

		if err := l.writeBatch(b, seg); err != nil || !late {
			return err
		}
	}
}

// writeBatch makes a batch durable. A copy-on-write file system may run out of space even within a
// preallocated file, in which case the next flush writes the batch again.
func (l *Log) writeBatch(b *recordBatch, seg *segment) error {
	blocks := b.paddedBlocks(trailerBytes + seg.zeroFillLength(b))
	if l.batchTrailer.Data != nil {
		encodeBatchTrailer(blocks[roundUpToBlock(b.usedBytes):], seg.crcSalt, l.batchTrailer)
	}

	_, err := seg.file.WriteAt(blocks, b.fileOffset)
	full := Full(err)
	if err == nil && !seg.file.Durable() {
		err = seg.file.Sync() // never retried; see writeDurable
	}
	if err != nil && !full {
		return l.markFailed(err)
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	l.mustRetryFlush = full
	if full {
		return wrapDiskFull(err)
	}

	l.durableLSN = b.lastLSN
	seg.writeHighWaterMark = max(seg.writeHighWaterMark, b.fileOffset+int64(len(blocks)))
	seg.durableEnd = b.fileOffset + int64(b.usedBytes)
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

// markFailed marks the log as permanently failed with err. It does nothing if err is nil. The
// caller holds ioMu.
func (l *Log) markFailed(err error) error {
	if err == nil {
		return nil
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if l.fatalErr == nil {
		// ErrNoRoom promises that a retry can succeed, so a caller would wait for that forever.
		if errors.Is(err, ErrNoRoom) {
			err = errors.New(err.Error())
		}
		l.hadWriteError.Store(true)
		l.fatalErr = fmt.Errorf("%w: %s: %w", ErrDead, l.dir, err)
		l.opt.Logger.Error("the log is unusable after a failed write", "dir", l.dir, "err", err)
	}
	return l.fatalErr
}

// checkWritable returns an error if the log cannot accept appends. The caller holds mu.
func (l *Log) checkWritable() error {
	if l.fatalErr != nil {
		return l.fatalErr
	}
	if !l.replayed {
		return ErrNotReplayed
	}
	return nil
}

// Close closes the files and unlocks the directory. Records that were not synced are lost. All
// Readers must have stopped before the call.
func (l *Log) Close() error {
	l.ioMu.Lock()
	defer l.ioMu.Unlock()
	l.filesMu.Lock()
	defer l.filesMu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()

	if errors.Is(l.fatalErr, ErrClosed) {
		return nil
	}
	l.fatalErr = ErrClosed

	var err error
	for _, s := range l.segments {
		err = errors.Join(err, s.file.Close())
	}
	if f, ok := l.osDirectory(); ok && l.opt.FS == nil {
		_ = f.pinned.Load().Close() // it was only used for Stat
	}
	return errors.Join(err, l.dirLock.Close())
}
