package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/synodlab/synod/native/internal/datafile"
)

// A snapshot is a file in the log's directory that is written once and never changed. Integers are
// little-endian.
//
//	offset  bytes  snapshot
//	0       8      "synodsn1"
//	8       8      snapshot number, chosen by the caller
//	16      4      CRC-32C of the preceding bytes
//	        …      chunks, each with a nonzero length (4), a CRC-32C (4) and the data
//	        4      0, which marks the end of the chunks
//	        4      CRC-32C of the last field
//	        8      total number of data bytes in all chunks
//
// Each CRC continues from the previous one, which detects chunks that are missing, duplicated or
// taken from another snapshot. A file gets its final name only when it is complete and durable, so
// an unreadable snapshot is always damage and never a torn write.
const (
	snapshotMagic         = "synodsn1"
	snapshotHeaderBytes   = 20
	chunkHeaderBytes      = 8
	snapshotChunkBytes    = 64 << 10
	maxSnapshotChunkBytes = 1 << 20
)

// Snapshots manages the snapshots in a log's directory. It may be used concurrently with the log.
// At any time, at most one snapshot may be being written and at most one being received.
type Snapshots struct {
	fs           FS
	writtenBytes *atomic.Int64 // bytes written so far of the snapshot in progress
	damagedFiles *damagedFiles
}

// Snapshots gives access to the snapshots in the directory of the log.
func (l *Log) Snapshots() *Snapshots {
	return &Snapshots{l.fs, &l.snapshotBytesWritten, l.damagedFiles}
}

// SnapshotName returns the file name of the snapshot with the given number.
func SnapshotName(number uint64) string {
	return fmt.Sprintf("%s%020d", datafile.SnapshotPrefix, number)
}

// List returns the numbers of all snapshots, newest first.
func (s *Snapshots) List() ([]uint64, error) {
	names, err := s.fs.List()
	if err != nil {
		return nil, err
	}

	var out []uint64
	for _, name := range names {
		digits, ok := strings.CutPrefix(name, datafile.SnapshotPrefix)
		n, err := strconv.ParseUint(digits, 10, 64)
		if ok && err == nil && name == SnapshotName(n) {
			out = append(out, n)
		}
	}

	slices.Sort(out)
	slices.Reverse(out)
	return out, nil
}

// Size returns the size in bytes of a snapshot's file, or 0 if the file does not exist.
func (s *Snapshots) Size(number uint64) int64 {
	file, err := s.fs.OpenBuffered(SnapshotName(number))
	if err != nil {
		return 0
	}
	defer file.Close()

	size, err := file.Size()
	if err != nil {
		return 0
	}
	return size
}

// Keep removes all snapshots except those with the given numbers, and any that it may not read.
func (s *Snapshots) Keep(numbers ...uint64) error {
	all, err := s.List()
	if err != nil {
		return err
	}

	for _, n := range all {
		if slices.Contains(numbers, n) || belongsToAnotherUser(s.fs, SnapshotName(n)) {
			continue
		}
		if err := s.damagedFiles.removeOrQuarantine(s.fs, SnapshotName(n)); err != nil {
			return err
		}
	}
	return s.fs.SyncDir()
}

// SetAside durably renames a snapshot that belongs elsewhere, to a name that begins with
// "foreign-". No release reads, overwrites or deletes such a file.
func (s *Snapshots) SetAside(number uint64) error {
	return setAsideForeignFile(s.fs, SnapshotName(number))
}

// SnapshotWriter writes a snapshot. It holds less than 1 MiB of it in memory.
type SnapshotWriter struct {
	snapshots    *Snapshots
	file         *fileAppender
	number       uint64
	buf          []byte // the current chunk, starting with space for its header
	crc          uint32
	payloadBytes uint64
	err          error
}

// Create starts a new snapshot, replacing any that was started but not committed.
func (s *Snapshots) Create(number uint64) (*SnapshotWriter, error) {
	file, err := newFileAppender(s.fs, datafile.TempSnapshot)
	if err != nil {
		return nil, err
	}

	w := &SnapshotWriter{
		snapshots: s,
		file:      file,
		number:    number,
		buf:       make([]byte, chunkHeaderBytes, chunkHeaderBytes+snapshotChunkBytes),
	}

	b := binary.LittleEndian.AppendUint64([]byte(snapshotMagic), number)
	w.crc = crc32.Checksum(b, crc32cTable)
	w.writeRaw(binary.LittleEndian.AppendUint32(b, w.crc))
	return w, nil
}

func (w *SnapshotWriter) writeRaw(b []byte) {
	if w.err == nil {
		w.err = w.file.append(b)
		w.snapshots.writtenBytes.Store(w.file.offset)
	}
}

// Write appends b to the snapshot. After an error nothing more is written, and Commit returns the
// same error.
func (w *SnapshotWriter) Write(b []byte) (int, error) {
	for rest := b; len(rest) > 0; {
		n := copy(w.buf[len(w.buf):cap(w.buf)], rest)
		w.buf = w.buf[:len(w.buf)+n]
		rest = rest[n:]
		if len(w.buf) == cap(w.buf) {
			w.writeChunk()
		}
	}
	return len(b), w.err
}

// writeChunk writes the buffered bytes as one chunk.
func (w *SnapshotWriter) writeChunk() {
	n := len(w.buf) - chunkHeaderBytes
	w.crc = crc32.Update(w.crc, crc32cTable, w.buf[chunkHeaderBytes:])
	binary.LittleEndian.PutUint32(w.buf, uint32(n))
	binary.LittleEndian.PutUint32(w.buf[4:], w.crc)
	w.writeRaw(w.buf)
	w.payloadBytes += uint64(n)
	w.buf = w.buf[:chunkHeaderBytes]
}

// Commit makes the snapshot durable under its final name.
func (w *SnapshotWriter) Commit() error {
	if len(w.buf) > chunkHeaderBytes {
		w.writeChunk()
	}

	total := binary.LittleEndian.AppendUint64(nil, w.payloadBytes)
	crc := crc32.Update(w.crc, crc32cTable, total)
	b := make([]byte, 4) // a length of 0 marks the end of the chunks
	b = binary.LittleEndian.AppendUint32(b, crc)
	w.writeRaw(append(b, total...))

	defer w.snapshots.writtenBytes.Store(0)
	return w.snapshots.commit(w.file, datafile.TempSnapshot, w.number, w.err)
}

// commit syncs and closes a finished file, and renames it to the snapshot's final name. If err is
// not nil or the sync fails, it removes the file instead.
func (s *Snapshots) commit(file File, name string, number uint64, err error) error {
	if err == nil {
		err = file.Sync()
	}
	err = errors.Join(err, file.Close())

	// A disk that has damaged one file may damage its replacement too. Find that out while the old
	// files are still in place.
	if err == nil && s.damagedFiles.hasAny() {
		err = s.verify(name, number)
		if err == nil {
			err = s.setAsideIfCorrupt(number)
		}
	}
	if err != nil {
		// On a full disk, the unfinished file would take the space that a smaller snapshot needs.
		_ = s.fs.Remove(name) // if this fails, the next Open removes the file
		return err
	}

	if err := s.fs.Rename(name, SnapshotName(number)); err != nil {
		return err
	}
	if err := s.fs.SyncDir(); err != nil || !s.damagedFiles.hasAny() {
		return err
	}

	// Set older damaged snapshots aside at once, or a peer that has begun to fetch one would keep
	// asking for it.
	all, err := s.List()
	for _, n := range all {
		if n < number && err == nil {
			_, err = s.damagedFiles.quarantine(s.fs, SnapshotName(n))
		}
	}
	return err
}

// setAsideIfCorrupt prepares for the replacement of a snapshot with one of the same number. Unless
// the old file has wrong bytes, it stays until the rename replaces it. A crash between two renames
// would otherwise lose both good copies.
func (s *Snapshots) setAsideIfCorrupt(number uint64) error {
	name := SnapshotName(number)
	damage, isDamaged := errors.AsType[*CorruptError](s.verify(name, number))
	if !isDamaged || damage.cause != nil {
		s.damagedFiles.forget(name)
		return nil
	}
	_, err := s.damagedFiles.quarantine(s.fs, name)
	return err
}

// Abort discards the unfinished snapshot.
func (w *SnapshotWriter) Abort() error {
	defer w.snapshots.writtenBytes.Store(0)
	return errors.Join(w.file.Close(), w.snapshots.fs.Remove(datafile.TempSnapshot))
}

// SnapshotPart is a snapshot file that is being received piece by piece, usually from another node.
type SnapshotPart struct {
	snapshots *Snapshots
	file      File
	number    uint64
}

// Receive starts receiving a snapshot, replacing any whose transfer was started but not committed.
func (s *Snapshots) Receive(number uint64) (*SnapshotPart, error) {
	file, err := s.fs.Create(datafile.IncomingSnapshot, 0)
	if err != nil {
		return nil, err
	}
	return &SnapshotPart{s, &periodicSyncFile{File: file}, number}, nil
}

// WriteAt writes a received piece at the given offset in the file.
func (p *SnapshotPart) WriteAt(b []byte, at int64) (int, error) { return p.file.WriteAt(b, at) }

// Open opens the received data for reading, like Snapshots.Open.
func (p *SnapshotPart) Open() (*SnapshotReader, error) {
	return p.snapshots.open(datafile.IncomingSnapshot, p.number)
}

// Commit makes the snapshot durable under its final name. It does not check the contents, so the
// caller must first read the snapshot to its end.
func (p *SnapshotPart) Commit() error {
	return p.snapshots.commit(p.file, datafile.IncomingSnapshot, p.number, nil)
}

// Abort discards the data received so far.
func (p *SnapshotPart) Abort() error {
	return errors.Join(p.file.Close(), p.snapshots.fs.Remove(datafile.IncomingSnapshot))
}

// Missing reports whether err means that the snapshot does not exist.
func Missing(err error) bool { return errors.Is(err, fs.ErrNotExist) }
