// Package socket is TCP for goroutines that must not wait: a connection on which a write can be
// tried, and a listener that bounds how many such connections are open.
package socket

import (
	"net"
	"sync"
	"syscall"
)

// A TryWriter is a connection that can write without waiting for the other end.
type TryWriter interface {
	// TryWrite returns how many bytes of b the system took at once. After an error that is 0, and
	// the next Write tells the error. It must not be called beside another write.
	TryWrite(b []byte) int
}

// conn is a TCP connection. It is a TryWriter where the system allows that.
type conn struct {
	net.Conn
	calls
	closed func() // may be called several times
}

// Wrap returns c as a TryWriter, if it is a TCP connection and the system allows that.
func Wrap(c net.Conn) net.Conn {
	if _, ok := c.(*net.TCPConn); !ok {
		return c
	}
	return wrap(c, func() {})
}

func wrap(c net.Conn, closed func()) net.Conn {
	var raw syscall.RawConn
	if tcp, ok := c.(*net.TCPConn); ok {
		raw, _ = tcp.SyscallConn() // without it, the connection's own methods do all
	}
	wrapped := &conn{Conn: c, closed: closed}
	wrapped.init(raw)
	return wrapped
}

// Close is net.Conn's.
func (c *conn) Close() error {
	defer c.closed()
	return c.Conn.Close()
}

// A Limiter bounds how many connections some listeners have together.
type Limiter struct {
	open    chan struct{} // a token for each connection
	reached func()
}

// NewLimiter returns a limiter that calls reached whenever a connection has to wait.
func NewLimiter(most int, reached func()) *Limiter {
	return &Limiter{open: make(chan struct{}, most), reached: reached}
}

// Count returns the number of open connections, and the limit.
func (m *Limiter) Count() (open, most int) { return len(m.open), cap(m.open) }

// Limit returns a listener whose connections count for the limit, each as Wrap returns it. Further
// ones wait until others end.
func (m *Limiter) Limit(l net.Listener) net.Listener {
	done := make(chan struct{})
	return &listener{Listener: l, Limiter: m, done: done,
		end: sync.OnceFunc(func() { close(done) })}
}

// Limit returns a listener that has a Limiter of its own.
func Limit(l net.Listener, most int) net.Listener { return NewLimiter(most, func() {}).Limit(l) }

type listener struct {
	net.Listener
	*Limiter
	done chan struct{}
	end  func()
}

// Accept is net.Listener's.
func (l *listener) Accept() (net.Conn, error) {
	// The token is taken afterwards, or an idle listener would keep one from the others.
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	if open, most := l.Count(); open == most {
		l.reached()
	}
	select {
	case l.open <- struct{}{}:
		return wrap(c, sync.OnceFunc(func() { <-l.open })), nil
	case <-l.done:
		_ = c.Close() // nothing was sent on it
		return nil, net.ErrClosed
	}
}

// Close is net.Listener's.
func (l *listener) Close() error {
	l.end()
	return l.Listener.Close()
}
