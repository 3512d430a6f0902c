package disk

import (
	"fmt"
	"sort"
)

// Reader reads durable records from an open log by LSN, for example to send them to a peer that
// lacks them. Sequential reads cost one file read per 256 KiB. Any other read scans forward from an
// index entry at most 32 KiB earlier. Each goroutine needs its own Reader, which may be used
// concurrently with Append and Sync.
//
// A Reader opens the files by name and bypasses the page cache, so it reads what a restart would.
type Reader struct {
	log        *Log
	readWindow bufferedBlockReader
	segment    *segment   // the segment that readWindow reads from
	nextRecord indexEntry // position of the record after the one that was read last
}

// NewReader returns a Reader. Its buffer holds 256 KiB, and grows to fit larger records.
func (l *Log) NewReader() *Reader { return &Reader{log: l} }

// First returns the LSN of the oldest retained record, or of the next record if the log is empty.
func (l *Log) First() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.segments[0].firstLSN
}

// Read returns the record with the given LSN. The result is valid only until the next call. The
// error wraps ErrReleased if the record has been discarded and ErrNotDurable if it is not durable
// yet, and is a *CorruptError if the record is damaged.
func (r *Reader) Read(lsn uint64) ([]byte, error) {
	r.log.filesMu.RLock()
	defer r.log.filesMu.RUnlock()

	seg, at, err := r.locateRecord(lsn)
	if err != nil {
		return nil, err
	}

	fresh := false
	for {
		f, b, ok, err := r.readWindow.readRecord(seg, at.offset, at.lsn)
		if err != nil {
			return nil, fmt.Errorf("disk: reading %s at %d: %w", seg.name, at.offset, err)
		}
		if !ok && !fresh {
			// The read buffer may have been filled before this record was written, so discard it
			// and read again.
			r.readWindow.validBytes = 0
			fresh = true
			continue
		}
		if !ok {
			return nil, r.log.damagedFiles.addFromError(newCorruptError(seg.name, at.offset,
				"record %d cannot be read", at.lsn))
		}

		at = indexEntry{at.lsn + 1, at.offset + int64(len(b))}
		if f.lsn == lsn {
			r.nextRecord = at
			return b[frameHeaderBytes:], nil
		}
	}
}

// locateRecord returns the segment that holds a record, and a position at or before the record from
// which to scan. It prepares the read window for that segment.
func (r *Reader) locateRecord(lsn uint64) (*segment, indexEntry, error) {
	l := r.log
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.fatalErr == ErrClosed {
		return nil, indexEntry{}, ErrClosed
	}
	if lsn < l.segments[0].firstLSN {
		return nil, indexEntry{}, fmt.Errorf("%w: %d, the oldest is %d", ErrReleased, lsn,
			l.segments[0].firstLSN)
	}
	if lsn > l.durableLSN {
		return nil, indexEntry{},
			fmt.Errorf("%w: %d, the newest is %d", ErrNotDurable, lsn, l.durableLSN)
	}

	next := sort.Search(len(l.segments), func(i int) bool { return l.segments[i].firstLSN > lsn })
	seg := l.segments[next-1]
	at := seg.indexEntryBefore(lsn)
	if seg == r.segment && r.nextRecord.lsn <= lsn && r.nextRecord.lsn > at.lsn {
		at = r.nextRecord
	}

	if seg != r.segment {
		r.readWindow.reset(reopeningReader{l.fs, seg.name}, seg.size)
		r.segment = seg
	}
	// A quiet node reads each new record back, and must not fetch a buffer of zeros every time.
	r.readWindow.readAheadEnd = seg.durableEnd
	return seg, at, nil
}
