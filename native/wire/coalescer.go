package wire

import (
	"net"
	"sync"
	"time"

	"github.com/synodlab/synod/native/internal/socket"
)

// coalescingConn is the network connection under the WebSocket library on the dialing end. It
// writes the frames of messages itself, and keeps the library's control frames from splitting them.
type coalescingConn struct {
	net.Conn
	throughput *throughputMeter // measures the writes; nil if they are not measured
	contact    lastContact
	mu         sync.Mutex
	buf        []byte
}

// Read implements net.Conn. Unlike Conn.Read, it also sees the other end's pings.
func (c *coalescingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.contact.note()
	}
	return n, err
}

// Write implements net.Conn. The library passes each control frame in one call.
func (c *coalescingConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.buf) == 0 {
		return c.Conn.Write(b)
	}
	// tryWriteRawFrame wrote only part of a frame, and the rest must be sent first.
	c.buf = append(c.buf, b...)
	return len(b), c.writeBuffered()
}

// flush writes the rest of a frame that tryWriteRawFrame has begun.
func (c *coalescingConn) flush() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.writeBuffered()
}

// setThroughputMeter records the throughput of all later writes in t.
func (c *coalescingConn) setThroughputMeter(t *throughputMeter) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.throughput = t
}

// maxUnfragmentedBytes returns the size of the largest message that is written without being
// fragmented.
func (c *coalescingConn) maxUnfragmentedBytes() int {
	if c.throughput != nil && c.throughput.bytesPerSecond() >= fastLinkBytesPerSecond {
		return maxRawFrameBytes
	}
	return fragmentBytes
}

// writeRawFrame writes a message as one frame.
func (c *coalescingConn) writeRawFrame(opcode byte, msg []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.buf = appendWebSocketFrame(c.buf, finalFrameBit|opcode, msg)
	return c.writeBuffered()
}

// writeFragments writes the next fragments of a message with one system call, and returns the rest
// of the message. opcode is that of the first of these fragments.
func (c *coalescingConn) writeFragments(opcode byte, msg []byte) (rest []byte, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	count := min(c.maxUnfragmentedBytes()/fragmentBytes, maxFragmentsPerWrite)
	for ; count > 0 && len(msg) > 0; count-- {
		n := min(len(msg), fragmentBytes)
		if n == len(msg) {
			opcode |= finalFrameBit
		}
		c.buf = appendWebSocketFrame(c.buf, opcode, msg[:n])
		opcode = opcodeContinuation
		msg = msg[n:]
	}
	return msg, c.writeBuffered()
}

// tryWriteRawFrame is a non-blocking writeRawFrame. If the connection is free, it calls next to get
// a message and writes as much as the kernel accepts. It reports whether a whole message was
// written; if not, the caller must arrange for a flush.
func (c *coalescingConn) tryWriteRawFrame(next func() []byte) bool {
	w, can := c.Conn.(socket.TryWriter)
	if !can || !c.mu.TryLock() {
		return false
	}
	defer c.mu.Unlock()
	if len(c.buf) > 0 {
		return false
	}
	msg := next()
	if msg == nil {
		return false
	}
	c.buf = appendWebSocketFrame(c.buf, finalBinaryFrame, msg)
	begin := time.Now()
	n := w.TryWrite(c.buf)
	c.throughput.recordWrite(n, time.Since(begin))
	c.buf = c.buf[:copy(c.buf, c.buf[n:])]
	return len(c.buf) == 0
}

// writeBuffered writes all of buf. The caller holds mu.
func (c *coalescingConn) writeBuffered() error {
	if len(c.buf) == 0 {
		return nil
	}
	begin := time.Now()
	n, err := c.Conn.Write(c.buf)
	c.buf = c.buf[:0]
	if err != nil {
		return err
	}
	took := time.Since(begin)
	if took >= minBlockedWriteTime {
		c.contact.note()
	}
	if c.throughput != nil {
		c.throughput.recordWrite(n, took)
	}
	return nil
}
