package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
)

// openFiles opens every segment that the manifest names, or creates the first one.
func (l *Log) openFiles() error {
	// A process that was killed may have left names that are there now and gone after a power cut.
	if err := l.fs.SyncDir(); err != nil {
		return err
	}
	present, err := l.segmentNumbers()
	if err != nil {
		return err
	}
	var found bool
	l.disk, found, err = readManifest(l.fs)
	if l.opt.SkipDamagedHeads && errors.As(err, new(*CorruptError)) && len(present) > 0 {
		// Every header repeats the id. Only the loss of the newest segment at the same time would
		// go unnoticed here, and the node's peers check for that.
		id, _ := HeaderIn(l.fs)
		l.disk, l.skipped, err = manifest{id, present[0], present[len(present)-1]}, err, nil
	}
	if err != nil {
		return err
	}
	if !found {
		return l.create(present)
	}
	// Power may have failed between the rename of a segment and the manifest that names it.
	unnamed := slices.Contains(present, l.disk.newest+1)
	if unnamed {
		l.disk.newest++
	}
	for seq := l.disk.oldest; seq <= l.disk.newest; seq++ {
		err := corrupt(segmentName(seq), 0, "missing; segments %d to %d are expected",
			l.disk.oldest, l.disk.newest)
		if slices.Contains(present, seq) {
			err = l.openSegment(seq)
		}
		if err == nil {
			continue
		}
		if !l.opt.SkipDamagedHeads || seq == l.disk.newest || !errors.As(err, new(*CorruptError)) {
			return err
		}
		for _, s := range l.segs {
			_ = s.file.Close() // nothing was written to it
		}
		l.segs, l.skipped = nil, errors.Join(l.skipped, err)
	}
	if err := l.removeReleased(present); err != nil {
		return err
	}
	l.findSpare()
	if unnamed {
		l.unnamed = true
		if err := l.writeManifest(l.disk); err != nil && !errors.Is(err, ErrNoRoom) {
			return err
		}
	}
	l.keepBallast()
	return nil
}

// findSpare finds out what there is to go on with when the disk is full, and removes what was being
// made when the last process ended: it only takes room.
func (l *Log) findSpare() {
	names, _ := l.fs.List()
	for _, name := range names {
		switch name {
		case nextName, snapshotNew, snapshotPart:
			_ = l.fs.Remove(name) // if it cannot be, it is written over
		case ballastName:
			l.ballast = true
		}
	}
	if f, err := l.fs.Open(spareName); err == nil {
		size, err := f.Size()
		l.spare = err == nil && size == l.opt.SegmentBytes
		f.Close()
		if !l.spare {
			_ = l.fs.Remove(spareName) // segments had another size
		}
	}
}

// segmentNumbers lists the numbers of the segments in the directory.
func (l *Log) segmentNumbers() ([]uint64, error) {
	names, err := l.fs.List()
	if err != nil {
		return nil, err
	}
	var out []uint64
	for _, name := range names {
		digits, ok := strings.CutPrefix(name, "log-")
		if seq, err := strconv.ParseUint(digits, 10, 64); ok && err == nil &&
			name == segmentName(seq) {
			out = append(out, seq)
		}
	}
	slices.Sort(out)
	return out, nil
}

// create makes the first segment and the manifest. A first segment without a manifest and without
// records is an earlier creation that power cut short; anything more is a directory in which the
// manifest got lost.
func (l *Log) create(present []uint64) error {
	if len(present) > 0 {
		if err := l.checkUnfinished(present); err != nil {
			return err
		}
		if err := l.fs.Remove(segmentName(1)); err != nil { // the disk may have room for one alone
			return err
		}
	}
	if _, err := io.ReadFull(l.opt.Rand, l.disk.id[:]); err != nil {
		return fmt.Errorf("disk: drawing an id for %s: %w", l.dir, err)
	}
	l.disk.oldest, l.disk.newest = 1, 1
	seg, err := l.newSegment(1, 1)
	if err != nil {
		return err
	}
	l.segs = []*segment{seg}
	l.created = true
	if err := l.disk.write(l.fs); err != nil {
		return err
	}
	l.keepBallast()
	return nil
}

// checkUnfinished returns nil if the segments present hold nothing, so that creation may begin
// again.
func (l *Log) checkUnfinished(present []uint64) error {
	lost := corrupt(manifestName, 0, "missing beside %d segments", len(present))
	if len(present) > 1 || present[0] != 1 {
		return lost
	}
	if err := l.openSegment(1); err != nil {
		return err
	}
	seg := l.segs[0]
	l.segs = nil
	w := window{file: seg.file, size: seg.size}
	_, _, ok, err := w.record(seg, seg.data, seg.first)
	if err == nil && ok {
		err = lost
	}
	return errors.Join(err, seg.file.Close())
}

// openSegment opens the file of a segment and appends it to the list, checking that it belongs
// there.
func (l *Log) openSegment(seq uint64) error {
	s := &segment{name: segmentName(seq)}
	var err error
	if s.file, err = l.fs.Open(s.name); err != nil {
		return err
	}
	id, err := s.readHead()
	if err == nil && l.disk.oldest > 0 && id != l.disk.id {
		err = corrupt(s.name, 8, "belongs to disk %s, this one is %s", id, l.disk.id)
	}
	if n := len(l.segs); err == nil && n > 0 && s.first < l.segs[n-1].first {
		err = corrupt(s.name, 32, "begins with record %d, the segment before with %d", s.first,
			l.segs[n-1].first)
	}
	if err != nil {
		s.file.Close()
		return err
	}
	s.reserve()
	l.segs = append(l.segs, s)
	return nil
}

// removeReleased removes segments that were released before power failed. A segment beyond the
// newest cannot be explained by that: it is damage.
func (l *Log) removeReleased(present []uint64) error {
	for _, seq := range present {
		if seq > l.disk.newest {
			return corrupt(segmentName(seq), 0, "not expected; segments %d to %d are",
				l.disk.oldest, l.disk.newest)
		}
		if seq < l.disk.oldest {
			if err := l.fs.Remove(segmentName(seq)); err != nil {
				return err
			}
		}
	}
	return nil
}

// newSegment makes a segment whose header is durable before it bears its name. The file is the
// spare one if there is one of the right size. If the disk is full, the error wraps ErrNoRoom and
// nothing has changed.
func (l *Log) newSegment(seq, first uint64) (*segment, error) {
	s := &segment{name: segmentName(seq), seq: seq, first: first, size: l.opt.SegmentBytes}
	s.head = l.opt.Header(nil)
	s.data = headBytes(len(s.head))
	if s.data > l.maxHead {
		return nil, fmt.Errorf("disk: a header record of %d bytes does not fit into %d",
			len(s.head), l.maxHead)
	}
	var salt [4]byte
	if _, err := io.ReadFull(l.opt.Rand, salt[:]); err != nil {
		return nil, fmt.Errorf("disk: drawing a salt: %w", err)
	}
	s.salt = binary.LittleEndian.Uint32(salt[:])
	name, err := l.openBlank(s)
	if err != nil {
		return nil, err
	}
	_, err = s.file.WriteAt(s.appendHead(l.disk.id), 0)
	// In this order: a segment that bears its name has a whole header, so a bad header is damage.
	if err == nil {
		err = s.file.Sync()
	}
	if err == nil {
		err = l.fs.Rename(name, s.name)
	}
	if err == nil {
		err = l.fs.SyncDir()
	}
	if Full(err) {
		// Nobody has asked for this file yet. Another one is made later, since what a failed sync
		// leaves behind is unknown.
		err = noRoom(errors.Join(err, s.file.Close()))
		_, _ = l.fs.Remove(name), l.fs.Remove(s.name) // it has one of these names
		return nil, err
	}
	if err != nil {
		return nil, errors.Join(err, s.file.Close())
	}
	s.reserve()
	return s, nil
}

// openBlank opens the spare file or creates one, and returns its name.
func (l *Log) openBlank(s *segment) (name string, err error) {
	if s.file, err = l.fs.Open(spareName); err == nil {
		if size, err := s.file.Size(); err == nil && size == s.size {
			s.written = size
			return spareName, nil
		}
		s.file.Close()
	}
	s.file, err = l.createSegment()
	return nextName, err
}

// roll begins the next segment. The batch is empty, and the caller holds io. After an error that
// wraps ErrNoRoom it may be called again.
func (l *Log) roll() error {
	if l.unnamed { // Open finds one segment that DISK does not name, and no more
		if err := l.writeManifest(l.disk); err != nil {
			return err
		}
	}
	last := l.segs[len(l.segs)-1]
	s, err := l.newSegment(last.seq+1, l.next)
	if err != nil {
		return err
	}
	named := l.disk
	named.newest = s.seq
	if err := l.writeManifest(named); errors.Is(err, ErrNoRoom) {
		l.disk, l.unnamed = named, true
	} else if err != nil {
		return errors.Join(err, s.file.Close())
	}
	l.files.Lock()
	defer l.files.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.segs = append(l.segs, s)
	l.spare = false
	l.fill.reset(s.data, nil)
	l.stats.Segments++
	return nil
}

// A Segment is one file of the log: its first record, and the header record at its head.
type Segment struct {
	First uint64
	Head  []byte // not to be changed
	Name  string // of the file
}

// Segments lists the files of the log, oldest first.
func (l *Log) Segments() []Segment {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := make([]Segment, len(l.segs))
	for i, s := range l.segs {
		out[i] = Segment{First: s.first, Head: s.head, Name: s.name}
	}
	return out
}

// Release lets go of segments that hold only records below lsn; the last segment always stays. Call
// it when a durable snapshot covers every slot that those records name. One file is kept to be
// written again, the others are removed. The goroutine that appends calls it. If the disk is too
// full to note it, the error wraps ErrNoRoom, and nothing has changed.
func (l *Log) Release(below uint64) error {
	l.io.Lock()
	defer l.io.Unlock()
	l.mu.Lock()
	err := l.ready()
	l.mu.Unlock()
	n := 0
	for err == nil && n+1 < len(l.segs) && l.segs[n+1].first <= below {
		n++
	}
	if err != nil || n == 0 {
		return err
	}
	// The manifest first: a crash may leave files that nobody asks for, but no gap.
	named := l.disk
	named.oldest = l.segs[n].seq
	if err := l.writeManifest(named); errors.Is(err, ErrNoRoom) {
		return err
	} else if err != nil {
		return l.die(err)
	}
	if err := l.drop(n); err != nil || l.skipped == nil {
		return l.die(err)
	}
	present, err := l.segmentNumbers() // those that Open has passed over are in no list
	if err == nil {
		err = l.removeReleased(present)
	}
	return l.die(err)
}

// drop takes the first n segments from the list and from the directory. The caller holds io.
func (l *Log) drop(n int) error {
	l.files.Lock()
	defer l.files.Unlock()
	l.mu.Lock()
	gone := slices.Clone(l.segs[:n])
	l.segs = slices.Delete(l.segs, 0, n)
	l.mu.Unlock()
	for _, s := range gone {
		err := s.file.Close()
		// Not in place of another spare one: the rename would wait until its blocks are freed.
		if !l.spare && s.size == l.opt.SegmentBytes {
			err = errors.Join(err, l.fs.Rename(s.name, spareName))
			l.mu.Lock()
			l.spare = err == nil
			l.mu.Unlock()
		} else {
			err = errors.Join(err, l.fs.Remove(s.name))
		}
		if err != nil {
			return err
		}
	}
	return l.fs.SyncDir()
}
