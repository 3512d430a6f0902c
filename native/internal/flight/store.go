package flight

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
)

const (
	// fullFilesPerStream is the number of full files that fit into the size limit of one recorded
	// stream. Deleting one file thus loses only a small part of the history.
	fullFilesPerStream = 16
	// maxFilesPerStream limits the number of files per recorded stream. It matters when the files
	// are small, as with a node that keeps restarting.
	maxFilesPerStream = 64
)

// A Store holds one node's recorder files, within a size limit. While the disk is low on space, it
// keeps all files in memory instead, because the log needs the space more and a full disk is an
// incident worth recording. Its methods are safe for concurrent use, and most of them may block on
// the disk.
type Store struct {
	// HoldsOtherDisk, if it is not nil, reports that the directory's files are not this node's. The
	// Store then leaves them alone, and keeps its own in memory.
	HoldsOtherDisk func() bool

	dir               string
	maxBytesPerStream int
	diskHasSpace      func() bool
	logger            *slog.Logger

	ioMu             sync.Mutex          // held while files are read or written
	filesByStream    [2][]*recordingFile // each track's files, oldest first
	lastFileNumber   uint64              // of the newest file
	leavesDirAlone   bool                // the last result of HoldsOtherDisk
	writeErrorLogged bool                // a failed write has been logged
}

// A Part is a chunk of data to append to one of the recorded streams (tracks).
type Part struct {
	Track   Track
	Bytes   []byte
	Begins  bool // start a new file; required for the first part of a track
	Notable bool // keep this part's file in preference to ordinary files, even newer ones
}

type recordingFile struct {
	name         string
	size         int
	evictLast    bool
	inMemory     bool // the file is in memory instead of on the disk
	bufferedData []byte
	handle       *os.File // set while the file is open for appending
	unreadable   bool     // the file could not be read back in full, so appending to it is useless
}

// Open returns a Store that manages the recorder files in dir, and limits their total size to
// bytes. hasSpace reports whether the disk can spare that much. If dir is "", the files are
// kept only in memory.
func Open(dir string, bytes int, hasSpace func() bool, logger *slog.Logger) *Store {
	s := &Store{dir: dir, maxBytesPerStream: bytes / 2, diskHasSpace: hasSpace, logger: logger}
	if dir == "" {
		s.diskHasSpace = func() bool { return false }
		return s
	}
	names, _ := List(dir) // the first write will report any problem with the directory
	for _, name := range names {
		t, number, _ := parseFileName(name)
		if info, err := os.Stat(filepath.Join(dir, name)); err == nil {
			s.filesByStream[t] = append(s.filesByStream[t],
				&recordingFile{name: name, size: int(info.Size())})
		}
		s.lastFileNumber = max(s.lastFileNumber, number)
	}
	// Protect the last two files of inputs from early deletion, because they show how the previous
	// process ended. The last file alone may be almost empty.
	inputs := s.filesByStream[Inputs]
	for _, f := range inputs[max(len(inputs)-2, 0):] {
		f.evictLast = true
	}
	return s
}

// FileBytes returns the file size at which the caller should start a new file.
func (s *Store) FileBytes() int { return s.maxBytesPerStream / fullFilesPerStream }

// MaxWriteBytes returns the maximum total size of the parts in one Write.
func (s *Store) MaxWriteBytes() int { return s.maxBytesPerStream / 2 }

// Close closes the files. They can still be read.
func (s *Store) Close() {
	s.ioMu.Lock()
	defer s.ioMu.Unlock()
	for _, f := range s.allFiles() {
		f.close()
	}
}

func (s *Store) allFiles() []*recordingFile { return slices.Concat(s.filesByStream[:]...) }

func (s *Store) filePath(f *recordingFile) string { return filepath.Join(s.dir, f.name) }

// Names returns the names of the files, oldest first within each track.
func (s *Store) Names() (names []string) {
	s.ioMu.Lock()
	defer s.ioMu.Unlock()
	for _, f := range s.allFiles() {
		names = append(names, f.name)
	}
	return names
}

// Read returns the contents of a file listed by Names. If the file has since been deleted, the
// error is fs.ErrNotExist.
func (s *Store) Read(name string) ([]byte, error) {
	s.ioMu.Lock()
	defer s.ioMu.Unlock()
	for _, f := range s.allFiles() {
		switch {
		case f.name != name:
		case f.inMemory:
			return slices.Clone(f.bufferedData), nil
		default:
			return os.ReadFile(s.filePath(f))
		}
	}
	return nil, fs.ErrNotExist
}

// Write appends parts to their tracks. It does not retain their bytes.
func (s *Store) Write(parts ...Part) {
	s.ioMu.Lock()
	defer s.ioMu.Unlock()

	s.leavesDirAlone = s.HoldsOtherDisk != nil && s.HoldsOtherDisk()
	room := !s.leavesDirAlone && s.diskHasSpace()
	if !room {
		for _, f := range s.allFiles() {
			s.moveToMemory(f)
		}
	}

	for _, p := range parts {
		if p.Begins {
			s.lastFileNumber++
			s.filesByStream[p.Track] = append(s.filesByStream[p.Track],
				&recordingFile{name: p.Track.fileName(s.lastFileNumber), inMemory: true})
		}

		files := s.evictOldFiles(s.filesByStream[p.Track], len(p.Bytes))
		s.filesByStream[p.Track] = files
		last := files[len(files)-1]
		for _, f := range files {
			// After a failed write, try the disk again only when a new file starts.
			if f.inMemory && room && (p.Begins || !s.writeErrorLogged) {
				s.moveToDisk(f)
			}
			if f != last {
				f.close()
			}
		}

		last.evictLast = last.evictLast || p.Notable
		s.appendToRecordingFile(last, p.Bytes)
	}
}

// SyncEvents makes the newest file of events survive a power failure. It holds no lock while it
// waits, so that the recording of a stalled disk can still be written and fetched.
func (s *Store) SyncEvents() {
	var handle *os.File
	s.ioMu.Lock()
	if files := s.filesByStream[Events]; len(files) > 0 {
		handle = files[len(files)-1].handle
	}
	s.ioMu.Unlock()

	if handle != nil {
		_ = handle.Sync() // after an error, the file is as durable as the others
	}
}

// evictOldFiles deletes old files until there is space for the number of bytes given by more. It
// spares the files marked as notable, such as those with an election, as long as they use at most
// half of the space. Otherwise a busy node would delete an election before anyone could look at it.
func (s *Store) evictOldFiles(files []*recordingFile, more int) []*recordingFile {
	for len(files) > 1 {
		all := more
		notable := 0
		for _, f := range files {
			all += f.size
			if f.evictLast {
				notable += f.size
			}
		}
		if all <= s.maxBytesPerStream && len(files) <= maxFilesPerStream {
			break
		}
		i := slices.IndexFunc(files[:len(files)-1], func(f *recordingFile) bool {
			return !f.evictLast
		})
		if i < 0 || notable > s.maxBytesPerStream/2 {
			i = 0
		}
		s.removeFile(files[i])
		files = slices.Delete(files, i, i+1)
	}
	return files
}

func (s *Store) appendToRecordingFile(f *recordingFile, b []byte) {
	if !f.inMemory {
		if _, err := f.handle.Write(b); err != nil {
			s.logWriteErrorOnce(err)
			s.moveToMemory(f)
		}
	}
	if f.unreadable {
		return
	}
	f.size += len(b)
	if f.inMemory {
		f.bufferedData = append(f.bufferedData, b...)
	}
}

// moveToMemory moves a file from the disk into memory.
func (s *Store) moveToMemory(f *recordingFile) {
	if f.inMemory {
		return
	}
	b, _ := os.ReadFile(s.filePath(f)) // an error shows up as a short read below
	f.unreadable = len(b) < f.size
	f.size = min(len(b), f.size)
	f.inMemory = true
	f.bufferedData = b[:f.size]
	s.removeFile(f)
}

// moveToDisk moves a file from memory to the disk.
func (s *Store) moveToDisk(f *recordingFile) {
	if f.unreadable {
		return
	}
	var err error
	f.handle, err = os.OpenFile(s.filePath(f), os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err == nil {
		_, err = f.handle.Write(f.bufferedData)
	}
	if err != nil {
		s.logWriteErrorOnce(err)
		s.removeFile(f)
		return
	}
	f.inMemory = false
	f.bufferedData = nil
}

func (s *Store) removeFile(f *recordingFile) {
	f.close()
	if s.dir == "" || s.leavesDirAlone {
		return
	}
	if err := os.Remove(s.filePath(f)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.logWriteErrorOnce(err)
	}
}

func (s *Store) logWriteErrorOnce(err error) {
	if !s.writeErrorLogged {
		s.logger.Warn("the flight recorder cannot write to the disk and records in memory instead",
			"err", err)
	}
	s.writeErrorLogged = true
}

func (f *recordingFile) close() {
	if f.handle != nil {
		_ = f.handle.Close() // the files need not be durable, so the error does not matter
		f.handle = nil
	}
}
