package socket

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
)

// calls are the system calls of one connection.
type calls struct {
	raw     syscall.RawConn // nil: it is no TCP connection
	reading sync.Mutex
	in, out call
}

// call holds arguments and results, so that no call makes a closure.
type call struct {
	do  func(fd uintptr) (done bool)
	buf []byte
	n   int
	err error
}

func (c *calls) init(raw syscall.RawConn) {
	c.raw = raw
	c.in.do = func(fd uintptr) bool {
		for {
			if c.in.n, c.in.err = read(fd, c.in.buf); c.in.err != syscall.EINTR {
				return c.in.err != syscall.EAGAIN
			}
		}
	}
	c.out.do = func(fd uintptr) bool {
		c.out.n, c.out.err = write(fd, c.out.buf)
		return true
	}
}

// Read is net.Conn's.
func (c *conn) Read(b []byte) (int, error) {
	if c.raw == nil || len(b) == 0 {
		return c.Conn.Read(b)
	}
	c.reading.Lock()
	defer c.reading.Unlock()
	c.in.buf = b
	err := c.raw.Read(c.in.do)
	c.in.buf = nil
	switch {
	case err != nil:
		err = errors.Unwrap(err) // of an operation "raw-read", which package http does not know
	case c.in.err != nil:
		err = os.NewSyscallError("read", c.in.err)
	case c.in.n == 0:
		return 0, io.EOF
	default:
		return c.in.n, nil
	}
	return 0, &net.OpError{Op: "read", Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(),
		Err: err}
}

// TryWrite is TryWriter's.
func (c *conn) TryWrite(b []byte) int {
	if c.raw == nil || len(b) == 0 {
		return 0
	}
	c.out.buf = b
	err := c.raw.Write(c.out.do)
	c.out.buf = nil
	if err != nil || c.out.err != nil {
		return 0
	}
	return c.out.n
}
