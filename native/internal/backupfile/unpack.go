package backupfile

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/synodlab/synod/native/internal/datafile"
)

// formatSniffBytes is how many bytes of a file are needed to detect its format.
const formatSniffBytes = 512

// archiveFormats lists common compression and archive formats, with their magic numbers.
var archiveFormats = []struct {
	name, magic string
	offset      int
}{
	{"gzip", "\x1f\x8b", 0}, {"zip", "PK\x03\x04", 0}, {"zstd", "\x28\xb5\x2f\xfd", 0},
	{"xz", "\xfd7zXZ", 0}, {"bzip2", "BZh", 0}, {"tar", "ustar", 257},
}

// IsDatabase reports whether a file begins with a bbolt meta page.
func IsDatabase(head []byte) bool { return hasMagic(head, "\xed\xda\x0c\xed", 16) }

func hasMagic(head []byte, magic string, offset int) bool {
	return len(head) > offset && bytes.HasPrefix(head[offset:], []byte(magic))
}

// archiveFormatOf returns the name of a file's compression or archive format, or "".
func archiveFormatOf(head []byte) string {
	for _, f := range archiveFormats {
		if hasMagic(head, f.magic, f.offset) && !IsDatabase(head) {
			return f.name
		}
	}
	return ""
}

// ReadHeader returns the first bytes of a file.
func ReadHeader(file *os.File) ([]byte, error) {
	return io.ReadAll(io.NewSectionReader(file, 0, formatSniffBytes))
}

// Unpack returns the uncompressed snapshot file, and a cleanup function to call after reading it. A
// database needs random access, so a gzipped one is unpacked into a temporary file. That is in the
// first of dirs that can be written, or else in the system's temporary directory.
func Unpack(file *os.File, dirs ...string) (*os.File, func(), error) {
	head, err := ReadHeader(file)
	if err != nil {
		return nil, nil, err
	}
	switch format := archiveFormatOf(head); format {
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
	if head, err := content.Peek(formatSniffBytes); err == nil && archiveFormatOf(head) != "" {
		return nil, nil, fmt.Errorf("it is packed with %s and gzip: unpack it first",
			archiveFormatOf(head))
	} else if !IsDatabase(head) {
		return nil, nil, errors.Join(errors.New("the gzip file does not contain a snapshot"), err)
	}

	var temporary *os.File
	for _, dir := range append(dirs, "") {
		if temporary, err = os.CreateTemp(dir, datafile.UnpackedPrefix); err == nil {
			break
		}
	}
	if err != nil {
		return nil, nil, err
	}

	// Unlink the open file right away if the system allows it, so that even a crash leaves nothing
	// behind.
	_ = os.Remove(temporary.Name())
	done := func() {
		_ = temporary.Close()
		_ = os.Remove(temporary.Name())
	}

	if _, err := io.Copy(temporary, content); err != nil {
		done()
		return nil, nil, fmt.Errorf("it cannot be unpacked: %w", err)
	}
	return temporary, done, nil
}
