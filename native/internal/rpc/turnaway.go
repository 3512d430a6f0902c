package rpc

import (
	"cmp"
	"context"
	"hash/crc32"
	"math"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc"
)

const (
	// turnAwayTime is how long TurnAway keeps a client away. It exceeds the 250 ms after which a
	// client that uses only one of its addresses tries the next.
	turnAwayTime = 300 * time.Millisecond
	// gatherTime is how long a connection's calls are collected before they are turned away
	// together. A repeated call may arrive just behind a new one.
	gatherTime = 50 * time.Millisecond
	// repeatWindow is how soon after its handshake a client sends the calls that waited for it.
	repeatWindow = 100 * time.Millisecond
	// reconnectRoundTrips counts those of a refusal, and of the handshakes of TCP, TLS and HTTP/2.
	reconnectRoundTrips = 4
	// maxRepeatableBytes is well below the 256 KiB that gRPC keeps for repeating a call.
	maxRepeatableBytes = 128 << 10
	// maxExactTimeout is the timeout above which a client may round it by more than 100 ms.
	maxExactTimeout = 90 * time.Second

	refusalLifetime = 5 * time.Second
	maxRefusedCalls = 1 << 16
)

// repeatingLibraries matches the user agents of the libraries that repeat a refused call by default:
// Go's, Java's from 1.40, the C core from 23 (gRPC 1.45), and Node's from 1.8.
var repeatingLibraries = regexp.MustCompile(
	`\bgrpc-(go/|java[-a-z]*/1\.([4-9]\d|\d{3})|c/(2[3-9]|[3-9]\d|\d{3})|node-js/1\.([89]|\d\d))`)

// CanTurnAway reports whether the client of a call would repeat it after TurnAway.
func CanTurnAway(ctx context.Context) bool {
	s, ok := grpc.ServerTransportStreamFromContext(ctx).(transportStream)
	return ok && s.call.httpResponse == nil && !s.hasLargeRequest && !s.isProxied() &&
		repeatingLibraries.MatchString(s.call.Header("user-agent"))
}

// isProxied recognizes an HTTP/2 proxy, which forwards the user agent but may not repeat a call.
func (s *serverStream) isProxied() bool {
	headers := []string{"forwarded", "via", "x-forwarded-for", "x-forwarded-proto"}
	return slices.ContainsFunc(headers, func(name string) bool { return s.call.Header(name) != "" })
}

// hasSentTooMuch reports whether a held stream has outgrown what its client keeps for repeating it.
// The caller holds the connection's mu.
func (s *serverStream) hasSentTooMuch() bool { return len(s.call.unreadBody) > maxRepeatableBytes }

// TurnAway tries to send a call to another of its client's servers. CanTurnAway must hold, and no
// handler may have seen the call. If the result is true, the call has ended, and must not be served.
//
// It drains the connection, tells the client that the call was not processed, and briefly delays
// new handshakes. gRPC then repeats the call on another connection, even if it is a write, but only
// once. A call that comes back here is therefore not refused again. It also shows that its client
// has no other server, so that connection is left alone for stepAsideInterval.
func TurnAway(ctx context.Context) bool {
	s := grpc.ServerTransportStreamFromContext(ctx).(transportStream).serverStream
	c := s.call.conn
	d := c.joinDeparture(s)
	<-d.decided

	c.mu.Lock()
	defer c.mu.Unlock()
	if s.call.removedFromConn.Load() {
		return true
	}
	// Later on, the client has connected again, and could repeat the call on that connection.
	isAway := time.Since(d.drainedAt) < turnAwayTime+c.roundTrip
	wouldRepeat := !s.needsGoAway() && !s.isRepeated() && !s.hasSentTooMuch()
	if !isAway || !wouldRepeat || !c.server.refused.add(s) {
		return false
	}
	c.resetStream(s.call.streamID, http2.ErrCodeRefusedStream)
	c.flushSoon()
	return true
}

// A departure is one attempt to turn a connection's client away. The connection's mu guards it.
type departure struct {
	calls     []*serverStream // those that wait for the decision
	decided   chan struct{}
	drainedAt time.Time // zero if the client stays
	expiresAt time.Time // when the next attempt may begin; zero until the decision
}

// joinDeparture returns the connection's current departure, and begins one if necessary.
func (c *conn) joinDeparture(s *serverStream) *departure {
	c.mu.Lock()
	defer c.mu.Unlock()
	d := c.departure
	if d == nil || (!d.expiresAt.IsZero() && time.Now().After(d.expiresAt)) {
		d = &departure{decided: make(chan struct{})}
		c.departure = d
		time.AfterFunc(gatherTime, func() {
			defer close(d.decided)
			if c.decideDeparture(d) {
				c.drain()
			}
		})
	}
	if d.expiresAt.IsZero() {
		d.calls = append(d.calls, s)
	}
	return d
}

// decideDeparture reports whether the client has to leave.
func (c *conn) decideDeparture(d *departure) (leaves bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	calls := d.calls
	d.calls = nil
	d.expiresAt = now.Add(stepAsideInterval)
	if c.state != stateOpen || slices.ContainsFunc(calls, (*serverStream).isRepeated) {
		return false
	}

	byGoAway := calls[0].needsGoAway()
	if byGoAway {
		calls = c.newestOf(calls)
	}

	// If no call can come back in time, a client with one server would be sent away without end.
	backAt := now.Add(turnAwayTime + repeatWindow + reconnectRoundTrips*c.roundTrip)
	canComeBack := func(s *serverStream) bool { return s.timeout() > backAt.Sub(s.arrivedAt) }
	if !slices.ContainsFunc(calls, canComeBack) {
		d.expiresAt = now
		return false
	}

	d.drainedAt = now
	c.server.refused.noteDeparture()
	if byGoAway {
		c.disown(calls)
	}
	return true
}

// needsGoAway recognizes gRPC's C core, which fails a call after REFUSED_STREAM. It repeats only
// those whose stream ID is above the one in a GOAWAY frame.
func (s *serverStream) needsGoAway() bool {
	return strings.Contains(s.call.Header("user-agent"), "grpc-c/")
}

// newestOf returns those of the calls that no other call has followed, newest first. Any other call
// may have been executed, so a GOAWAY must cover it. The caller holds mu.
func (c *conn) newestOf(calls []*serverStream) []*serverStream {
	slices.SortFunc(calls, func(a, b *serverStream) int {
		return cmp.Compare(b.call.streamID, a.call.streamID)
	})
	for i, s := range calls {
		if s.call.streamID+2*uint32(i) != c.highestAcceptedStream { // clients use the odd IDs
			return calls[:i]
		}
	}
	return calls
}

// disown ends the result of newestOf with a final GOAWAY. The caller holds mu.
func (c *conn) disown(newest []*serverStream) {
	c.highestResetStream = c.highestOpenedStream // so that their late frames are ignored
	for _, s := range newest {
		if s.hasSentTooMuch() || !c.server.refused.add(s) {
			break
		}
		c.highestAcceptedStream = max(s.call.streamID, 2) - 2
		if !s.call.removedFromConn.Load() {
			c.removeCall(s.call)
		}
	}
	c.state = stateGoAwaySent
	c.sendFinalGoAway()
}

// timeout returns how much time the call had left when it arrived.
func (s *serverStream) timeout() time.Duration {
	if s.call.deadline.IsZero() {
		return math.MaxInt64
	}
	return s.call.deadline.Sub(s.arrivedAt)
}

// isRepeated reports whether a call may be the second attempt of a refused one. gRPC does not mark
// such an attempt, and a new call can have the same request. The caller holds the connection's mu.
func (s *serverStream) isRepeated() bool {
	c := s.call.conn
	firstTimeout, wasRefused := c.server.refused.find(s.fingerprint())
	sinceHandshake := s.arrivedAt.Sub(c.settingsSentAt) - c.roundTrip
	switch {
	case !wasRefused:
		return false
	// A client that does not wait for the handshake has set its timeout before the delay.
	case !c.settingsAcknowledged || sinceHandshake < 0:
		return true
	case s.timeout() > maxExactTimeout:
		return sinceHandshake < repeatWindow
	}
	// A repeated call has spent a part of its timeout on the delay.
	return s.timeout() < firstTimeout-turnAwayTime*2/3
}

// A fingerprint is what both attempts of a call have in common.
type fingerprint struct {
	host    string
	method  *registeredMethod
	request uint32 // the checksum of the first message; 0 if none has arrived
}

// fingerprint requires the connection's mu.
func (s *serverStream) fingerprint() fingerprint {
	request := s.unaryRequest
	if s.call.method.streamDesc != nil {
		first, _, _ := splitFirstMessage(s.call.unreadBody, maxRepeatableBytes)
		request = first.data
	}
	// All clients of a Unix socket have the empty host.
	host, _, _ := net.SplitHostPort(s.call.conn.socket.RemoteAddr().String())
	return fingerprint{host, s.call.method, crc32.ChecksumIEEE(request)}
}

// refusedCalls remembers the calls that were recently turned away. The zero value is ready for use.
type refusedCalls struct {
	mu            sync.Mutex
	calls         map[fingerprint]refusedCall
	lastDeparture time.Time
}

type refusedCall struct {
	timeout time.Duration // the longest of all calls with this fingerprint
	expiry  *time.Timer
}

// add remembers a call, and reports false if there is no room for it.
func (r *refusedCalls) add(s *serverStream) bool {
	key := s.fingerprint()
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.calls) >= maxRefusedCalls {
		return false
	}
	if r.calls == nil {
		r.calls = map[fingerprint]refusedCall{}
	}

	call, known := r.calls[key]
	if known {
		call.expiry.Reset(refusalLifetime)
	} else {
		call.expiry = time.AfterFunc(refusalLifetime, func() { r.forget(key) })
	}
	call.timeout = max(call.timeout, s.timeout())
	r.calls[key] = call
	return true
}

func (r *refusedCalls) forget(key fingerprint) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.calls, key)
	if len(r.calls) == 0 {
		r.calls = nil // a map never shrinks
	}
}

func (r *refusedCalls) find(key fingerprint) (timeout time.Duration, found bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	call, found := r.calls[key]
	if !found { // a stream may have been refused before its first message
		key.request = 0
		call, found = r.calls[key]
	}
	return call.timeout, found
}

func (r *refusedCalls) noteDeparture() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lastDeparture = time.Now()
}

// handshakeDelay returns how long a new connection has to wait. The server cannot tell which one is
// from a client that it has just turned away.
func (r *refusedCalls) handshakeDelay() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.lastDeparture) < stepAsideTime {
		return turnAwayTime
	}
	return 0
}
