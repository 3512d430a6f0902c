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

// The library tells a goroutine of its own of each read and each write, six times for one message,
// which costs more than all else that a node does for a command. So the commonest WebSocket frame
// goes past it: a whole binary message of at most directBytes, from the end that dialed.
//
//	0x82 | 0x80 + length, or + 126 and two bytes, or + 127 and eight | key (4) | message ^ key

const (
	directBytes = DefaultFrameBytes
	// quickRate is the rate of a link, in bytes a second, on which no ping waits long for so much.
	quickRate = 32 << 20

	wholeBinary   = 0x82
	masked        = 0x80
	lengthInTwo   = 126
	lengthInEight = 127
	keyBytes      = 4
)

// appendDirect appends the WebSocket frame of a message.
func appendDirect(dst, msg []byte) []byte {
	switch n := len(msg); {
	case n < lengthInTwo:
		dst = append(dst, wholeBinary, masked|byte(n))
	case n <= math.MaxUint16:
		dst = append(dst, wholeBinary, masked|lengthInTwo, byte(n>>8), byte(n))
	default:
		dst = append(dst, wholeBinary, masked|lengthInEight)
		dst = binary.BigEndian.AppendUint64(dst, uint64(n))
	}
	key := rand.Uint32() // of ChaCha8, seeded by the system
	dst = append(binary.LittleEndian.AppendUint32(dst, key), msg...)
	mask(dst[len(dst)-len(msg):], key)
	return dst
}

// mask masks a message, or unmasks it.
func mask(b []byte, key uint32) {
	var keys [512]byte
	for i := 0; i < min(len(keys), len(b)); i += keyBytes {
		binary.LittleEndian.PutUint32(keys[i:], key)
	}
	for len(b) > 0 {
		b = b[subtle.XORBytes(b, b, keys[:]):]
	}
}

// directReader is the network connection beneath the library, at the end that was dialed. It gives
// the library no more than the frame that it reads, so that the next one may be taken past it.
type directReader struct {
	net.Conn
	mu   sync.Mutex // the library reads, too, when it closes the connection
	in   *bufio.Reader
	left uint64 // bytes of the frame that the library is reading
}

// peek waits for the header of the next frame, and returns it and the length of what follows.
func (d *directReader) peek() (header []byte, length uint64, err error) {
	if header, err = d.in.Peek(2); err != nil {
		return nil, 0, err
	}
	length, more, key := uint64(header[1]&^masked), 0, 0
	switch length {
	case lengthInTwo:
		length, more = 0, 2
	case lengthInEight:
		length, more = 0, 8
	}
	if header[1]&masked != 0 {
		key = keyBytes
	}
	if header, err = d.in.Peek(2 + more + key); err != nil {
		return nil, 0, err
	}
	for _, b := range header[2 : 2+more] {
		length = length<<8 | uint64(b)
	}
	return header, min(length, 1<<63), nil
}

// Read is net.Conn's.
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

// take waits for the next frame, and returns its message in buf, or a larger buffer, if it is of
// the commonest kind and within limit. All else is left to the library.
func (d *directReader) take(buf []byte, limit int) (msg []byte, taken bool, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.left > 0 {
		return nil, false, nil
	}
	header, length, err := d.peek()
	if err != nil || header[0] != wholeBinary || header[1]&masked == 0 ||
		length > uint64(min(limit, directBytes)) {
		return nil, false, nil // the library meets the same error, and knows if it is the cause
	}
	key := binary.LittleEndian.Uint32(header[len(header)-keyBytes:])
	_, _ = d.in.Discard(len(header)) // it is in the buffer
	msg = slices.Grow(buf[:0], int(length))[:length]
	if _, err := io.ReadFull(d.in, msg); err != nil {
		return msg[:0], true, err
	}
	mask(msg, key)
	return msg, true, nil
}

// directUpgrade puts a directReader beneath the connection that the library takes from a request.
type directUpgrade struct {
	http.ResponseWriter
	reader *directReader // nil if there is none
}

// Hijack is http.Hijacker's.
func (u *directUpgrade) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	c, rw, err := http.NewResponseController(u.ResponseWriter).Hijack()
	if err != nil || rw.Reader.Buffered() > 0 { // frames came before the upgrade was answered
		return c, rw, err
	}
	u.reader = &directReader{Conn: c, in: bufio.NewReaderSize(c, fragmentBytes)}
	return u.reader, rw, nil
}
