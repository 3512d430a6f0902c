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

func (c *decoder) fail(want string) {
	if c.err == nil {
		c.err = &FormatError{What: c.inputName, Offset: c.baseOffset + c.offset, Want: want}
	}
}

// finish returns the first decoding error. Unread trailing bytes are also an error.
func (c *decoder) finish() error {
	if c.offset != len(c.data) {
		c.fail("the end")
	}
	return c.firstError()
}

// firstError returns the first decoding error, or nil.
func (c *decoder) firstError() error {
	if c.err != nil {
		return c.err
	}
	return nil
}

// byte reads one byte, whose value must not exceed most.
func (c *decoder) byte(most uint8, want string) uint8 {
	if c.err != nil || c.offset >= len(c.data) || c.data[c.offset] > most {
		c.fail(want)
		return 0
	}
	b := c.data[c.offset]
	c.offset++
	return b
}

// expectByte reads one byte, which must equal value.
func (c *decoder) expectByte(value uint8, want string) {
	if c.err == nil && (c.offset >= len(c.data) || c.data[c.offset] != value) {
		c.fail(want)
		return
	}
	c.offset++
}

func (c *decoder) bool(want string) bool { return c.byte(1, want) == 1 }

// uvarint reads a varint. It accepts only the shortest form, so that each command has exactly one
// encoding.
func (c *decoder) uvarint(want string) uint64 {
	if c.err != nil {
		return 0
	}
	u, n := binary.Uvarint(c.data[c.offset:])
	if n <= 0 || (n > 1 && c.data[c.offset+n-1] == 0) {
		c.fail(want)
		return 0
	}
	c.offset += n
	return u
}

func (c *decoder) int64(want string) int64 { return int64(c.uvarint(want)) }

// listLen reads the length of a list whose elements take at least size bytes each. It fails if the
// length exceeds most or if the elements cannot fit in the remaining data, so the size of the input
// bounds the caller's allocation.
func (c *decoder) listLen(most, size int, want string) int {
	start := c.offset
	n := c.uvarint(want)
	if c.err != nil {
		return 0
	}
	if n > uint64(most) || n > uint64((len(c.data)-c.offset)/size) {
		c.offset = start
		c.fail(want)
		return 0
	}
	return int(n)
}

// bytes reads a length-prefixed byte string without copying it. It returns nil for an empty string.
func (c *decoder) bytes(want string) []byte {
	n := c.listLen(len(c.data), 1, want)
	if n == 0 {
		return nil
	}
	b := c.data[c.offset : c.offset+n : c.offset+n]
	c.offset += n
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
