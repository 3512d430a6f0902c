package wire

import (
	"bufio"
	"crypto/subtle"
	"encoding/binary"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"sync"
)

// The WebSocket library notifies its own goroutine of every read and write, six times per message,
// which costs more than all the other work that a node does for a command. The most common kind of
// frame therefore bypasses the library: an unfragmented binary message of at most directBytes, sent
// by the dialing end. Its layout is:
//
//	0x82 | 0x80 + length, or + 126 and two bytes, or + 127 and eight | key (4) | message ^ key

const (
	directBytes = DefaultFrameBytes
	// fastLinkRate is the link speed, in bytes per second, above which a message of directBytes
	// does not delay pings noticeably.
	fastLinkRate = 32 << 20

	finalBinaryFrame = 0x82
	maskBit          = 0x80
	length16         = 126
	length64         = 127
	maskKeyBytes     = 4
)

// appendDirect appends the WebSocket frame of a message.
func appendDirect(dst, msg []byte) []byte {
	switch n := len(msg); {
	case n < length16:
		dst = append(dst, finalBinaryFrame, maskBit|byte(n))
	case n <= math.MaxUint16:
		dst = append(dst, finalBinaryFrame, maskBit|length16, byte(n>>8), byte(n))
	default:
		dst = append(dst, finalBinaryFrame, maskBit|length64)
		dst = binary.BigEndian.AppendUint64(dst, uint64(n))
	}
	key := rand.Uint32() // Go's global generator is ChaCha8, seeded by the operating system
	dst = append(binary.LittleEndian.AppendUint32(dst, key), msg...)
	mask(dst[len(dst)-len(msg):], key)
	return dst
}

// mask applies the WebSocket XOR mask to b in place. Applying it twice restores the original.
func mask(b []byte, key uint32) {
	var keys [512]byte
	for i := 0; i < min(len(keys), len(b)); i += maskKeyBytes {
		binary.LittleEndian.PutUint32(keys[i:], key)
	}
	for len(b) > 0 {
		b = b[subtle.XORBytes(b, b, keys[:]):]
	}
}

// directReader is the network connection under the WebSocket library on the accepting end. It never
// lets the library read past the end of the current frame, so that take can read the next frame
// directly.
type directReader struct {
	net.Conn
	mu   sync.Mutex // needed because the library also reads while it closes the connection
	in   *bufio.Reader
	left uint64 // unread bytes of the frame that the library is reading
}

// peek waits for the next frame's header, and returns the header and the payload length without
// consuming them.
func (d *directReader) peek() (header []byte, length uint64, err error) {
	if header, err = d.in.Peek(2); err != nil {
		return nil, 0, err
	}
	length, more, key := uint64(header[1]&^maskBit), 0, 0
	switch length {
	case length16:
		length, more = 0, 2
	case length64:
		length, more = 0, 8
	}
	if header[1]&maskBit != 0 {
		key = maskKeyBytes
	}
	if header, err = d.in.Peek(2 + more + key); err != nil {
		return nil, 0, err
	}
	for _, b := range header[2 : 2+more] {
		length = length<<8 | uint64(b)
	}
	return header, min(length, 1<<63), nil
}

// Read implements net.Conn.
func (d *directReader) Read(b []byte) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.left == 0 {
		header, length, err := d.peek()
		if err != nil {
			return 0, err
		}
		d.left = uint64(len(header)) + length
	}
	n, err := d.in.Read(b[:min(uint64(len(b)), d.left)])
	d.left -= uint64(n)
	return n, err
}

// readMessage waits for the next frame. If it is an unfragmented binary message within limit, it
// consumes it and returns the message in buf or a larger buffer. It leaves all other frames to the
// library.
func (d *directReader) readMessage(buf []byte, limit int) (msg []byte, taken bool, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.left > 0 {
		return nil, false, nil
	}
	header, length, err := d.peek()
	if err != nil || header[0] != finalBinaryFrame || header[1]&maskBit == 0 ||
		length > uint64(min(limit, directBytes)) {
		return nil, false, nil // on an error, the library will hit and report the same one
	}
	key := binary.LittleEndian.Uint32(header[len(header)-maskKeyBytes:])
	_, _ = d.in.Discard(len(header)) // cannot fail, because the header is already buffered
	msg = slices.Grow(buf[:0], int(length))[:length]
	if _, err := io.ReadFull(d.in, msg); err != nil {
		return msg[:0], true, err
	}
	mask(msg, key)
	return msg, true, nil
}

// directUpgrade wraps a ResponseWriter so that the connection that the library hijacks is a
// directReader.
type directUpgrade struct {
	http.ResponseWriter
	reader *directReader // nil if the connection could not be wrapped
}

// Hijack implements http.Hijacker.
func (u *directUpgrade) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	c, rw, err := http.NewResponseController(u.ResponseWriter).Hijack()
	// Do not wrap the connection if the client has already sent frames, which are buffered in rw.
	if err != nil || rw.Reader.Buffered() > 0 {
		return c, rw, err
	}
	u.reader = &directReader{Conn: c, in: bufio.NewReaderSize(c, fragmentBytes)}
	return u.reader, rw, nil
}
