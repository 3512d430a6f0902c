package flight

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// A Track is one of the two things that are recorded.
type Track int

// The tracks.
const (
	Events Track = iota
	Inputs
)

func (t Track) fileName(number uint64) string {
	return fmt.Sprintf("flight-%010d.%s", number, [...]string{"events", "inputs"}[t])
}

func parseName(name string) (t Track, number uint64, ok bool) {
	digits, kind, _ := strings.Cut(strings.TrimPrefix(name, "flight-"), ".")
	if kind == "inputs" {
		t = Inputs
	}
	number, err := strconv.ParseUint(digits, 10, 63)
	return t, number, err == nil && name == t.fileName(number)
}

// List returns the names of the recorder's files in a directory, the oldest first.
func List(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if _, _, ok := parseName(e.Name()); ok && e.Type().IsRegular() {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// Remove removes the recorder's files from a directory, as far as it can.
func Remove(dir string) {
	names, _ := List(dir)
	for _, name := range names {
		_ = os.Remove(filepath.Join(dir, name))
	}
}

// A Recording is the files of one node, joined.
type Recording struct {
	Events, Inputs []byte
	Dead           bool // it is from a directory in which no node runs
}

// Add appends a file without its torn end. One of an unknown name is passed over: a later version
// may have more tracks.
func (r *Recording) Add(name string, b []byte) {
	switch t, _, ok := parseName(name); {
	case !ok:
	case t == Events:
		r.Events = append(r.Events, b[:bytes.LastIndexByte(b, '\n')+1]...)
	default:
		r.Inputs = append(r.Inputs, wholeInputs(b)...)
	}
}

// wholeInputs returns the whole events at the front of a transcript. Each begins with its kind,
// which is not 0 as blocks are that were never written, and its length.
func wholeInputs(b []byte) []byte {
	const header = 5
	rest := b
	for len(rest) >= header && rest[0] != 0 {
		size := header + uint64(binary.LittleEndian.Uint32(rest[1:]))
		if size > uint64(len(rest)) {
			break
		}
		rest = rest[size:]
	}
	return b[:len(b)-len(rest)]
}
