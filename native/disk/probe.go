package disk

import (
	"cmp"
	"errors"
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
	// Touch the log's own files only if the disk has passed a harmless test, and they are still
	// this log's.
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

// probeNewSegment writes a small file in the way that a new segment is prepared.
func (l *Log) probeNewSegment() error {
	f, err := l.fs.Create(nextSegmentName, blockBytes)
	if err != nil {
		return err
	}
	if _, err = f.WriteAt(alignedBuffer(blockBytes), 0); err == nil {
		err = f.Sync()
	}
	return cmp.Or(err, f.Close(), l.fs.Remove(nextSegmentName))
}

// probeNewestSegment writes the last block of the newest segment back unchanged, because a fault
// may affect only that file.
func (l *Log) probeNewestSegment() error {
	s := l.segments[len(l.segments)-1]
	if s.damaged {
		return nil // it is never written again
	}
	f, err := l.fs.Open(s.name)
	if err != nil {
		return err
	}
	block := alignedBuffer(blockBytes)
	if _, err = f.ReadAt(block, s.size-blockBytes); err == nil {
		err = writeDurable(f, block, s.size-blockBytes)
	}
	return cmp.Or(err, f.Close())
}
