package main

import (
	"encoding/binary"
	"errors"
	"slices"
)

// The IDs of the module sections that this package decodes.
const (
	codeSectionID = 10
	dataSectionID = 11
)

// linkerZerosToSplitSegment is the number of consecutive zero bytes at which the Go linker starts a
// new data segment.
const linkerZerosToSplitSegment = 10

// maxInitialMemoryBytes is the maximum size, in bytes, of a module's initial memory contents.
const maxInitialMemoryBytes = 64 << 20

var errBadModule = errors.New("not a WebAssembly module produced by the Go linker")

// wasmModule is a decoded WebAssembly module, which the passes modify in place.
type wasmModule struct {
	sections            [dataSectionID + 1][]byte // by section ID; custom sections are dropped
	funcBodies          [][]byte                  // the function bodies
	initialMemory       []byte                    // the initial memory contents, from address 0
	zerosToSplitSegment int                       // a run of this many zeros ends a data segment
	goRelease           string                    // the Go release that built the module
}

// decodeModule decodes a module. A module starts with 8 bytes of magic number and version, followed
// by sections that each have an ID, a size and contents.
func decodeModule(b []byte) (*wasmModule, error) {
	if len(b) < 8 || string(b[:4]) != "\x00asm" {
		return nil, errBadModule
	}

	m := &wasmModule{zerosToSplitSegment: linkerZerosToSplitSegment}
	r := wasmReader{unread: b[8:]}
	for len(r.unread) > 0 {
		id, content := int(r.readBytes(1)[0]), r.readBytes(r.readLEB128())
		if id > dataSectionID {
			return nil, errBadModule
		}
		m.sections[id] = content
	}
	m.sections[0] = nil

	code := wasmReader{unread: m.sections[codeSectionID]}
	for range code.readLEB128() {
		m.funcBodies = append(m.funcBodies, code.readBytes(code.readLEB128()))
		if code.malformed {
			return nil, errBadModule
		}
	}

	if r.malformed || !m.decodeDataSection() {
		return nil, errBadModule
	}
	return m, nil
}

// decodeDataSection decodes the data section into m.initialMemory, and reports whether it was
// valid. The section is a count followed by segments, each encoded as: 0, i32.const address, end,
// size, bytes.
func (m *wasmModule) decodeDataSection() bool {
	r := wasmReader{unread: m.sections[dataSectionID]}
	for range r.readLEB128() {
		r.readBytes(2)
		at := r.readLEB128()
		r.readBytes(1)
		data := r.readBytes(r.readLEB128())
		if r.malformed || at+len(data) > maxInitialMemoryBytes {
			return false
		}
		if grow := at + len(data) - len(m.initialMemory); grow > 0 {
			m.initialMemory = append(m.initialMemory, make([]byte, grow)...)
		}
		copy(m.initialMemory[at:], data)
	}
	return !r.malformed
}

// encode encodes the module.
func (m *wasmModule) encode() []byte {
	m.sections[codeSectionID] = binary.AppendUvarint(nil, uint64(len(m.funcBodies)))
	for _, body := range m.funcBodies {
		m.sections[codeSectionID] = appendLengthPrefixed(m.sections[codeSectionID], body)
	}
	m.sections[dataSectionID] = m.encodeDataSection()
	b := []byte("\x00asm\x01\x00\x00\x00")
	for id, content := range m.sections {
		if content != nil {
			b = appendLengthPrefixed(append(b, byte(id)), content)
		}
	}
	return b
}

// maxDataSegments is the largest number of data segments that JavaScript engines accept.
const maxDataSegments = 100_000

// encodeDataSection encodes the data section. It starts a new segment after each run of at least
// m.zerosToSplitSegment zeros, except that the last possible segment takes all the remaining data.
func (m *wasmModule) encodeDataSection() []byte {
	var segments []byte
	count := uint64(0)
	for at := 0; at < len(m.initialMemory); at++ {
		if m.initialMemory[at] == 0 {
			continue
		}
		last := at
		final := count == maxDataSegments-1
		for next := at; next < len(m.initialMemory) &&
			(final || next-last <= m.zerosToSplitSegment); next++ {
			if m.initialMemory[next] != 0 {
				last = next
			}
		}
		segments = appendSignedLEB128(append(segments, 0, opI32Const), at)
		segments = appendLengthPrefixed(append(segments, opEnd), m.initialMemory[at:last+1])
		count++
		at = last
	}
	return append(binary.AppendUvarint(nil, count), segments...)
}

func appendLengthPrefixed(b, content []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(content))), content...)
}

// appendSignedLEB128 appends a non-negative number in signed LEB128 encoding.
func appendSignedLEB128(b []byte, n int) []byte {
	for ; n >= 64; n >>= 7 {
		b = append(b, byte(n)|128)
	}
	return append(b, byte(n))
}

// wasmReader decodes the parts of a module. It sets malformed when the input is truncated or
// invalid.
type wasmReader struct {
	unread    []byte
	malformed bool
}

// readLEB128 decodes a LEB128 number as unsigned. The value of a negative or oversized number is
// not preserved, but the result is never negative.
func (r *wasmReader) readLEB128() int {
	size := slices.IndexFunc(r.unread, func(c byte) bool { return c < 128 }) + 1
	if size == 0 {
		r.malformed = true
		r.unread = nil
		return 0
	}
	n := 0
	for i, c := range r.readBytes(size) {
		n |= int(c&127) << (7 * i)
	}
	return n & (1<<62 - 1)
}

func (r *wasmReader) readBytes(n int) []byte {
	if n > len(r.unread) {
		r.malformed = true
		r.unread = nil
		return make([]byte, 2)
	}
	b := r.unread[:n:n]
	r.unread = r.unread[n:]
	return b
}
