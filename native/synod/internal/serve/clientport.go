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
	// http2Preface is how every gRPC client begins. No request of HTTP/1 begins so.
	http2Preface = "PRI "
	// greetingWait is how long a client may take to say it.
	greetingWait = 30 * time.Second
)

// clientPort lets the port of clients speak HTTP/1 beside gRPC, since tools that were made for etcd
// ask there for /health, /metrics and /v3/. It is the listener of the connections that speak
// HTTP/1, and gives the others to the server of HTTP/2, which serves all paths too.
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
			go p.sort(conn)
			continue
		}
		select {
		case p.failed <- err: // who calls Accept waits, if too many files are open
		case <-p.closed.Done():
			return
		}
	}
}

// sort gives a connection to the server of its protocol.
func (p *clientPort) sort(conn net.Conn) {
	keep := context.AfterFunc(p.closed, func() { _ = conn.Close() })
	first, err := firstWord(conn)
	if keep() && err == nil {
		// A client that has agreed on HTTP/2 gets its errors, whatever it sends.
		if secure, ok := conn.(*tls.Conn); string(first) == http2Preface ||
			ok && secure.ConnectionState().NegotiatedProtocol == "h2" {
			p.rpc(conn, first)
			return
		}
		select {
		case p.web <- certs.Begun(conn, first):
			return
		case <-p.closed.Done():
		}
	}
	_ = conn.Close() // nothing was answered on it
}

// firstWord reads as much as tells the protocols apart.
func firstWord(conn net.Conn) ([]byte, error) {
	first := make([]byte, 0, len(http2Preface))
	err := conn.SetDeadline(time.Now().Add(greetingWait))
	for err == nil && len(first) < cap(first) && strings.HasPrefix(http2Preface, string(first)) {
		var n int
		n, err = conn.Read(first[len(first):cap(first)])
		first = first[:len(first)+n]
	}
	return first, errors.Join(err, conn.SetDeadline(time.Time{}))
}

// Accept is net.Listener's.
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

// Close is net.Listener's. Connections that have not said yet what they speak end with it.
func (p *clientPort) Close() error { return p.close() }
