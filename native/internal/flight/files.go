package flight

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/flight/account"
)

// A Track is one of the two recorded streams: events or inputs.
type Track int

// The two streams that the flight recorder writes.
const (
	Events Track = iota
	Inputs
)

func (t Track) fileName(number uint64) string {
	return fmt.Sprintf(datafile.FlightPrefix+"%010d.%s", number, [...]string{"events", "inputs"}[t])
}

func parseFileName(name string) (t Track, number uint64, ok bool) {
	digits, kind, _ := strings.Cut(strings.TrimPrefix(name, datafile.FlightPrefix), ".")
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
		if _, _, ok := parseFileName(e.Name()); ok && e.Type().IsRegular() {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// Remove deletes the recorder's files from a directory, and ignores any errors.
func Remove(dir string) {
	names, _ := List(dir)
	for _, name := range names {
		_ = os.Remove(filepath.Join(dir, name))
	}
}

// A Recording holds the concatenated files of one node.
type Recording struct {
	Events, Inputs []byte
	Dead           bool // the files come from a directory whose node is not running
	// Observed is what the node's parent process has seen. Only `synod play` sets it.
	Observed account.Observations
}

// Prepend restores the events of an earlier copy of the recording, whose files the node has deleted
// or lost since.
func (r *Recording) Prepend(earlier []byte) {
	if first, _, found := bytes.Cut(r.Events, []byte("\n")); found {
		earlier, _, _ = bytes.Cut(earlier, first)
	}
	if end := bytes.LastIndexByte(earlier, '\n'); end >= 0 {
		r.Events = slices.Concat(earlier[:end+1], r.Events)
	}
}

// Add appends a file's contents, without any incomplete last entry. It ignores files with unknown
// names, because a later version may have more tracks.
func (r *Recording) Add(name string, b []byte) {
	switch t, _, ok := parseFileName(name); {
	case !ok:
	case t == Events:
		r.Events = append(r.Events, b[:bytes.LastIndexByte(b, '\n')+1]...)
	default:
		r.Inputs = append(r.Inputs, trimPartialInputEvent(b)...)
	}
}

// trimPartialInputEvent returns the longest prefix of b that consists of complete input events.
// Each event starts with its kind and its length. A kind is never 0, so a zero byte marks a block
// that was never written.
func trimPartialInputEvent(b []byte) []byte {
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
