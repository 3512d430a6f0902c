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
func (g *coalescingConn) Read(b []byte) (int, error) {
	n, err := g.Conn.Read(b)
	if n > 0 {
		g.contact.note()
	}
	return n, err
}

// Write implements net.Conn. The library passes each control frame in one call.
func (g *coalescingConn) Write(b []byte) (int, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.buf) == 0 {
		return g.Conn.Write(b)
	}
	// tryWriteRawFrame wrote only part of a frame, and the rest must be sent first.
	g.buf = append(g.buf, b...)
	return len(b), g.writeBuffered()
}

// flush writes the rest of a frame that tryWriteRawFrame has begun.
func (g *coalescingConn) flush() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.writeBuffered()
}

// setThroughputMeter records the throughput of all later writes in t.
func (g *coalescingConn) setThroughputMeter(t *throughputMeter) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.throughput = t
}

// maxUnfragmentedBytes returns the size of the largest message that is written without being
// fragmented.
func (g *coalescingConn) maxUnfragmentedBytes() int {
	if g.throughput != nil && g.throughput.bytesPerSecond() >= fastLinkBytesPerSecond {
		return maxRawFrameBytes
	}
	return fragmentBytes
}

// writeRawFrame writes a message as one frame.
func (g *coalescingConn) writeRawFrame(opcode byte, msg []byte) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.buf = appendWebSocketFrame(g.buf, finalFrameBit|opcode, msg)
	return g.writeBuffered()
}

// writeFragments writes the next fragments of a message with one system call, and returns the rest
// of the message. opcode is that of the first of these fragments.
func (g *coalescingConn) writeFragments(opcode byte, msg []byte) (rest []byte, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	count := min(g.maxUnfragmentedBytes()/fragmentBytes, maxFragmentsPerWrite)
	for ; count > 0 && len(msg) > 0; count-- {
		n := min(len(msg), fragmentBytes)
		if n == len(msg) {
			opcode |= finalFrameBit
		}
		g.buf = appendWebSocketFrame(g.buf, opcode, msg[:n])
		opcode, msg = opcodeContinuation, msg[n:]
	}
	return msg, g.writeBuffered()
}

// tryWriteRawFrame is a non-blocking writeRawFrame. If the connection is free, it calls next to get
// a message and writes as much as the kernel accepts. It reports whether a whole message was
// written; if not, the caller must arrange for a flush.
func (g *coalescingConn) tryWriteRawFrame(next func() []byte) bool {
	w, can := g.Conn.(socket.TryWriter)
	if !can || !g.mu.TryLock() {
		return false
	}
	defer g.mu.Unlock()
	if len(g.buf) > 0 {
		return false
	}
	msg := next()
	if msg == nil {
		return false
	}
	g.buf = appendWebSocketFrame(g.buf, finalBinaryFrame, msg)
	begin := time.Now()
	n := w.TryWrite(g.buf)
	g.throughput.recordWrite(n, time.Since(begin))
	g.buf = g.buf[:copy(g.buf, g.buf[n:])]
	return len(g.buf) == 0
}

// writeBuffered writes all of buf. The caller holds mu.
func (g *coalescingConn) writeBuffered() error {
	if len(g.buf) == 0 {
		return nil
	}
	begin := time.Now()
	n, err := g.Conn.Write(g.buf)
	g.buf = g.buf[:0]
	if err != nil {
		return err
	}
	took := time.Since(begin)
	if took >= minBlockedWriteTime {
		g.contact.note()
	}
	if g.throughput != nil {
		g.throughput.recordWrite(n, took)
	}
	return nil
}
