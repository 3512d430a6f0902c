package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
)

const (
	frameMagic        = "SYN1"
	frameHeaderBytes  = 12
	lengthPrefixBytes = 4
)

var crc32cTable = crc32.MakeTable(crc32.Castagnoli)

// errInvalidFrame is wrapped by every error that checkFrame returns.
var errInvalidFrame = errors.New("wire: invalid frame")

// beginFrame resets b to a frame header whose CRC and count are still zero.
func beginFrame(b []byte) []byte {
	return append(b[:0], "SYN1\x00\x00\x00\x00\x00\x00\x00\x00"...)
}

// finishFrame fills in the message count and the CRC in the header of the frame b.
func finishFrame(b []byte, count int) {
	binary.LittleEndian.PutUint32(b[8:], uint32(count))
	binary.LittleEndian.PutUint32(b[4:], crc32.Checksum(b[8:], crc32cTable))
}

// checkFrame validates a whole frame and returns its number of messages. It runs before any of the
// messages is delivered.
func checkFrame(b []byte) (count int, err error) {
	le := binary.LittleEndian
	if len(b) < frameHeaderBytes || string(b[:4]) != frameMagic {
		return 0, fmt.Errorf("%w: %d bytes that begin with %q", errInvalidFrame, len(b),
			b[:min(len(b), 4)])
	}
	if got, want := crc32.Checksum(b[8:], crc32cTable), le.Uint32(b[4:]); got != want {
		return 0, fmt.Errorf("%w: CRC-32C %08x, expected %08x", errInvalidFrame, got, want)
	}

	rest := b[frameHeaderBytes:]
	for len(rest) > 0 {
		if len(rest) < lengthPrefixBytes {
			return 0, fmt.Errorf("%w: %d bytes left over", errInvalidFrame, len(rest))
		}
		n := int(le.Uint32(rest))
		if n == 0 || n > len(rest)-lengthPrefixBytes {
			return 0, fmt.Errorf("%w: message length %d with %d bytes remaining",
				errInvalidFrame, n, len(rest)-lengthPrefixBytes)
		}
		rest = rest[lengthPrefixBytes+n:]
		count++
	}

	if declared := le.Uint32(b[8:]); count == 0 || uint32(count) != declared {
		return 0, fmt.Errorf("%w: %d messages, but the header says %d",
			errInvalidFrame, count, declared)
	}
	return count, nil
}

// forEachFrameMessage calls do for each message in a frame that has passed checkFrame, in order.
func forEachFrameMessage(b []byte, do func(msg []byte)) {
	for rest := b[frameHeaderBytes:]; len(rest) > 0; {
		n := lengthPrefixBytes + int(binary.LittleEndian.Uint32(rest))
		do(rest[lengthPrefixBytes:n])
		rest = rest[n:]
	}
}
