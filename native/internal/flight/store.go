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
	// filesPerTrack is how many full files a track holds: so small a part goes at a time.
	filesPerTrack = 16
	// maxFiles bounds a track whose files are small, as of a node that starts again and again.
	maxFiles = 64
)

// A Store holds the files of one node, within a bound. While the disk lacks space, all files are in
// memory instead: the log needs the space more, and a full disk is an incident worth recording.
// Any goroutine may call its methods, and most of them wait for the disk.
type Store struct {
	dir        string
	trackBytes int
	hasRoom    func() bool
	logger     *slog.Logger

	io     sync.Mutex // held while files are read or written
	tracks [2][]*file // the oldest first
	number uint64     // of the newest file
	warned bool       // of a write that failed
}

// A Part is bytes for the end of a track.
type Part struct {
	Track   Track
	Bytes   []byte
	Begins  bool // a new file, as the first part of a track must
	Notable bool // its file outlasts newer ones
}

type file struct {
	name    string
	size    int
	notable bool
	held    bool // it is in memory, and not on the disk
	memory  []byte
	open    *os.File // while it is appended to
	broken  bool     // it could not be read back, and what follows is of no use without it
}

// Open takes over the files in dir. All files together take up to so many bytes; hasRoom says
// whether the disk can spare these. If dir is "", the files are only ever in memory.
func Open(dir string, bytes int, hasRoom func() bool, logger *slog.Logger) *Store {
	s := &Store{dir: dir, trackBytes: bytes / 2, hasRoom: hasRoom, logger: logger}
	if dir == "" {
		s.hasRoom = func() bool { return false }
		return s
	}
	names, _ := List(dir) // the first write tells what is wrong with the directory
	for _, name := range names {
		t, number, _ := parseName(name)
		if info, err := os.Stat(filepath.Join(dir, name)); err == nil {
			s.tracks[t] = append(s.tracks[t], &file{name: name, size: int(info.Size())})
		}
		s.number = max(s.number, number)
	}
	// How the process before has ended. Its very last file may have just begun.
	inputs := s.tracks[Inputs]
	for _, f := range inputs[max(len(inputs)-2, 0):] {
		f.notable = true
	}
	return s
}

// FileBytes is the size at which a new file should begin.
func (s *Store) FileBytes() int { return s.trackBytes / filesPerTrack }

// MaxWriteBytes is how much the parts of one Write may hold.
func (s *Store) MaxWriteBytes() int { return s.trackBytes / 2 }

// Close closes the files. They can still be read.
func (s *Store) Close() {
	s.io.Lock()
	defer s.io.Unlock()
	for _, f := range s.all() {
		f.close()
	}
}

func (s *Store) all() []*file { return slices.Concat(s.tracks[:]...) }

func (s *Store) path(f *file) string { return filepath.Join(s.dir, f.name) }

// Names returns the names of the files, of each track the oldest first.
func (s *Store) Names() (names []string) {
	s.io.Lock()
	defer s.io.Unlock()
	for _, f := range s.all() {
		names = append(names, f.name)
	}
	return names
}

// Read returns a file that Names has named. If it has gone since, the error is fs.ErrNotExist.
func (s *Store) Read(name string) ([]byte, error) {
	s.io.Lock()
	defer s.io.Unlock()
	for _, f := range s.all() {
		switch {
		case f.name != name:
		case f.held:
			return slices.Clone(f.memory), nil
		default:
			return os.ReadFile(s.path(f))
		}
	}
	return nil, fs.ErrNotExist
}

// Write appends parts to their tracks. It borrows them.
func (s *Store) Write(parts ...Part) {
	s.io.Lock()
	defer s.io.Unlock()
	room := s.hasRoom()
	if !room {
		for _, f := range s.all() {
			s.hold(f)
		}
	}
	for _, p := range parts {
		if p.Begins {
			s.number++
			s.tracks[p.Track] = append(s.tracks[p.Track],
				&file{name: p.Track.fileName(s.number), held: true})
		}
		files := s.evict(s.tracks[p.Track], len(p.Bytes))
		s.tracks[p.Track] = files
		last := files[len(files)-1]
		for _, f := range files {
			// A disk that has refused a write is tried again with each new file, no more often.
			if f.held && room && (p.Begins || !s.warned) {
				s.release(f)
			}
			if f != last {
				f.close()
			}
		}
		last.notable = last.notable || p.Notable
		s.extend(last, p.Bytes)
	}
}

// evict removes old files of a track until so many more bytes fit. Notable ones stay while they
// take no more than half of it: under load an election would be gone before anybody looks.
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

func (s *Store) extend(f *file, b []byte) {
	if !f.held {
		if _, err := f.open.Write(b); err != nil {
			s.warn(err)
			s.hold(f)
		}
	}
	if f.broken {
		return
	}
	if f.size += len(b); f.held {
		f.memory = append(f.memory, b...)
	}
}

// hold moves a file from the disk into memory.
func (s *Store) hold(f *file) {
	if f.held {
		return
	}
	b, _ := os.ReadFile(s.path(f)) // its length tells
	f.broken, f.size = len(b) < f.size, min(len(b), f.size)
	f.held, f.memory = true, b[:f.size]
	s.remove(f)
}

// release moves a file from memory to the disk.
func (s *Store) release(f *file) {
	if f.broken {
		return
	}
	var err error
	if f.open, err = os.OpenFile(s.path(f), os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600); err == nil {
		_, err = f.open.Write(f.memory)
	}
	if err != nil {
		s.warn(err)
		s.remove(f)
		return
	}
	f.held, f.memory = false, nil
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
		s.logger.Warn("the flight recorder keeps in memory what it cannot write", "err", err)
	}
	s.warned = true
}

func (f *file) close() {
	if f.open != nil {
		_ = f.open.Close() // nothing was promised to be durable
		f.open = nil
	}
}
