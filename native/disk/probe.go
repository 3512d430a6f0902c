package disk

import (
	"cmp"
	"errors"

	"github.com/synodlab/synod/native/internal/datafile"
)

// Probe tests whether the disk of a failed log works again. It makes each kind of write that the
// log needs, and checks the segments' headers. It changes no record, and checks none; use a Reader
// for that. The log stays unusable, because only Open and Replay can determine what the failed
// write has left on the disk.
func (l *Log) Probe() error {
	l.ioMu.Lock()
	defer l.ioMu.Unlock()
	if errors.Is(l.fatalErr, ErrClosed) {
		return ErrClosed
	}

	if err := l.probeWithoutMetadata(); err != nil {
		return err
	}

	// Touch the segments only if a new file could be written, and they are still this log's.
	if err := l.probeNewSegment(); err != nil {
		return err
	}
	if err := l.checkSegmentHeaders(); err != nil {
		return err
	}
	if err := l.probeNewestSegment(); err != nil {
		return err
	}

	// This tests a rename and a sync of the directory. It also settles the manifest's contents,
	// which are unknown if its replacement was the write that failed.
	if err := l.writeManifest(l.manifest); err != nil {
		return err
	}
	l.refreshSummaryFiles()
	return l.checkSummaryFiles()
}

// probeWithoutMetadata tests whether the device accepts writes, in a way that cannot harm the file
// system. ext4 and XFS survive a failed write of data, but shut down for all programs after a
// failed commit of their journal. Syncing a new file forces such a commit, and so does the first
// write to a preallocated block.
//
// It rewrites a block of the summary. That block may be bad, so it goes on to the other copy and to
// the ballast.
func (l *Log) probeWithoutMetadata() error {
	k := &l.summaryFiles
	k.mu.Lock()
	defer k.mu.Unlock()
	first := k.copyToWriteFirst
	return l.rewriteAnyOf(datafile.Summaries[first], datafile.Summaries[1-first])
}

// rewriteAnyOf rewrites the first block of one of the files, or else that of the ballast. The
// caller holds logSummaryCopies.mu.
func (l *Log) rewriteAnyOf(names ...string) (err error) {
	if l.ballastWritten.Load() {
		names = append(names, datafile.Ballast)
	}
	for _, name := range names {
		result := rewriteBlock(l.fs, name, 0)
		if result == nil {
			return nil
		}
		// A missing or truncated file says nothing about the device.
		if isDeviceError(result) {
			err = cmp.Or(err, result)
		}
	}
	return err
}

// rewriteBlock durably writes one block of a file back unchanged, so a torn write does no harm.
func rewriteBlock(dir FS, name string, offset int64) error {
	f, err := dir.Open(name)
	if err != nil {
		return err
	}

	evictPages(f)
	block := alignedBuffer(blockBytes)
	_, err = f.ReadAt(block, offset)
	if err == nil {
		err = writeDurable(f, block, offset)
	}
	return cmp.Or(err, f.Close())
}

// probeNewSegment writes a small file in the way that a new segment is prepared.
func (l *Log) probeNewSegment() error {
	f, err := l.fs.Create(datafile.NextSegment, blockBytes)
	if err != nil {
		return err
	}

	_, err = f.WriteAt(alignedBuffer(blockBytes), 0)
	if err == nil {
		err = f.Sync()
	}
	return cmp.Or(err, f.Close(), l.fs.Remove(datafile.NextSegment))
}

// probeNewestSegment writes the last block of the newest segment back unchanged, because a fault
// may affect only that file.
func (l *Log) probeNewestSegment() error {
	s := l.segments[len(l.segments)-1]
	if s.damaged {
		return nil // it is never written again
	}
	return rewriteBlock(l.fs, s.name, s.size-blockBytes)
}
