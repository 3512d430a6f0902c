package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
)

const (
	frameMagic       = "SYN1"
	frameHeaderBytes = 12
	lengthBytes      = 4
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// errFrame is wrapped by every error that checkFrame returns.
var errFrame = errors.New("wire: invalid frame")

// beginFrame resets b to a frame header whose CRC and count are still zero.
func beginFrame(b []byte) []byte {
	return append(b[:0], "SYN1\x00\x00\x00\x00\x00\x00\x00\x00"...)
}

// sealFrame fills in the message count and the CRC in the header of the frame b.
func sealFrame(b []byte, count int) {
	binary.LittleEndian.PutUint32(b[8:], uint32(count))
	binary.LittleEndian.PutUint32(b[4:], crc32.Checksum(b[8:], castagnoli))
}

// checkFrame validates a whole frame and returns its number of messages. It runs before any of the
// messages is delivered.
func checkFrame(b []byte) (count int, err error) {
	le := binary.LittleEndian
	if len(b) < frameHeaderBytes || string(b[:4]) != frameMagic {
		return 0, fmt.Errorf("%w: %d bytes that begin with %q", errFrame, len(b),
			b[:min(len(b), 4)])
	}
	if got, want := crc32.Checksum(b[8:], castagnoli), le.Uint32(b[4:]); got != want {
		return 0, fmt.Errorf("%w: CRC-32C %08x, expected %08x", errFrame, got, want)
	}
	rest := b[frameHeaderBytes:]
	for len(rest) > 0 {
		if len(rest) < lengthBytes {
			return 0, fmt.Errorf("%w: %d bytes left over", errFrame, len(rest))
		}
		n := int(le.Uint32(rest))
		if n == 0 || n > len(rest)-lengthBytes {
			return 0, fmt.Errorf("%w: message length %d with %d bytes remaining", errFrame, n,
				len(rest)-lengthBytes)
		}
		rest = rest[lengthBytes+n:]
		count++
	}
	if declared := le.Uint32(b[8:]); count == 0 || uint32(count) != declared {
		return 0, fmt.Errorf("%w: %d messages, but the header says %d", errFrame, count, declared)
	}
	return count, nil
}

// eachMessage calls do for each message in a frame that has passed checkFrame, in order.
func eachMessage(b []byte, do func(msg []byte)) {
	for rest := b[frameHeaderBytes:]; len(rest) > 0; {
		n := lengthBytes + int(binary.LittleEndian.Uint32(rest))
		do(rest[lengthBytes:n])
		rest = rest[n:]
	}
}
