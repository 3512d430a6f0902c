package certs

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"
)

// handshakeWait bounds how long a client may take until its connection is encrypted.
const handshakeWait = 10 * time.Second

// farewellWait and farewellBytes bound how long a client that was refused may take to go.
const (
	farewellWait  = time.Second
	farewellBytes = 64 << 10
)

// ListenOptions say how a listener treats its clients.
type ListenOptions struct {
	TLS *tls.Config
	// Plain lets clients without TLS in, too.
	Plain bool
	// Name is that of the listener in the log.
	Name   string
	Logger *slog.Logger
}

// Listen makes a listener of encrypted connections of one of plain ones, and closes that one with
// it. Handshakes happen beside each other and before Accept returns, so that who is slow or silent
// delays nobody, and what stands above gets connections that are ready.
func Listen(plain net.Listener, o ListenOptions) net.Listener {
	l := &listener{Listener: plain, opt: o, accepted: make(chan accepted),
		told: map[refusal]time.Time{}}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	go l.run()
	return l
}

type listener struct {
	net.Listener
	opt      ListenOptions
	accepted chan accepted
	ctx      context.Context
	cancel   context.CancelFunc

	mu   sync.Mutex
	told map[refusal]time.Time // when the log was told last
}

type accepted struct {
	conn net.Conn
	err  error
}

// Accept is net.Listener's.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case a := <-l.accepted:
		return a.conn, a.err
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close is net.Listener's. Handshakes under way end.
func (l *listener) Close() error {
	l.cancel()
	return l.Listener.Close()
}

func (l *listener) run() {
	for l.ctx.Err() == nil {
		c, err := l.Listener.Accept()
		if err == nil {
			go l.handshake(c)
			continue
		}
		// Who calls Accept knows what to do: it waits, if too many files are open.
		if !l.hand(accepted{err: err}) || errors.Is(err, net.ErrClosed) {
			return
		}
	}
}

// hand gives Accept something to return, and reports false if the listener was closed first.
func (l *listener) hand(a accepted) bool {
	select {
	case l.accepted <- a:
		return true
	case <-l.ctx.Done():
		return false
	}
}

// handshake makes a connection ready, or ends it.
func (l *listener) handshake(c net.Conn) {
	ended := context.AfterFunc(l.ctx, func() { _ = c.Close() })
	defer ended()
	_ = c.SetDeadline(time.Now().Add(handshakeWait))
	ready, err := l.secure(c)
	if err != nil {
		l.report(c.RemoteAddr(), err)
		// A connection that is closed before all was read takes back what the client was told.
		_ = c.SetDeadline(time.Now().Add(farewellWait))
		_, _ = io.CopyN(io.Discard, c, farewellBytes)
		_ = c.Close()
		return
	}
	_ = c.SetDeadline(time.Time{})
	if !l.hand(accepted{conn: ready}) {
		_ = c.Close()
	}
}

// errPlain is why a client is refused that speaks no TLS.
var errPlain = errors.New("it speaks no TLS, which this port wants")

func (l *listener) secure(c net.Conn) (net.Conn, error) {
	first := make([]byte, 1)
	if _, err := io.ReadFull(c, first); err != nil {
		return nil, err
	}
	begun := Begun(c, first)
	const handshakeRecord = 22 // with which TLS begins, and no text
	if first[0] == handshakeRecord {
		secure := tls.Server(begun, l.opt.TLS)
		return secure, secure.Handshake()
	}
	if l.opt.Plain {
		return begun, nil
	}
	// Clients of HTTP print this, and those of gRPC say that it looks like HTTP.
	_, _ = io.WriteString(c, "HTTP/1.1 426 Upgrade Required\r\nUpgrade: TLS/1.2, HTTP/1.1\r\n"+
		"Connection: Upgrade, close\r\nContent-Type: text/plain\r\n\r\n"+
		"this port speaks TLS: https:// is expected\n")
	return nil, errPlain
}

// Begun returns a connection of which something was read already, to tell what is spoken there: its
// readers get that first.
func Begun(c net.Conn, first []byte) net.Conn {
	if secure, ok := c.(*tls.Conn); ok {
		return &begunTLS{begun{c, first}, secure}
	}
	return &begun{c, first}
}

type begunTLS struct {
	begun
	secure *tls.Conn
}

// ConnectionState is where an http.Server gets Request.TLS from.
func (b *begunTLS) ConnectionState() tls.ConnectionState { return b.secure.ConnectionState() }

type begun struct {
	net.Conn
	first []byte
}

// Read is net.Conn's.
func (b *begun) Read(p []byte) (int, error) {
	if len(b.first) == 0 {
		return b.Conn.Read(p)
	}
	n := copy(p, b.first)
	b.first = b.first[n:]
	return n, nil
}

// broke reports whether a connection ended, and nobody refused it: port scans and load balancers
// only look whether somebody listens, and clients give up when they have another connection.
func broke(err error) bool {
	var op *net.OpError
	return errors.Is(err, io.EOF) || errors.As(err, &op) && Why(err) == ""
}

// refusal is who was refused, and why.
type refusal struct{ host, why string }

const (
	// remindAfter is how long a refusal that comes again is no news.
	remindAfter = 10 * time.Minute
	// maxTold bounds how many refusals are remembered.
	maxTold = 256
)

// report tells the log of a client that was refused. Most clients try again for ever: that is
// warned of once in a while.
func (l *listener) report(from net.Addr, err error) {
	if l.ctx.Err() != nil {
		return
	}
	level := slog.LevelDebug
	why := cmp.Or(Why(err), err.Error())
	host, _, _ := net.SplitHostPort(from.String())
	if r := (refusal{host, why}); !broke(err) && l.isNews(r) {
		level = slog.LevelWarn
	}
	l.opt.Logger.Log(l.ctx, level, "a connection was refused", "port", l.opt.Name, "remote", from,
		"why", why)
}

func (l *listener) isNews(r refusal) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if last, known := l.told[r]; known && now.Sub(last) < remindAfter {
		return false
	}
	if len(l.told) == maxTold {
		clear(l.told)
	}
	l.told[r] = now
	return true
}
