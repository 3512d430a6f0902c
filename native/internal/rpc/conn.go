package rpc

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"net"
	"sync"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
)

const (
	// frameBytes and firstWindow are what HTTP/2 begins with.
	frameBytes  = 16 << 10
	firstWindow = 65535
	// connWindow is how much a client may have on its way. It is given back on arrival, so that no
	// stream holds up another.
	connWindow = 16 << 20
	// maxStreams bounds the calls of one connection; a client waits with further ones.
	maxStreams = 1 << 17
	// prefaceWait is how long a client may take to begin.
	prefaceWait = 30 * time.Second
	// closeWait is how long a client may take to read the last frames and go. A socket that is
	// closed while bytes arrive takes back what was sent.
	closeWait = time.Second
	readBytes = 8 << 10
)

// conn is one connection. Its goroutine reads; any goroutine writes.
type conn struct {
	server *Server
	socket net.Conn
	ctx    context.Context // knows the peer

	// These belong to the goroutine that reads.
	in      *bufio.Reader
	headers headerReader
	taken   int  // bytes that were not given back to the connection's window yet
	started bool // a starter took a call since the last read

	mu           sync.Mutex
	calls        map[uint32]*Call
	highest      uint32 // of the streams that the client began
	highestReset uint32 // of those that this end has reset
	canceled     uint32 // the last one that the client has reset
	admitted     uint32 // the highest one that was served
	state        connState
	output
	probe heldProbe
	usage
}

type connState uint8

const (
	greeting connState = iota // the client's preface has not come yet
	open
	warned   // the client was told to begin no more calls, and may not have heard it yet
	draining // it has: further calls are not served
	closed
)

func newConn(s *Server, socket net.Conn, first []byte) *conn {
	c := &conn{server: s, socket: socket, calls: map[uint32]*Call{}}
	c.in = bufio.NewReaderSize(io.MultiReader(bytes.NewReader(first), c), readBytes)
	c.headers.init()
	c.output.init(&c.mu)
	return c
}

// streamWindow holds two largest messages: a whole one can always arrive, even while up to half
// of the window is not given back yet.
func (c *conn) streamWindow() int {
	return max(2*(c.server.opt.MaxMessageBytes+prefixBytes), firstWindow)
}

// Read reads from the socket. All frames that came before are worked off by now, so what they
// caused is set going first, in one piece.
func (c *conn) Read(b []byte) (int, error) {
	c.tellStarted()
	c.mu.Lock()
	c.flush()
	for len(c.buf) > backlogBytes && c.state != closed {
		c.room.Wait()
	}
	c.mu.Unlock()
	n, err := c.socket.Read(b)
	c.server.received.Add(uint64(n))
	return n, err
}

func (c *conn) tellStarted() {
	if c.started {
		c.started = false
		c.server.opt.Started()
	}
}

// serve reads frames until the connection ends.
func (c *conn) serve() {
	if !c.greet() {
		return
	}
	frames := http2.NewFramer(nil, c.in)
	frames.SetReuseFrames()
	frames.SetMaxReadFrameSize(frameBytes)
	for first := true; ; first = false {
		f, err := frames.ReadFrame()
		if _, settings := f.(*http2.SettingsFrame); err == nil && first && !settings {
			err = errProtocol // the preface ends with them
		} else if err == nil {
			err = c.onFrame(f)
		}
		if err != nil && !c.survives(err) {
			return
		}
	}
}

// greet sends the server's preface, and reads the client's.
func (c *conn) greet() bool {
	var settings []byte
	for _, s := range [...]http2.Setting{
		{ID: http2.SettingInitialWindowSize, Val: uint32(c.streamWindow())},
		{ID: http2.SettingMaxConcurrentStreams, Val: maxStreams},
	} {
		settings = binary.BigEndian.AppendUint16(settings, uint16(s.ID))
		settings = binary.BigEndian.AppendUint32(settings, s.Val)
	}
	c.mu.Lock()
	c.frame(http2.FrameSettings, 0, 0, settings)
	c.numbers(http2.FrameWindowUpdate, 0, connWindow-firstWindow)
	c.mu.Unlock()

	_ = c.socket.SetReadDeadline(time.Now().Add(prefaceWait)) // the read tells if it is broken
	preface := make([]byte, len(http2.ClientPreface))
	if _, err := io.ReadFull(c.in, preface); err != nil || string(preface) != http2.ClientPreface {
		return false
	}
	_ = c.socket.SetReadDeadline(time.Time{})
	c.ctx = peer.NewContext(context.Background(), peerOf(c.socket))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state = max(c.state, open)
	return true
}

// peerOf tells who is at the other end, once something was read: TLS knows it only by then.
func peerOf(socket net.Conn) *peer.Peer {
	p := &peer.Peer{Addr: socket.RemoteAddr(), LocalAddr: socket.LocalAddr()}
	if secure, ok := socket.(*tls.Conn); ok {
		info := credentials.TLSInfo{State: secure.ConnectionState()}
		info.SecurityLevel = credentials.PrivacyAndIntegrity
		p.AuthInfo = info
	}
	return p
}

// survives tells the client of an error, and reports whether the connection goes on.
func (c *conn) survives(err error) bool {
	c.tellStarted()
	if one, ok := errors.AsType[http2.StreamError](err); ok {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.reset(one.StreamID, one.Code)
		return true
	}
	if errors.Is(err, http2.ErrFrameTooLarge) {
		err = http2.ConnectionError(http2.ErrCodeFrameSize)
	}
	if code, ok := errors.AsType[http2.ConnectionError](err); ok {
		c.mu.Lock()
		c.numbers(http2.FrameGoAway, 0, c.admitted, uint32(code))
		c.mu.Unlock()
		_ = c.socket.SetDeadline(time.Now().Add(closeWait))
		_, _ = io.Copy(io.Discard, c.in) // to read is to flush, too
	}
	return false
}

// drainPing is the ping behind a warning: the client's answer comes behind its last call.
var drainPing = [8]byte{'d', 'r', 'a', 'i', 'n'}

// drain has the client begin no more calls. Those on their way are still served (RFC 9113, 6.8).
func (c *conn) drain() {
	c.mu.Lock()
	was := c.state
	if was == open {
		c.state = warned
		c.numbers(http2.FrameGoAway, 0, math.MaxInt32, uint32(http2.ErrCodeNo))
		c.frame(http2.FramePing, 0, 0, drainPing[:])
		c.flush()
		time.AfterFunc(closeWait, func() { // a client that is frozen never answers
			c.mu.Lock()
			defer c.mu.Unlock()
			c.admitNoMore()
		})
	}
	c.mu.Unlock()
	if was == greeting {
		c.close()
	}
}

// admitNoMore tells a client that was warned which call is the last. The caller holds mu.
func (c *conn) admitNoMore() {
	if c.state == warned {
		c.state = draining
		c.numbers(http2.FrameGoAway, 0, c.admitted, uint32(http2.ErrCodeNo))
		c.flush()
	}
}

// closeIfDrained ends the reading soon if nothing is left to do. The caller holds mu.
func (c *conn) closeIfDrained() {
	if c.state == draining && len(c.calls) == 0 {
		_ = c.socket.SetReadDeadline(time.Now().Add(closeWait))
	}
}

// close ends the connection and its calls.
func (c *conn) close() {
	c.mu.Lock()
	c.state = closed
	for _, call := range c.calls {
		c.forget(call)
	}
	if c.expiry != nil {
		c.expiry.Stop()
	}
	c.room.Broadcast()
	c.mu.Unlock()
	_ = c.socket.Close() // nobody is left to be told
}
