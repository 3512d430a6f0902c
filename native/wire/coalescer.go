package wire

import (
	"net"
	"sync"
	"time"

	"github.com/synodlab/synod/native/internal/socket"
)

// coalescer is a network connection that collects what is written between hold and flush into one
// write. The library masks what a client sends through a buffer of 4 KiB and writes each filling of
// it; a frame of many messages would be as many system calls.
type coalescer struct {
	net.Conn
	throughput *throughput // of the flushes; nil: it is not measured
	mu         sync.Mutex
	holding    bool
	buf        []byte
}

func (g *coalescer) Write(b []byte) (int, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.holding && len(g.buf) == 0 {
		return g.Conn.Write(b)
	}
	g.buf = append(g.buf, b...)
	if !g.holding { // tryDirect left the end of a frame, which goes first
		return len(b), g.write()
	}
	return len(b), nil
}

// hold keeps back what is written from now on. A ping or pong in between waits with it.
func (g *coalescer) hold() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.holding = true
}

// flush writes what was held back and holds no more.
func (g *coalescer) flush() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.holding = false
	return g.write()
}

// measure has all writes from now on measured.
func (g *coalescer) measure(t *throughput) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.throughput = t
}

// wholeBytes is the size up to which a message is written without fragments.
func (g *coalescer) wholeBytes() int {
	if g.throughput != nil && g.throughput.perSecond() >= quickRate {
		return directBytes
	}
	return fragmentBytes
}

// writeDirect writes a binary message past the library.
func (g *coalescer) writeDirect(msg []byte) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.buf = appendDirect(g.buf, msg)
	return g.write()
}

// tryDirect is writeDirect without waiting. It asks next for a message if one can be written now,
// and reports whether the system took all of it. If not, flush must follow.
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
	g.throughput.took(n, time.Since(begin))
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
		g.throughput.took(n, time.Since(begin))
	}
	g.buf = g.buf[:0]
	return err
}
