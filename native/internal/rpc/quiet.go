package rpc

import (
	"context"
	"encoding/binary"
	"net"

	"golang.org/x/net/http2"
)

// settingEager is an HTTP/2 setting of our own, with which a client asks a quiet server to complete
// the handshake. Other servers ignore it (RFC 9113, 6.5.2). Released commands send this number, so
// it must not change.
const settingEager http2.SettingID = 0xf5d0

// StayQuietUntil makes the server send nothing on a new connection until ready is done, or the
// client has sent a request or HAProxy's settings. gRPC for Go, grpc-js and gRPC's C core start no
// call before the server's preface has come, so they use their other servers meanwhile. Other
// clients, such as nginx, send their requests at once. It must be called before serving starts.
func (s *Server) StayQuietUntil(ready context.Context) { s.ready = ready }

// beginQuiet makes a new connection quiet if the server is not ready. The caller must call release
// when the connection has ended.
func (c *conn) beginQuiet() (release func() bool) {
	ready := c.server.ready
	if ready == nil || ready.Err() != nil {
		return func() bool { return false }
	}
	c.quiet = true
	return context.AfterFunc(ready, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.quiet = false
		c.flush()
	})
}

// Eager wraps a client's new HTTP/2 connection, so that even a quiet server answers it at once. It
// is for commands that must reach one particular server. With TLS, wrap the TLS connection.
func Eager(c net.Conn) net.Conn {
	return &eagerConn{Conn: c, prefaceBytesLeft: len(http2.ClientPreface)}
}

// eagerConn inserts a frame with settingEager after the client's preface.
type eagerConn struct {
	net.Conn
	prefaceBytesLeft int
}

// Write implements net.Conn.
func (c *eagerConn) Write(b []byte) (int, error) {
	end := c.prefaceBytesLeft
	c.prefaceBytesLeft -= min(end, len(b))
	if end == 0 || len(b) < end {
		return c.Conn.Write(b)
	}

	setting := binary.BigEndian.AppendUint16(nil, uint16(settingEager))
	setting = binary.BigEndian.AppendUint32(setting, 1)
	var out frameWriter
	out.buf = append(out.buf, b[:end]...)
	out.queueFrame(http2.FrameSettings, 0, 0, setting)
	inserted := len(out.buf) - end

	n, err := c.Conn.Write(append(out.buf, b[end:]...))
	return max(min(n, end), n-inserted), err
}
