package socket

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
)

// rawIO holds the state for making raw read and write system calls on one connection.
type rawIO struct {
	raw     syscall.RawConn // nil if the connection is not TCP
	readMu  sync.Mutex
	in, out syscallArgs
}

// syscallArgs holds the arguments and results of a system call, so that each call does not have to
// allocate a closure.
type syscallArgs struct {
	do  func(fd uintptr) (done bool)
	buf []byte
	n   int
	err error
}

func (c *rawIO) init(raw syscall.RawConn) {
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

// Read implements net.Conn.
func (c *conn) Read(b []byte) (int, error) {
	if c.raw == nil || len(b) == 0 {
		return c.Conn.Read(b)
	}
	c.readMu.Lock()
	defer c.readMu.Unlock()
	c.in.buf = b
	err := c.raw.Read(c.in.do)
	c.in.buf = nil
	switch {
	case err != nil:
		// Strip the "raw-read" operation from the error, because net/http only recognizes "read".
		err = errors.Unwrap(err)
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

// TryWrite implements TryWriter.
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
