package wire

import (
	"net"
	"syscall"
)

// maxUnsentBytes limits how much unsent data the kernel buffers for a connection.
const maxUnsentBytes = 128 << 10

// tcpNotsentLowat is TCP_NOTSENT_LOWAT from linux/tcp.h, which package syscall does not define.
const tcpNotsentLowat = 25

// limitSendBuffer limits the unsent data in the kernel's buffer, so that messages stay in this
// package's queues. Bytes in the kernel cannot be counted or dropped, and heartbeats cannot
// overtake them. Unlike a fixed buffer size, this option still lets the kernel choose the TCP
// window.
func limitSendBuffer(c net.Conn) {
	if tcp, ok := c.(*net.TCPConn); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) {
				// A failure is harmless: the kernel just buffers more.
				_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpNotsentLowat,
					maxUnsentBytes)
			})
		}
	}
}
