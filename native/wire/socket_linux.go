package wire

import (
	"net"

	"golang.org/x/sys/unix"
)

// maxUnsentBytes limits how much unsent data the kernel buffers for a connection.
const maxUnsentBytes = 128 << 10

// limitSendBuffer limits the unsent data in the kernel's buffer, so that messages stay in this
// package's queues. Bytes in the kernel cannot be counted or dropped, and heartbeats cannot
// overtake them. Unlike a fixed buffer size, this option still lets the kernel choose the TCP
// window.
func limitSendBuffer(c net.Conn) {
	if tcp, ok := c.(*net.TCPConn); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) {
				// A failure is harmless: the kernel just buffers more.
				_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT,
					maxUnsentBytes)
			})
		}
	}
}

// unansweredRetransmissions returns how often in a row the kernel has tried to reach the other
// machine without an answer. It counts probes too, which replace retransmissions when packets
// cannot even leave this machine, or when the other end's buffer was full.
func unansweredRetransmissions(c *net.TCPConn) (count int, known bool) {
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, false
	}
	// Control fails only if the connection is closed, and the count is then unknown.
	_ = raw.Control(func(fd uintptr) {
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		if err == nil {
			count = int(max(info.Retransmits, info.Probes))
			known = true
		}
	})
	return count, known
}
