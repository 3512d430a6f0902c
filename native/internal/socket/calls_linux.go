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
	rawConn             syscall.RawConn // nil if the connection is not TCP
	readMu              sync.Mutex
	readCall, writeCall syscallState
}

// syscallState holds the arguments and results of a system call, so that each call does not have to
// allocate a closure.
type syscallState struct {
	invoke           func(fd uintptr) (done bool)
	buf              []byte
	bytesTransferred int
	err              error
}

func (c *rawIO) init(raw syscall.RawConn) {
	c.rawConn = raw
	c.readCall.invoke = func(fd uintptr) bool {
		for {
			c.readCall.bytesTransferred, c.readCall.err = sysRead(fd, c.readCall.buf)
			if c.readCall.err != syscall.EINTR {
				return c.readCall.err != syscall.EAGAIN
			}
		}
	}
	c.writeCall.invoke = func(fd uintptr) bool {
		c.writeCall.bytesTransferred, c.writeCall.err = sysWrite(fd, c.writeCall.buf)
		return true
	}
}

// Read implements net.Conn.
func (c *tryWriteConn) Read(b []byte) (int, error) {
	if c.rawConn == nil || len(b) == 0 {
		return c.Conn.Read(b)
	}
	c.readMu.Lock()
	defer c.readMu.Unlock()
	c.readCall.buf = b
	err := c.rawConn.Read(c.readCall.invoke)
	c.readCall.buf = nil
	switch {
	case err != nil:
		// Strip the "raw-read" operation from the error, because net/http only recognizes "read".
		err = errors.Unwrap(err)
	case c.readCall.err != nil:
		err = os.NewSyscallError("read", c.readCall.err)
	case c.readCall.bytesTransferred == 0:
		return 0, io.EOF
	default:
		return c.readCall.bytesTransferred, nil
	}
	return 0, &net.OpError{Op: "read", Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(),
		Err: err}
}

// TryWrite implements TryWriter.
func (c *tryWriteConn) TryWrite(b []byte) int {
	if c.rawConn == nil || len(b) == 0 {
		return 0
	}
	c.writeCall.buf = b
	err := c.rawConn.Write(c.writeCall.invoke)
	c.writeCall.buf = nil
	if err != nil || c.writeCall.err != nil {
		return 0
	}
	return c.writeCall.bytesTransferred
}
