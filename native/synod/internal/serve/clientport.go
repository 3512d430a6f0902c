package serve

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/synodlab/synod/native/internal/certs"
)

const (
	// http2Preface is how every gRPC connection begins. No HTTP/1 request begins this way.
	http2Preface = "PRI "
	// firstBytesTimeout is how long a client may take to send its first bytes.
	firstBytesTimeout = 30 * time.Second
)

// clientPort serves HTTP/1 next to gRPC on the client port, because tools made for etcd request
// /health, /metrics and /v3/ there. It acts as the listener for HTTP/1 connections, and passes
// HTTP/2 connections to rpc, whose server handles those paths too.
type clientPort struct {
	net.Listener
	rpc    func(conn net.Conn, first []byte)
	web    chan net.Conn
	failed chan error
	closed context.Context
	close  func() error
}

func newClientPort(l net.Listener, rpc func(conn net.Conn, first []byte)) *clientPort {
	closed, cancel := context.WithCancel(context.Background())
	p := &clientPort{Listener: l, rpc: rpc, web: make(chan net.Conn), failed: make(chan error),
		closed: closed, close: sync.OnceValue(func() error { cancel(); return l.Close() })}
	go p.run()
	return p
}

func (p *clientPort) run() {
	for {
		conn, err := p.Listener.Accept()
		if err == nil {
			go p.route(conn)
			continue
		}
		select {
		case p.failed <- err: // the caller of Accept backs off if too many files are open
		case <-p.closed.Done():
			return
		}
	}
}

// route passes a connection to the server for its protocol.
func (p *clientPort) route(conn net.Conn) {
	keep := context.AfterFunc(p.closed, func() { _ = conn.Close() })
	first, err := sniffProtocol(conn)
	if keep() && err == nil {
		// If TLS negotiated HTTP/2, the HTTP/2 server handles the connection and reports any
		// errors, whatever the client sends.
		if secure, ok := conn.(*tls.Conn); string(first) == http2Preface ||
			ok && secure.ConnectionState().NegotiatedProtocol == "h2" {
			p.rpc(conn, first)
			return
		}
		select {
		case p.web <- certs.WithPrefix(conn, first):
			return
		case <-p.closed.Done():
		}
	}
	_ = conn.Close() // nothing was written to it
}

// sniffProtocol reads just enough bytes to distinguish HTTP/2 from HTTP/1.
func sniffProtocol(conn net.Conn) ([]byte, error) {
	first := make([]byte, 0, len(http2Preface))
	err := conn.SetDeadline(time.Now().Add(firstBytesTimeout))
	for err == nil && len(first) < cap(first) && strings.HasPrefix(http2Preface, string(first)) {
		var n int
		n, err = conn.Read(first[len(first):cap(first)])
		first = first[:len(first)+n]
	}
	return first, errors.Join(err, conn.SetDeadline(time.Time{}))
}

// Accept implements net.Listener.
func (p *clientPort) Accept() (net.Conn, error) {
	select {
	case conn := <-p.web:
		return conn, nil
	case err := <-p.failed:
		return nil, err
	case <-p.closed.Done():
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. It also closes the connections whose protocol is not known yet.
func (p *clientPort) Close() error { return p.close() }
