//go:build !linux

package wire

import "net"

// sendBufferBytes is the size of the kernel's buffer for a connection's unacknowledged data.
const sendBufferBytes = 512 << 10

// limitSendBuffer limits the kernel's send buffer, so that messages stay in this package's queues.
// Bytes in the kernel cannot be counted or dropped, and heartbeats cannot overtake them.
func limitSendBuffer(c net.Conn) {
	if tcp, ok := c.(*net.TCPConn); ok {
		// A failure is harmless: the kernel just buffers more.
		_ = tcp.SetWriteBuffer(sendBufferBytes)
	}
}

// unansweredRetransmissions is implemented only for Linux.
func unansweredRetransmissions(*net.TCPConn) (count int, known bool) { return 0, false }
