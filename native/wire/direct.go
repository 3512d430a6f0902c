package wire

import (
	"bufio"
	"encoding/binary"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
)

// The library tells a goroutine of its own of each read and each write, six times for one message,
// which costs more than all else that a node does for a command. So the commonest WebSocket frame
// goes past it: a whole binary message of at most directBytes, from the end that dialed.
//
//	0x82 | 0x80 + length, or + 126 and the length in two bytes | key (4) | message ^ key

const (
	directBytes = fragmentBytes

	wholeBinary     = 0x82
	masked          = 0x80
	lengthInTwo     = 126
	lengthInEight   = 127
	keyBytes        = 4
	mostHeaderBytes = 2 + 8 + keyBytes
)

// appendDirect appends the WebSocket frame of a message.
func appendDirect(dst, msg []byte) []byte {
	if len(msg) < lengthInTwo {
		dst = append(dst, wholeBinary, masked|byte(len(msg)))
	} else {
		dst = append(dst, wholeBinary, masked|lengthInTwo, byte(len(msg)>>8), byte(len(msg)))
	}
	key := rand.Uint32() // of ChaCha8, seeded by the system
	return appendMasked(binary.LittleEndian.AppendUint32(dst, key), msg, key)
}

func appendMasked(dst, msg []byte, key uint32) []byte {
	dst = append(dst, msg...)
	b, twice := dst[len(dst)-len(msg):], uint64(key)<<32|uint64(key)
	for ; len(b) >= 8; b = b[8:] {
		binary.LittleEndian.PutUint64(b, binary.LittleEndian.Uint64(b)^twice)
	}
	for i := range b {
		b[i] ^= byte(twice >> (8 * i))
	}
	return dst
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

// take waits for the next frame, and appends its message to dst if it is of the commonest kind and
// within limit. All else is left to the library, errors too.
func (d *directReader) take(dst []byte, limit int) (msg []byte, taken bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.left > 0 {
		return nil, false
	}
	header, length, err := d.peek()
	if err != nil || header[0] != wholeBinary || header[1]&masked == 0 ||
		length > uint64(min(limit, directBytes)) {
		return nil, false
	}
	key := binary.LittleEndian.Uint32(header[len(header)-keyBytes:])
	frame, err := d.in.Peek(len(header) + int(length))
	if err != nil {
		return nil, false
	}
	msg = appendMasked(dst, frame[len(header):], key)
	_, _ = d.in.Discard(len(frame)) // it is in the buffer
	return msg, true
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
	u.reader = &directReader{Conn: c, in: bufio.NewReaderSize(c, mostHeaderBytes+directBytes)}
	return u.reader, rw, nil
}
