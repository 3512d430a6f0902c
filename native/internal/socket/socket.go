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

// Limit returns a listener that has at most so many connections at a time, each as Wrap returns it.
// Further ones wait until others end.
func Limit(l net.Listener, most int) net.Listener {
	done := make(chan struct{})
	return &listener{Listener: l, open: make(chan struct{}, most), done: done,
		end: sync.OnceFunc(func() { close(done) })}
}

type listener struct {
	net.Listener
	open chan struct{} // a token for each connection
	done chan struct{}
	end  func()
}

// Accept is net.Listener's.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case l.open <- struct{}{}:
	case <-l.done:
		return nil, net.ErrClosed
	}
	c, err := l.Listener.Accept()
	if err != nil {
		<-l.open
		return nil, err
	}
	return wrap(c, sync.OnceFunc(func() { <-l.open })), nil
}

// Close is net.Listener's.
func (l *listener) Close() error {
	l.end()
	return l.Listener.Close()
}
