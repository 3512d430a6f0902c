package logsink

import (
	"bytes"
	"os"
	"time"
)

// rotationPause is the time that a rotation tool gets to create the new file and to set its owner.
// logrotate reports an error if another program creates it first.
const rotationPause = 100 * time.Millisecond

// A File appends lines to whichever file has its path, so it may be renamed, truncated or deleted
// at any time, without a signal. Only one goroutine may use it at a time.
type File struct {
	// CheckSpace, if it is not nil, can refuse a write.
	CheckSpace func() error

	path string
	file *os.File // nil if the path must be opened again
	info os.FileInfo
	torn bool // the file ends in a partial line
}

// OpenFile opens or creates a log that only its owner may read.
func OpenFile(path string) (*File, error) {
	f := &File{path: path}
	return f, f.open()
}

func (f *File) open() error {
	// With O_WRONLY, opening a named pipe would block until it has a reader.
	file, err := os.OpenFile(f.path, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	f.file = file
	if f.info, err = file.Stat(); err != nil {
		f.close()
		return err
	}
	var last [1]byte
	n, _ := file.ReadAt(last[:], f.info.Size()-1) // this fails if the file is empty
	f.torn = n == 1 && last[0] != '\n'
	return nil
}

func (f *File) close() {
	_ = f.file.Close() // every write has reported its own error
	f.file = nil
}

// Write appends lines. If the disk fills up, it leaves only whole ones.
func (f *File) Write(lines []byte) (int, error) {
	if now, err := os.Stat(f.path); f.file != nil && (err != nil || !os.SameFile(now, f.info)) {
		f.close()
		time.Sleep(rotationPause)
	}
	if f.file == nil {
		if err := f.open(); err != nil {
			return 0, err
		}
	}

	// This comes after the rotation, because a deleted file keeps its space while it is open.
	if f.CheckSpace != nil {
		if err := f.CheckSpace(); err != nil {
			return 0, err
		}
	}

	// A crash may have left a partial line, which must not spoil the next one. Ending it in open
	// would keep a node from starting while the disk is full.
	if f.torn {
		if _, err := f.file.WriteString("\n"); err != nil {
			f.close()
			return 0, err
		}
		f.torn = false
	}

	n, err := f.file.Write(lines)
	if err == nil {
		return n, nil
	}

	whole := bytes.LastIndexByte(lines[:n], '\n') + 1
	if now, statErr := f.file.Stat(); statErr == nil && whole < n {
		_ = f.file.Truncate(now.Size() - int64(n-whole)) // if this fails, Write ends the line later
	}
	f.close()
	return whole, err
}
