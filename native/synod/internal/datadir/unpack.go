package datadir

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// headBytes is how much of a file tells its format.
const headBytes = 512

// formats are the ways in which backups are packed, by their magic numbers.
var formats = []struct {
	name, magic string
	offset      int
}{
	{"gzip", "\x1f\x8b", 0}, {"zip", "PK\x03\x04", 0}, {"zstd", "\x28\xb5\x2f\xfd", 0},
	{"xz", "\xfd7zXZ", 0}, {"bzip2", "BZh", 0}, {"tar", "ustar", 257},
}

// isDatabase reports whether a file begins with a meta page of bbolt.
func isDatabase(head []byte) bool { return hasMagic(head, "\xed\xda\x0c\xed", 16) }

func hasMagic(head []byte, magic string, offset int) bool {
	return len(head) > offset && bytes.HasPrefix(head[offset:], []byte(magic))
}

// packedWith returns the name of the format of a packed file, or "".
func packedWith(head []byte) string {
	for _, f := range formats {
		if hasMagic(head, f.magic, f.offset) && !isDatabase(head) {
			return f.name
		}
	}
	return ""
}

// headOf returns the first bytes of a file. An error shows when the rest is read.
func headOf(file *os.File) []byte {
	head := make([]byte, headBytes)
	n, _ := file.ReadAt(head, 0)
	return head[:n]
}

// unpack returns the snapshot in a file, and a function to call when it has been read. A database
// is not read in order, so a gzipped one is unpacked into a temporary file near dir.
func unpack(file *os.File, dir string) (*os.File, func(), error) {
	switch format := packedWith(headOf(file)); format {
	case "":
		return file, func() {}, nil
	case "gzip":
	default:
		return nil, nil, fmt.Errorf("it is packed with %s: unpack it first", format)
	}
	z, err := gzip.NewReader(file)
	if err != nil {
		return nil, nil, err
	}
	content := bufio.NewReader(z)
	if head, err := content.Peek(headBytes); err == nil && packedWith(head) != "" {
		return nil, nil, fmt.Errorf("it is packed with %s and gzip: unpack it first",
			packedWith(head))
	} else if !isDatabase(head) {
		return nil, nil, errors.Join(errors.New("it is gzipped, but holds no snapshot"), err)
	}
	temporary, err := createNear(dir)
	if err != nil {
		return nil, nil, err
	}
	// Where an open file can be removed, not even a crash leaves it behind.
	_ = os.Remove(temporary.Name())
	done := func() { _, _ = temporary.Close(), os.Remove(temporary.Name()) }
	if _, err := io.Copy(temporary, content); err != nil {
		done()
		return nil, nil, fmt.Errorf("it cannot be unpacked: %w", err)
	}
	return temporary, done, nil
}

// createNear prefers the disk that will hold the data, since the system's temporary directory may
// be small, or in memory.
func createNear(dir string) (file *os.File, err error) {
	for _, place := range []string{dir, filepath.Dir(filepath.Clean(dir)), ""} {
		if file, err = os.CreateTemp(place, "synod-restore-"); err == nil {
			break
		}
	}
	return file, err
}
