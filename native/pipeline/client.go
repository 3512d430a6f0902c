package pipeline

import (
	"context"
	"crypto/tls"
	"math"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/wire"
)

// flushThresholdBytes is how many bytes of requests a client buffers before it sends them.
const flushThresholdBytes = 24 << 10

// Client is one connection to /kv. A single goroutine must do both the sending and the receiving,
// with at most MaxOutstanding requests in flight. Any goroutine may call Close.
type Client struct {
	conn                            *wire.Conn
	sendBuf, recvBuf, unreadRecords []byte
}

// Dial connects to a node at HOST:PORT, with TLS unless config is nil.
//
// The address may also be unix://PATH. The certificate of such a socket must name localhost.
func Dial(ctx context.Context, address string, config *tls.Config) (*Client, error) {
	scheme := "wss://"
	if config == nil {
		scheme = "ws://"
	}
	options := wire.DialOptions{TLS: config, ReadLimit: math.MaxInt32}
	if path, ok := strings.CutPrefix(address, "unix://"); ok {
		address = "localhost"
		options.Socket = path
	}
	conn, err := wire.Dial(ctx, scheme+address+Path, options)
	if err != nil {
		return nil, err
	}
	return &Client{conn: conn}, nil
}

// Send buffers a request. The buffer is sent when it is full, or before Receive waits for a
// response.
func (c *Client) Send(id uint32, method Method, request Message) error {
	c.sendBuf = Append(c.sendBuf, id, uint8(method), request)
	if len(c.sendBuf) < flushThresholdBytes {
		return nil
	}
	return c.flush()
}

func (c *Client) flush() (err error) {
	if len(c.sendBuf) > 0 {
		err = c.conn.Write(c.sendBuf, false)
		c.sendBuf = c.sendBuf[:0]
	}
	return err
}

// Receive returns the next response, which is valid only until the next call. The error reports a
// failure of the connection; the request's own error is returned by the response's Err method.
func (c *Client) Receive() (answer Record, err error) {
	if len(c.unreadRecords) == 0 {
		if err = c.flush(); err == nil {
			c.recvBuf, _, err = c.conn.Read(c.recvBuf)
		}
		if err != nil {
			return answer, err
		}
		c.unreadRecords = c.recvBuf
	}
	answer, c.unreadRecords, err = Cut(c.unreadRecords)
	return answer, err
}

// Close closes the connection, and interrupts a blocked Send or Receive.
func (c *Client) Close() { c.conn.Cut() }

// Err returns the gRPC status error in a response, or nil if the request succeeded.
func (r *Record) Err() error {
	if r.Kind == 0 {
		return nil
	}
	return status.Error(codes.Code(r.Kind), string(r.Body))
}
