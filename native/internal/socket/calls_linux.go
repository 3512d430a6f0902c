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
	rawConn               syscall.RawConn // nil if the connection is not TCP
	readMu                sync.Mutex
	readState, writeState syscallArgsAndResults
}

// syscallArgsAndResults holds the arguments and results of a system call, so that each call does
// not have to allocate a closure.
type syscallArgsAndResults struct {
	rawConnCallback  func(fd uintptr) (done bool)
	buf              []byte
	bytesTransferred int
	err              error
}

func (r *rawIO) init(raw syscall.RawConn) {
	r.rawConn = raw
	r.readState.rawConnCallback = func(fd uintptr) bool {
		for {
			r.readState.bytesTransferred, r.readState.err = sysRead(fd, r.readState.buf)
			if r.readState.err != syscall.EINTR {
				return r.readState.err != syscall.EAGAIN
			}
		}
	}
	r.writeState.rawConnCallback = func(fd uintptr) bool {
		r.writeState.bytesTransferred, r.writeState.err = sysWrite(fd, r.writeState.buf)
		return true
	}
}

// Read implements net.Conn.
func (c *rawIOConn) Read(b []byte) (int, error) {
	if c.rawConn == nil || len(b) == 0 {
		return c.Conn.Read(b)
	}

	c.readMu.Lock()
	defer c.readMu.Unlock()

	c.readState.buf = b
	err := c.rawConn.Read(c.readState.rawConnCallback)
	c.readState.buf = nil

	switch {
	case err != nil:
		// Strip the "raw-read" operation from the error, because net/http only recognizes "read".
		err = errors.Unwrap(err)
	case c.readState.err != nil:
		err = os.NewSyscallError("read", c.readState.err)
	case c.readState.bytesTransferred == 0:
		return 0, io.EOF
	default:
		return c.readState.bytesTransferred, nil
	}
	return 0, &net.OpError{
		Op:     "read",
		Net:    "tcp",
		Source: c.LocalAddr(),
		Addr:   c.RemoteAddr(),
		Err:    err,
	}
}

// TryWrite implements TryWriter.
func (c *rawIOConn) TryWrite(b []byte) int {
	if c.rawConn == nil || len(b) == 0 {
		return 0
	}
	c.writeState.buf = b
	err := c.rawConn.Write(c.writeState.rawConnCallback)
	c.writeState.buf = nil
	if err != nil || c.writeState.err != nil {
		return 0
	}
	return c.writeState.bytesTransferred
}

// stopListening ends a listening socket in all processes that hold a copy of it.
func stopListening(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RD) }
