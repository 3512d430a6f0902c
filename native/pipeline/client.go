package pipeline

import (
	"context"
	"crypto/tls"
	"math"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/native/wire"
)

// flushBytes is how much a client collects before it sends.
const flushBytes = 24 << 10

// Client is one connection. One goroutine sends and receives, with at most MaxOutstanding requests
// under way; any may close it.
type Client struct {
	conn            *wire.Conn
	out, in, unread []byte
}

// Dial connects to a node at HOST:PORT, with TLS unless config is nil.
func Dial(ctx context.Context, address string, config *tls.Config) (*Client, error) {
	scheme := "wss://"
	if config == nil {
		scheme = "ws://"
	}
	conn, err := wire.Dial(ctx, scheme+address+Path,
		wire.DialOptions{TLS: config, ReadLimit: math.MaxInt32})
	if err != nil {
		return nil, err
	}
	return &Client{conn: conn}, nil
}

// Send adds a request. It leaves when enough have come together, or before Receive waits.
func (c *Client) Send(id uint32, method Method, request Message) error {
	if c.out = Append(c.out, id, uint8(method), request); len(c.out) < flushBytes {
		return nil
	}
	return c.flush()
}

func (c *Client) flush() (err error) {
	if len(c.out) > 0 {
		err = c.conn.Write(c.out, false)
		c.out = c.out[:0]
	}
	return err
}

// Receive returns the next answer, borrowed until the next call. The error is of the connection;
// that of the request is the answer's Err.
func (c *Client) Receive() (answer Record, err error) {
	if len(c.unread) == 0 {
		if err = c.flush(); err == nil {
			c.in, _, err = c.conn.Read(c.in)
		}
		if err != nil {
			return answer, err
		}
		c.unread = c.in
	}
	answer, c.unread, err = Cut(c.unread)
	return answer, err
}

// Close ends the connection, and a Send or Receive that waits.
func (c *Client) Close() { c.conn.Cut() }

// Err returns the error that an answer holds, as gRPC would; nil if it holds a response.
func (r *Record) Err() error {
	if r.Kind == 0 {
		return nil
	}
	return status.Error(codes.Code(r.Kind), string(r.Body))
}
