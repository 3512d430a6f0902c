package certs

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"
)

// handshakeTimeout is how long a client may take to complete the TLS handshake.
const handshakeTimeout = 10 * time.Second

// refusedConnDrainTimeout and refusedConnDrainBytes limit how long and how much the listener reads
// from a refused client before closing the connection.
const (
	refusedConnDrainTimeout = time.Second
	refusedConnDrainBytes   = 64 << 10
)

// ListenOptions configure a TLS listener.
type ListenOptions struct {
	TLS *tls.Config
	// Plain also allows plaintext connections.
	Plain bool
	// Name identifies the listener in log messages.
	Name   string
	Logger *slog.Logger
	// OnInvalid, if it is not nil, is called with each client certificate that fails verification.
	OnInvalid func(*x509.Certificate)
}

// Listen wraps a plaintext listener with TLS. Closing the result also closes plain. Handshakes run
// concurrently and finish before Accept returns the connection, so a slow or silent client does not
// delay others.
func Listen(plain net.Listener, o ListenOptions) net.Listener {
	l := &tlsListener{
		Listener:        plain,
		options:         o,
		acceptResults:   make(chan acceptResult),
		refusalLoggedAt: map[refusedHandshake]time.Time{},
	}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	go l.acceptLoop()
	return l
}

type tlsListener struct {
	net.Listener
	options       ListenOptions
	acceptResults chan acceptResult
	ctx           context.Context
	cancel        context.CancelFunc

	mu              sync.Mutex
	refusalLoggedAt map[refusedHandshake]time.Time // when each refusal was last logged as a warning
}

type acceptResult struct {
	conn net.Conn
	err  error
}

// Accept implements net.Listener.
func (l *tlsListener) Accept() (net.Conn, error) {
	select {
	case a := <-l.acceptResults:
		return a.conn, a.err
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. It aborts the handshakes in progress.
func (l *tlsListener) Close() error {
	l.cancel()
	return l.Listener.Close()
}

func (l *tlsListener) acceptLoop() {
	for l.ctx.Err() == nil {
		c, err := l.Listener.Accept()
		if err == nil {
			go l.handshake(c)
			continue
		}
		// Pass the error to the caller of Accept, which decides what to do, such as waiting when
		// too many files are open.
		if !l.deliverToAccept(acceptResult{err: err}) || errors.Is(err, net.ErrClosed) {
			return
		}
	}
}

// deliverToAccept passes a result to Accept. It reports false if the listener was closed first.
func (l *tlsListener) deliverToAccept(a acceptResult) bool {
	select {
	case l.acceptResults <- a:
		return true
	case <-l.ctx.Done():
		return false
	}
}

// handshake performs the handshake on a new connection and passes it to Accept, or closes it on
// failure.
func (l *tlsListener) handshake(c net.Conn) {
	ended := context.AfterFunc(l.ctx, func() { _ = c.Close() })
	defer ended()
	_ = c.SetDeadline(time.Now().Add(handshakeTimeout))
	ready, err := l.negotiateTLS(c)
	if err != nil {
		l.logHandshakeFailure(c.RemoteAddr(), err)
		invalid, ok := errors.AsType[*tls.CertificateVerificationError](err)
		if ok && l.options.OnInvalid != nil {
			l.options.OnInvalid(invalid.UnverifiedCertificates[0])
		}
		// Drain the input first. Closing a socket with unread data resets the connection, which can
		// discard the error that was just sent to the client.
		_ = c.SetDeadline(time.Now().Add(refusedConnDrainTimeout))
		_, _ = io.CopyN(io.Discard, c, refusedConnDrainBytes)
		_ = c.Close()
		return
	}
	_ = c.SetDeadline(time.Time{})
	if !l.deliverToAccept(acceptResult{conn: ready}) {
		_ = c.Close()
	}
}

// errTLSRequired is the reason for refusing a plaintext client.
var errTLSRequired = errors.New("it does not use TLS, which this port requires")

func (l *tlsListener) negotiateTLS(c net.Conn) (net.Conn, error) {
	first := make([]byte, 1)
	if _, err := io.ReadFull(c, first); err != nil {
		return nil, err
	}
	begun := WithPrefix(c, first)
	// Every TLS connection starts with this byte, which is not a printable character.
	const handshakeRecord = 22
	if first[0] == handshakeRecord {
		return Handshake(context.Background(), tls.Server, begun, l.options.TLS)
	}
	if l.options.Plain {
		return begun, nil
	}
	// HTTP clients print this response, and gRPC clients report that it looks like HTTP/1.1.
	_, _ = io.WriteString(c, "HTTP/1.1 426 Upgrade Required\r\nUpgrade: TLS/1.2, HTTP/1.1\r\n"+
		"Connection: Upgrade, close\r\nContent-Type: text/plain\r\n\r\n"+
		"this port requires TLS: use https://\n")
	return nil, errTLSRequired
}

// WithPrefix returns a connection that yields first and then continues with the data from c. It
// puts back bytes that were read to detect the protocol.
func WithPrefix(c net.Conn, first []byte) net.Conn {
	if secure, ok := c.(*tls.Conn); ok {
		return &peekedTLSConn{peekedConn{c, first}, secure}
	}
	return &peekedConn{c, first}
}

type peekedTLSConn struct {
	peekedConn
	tlsConn *tls.Conn
}

// ConnectionState returns the TLS state, which http.Server uses to set Request.TLS.
func (c *peekedTLSConn) ConnectionState() tls.ConnectionState {
	return c.tlsConn.ConnectionState()
}

type peekedConn struct {
	net.Conn
	peekedBytes []byte
}

// Read implements net.Conn.
func (c *peekedConn) Read(p []byte) (int, error) {
	if len(c.peekedBytes) == 0 {
		return c.Conn.Read(p)
	}
	n := copy(p, c.peekedBytes)
	c.peekedBytes = c.peekedBytes[n:]
	return n, nil
}

// isDisconnect reports whether err means that the connection simply ended, rather than being
// refused by either end. That is normal: port scanners and load balancers only check that the port
// is open, and clients abandon a connection once they have another.
func isDisconnect(err error) bool {
	var op *net.OpError
	return errors.Is(err, io.EOF) || (errors.As(err, &op) && ExplainError(err) == "")
}

// refusedHandshake identifies a refused host and the reason.
type refusedHandshake struct{ host, reason string }

const (
	// refusalLogInterval is the minimum time between two warnings about the same refusal.
	refusalLogInterval = 10 * time.Minute
	// maxLoggedRefusals is the maximum number of refusals that are remembered.
	maxLoggedRefusals = 256
)

// logHandshakeFailure logs a failed handshake. Most clients retry forever, so the same refusal is
// logged as a warning only once per refusalLogInterval.
func (l *tlsListener) logHandshakeFailure(from net.Addr, err error) {
	if l.ctx.Err() != nil {
		return
	}
	level := slog.LevelDebug
	why := cmp.Or(ExplainError(err), err.Error())
	host, _, _ := net.SplitHostPort(from.String())
	if r := (refusedHandshake{host, why}); !isDisconnect(err) && l.shouldWarnOfRefusal(r) {
		level = slog.LevelWarn
	}
	l.options.Logger.Log(l.ctx, level, "a connection was refused", "port", l.options.Name,
		"remote", from, "why", why)
}

func (l *tlsListener) shouldWarnOfRefusal(r refusedHandshake) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if last, known := l.refusalLoggedAt[r]; known && now.Sub(last) < refusalLogInterval {
		return false
	}
	if len(l.refusalLoggedAt) == maxLoggedRefusals {
		clear(l.refusalLoggedAt)
	}
	l.refusalLoggedAt[r] = now
	return true
}
