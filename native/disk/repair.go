package disk

import (
	"bytes"
	"errors"
)

// CheckHeads reads DISK and the header of each segment again, and returns a *CorruptError for the
// first that is not as it was written. Appends wait meanwhile. A Reader checks the records.
func (l *Log) CheckHeads() error {
	l.io.Lock()
	defer l.io.Unlock()
	if l.dead != nil {
		return nil // there is nothing left to repair
	}
	switch m, found, err := readManifest(l.fs); {
	case err != nil:
		return err
	case !found || m.id != l.disk.id:
		return corrupt(manifestName, 0, "it is missing, or is that of another disk")
	}
	for _, s := range l.segs {
		again := segment{name: s.name, file: s.file}
		if _, err := again.readHead(); err != nil {
			return err
		}
		if again.first != s.first || !bytes.Equal(again.head, s.head) {
			return corrupt(s.name, 0, "the header is not the one that was written")
		}
	}
	return nil
}

// Roll makes everything that was appended durable, begins a new segment and writes DISK anew, so
// that all earlier segments can be released. It returns the LSN of the new segment's first record.
// The goroutine that appends calls it. After an error that wraps ErrNoRoom it may be called again.
func (l *Log) Roll() (first uint64, err error) {
	l.io.Lock()
	defer l.io.Unlock()
	if err := l.flush(); err != nil {
		return 0, err
	}
	if err := l.roll(); errors.Is(err, ErrNoRoom) {
		return 0, err
	} else if err != nil {
		return 0, l.die(err)
	}
	return l.segs[len(l.segs)-1].first, nil
}
