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
	// filesPerTrack is the number of full files that fit into the size limit of one recorded
	// stream. Deleting one file thus loses only a small part of the history.
	filesPerTrack = 16
	// maxFiles limits the number of files per recorded stream. It matters when the files are small,
	// as with a node that keeps restarting.
	maxFiles = 64
)

// A Store holds one node's recorder files, within a size limit. While the disk is low on space, it
// keeps all files in memory instead, because the log needs the space more and a full disk is an
// incident worth recording. Its methods are safe for concurrent use, and most of them may block on
// the disk.
type Store struct {
	dir        string
	trackBytes int
	hasSpace   func() bool
	logger     *slog.Logger

	ioMu       sync.Mutex // held while files are read or written
	tracks     [2][]*file // each track's files, oldest first
	lastNumber uint64     // lastNumber of the newest file
	warned     bool       // a failed write has been logged
}

// A Part is a chunk of data to append to one of the recorded streams (tracks).
type Part struct {
	Track   Track
	Bytes   []byte
	Begins  bool // start a new file; required for the first part of a track
	Notable bool // keep this part's file in preference to ordinary files, even newer ones
}

type file struct {
	name     string
	size     int
	notable  bool
	inMemory bool // the file is in memory instead of on the disk
	memory   []byte
	handle   *os.File // set while the file is open for appending
	broken   bool     // the file could not be read back in full, so appending to it is useless
}

// Open returns a Store that manages the recorder files in dir, and limits their total size to
// bytes. hasSpace reports whether the disk can spare that much. If dir is "", the files are kept
// only in memory.
func Open(dir string, bytes int, hasRoom func() bool, logger *slog.Logger) *Store {
	s := &Store{dir: dir, trackBytes: bytes / 2, hasSpace: hasRoom, logger: logger}
	if dir == "" {
		s.hasSpace = func() bool { return false }
		return s
	}
	names, _ := List(dir) // the first write will report any problem with the directory
	for _, name := range names {
		t, number, _ := parseName(name)
		if info, err := os.Stat(filepath.Join(dir, name)); err == nil {
			s.tracks[t] = append(s.tracks[t], &file{name: name, size: int(info.Size())})
		}
		s.lastNumber = max(s.lastNumber, number)
	}
	// Protect the last two files of inputs from early deletion, because they show how the previous
	// process ended. The last file alone may be almost empty.
	inputs := s.tracks[Inputs]
	for _, f := range inputs[max(len(inputs)-2, 0):] {
		f.notable = true
	}
	return s
}

// FileBytes returns the file size at which the caller should start a new file.
func (s *Store) FileBytes() int { return s.trackBytes / filesPerTrack }

// MaxWriteBytes returns the maximum total size of the parts in one Write.
func (s *Store) MaxWriteBytes() int { return s.trackBytes / 2 }

// Close closes the files. They can still be read.
func (s *Store) Close() {
	s.ioMu.Lock()
	defer s.ioMu.Unlock()
	for _, f := range s.allFiles() {
		f.close()
	}
}

func (s *Store) allFiles() []*file { return slices.Concat(s.tracks[:]...) }

func (s *Store) path(f *file) string { return filepath.Join(s.dir, f.name) }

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
			return slices.Clone(f.memory), nil
		default:
			return os.ReadFile(s.path(f))
		}
	}
	return nil, fs.ErrNotExist
}

// Write appends parts to their tracks. It does not retain their bytes.
func (s *Store) Write(parts ...Part) {
	s.ioMu.Lock()
	defer s.ioMu.Unlock()
	room := s.hasSpace()
	if !room {
		for _, f := range s.allFiles() {
			s.moveToMemory(f)
		}
	}
	for _, p := range parts {
		if p.Begins {
			s.lastNumber++
			s.tracks[p.Track] = append(s.tracks[p.Track],
				&file{name: p.Track.fileName(s.lastNumber), inMemory: true})
		}
		files := s.evict(s.tracks[p.Track], len(p.Bytes))
		s.tracks[p.Track] = files
		last := files[len(files)-1]
		for _, f := range files {
			// After a failed write, try the disk again only when a new file starts.
			if f.inMemory && room && (p.Begins || !s.warned) {
				s.moveToDisk(f)
			}
			if f != last {
				f.close()
			}
		}
		last.notable = last.notable || p.Notable
		s.appendToFile(last, p.Bytes)
	}
}

// evict deletes old files until there is space for the number of bytes given by more. It spares the
// files marked as notable, such as those with an election, as long as they use at most half of the
// space. Otherwise a busy node would delete an election before anyone could look at it.
func (s *Store) evict(files []*file, more int) []*file {
	for len(files) > 1 {
		all, notable := more, 0
		for _, f := range files {
			if all += f.size; f.notable {
				notable += f.size
			}
		}
		if all <= s.trackBytes && len(files) <= maxFiles {
			break
		}
		i := slices.IndexFunc(files[:len(files)-1], func(f *file) bool { return !f.notable })
		if i < 0 || notable > s.trackBytes/2 {
			i = 0
		}
		s.remove(files[i])
		files = slices.Delete(files, i, i+1)
	}
	return files
}

func (s *Store) appendToFile(f *file, b []byte) {
	if !f.inMemory {
		if _, err := f.handle.Write(b); err != nil {
			s.warn(err)
			s.moveToMemory(f)
		}
	}
	if f.broken {
		return
	}
	if f.size += len(b); f.inMemory {
		f.memory = append(f.memory, b...)
	}
}

// moveToMemory moves a file from the disk into memory.
func (s *Store) moveToMemory(f *file) {
	if f.inMemory {
		return
	}
	b, _ := os.ReadFile(s.path(f)) // an error shows up as a short read below
	f.broken, f.size = len(b) < f.size, min(len(b), f.size)
	f.inMemory, f.memory = true, b[:f.size]
	s.remove(f)
}

// moveToDisk moves a file from memory to the disk.
func (s *Store) moveToDisk(f *file) {
	if f.broken {
		return
	}
	var err error
	f.handle, err = os.OpenFile(s.path(f), os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err == nil {
		_, err = f.handle.Write(f.memory)
	}
	if err != nil {
		s.warn(err)
		s.remove(f)
		return
	}
	f.inMemory, f.memory = false, nil
}

func (s *Store) remove(f *file) {
	f.close()
	if s.dir == "" {
		return
	}
	if err := os.Remove(s.path(f)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.warn(err)
	}
}

func (s *Store) warn(err error) {
	if !s.warned {
		s.logger.Warn("the flight recorder cannot write to the disk and records in memory instead",
			"err", err)
	}
	s.warned = true
}

func (f *file) close() {
	if f.handle != nil {
		_ = f.handle.Close() // the files need not be durable, so the error does not matter
		f.handle = nil
	}
}
