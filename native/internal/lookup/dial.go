package lookup

import (
	"context"
	"net"
	"time"
)

// addressStagger is the head start that each address of a host has over the next one.
const addressStagger = 250 * time.Millisecond

// A Resolver returns at least one IP address of a host, or an error.
type Resolver func(ctx context.Context, host string) ([]string, error)

// Dial opens a TCP connection to HOST:PORT. Its timeout begins once resolve has returned. Any error
// is a *net.OpError, as with net.Dial.
func Dial(ctx context.Context, resolve Resolver, address string,
	timeout time.Duration) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	var ips []string
	if err == nil {
		ips, err = resolve(ctx, host)
	}
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return dialAny(ctx, ips, func(ctx context.Context, ip string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(ip, port))
	})
}

// dialAny dials the first address, and also the others if that fails or hangs. It returns the
// earliest connection, or the error of the first address.
func dialAny(ctx context.Context, ips []string,
	dial func(context.Context, string) (net.Conn, error)) (net.Conn, error) {
	if len(ips) == 1 {
		return dial(ctx, ips[0])
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		conn net.Conn
		err  error
	}
	first := make(chan result, 1)
	others := make(chan result, 1)
	firstFailed := make(chan struct{})
	go func() {
		c, err := dial(ctx, ips[0])
		if err != nil {
			close(firstFailed)
		}
		first <- result{c, err}
	}()
	go func() {
		select {
		case <-firstFailed:
		case <-ctx.Done():
		case <-time.After(addressStagger):
		}
		c, err := dialAny(ctx, ips[1:], dial)
		others <- result{c, err}
	}()

	// The first attempt that connects cancels the other, so waiting for both adds no delay.
	var ofFirst, ofOthers result
	for range 2 {
		select {
		case ofFirst = <-first:
		case ofOthers = <-others:
		}
		if ofFirst.conn != nil || ofOthers.conn != nil {
			cancel()
		}
	}
	switch {
	case ofOthers.conn == nil:
		return ofFirst.conn, ofFirst.err
	case ofFirst.conn != nil:
		_ = ofFirst.conn.Close() // nothing was sent on it
	}
	return ofOthers.conn, nil
}
