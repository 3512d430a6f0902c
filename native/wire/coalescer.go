package wire

import (
	"net"
	"sync"
	"time"

	"github.com/synodlab/synod/native/internal/socket"
)

// coalescingConn is a network connection that combines all writes between startBuffering and flush
// into one. The WebSocket library masks a client's data through a 4 KiB buffer and writes it
// whenever it fills, so a large frame would otherwise take many system calls.
type coalescingConn struct {
	net.Conn
	throughput *throughputMeter // measures the writes; nil if they are not measured
	mu         sync.Mutex
	buffering  bool
	buf        []byte
}

func (g *coalescingConn) Write(b []byte) (int, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.buffering && len(g.buf) == 0 {
		return g.Conn.Write(b)
	}
	g.buf = append(g.buf, b...)
	// If tryWriteRawFrame wrote only part of a frame, buf starts with the rest, which must be sent
	// first.
	if !g.buffering {
		return len(b), g.writeBuffered()
	}
	return len(b), nil
}

// startBuffering starts buffering writes until the next flush. Pings and pongs are buffered too.
func (g *coalescingConn) startBuffering() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.buffering = true
}

// flush writes the buffered data and stops buffering.
func (g *coalescingConn) flush() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.buffering = false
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

// writeRawFrame writes a binary message, bypassing the WebSocket library.
func (g *coalescingConn) writeRawFrame(msg []byte) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.buf = appendWebSocketFrame(g.buf, msg)
	return g.writeBuffered()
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
	g.buf = appendWebSocketFrame(g.buf, msg)
	begin := time.Now()
	n := w.TryWrite(g.buf)
	g.throughput.record(n, time.Since(begin))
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
	if g.throughput != nil {
		g.throughput.record(n, time.Since(begin))
	}
	g.buf = g.buf[:0]
	return err
}
