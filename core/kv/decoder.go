package kv

import (
	"encoding/binary"
	"strconv"
)

// formatVersion is the first byte of an encoded response, and of a request without a caller.
const formatVersion = 1

// FormatError reports invalid bytes in an encoded request, response or snapshot.
type FormatError struct {
	What   string // kind of data being decoded: "request", "response" or "state"
	Offset int    // offset of the first invalid byte
	Want   string // description of the bytes that were expected there
}

// Error implements the error interface.
func (e *FormatError) Error() string {
	return "kv: " + e.What + ": byte " + strconv.Itoa(e.Offset) + ": want " + e.Want
}

// decoder decodes fields from the front of data. After the first error, every further field decodes
// as zero, so a decoder needs to check for errors only at the end and before it allocates.
type decoder struct {
	inputName  string
	data       []byte
	baseOffset int // offset of data within the whole input, for error messages
	offset     int
	err        *FormatError

	// These fields are used only for requests.
	scratchTxn *Txn // reusable space for the outermost transaction; see decodeRequest
	limits     *commandLimits
}

func (dec *decoder) fail(want string) {
	if dec.err == nil {
		dec.err = &FormatError{What: dec.inputName, Offset: dec.baseOffset + dec.offset, Want: want}
	}
}

// finish returns the first decoding error. Unread trailing bytes are also an error.
func (dec *decoder) finish() error {
	if dec.offset != len(dec.data) {
		dec.fail("the end")
	}
	return dec.firstError()
}

// firstError returns the first decoding error, or nil.
func (dec *decoder) firstError() error {
	if dec.err != nil {
		return dec.err
	}
	return nil
}

// byte reads one byte, whose value must not exceed most.
func (dec *decoder) byte(most uint8, want string) uint8 {
	if dec.err != nil || dec.offset >= len(dec.data) || dec.data[dec.offset] > most {
		dec.fail(want)
		return 0
	}
	b := dec.data[dec.offset]
	dec.offset++
	return b
}

// expectByte reads one byte, which must equal value.
func (dec *decoder) expectByte(value uint8, want string) {
	if dec.err == nil && (dec.offset >= len(dec.data) || dec.data[dec.offset] != value) {
		dec.fail(want)
		return
	}
	dec.offset++
}

func (dec *decoder) bool(want string) bool { return dec.byte(1, want) == 1 }

// uvarint reads a varint. It accepts only the shortest form, so that each command has exactly one
// encoding.
func (dec *decoder) uvarint(want string) uint64 {
	if dec.err != nil {
		return 0
	}
	u, n := binary.Uvarint(dec.data[dec.offset:])
	if n <= 0 || (n > 1 && dec.data[dec.offset+n-1] == 0) {
		dec.fail(want)
		return 0
	}
	dec.offset += n
	return u
}

func (dec *decoder) int64(want string) int64 { return int64(dec.uvarint(want)) }

// listLen reads the length of a list whose elements take at least size bytes each. It fails if the
// length exceeds most or if the elements cannot fit in the remaining data, so the size of the input
// bounds the caller's allocation.
func (dec *decoder) listLen(most, size int, want string) int {
	start := dec.offset
	n := dec.uvarint(want)
	if dec.err != nil {
		return 0
	}
	if n > uint64(most) || n > uint64((len(dec.data)-dec.offset)/size) {
		dec.offset = start
		dec.fail(want)
		return 0
	}
	return int(n)
}

// bytes reads a length-prefixed byte string without copying it. It returns nil for an empty string.
func (dec *decoder) bytes(want string) []byte {
	n := dec.listLen(len(dec.data), 1, want)
	if n == 0 {
		return nil
	}
	b := dec.data[dec.offset : dec.offset+n : dec.offset+n]
	dec.offset += n
	return b
}

func appendBytes(dst, b []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(b)))
	return append(dst, b...)
}

func appendInt64(dst []byte, n int64) []byte { return binary.AppendUvarint(dst, uint64(n)) }

func appendBool(dst []byte, b bool) []byte {
	if b {
		return append(dst, 1)
	}
	return append(dst, 0)
}
