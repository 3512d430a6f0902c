package main

import (
	"encoding/binary"
	"errors"
	"slices"
)

// The IDs of the module sections that this package decodes.
const (
	codeSection = 10
	dataSection = 11
)

// linkerGap is the number of consecutive zero bytes at which the Go linker starts a new data
// segment.
const linkerGap = 10

// maxImage is the maximum size, in bytes, of a module's initial memory contents.
const maxImage = 64 << 20

var errBadModule = errors.New("not a WebAssembly module produced by the Go linker")

// module is a decoded WebAssembly module, which the passes modify in place.
type module struct {
	sections   [dataSection + 1][]byte // by section ID; custom sections are dropped
	bodies     [][]byte                // the function bodies
	memory     []byte                  // the initial memory contents, from address 0
	segmentGap int                     // a run of this many zeros ends a data segment
	goRelease  string                  // the Go release that built the module
}

// decodeModule decodes a module. A module starts with 8 bytes of magic number and version, followed
// by sections that each have an ID, a size and contents.
func decodeModule(b []byte) (*module, error) {
	if len(b) < 8 || string(b[:4]) != "\x00asm" {
		return nil, errBadModule
	}
	m := &module{segmentGap: linkerGap}
	r := reader{b: b[8:]}
	for len(r.b) > 0 {
		id, content := int(r.take(1)[0]), r.take(r.number())
		if id > dataSection {
			return nil, errBadModule
		}
		m.sections[id] = content
	}
	m.sections[0] = nil
	code := reader{b: m.sections[codeSection]}
	for range code.number() {
		if m.bodies = append(m.bodies, code.take(code.number())); code.bad {
			return nil, errBadModule
		}
	}
	if r.bad || !m.decodeData() {
		return nil, errBadModule
	}
	return m, nil
}

// decodeData decodes the data section into m.memory, and reports whether it was valid. The section
// is a count followed by segments, each encoded as: 0, i32.const address, end, size, bytes.
func (m *module) decodeData() bool {
	r := reader{b: m.sections[dataSection]}
	for range r.number() {
		r.take(2)
		at := r.number()
		r.take(1)
		data := r.take(r.number())
		if r.bad || at+len(data) > maxImage {
			return false
		}
		if grow := at + len(data) - len(m.memory); grow > 0 {
			m.memory = append(m.memory, make([]byte, grow)...)
		}
		copy(m.memory[at:], data)
	}
	return !r.bad
}

// encode encodes the module.
func (m *module) encode() []byte {
	m.sections[codeSection] = binary.AppendUvarint(nil, uint64(len(m.bodies)))
	for _, body := range m.bodies {
		m.sections[codeSection] = appendSized(m.sections[codeSection], body)
	}
	m.sections[dataSection] = m.encodeData()
	b := []byte("\x00asm\x01\x00\x00\x00")
	for id, content := range m.sections {
		if content != nil {
			b = appendSized(append(b, byte(id)), content)
		}
	}
	return b
}

// maxSegments is the largest number of data segments that JavaScript engines accept.
const maxSegments = 100_000

// encodeData encodes the data section. It starts a new segment after each run of at least m.gap
// zeros, except that the last possible segment takes all the remaining data.
func (m *module) encodeData() []byte {
	var segments []byte
	count := uint64(0)
	for at := 0; at < len(m.memory); at++ {
		if m.memory[at] == 0 {
			continue
		}
		last, final := at, count == maxSegments-1
		for next := at; next < len(m.memory) && (final || next-last <= m.segmentGap); next++ {
			if m.memory[next] != 0 {
				last = next
			}
		}
		segments = appendSigned(append(segments, 0, opConst32), at)
		segments = appendSized(append(segments, opEnd), m.memory[at:last+1])
		count, at = count+1, last
	}
	return append(binary.AppendUvarint(nil, count), segments...)
}

func appendSized(b, content []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(content))), content...)
}

// appendSigned appends a non-negative number in signed LEB128 encoding.
func appendSigned(b []byte, n int) []byte {
	for ; n >= 64; n >>= 7 {
		b = append(b, byte(n)|128)
	}
	return append(b, byte(n))
}

// reader decodes the parts of a module. It sets bad when the input is truncated or invalid.
type reader struct {
	b   []byte
	bad bool
}

// number decodes a LEB128 number as unsigned. The value of a negative or oversized number is not
// preserved, but the result is never negative.
func (r *reader) number() int {
	size := slices.IndexFunc(r.b, func(c byte) bool { return c < 128 }) + 1
	if size == 0 {
		r.bad, r.b = true, nil
		return 0
	}
	n := 0
	for i, c := range r.take(size) {
		n |= int(c&127) << (7 * i)
	}
	return n & (1<<62 - 1)
}

func (r *reader) take(n int) []byte {
	if n > len(r.b) {
		r.bad, r.b = true, nil
		return make([]byte, 2)
	}
	b := r.b[:n:n]
	r.b = r.b[n:]
	return b
}
