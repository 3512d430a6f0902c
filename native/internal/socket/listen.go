package socket

import "net"

// Listen opens a TCP listener. On Linux, its address is free as soon as Close returns.
//
// That is not true of net.Listen. A child process holds a copy of every socket between its fork and
// its exec, so a program that starts processes can fail to reopen a port that it has just closed.
func Listen(address string) (net.Listener, error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	return exclusiveListener{l}, nil
}

// exclusiveListener is a TCP listener that no other process is meant to use.
type exclusiveListener struct{ net.Listener }

// Close implements net.Listener. A blocked Accept may return an error other than net.ErrClosed.
func (l exclusiveListener) Close() error {
	if raw, err := l.Listener.(*net.TCPListener).SyscallConn(); err == nil {
		_ = raw.Control(stopListening) // this fails only if the listener is already closed
	}
	return l.Listener.Close()
}
