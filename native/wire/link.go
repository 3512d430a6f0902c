package wire

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"syscall"
	"time"
)

// outboundLink maintains one outgoing connection to a peer, and redials it whenever it breaks.
type outboundLink struct {
	peer       *peer
	isDataConn bool // this is the peer's second connection, which carries data
	outage     peerOutage
}

// redialLoop keeps dialing while wanted returns true, and backs off after each failure. It also
// backs off after a short-lived connection. Otherwise two processes that displace each other's
// connections would do so forever without a pause.
func (l *outboundLink) redialLoop(wanted func() bool) {
	p := l.peer
	wait, afterBrief := minDialBackoff, minDialBackoff
	var hurriedAt time.Time
	for p.ctx.Err() == nil && wanted() {
		began := time.Now()
		connected, err := l.dialAndServe()
		var lasted time.Duration
		if connected {
			lasted = time.Since(began)
			wait, afterBrief = afterBrief, min(2*afterBrief, maxDialBackoff)
		}
		if lasted >= minStableConnTime {
			wait, afterBrief = minDialBackoff, minDialBackoff
		}
		if connected && !l.isDataConn && time.Since(hurriedAt) >= minStableConnTime {
			wait, hurriedAt = firstRedialPause, time.Now()
		}
		l.markDown(err, lasted)
		if !connected && !l.isDataConn {
			l.reportIfStopped(err)
			p.rotateAddress()
		}
		// If the dial failed, an incoming connection from the peer ends the pause early. If a
		// connection was established and then broke, wait for the whole pause, to prevent a
		// reconnect loop.
		var called <-chan struct{}
		if !connected && l.isDataConn {
			called = p.inboundConnSeen[1]
		} else if !connected {
			called = p.inboundConnSeen[0]
		}
		select {
		case <-p.ctx.Done():
		case <-called:
		case <-time.After(wait/2 + rand.N(wait/2)):
		}
		wait = min(2*wait, maxDialBackoff)
	}
}

// reportIfStopped calls Config.OnStopped if a dial's error shows that the peer's process is gone.
func (l *outboundLink) reportIfStopped(err error) {
	const refusedOnWindows = syscall.Errno(10061) // WSAECONNREFUSED
	t := l.peer.manager
	if t.cfg.OnStopped == nil ||
		!errors.Is(err, syscall.ECONNREFUSED) && !errors.Is(err, refusedOnWindows) {
		return
	}
	// While another connection lasts, the address may just be wrong, or messages may still arrive.
	t.mu.Lock()
	connected := len(t.nodeIDOwners[l.peer.node].conns) > 0
	t.mu.Unlock()
	if !connected {
		t.cfg.OnStopped(l.peer.node)
	}
}

// markDown records and logs why the connection is down. lasted is how long it was up, or 0 if it
// was never established.
func (l *outboundLink) markDown(err error, lasted time.Duration) {
	p := l.peer
	url := p.address()
	same := p.onDisconnected(l.isDataConn, err)
	if p.ctx.Err() != nil {
		return
	}
	text, level := "peer is down", slog.LevelInfo
	if l.isDataConn {
		// When the peer dies, both connections break. Leave the warning to the heartbeat
		// connection.
		text = "data connection is down"
		if lasted >= minStableConnTime {
			l.outage = peerOutage{startedAt: time.Now()}
		}
		lasted = 0
	}
	if l.outage.shouldWarn(time.Now(), lasted, err) {
		level = slog.LevelWarn
	} else if same {
		level = slog.LevelDebug
	}
	p.manager.cfg.Logger.Log(p.ctx, level, text, "peer", p.node, "url", url, "why", err)
}

// markUp logs that the connection is established, and returns a function to call when it ends. If
// the outage was logged as a warning, the recovery is logged as a warning too, but only once the
// connection has lasted for minStableConnTime.
func (l *outboundLink) markUp(hello Hello, url string) (ended func()) {
	text := "peer is up"
	if l.isDataConn {
		text = "data connection is up"
	}
	log := func(level slog.Level) {
		l.peer.manager.cfg.Logger.Log(l.peer.ctx, level, text,
			"peer", hello.Node, "url", url, "life", hello.Life)
	}
	if !l.outage.wasLogged() {
		log(slog.LevelInfo)
		return func() {}
	}
	steady := time.AfterFunc(minStableConnTime, func() { log(slog.LevelWarn) })
	return func() { steady.Stop() }
}

// dialAndServe dials one connection and serves it until it ends. It returns whether the handshake
// succeeded, and why the connection ended.
func (l *outboundLink) dialAndServe() (connected bool, err error) {
	p, t := l.peer, l.peer.manager
	ctx, cancel := context.WithTimeout(p.ctx, t.cfg.Timeout)
	url := p.address()
	c, err := dial(ctx, url, DialOptions{TLS: t.cfg.TLS, PlainToo: t.cfg.PlainToo,
		ReadLimit: maxHelloBytes}, t.subprotocols)
	cancel()
	if err != nil {
		return false, err
	}
	if !t.trackConn(c) {
		c.Cut()
		return false, ErrClosed
	}
	defer t.untrackConn(c)
	unhook := context.AfterFunc(p.ctx, func() { c.Close(CodeAway, "no longer dialing this peer") })
	defer unhook()
	hello, err := l.handshake(c, url)
	if err != nil {
		return false, err
	}
	defer t.releaseNodeID(hello.Node, c)
	p.onConnected(hello)
	defer l.markUp(hello, url)()
	return true, l.serve(c, hello)
}

// errDataConnUnsupported ends a data connection to a peer that does not support one, which happens
// when the peer has been restarted with an older version.
var errDataConnUnsupported = errors.New(
	"wire: the peer does not support a separate data connection")

// handshake performs the dialing side of the handshake.
func (l *outboundLink) handshake(c *Conn, url string) (Hello, error) {
	p, t := l.peer, l.peer.manager
	mine := t.cfg.Hello()
	mine.Version = subprotocolVersion(c.subprotocol())
	switch {
	case mine.Version == minHelloVersion && l.isDataConn:
		return Hello{}, errDataConnUnsupported
	case mine.Version == minHelloVersion:
		mine.Purpose = ForAll
	case l.isDataConn:
		mine.Purpose = ForBulk
	default:
		mine.Purpose = ForUrgent
	}
	late := time.AfterFunc(t.cfg.Timeout, c.Cut)
	defer late.Stop()
	if err := c.Write(mine.AppendTo(nil), false); err != nil {
		return Hello{}, fmt.Errorf("wire: sending hello: %w", err)
	}
	b, _, err := c.Read(nil)
	closeErr := (*ClosedError)(nil)
	if errors.As(err, &closeErr) &&
		(closeErr.Code == CodeRefused || closeErr.Code == CodeDuplicate) {
		t.counters.refusedByPeer.Add(1)
		t.withdrawIfReportedDuplicate(closeErr)
		return Hello{},
			&refusedError{refusedBy: fmt.Sprintf("node %d", p.node), reason: closeErr.Reason}
	}
	if err != nil {
		return Hello{}, fmt.Errorf("wire: waiting for hello: %w", err)
	}
	hello, err := DecodeHello(b)
	if err == nil && hello.Node != p.node {
		err = fmt.Errorf("node %d answered instead of node %d", hello.Node, p.node)
	}
	if err == nil {
		hello.Purpose, hello.Certificate = mine.Purpose, c.peerCertificate
		err = t.checkHello(&mine, &hello)
	}
	if err == nil {
		err = t.claimNodeID(c, &hello, true)
	}
	if err != nil {
		t.refuseHandshake(c, url, hello, err)
		return Hello{}, &refusedError{reason: err.Error(), logged: true}
	}
	c.setReadLimit(t.maxFrameBytes)
	return hello, nil
}

// serve sends queued messages until the connection ends. Two more goroutines read from the
// connection and ping the peer.
func (l *outboundLink) serve(c *Conn, hello Hello) error {
	t := l.peer.manager
	var beside sync.WaitGroup
	var readErr, pingErr error
	beside.Go(func() { readErr = t.readLoop(c, hello) })
	beside.Go(func() { pingErr = t.pingLoop(c, hello.Purpose, l.recordRTT) })
	writeErr := (&frameWriter{peer: l.peer, conn: c, connPurpose: hello.Purpose}).run()
	c.cancel()
	beside.Wait()
	// Prefer the peer's close reason or a frame error, which explain more than a failed write to a
	// closed connection.
	if closeErr := (*ClosedError)(nil); errors.As(readErr, &closeErr) ||
		errors.Is(readErr, errInvalidFrame) {
		return readErr
	}
	// The first goroutine to fail canceled the others, so return the error that is not a
	// cancellation.
	for _, err := range [...]error{pingErr, readErr, writeErr} {
		if err != nil && !errors.Is(err, context.Canceled) {
			return err
		}
	}
	return readErr
}

// recordRTT records a ping's round-trip time. It ignores the data connection, where a ping may have
// waited behind large messages.
func (l *outboundLink) recordRTT(rtt time.Duration) {
	if l.isDataConn {
		return
	}
	if l.peer.manager.cfg.OnPing != nil {
		l.peer.manager.cfg.OnPing(l.peer.node, rtt)
	}
	l.peer.mu.Lock()
	defer l.peer.mu.Unlock()
	l.peer.rtt = rtt
}
