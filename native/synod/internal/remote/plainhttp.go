package remote

import (
	"bytes"
	"context"
	"errors"
	"net"

	"google.golang.org/grpc/credentials"
)

// errPlainHTTP reports that a web server has answered in place of a gRPC server.
var errPlainHTTP = errors.New("the server answers in HTTP/1 instead of gRPC")

// plaintextTransport tells a web server from a node that requires TLS. Both answer a plaintext
// client in HTTP/1, and gRPC would report them with the same error.
type plaintextTransport struct {
	credentials.TransportCredentials
}

// ClientHandshake implements credentials.TransportCredentials.
func (t plaintextTransport) ClientHandshake(ctx context.Context, authority string,
	conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return t.TransportCredentials.ClientHandshake(ctx, authority, &plaintextConn{Conn: conn})
}

// plaintextConn fails with errPlainHTTP if a web server sends the first bytes.
type plaintextConn struct {
	net.Conn
	begun bool
}

func (c *plaintextConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.begun || n == 0 {
		return n, err
	}
	c.begun = true

	// A node that requires TLS answers with the status 426, Upgrade Required.
	protocol, status, found := bytes.Cut(p[:n], []byte(" "))
	if found && bytes.HasPrefix(protocol, []byte("HTTP/1.")) &&
		!bytes.HasPrefix(status, []byte("426")) {
		return 0, errPlainHTTP
	}
	return n, err
}
