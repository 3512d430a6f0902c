package wire

import (
	"net"
	"sync"
	"time"

	"github.com/synodlab/synod/native/internal/socket"
)

// coalescer is a network connection that combines all writes between startBuffering and flush into
// one. The WebSocket library masks a client's data through a 4 KiB buffer and writes it whenever it
// fills, so a large frame would otherwise take many system calls.
type coalescer struct {
	net.Conn
	throughput *throughput // measures the writes; nil if they are not measured
	mu         sync.Mutex
	buffering  bool
	buf        []byte
}

func (g *coalescer) Write(b []byte) (int, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.buffering && len(g.buf) == 0 {
		return g.Conn.Write(b)
	}
	g.buf = append(g.buf, b...)
	// If tryDirect wrote only part of a frame, buf starts with the rest, which must be sent first.
	if !g.buffering {
		return len(b), g.write()
	}
	return len(b), nil
}

// startBuffering starts buffering writes until the next flush. Pings and pongs are buffered too.
func (g *coalescer) startBuffering() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.buffering = true
}

// flush writes the buffered data and stops buffering.
func (g *coalescer) flush() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.buffering = false
	return g.write()
}

// measure records the throughput of all later writes in t.
func (g *coalescer) measure(t *throughput) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.throughput = t
}

// maxUnfragmented returns the size of the largest message that is written without being fragmented.
func (g *coalescer) maxUnfragmented() int {
	if g.throughput != nil && g.throughput.perSecond() >= fastLinkRate {
		return directBytes
	}
	return fragmentBytes
}

// writeDirect writes a binary message, bypassing the WebSocket library.
func (g *coalescer) writeDirect(msg []byte) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.buf = appendDirect(g.buf, msg)
	return g.write()
}

// tryDirect is a non-blocking writeDirect. If the connection is free, it calls next to get a
// message and writes as much as the kernel accepts. It reports whether a whole message was written;
// if not, the caller must arrange for a flush.
func (g *coalescer) tryDirect(next func() []byte) bool {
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
	g.buf = appendDirect(g.buf, msg)
	begin := time.Now()
	n := w.TryWrite(g.buf)
	g.throughput.record(n, time.Since(begin))
	g.buf = g.buf[:copy(g.buf, g.buf[n:])]
	return len(g.buf) == 0
}

// write writes all of buf. The caller holds mu.
func (g *coalescer) write() error {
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
