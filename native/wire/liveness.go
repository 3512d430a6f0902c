package wire

import (
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"
)

const (
	// maxRetransmissions is the number of unanswered retransmissions after which a connection is
	// replaced. TCP doubles its pause after each, so a new connection would notice the network's
	// return sooner than the next one. The kernel derives the pauses from the round-trip time, so a
	// slow link gets more time. On a local network, they add up to about 1.5 s.
	maxRetransmissions = 3
	// retransmissionCheckInterval is how often the kernel is asked for that number, once it is
	// above zero. Until then quietCheckInterval is enough, because TCP needs longer than that from
	// its first retransmission to its third.
	retransmissionCheckInterval = 250 * time.Millisecond
	quietCheckInterval          = time.Second
	// minBlockedWriteTime is the duration from which a write must have waited for buffer space.
	minBlockedWriteTime = 100 * time.Millisecond
)

var errUnacknowledged = errors.New("wire: the other machine stopped acknowledging packets")

// A watchedSocket is a dialed TCP connection that closes itself when its packets no longer arrive.
type watchedSocket struct {
	*net.TCPConn
	abortReason atomic.Pointer[error]
}

// watch checks the connection periodically until it is closed. It takes two checks in a row to
// abort the connection, so that the last retransmission has time to be answered.
func (s *watchedSocket) watch(wasStalled bool) {
	count, known := unansweredRetransmissions(s.TCPConn)
	switch stalled := count >= maxRetransmissions; {
	case !known: // the connection is closed, or only pings can tell on this system
	case stalled && wasStalled:
		s.abort(errUnacknowledged)
	case count == 0:
		time.AfterFunc(quietCheckInterval, func() { s.watch(false) })
	default:
		time.AfterFunc(retransmissionCheckInterval, func() { s.watch(stalled) })
	}
}

// abort closes the connection and discards its unsent data, which the kernel would otherwise still
// deliver when the network returns.
func (s *watchedSocket) abort(why error) {
	s.abortReason.CompareAndSwap(nil, &why)
	// Both calls fail only if the socket is closed already.
	_ = s.SetLinger(0)
	_ = s.Close()
}

// explain replaces the error that ended the connection by the reason for abort, if there is one.
func (s *watchedSocket) explain(err error) error {
	// A close frame also fails the ping that is in flight, but says more than that failure.
	_, closedByPeer := errors.AsType[*ClosedError](err)
	if why := s.abortReason.Load(); why != nil && !closedByPeer {
		return *why
	}
	return err
}

// clockOrigin lets a monotonic time be stored in an integer.
var clockOrigin = time.Now()

// lastContact holds the time of the latest evidence that a connection's other end is alive. Data
// that arrives is such evidence. A write is not, unless it had to wait for the other end to take
// earlier data, because the kernel buffers writes during a cut too.
type lastContact struct{ at atomic.Int64 }

func (l *lastContact) note() { l.at.Store(int64(time.Since(clockOrigin))) }

func (l *lastContact) age() time.Duration {
	return time.Since(clockOrigin) - time.Duration(l.at.Load())
}

// pingLoop pings the peer periodically until the connection ends, or until a ping times out and the
// peer has been silent for the given time. That time is positive for a data connection, where the
// ping may be queued behind a large message.
func (ps *Peers) pingLoop(c *Conn, silence time.Duration, measured func(time.Duration)) error {
	every := time.NewTicker(ps.cfg.PingEvery)
	defer every.Stop()
	for {
		select {
		case <-c.ctx.Done():
			return nil
		case <-every.C:
		}
		begin := time.Now()
		err := c.pingAndWait(ps.cfg.Timeout)
		switch {
		case err == nil:
			measured(time.Since(begin))
		case c.ctx.Err() != nil:
			return nil // the connection was closed during the ping
		case c.contact.age() >= silence:
			err = fmt.Errorf("wire: the peer did not answer a ping: %w", err)
			c.abort(err)
			return err
		}
	}
}

// abort ends a connection whose other end has stopped answering.
func (c *Conn) abort(why error) {
	if c.socket != nil {
		c.socket.abort(why)
	}
	c.cancel()
}
