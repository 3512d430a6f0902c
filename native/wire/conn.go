//lint:file-ignore SA1019 this module path is required here; its successor differs in this file only

package wire

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unicode/utf8"

	"nhooyr.io/websocket"
)

const (
	// closeGrace is how long a closing end waits for the other to say so too.
	closeGrace = 500 * time.Millisecond

	maxReasonBytes = 123 // RFC 6455: a control frame of 125 bytes less two of code
	smallestBuffer = 4 << 10
	// fragmentBytes is how much of a message is written at once. Pings go between two fragments:
	// while a large message takes its time over a slow link, both ends see that the other lives.
	fragmentBytes = 32 << 10
)

// Code says why a connection is closed, in the numbers of RFC 6455.
type Code uint16

const (
	CodeNormal   Code = 1000 // nothing is left to do
	CodeAway     Code = 1001 // this end stops or wants the handshake again
	CodeGarbage  Code = 1007 // what came cannot be read
	CodeRefused  Code = 1008 // the other end, or what it does, is not admitted
	CodeTooBig   Code = 1009 // a message above the read limit
	CodeTryLater Code = 1013 // too many connections, or too slow
	// CodeDuplicate, of the numbers that RFC 6455 leaves to applications: another process with the
	// disk of the other end is connected and answers. Nodes of version 3 on get this code.
	CodeDuplicate Code = 4001
)

// ClosedError is what Read returns when the other end closed the connection and said why.
type ClosedError struct {
	Code   Code
	Reason string
}

func (e *ClosedError) Error() string {
	return fmt.Sprintf("wire: closed by the other end (%d): %s", e.Code, e.Reason)
}

// Conn is one WebSocket connection. One goroutine reads, any may write; pings of the other end are
// answered while one reads, so one always must.
type Conn struct {
	ws       *websocket.Conn
	out      *coalescer    // of the end that dialed; else nil
	in       *directReader // of the end that was dialed, or nil
	limit    int           // of a message that is read
	sender   sync.Mutex    // held while a message is written; pings may go between its fragments
	activity atomic.Uint64 // rises with each part of a message that is read or written
	ctx      context.Context
	cancel   context.CancelFunc
	// certificate is that of the other end; nil without TLS, or if a client showed none.
	certificate *x509.Certificate
}

// DialOptions say how to connect. The zero value will do.
type DialOptions struct {
	TLS       *tls.Config // for wss; nil takes the system's roots
	PlainToo  bool        // a wss address whose other end speaks no TLS is dialed without
	ReadLimit int         // bytes of a message at most; 0 is 32 KiB
	Bearer    string      // a token for the header Authorization; "" sends none
}

// Dial connects to a ws:// or wss:// address within the time of ctx. Proxies are not asked.
func Dial(ctx context.Context, url string, opt DialOptions) (*Conn, error) {
	return dial(ctx, url, opt, nil)
}

// dial is Dial with WebSocket subprotocols for the other end to choose from, the best first.
func dial(ctx context.Context, url string, opt DialOptions, protocols []string) (*Conn, error) {
	// A transport of its own: after the upgrade the connection belongs to nobody else.
	d := dialer{opt: opt}
	client := &http.Client{
		Transport: &http.Transport{
			DialContext: d.plain, DialTLSContext: d.secure, DisableKeepAlives: true,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error {
			return http.ErrUseLastResponse
		},
	}
	header := http.Header{}
	if opt.Bearer != "" {
		header.Set("Authorization", "Bearer "+opt.Bearer)
	}
	ws, resp, err := websocket.Dial(ctx, url, &websocket.DialOptions{
		HTTPClient: client, Subprotocols: protocols, HTTPHeader: header,
	})
	if err != nil && resp != nil && resp.Body != nil {
		said, _ := io.ReadAll(io.LimitReader(resp.Body, 200))
		if resp.StatusCode == http.StatusUpgradeRequired {
			return nil, &refusedError{by: resp.Request.URL.Host,
				why: strings.TrimSpace(string(said))}
		}
		return nil, fmt.Errorf("wire: dialing %s: %w: %q", url, err, said)
	}
	if d.certificate != nil && err != nil {
		err = refusedByTLS(d.out.RemoteAddr().String(), err)
	}
	if refused := (*refusedError)(nil); errors.As(err, &refused) {
		return nil, refused
	}
	if op := (*net.OpError)(nil); errors.As(err, &op) {
		return nil, fmt.Errorf("wire: %w", op) // it names the address already
	}
	if err != nil {
		return nil, fmt.Errorf("wire: dialing %s: %w", url, err)
	}
	c := newConn(ws, opt.ReadLimit)
	c.out, c.certificate = d.out, d.certificate
	// The library ends only the writes that it knows of.
	context.AfterFunc(c.ctx, func() { _ = c.out.Close() })
	return c, nil
}

// AcceptOptions say whom to let in.
type AcceptOptions struct {
	// Origins are hosts, as path.Match patterns, whose pages may connect besides those of this
	// server. A request without Origin does not come from a page and is let in.
	Origins []string
	// Hosts, unless empty, are the only names under which this server may be asked for. Without
	// it a page that points its own name at this address passes for one of this server.
	Hosts     []string
	ReadLimit int // bytes of a message at most; 0 is 32 KiB
	// Protocols are the WebSocket subprotocols that this end speaks; none is spoken with all.
	Protocols []string
}

// Accept makes a WebSocket connection of a request; if that fails it has answered the request.
func Accept(w http.ResponseWriter, r *http.Request, opt AcceptOptions) (*Conn, error) {
	if len(opt.Hosts) > 0 && !slices.Contains(opt.Hosts, r.Host) {
		http.Error(w, "this server does not go by that name", http.StatusForbidden)
		return nil, fmt.Errorf("wire: request for host %q, expected one of %q", r.Host, opt.Hosts)
	}
	origins := make([]string, len(opt.Origins))
	for i, host := range opt.Origins {
		origins[i] = literal(host)
	}
	upgrade := &directUpgrade{ResponseWriter: w}
	ws, err := websocket.Accept(upgrade, r, &websocket.AcceptOptions{
		OriginPatterns: origins, Subprotocols: opt.Protocols,
	})
	if err != nil {
		return nil, fmt.Errorf("wire: accepting %s: %w", r.RemoteAddr, err)
	}
	c := newConn(ws, opt.ReadLimit)
	if c.in = upgrade.reader; c.in != nil {
		// The library ends only the reads that it knows of.
		context.AfterFunc(c.ctx, func() { _ = c.in.Close() })
	}
	// Only what was verified says who is there: a listener may ask for certificates and not judge.
	if r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
		c.certificate = r.TLS.VerifiedChains[0][0]
	}
	return c, nil
}

// literal keeps the brackets of an IPv6 address from being read as a set of characters.
func literal(host string) string {
	address, port, found := strings.Cut(strings.TrimPrefix(host, "["), "]")
	if !found || net.ParseIP(address) == nil {
		return host
	}
	return `\[` + address + `\]` + port
}

func newConn(ws *websocket.Conn, limit int) *Conn {
	c := &Conn{ws: ws}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	if limit > 0 {
		c.setReadLimit(limit)
	}
	return c
}

// protocol is the subprotocol that both ends speak, "" if there is none.
func (c *Conn) protocol() string { return c.ws.Subprotocol() }

// setReadLimit bounds the messages that are read from now on.
func (c *Conn) setReadLimit(bytes int) {
	c.limit = bytes
	c.ws.SetReadLimit(int64(bytes))
}

// Read waits for a message and returns it in buf, or in a larger buffer in its place; hand the
// result to the next Read. The error is a *ClosedError if the other end said why it closed.
func (c *Conn) Read(buf []byte) (msg []byte, text bool, err error) {
	if c.in != nil {
		if msg, taken, err := c.in.take(buf, c.limit); taken {
			c.activity.Add(1)
			return msg, false, closed(err)
		}
	}
	typ, r, err := c.ws.Reader(c.ctx)
	if err != nil {
		return buf[:0], false, closed(err)
	}
	if cap(buf) < smallestBuffer {
		buf = make([]byte, smallestBuffer)
	}
	buf = buf[:0]
	for {
		if len(buf) == cap(buf) {
			buf = slices.Grow(buf, cap(buf))
		}
		n, err := r.Read(buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+n]
		c.activity.Add(1)
		if errors.Is(err, io.EOF) {
			return buf, typ == websocket.MessageText, nil
		}
		if err != nil {
			return buf[:0], false, closed(err)
		}
	}
}

// Write sends a message, as text or as binary, and returns when the system has taken it.
func (c *Conn) Write(msg []byte, text bool) error {
	typ := websocket.MessageBinary
	if text {
		typ = websocket.MessageText
	}
	if c.out == nil {
		return closed(c.ws.Write(c.ctx, typ, msg))
	}
	c.sender.Lock()
	defer c.sender.Unlock()
	if len(msg) > c.out.wholeBytes() {
		return closed(c.writeFragments(typ, msg))
	}
	if !text {
		c.activity.Add(1)
		return closed(c.out.writeDirect(msg))
	}
	c.out.hold()
	err := c.ws.Write(c.ctx, typ, msg)
	err = errors.Join(err, c.out.flush())
	c.activity.Add(1)
	return closed(err)
}

// writeFragments writes a message in several parts.
func (c *Conn) writeFragments(typ websocket.MessageType, msg []byte) error {
	w, err := c.ws.Writer(c.ctx, typ)
	for err == nil && len(msg) > 0 {
		n := min(len(msg), fragmentBytes)
		c.out.hold()
		_, err = w.Write(msg[:n])
		if msg = msg[n:]; err == nil && len(msg) == 0 {
			err = w.Close()
		}
		err = errors.Join(err, c.out.flush())
		c.activity.Add(1)
	}
	return err
}

// Ping waits for the other end to answer, at most that long, and cuts the connection if it does
// not.
func (c *Conn) Ping(wait time.Duration) error {
	err := c.roundTrip(wait)
	if err != nil {
		c.cancel()
	}
	return err
}

// roundTrip is Ping, and leaves the connection as it is.
func (c *Conn) roundTrip(wait time.Duration) error {
	ctx, cancel := context.WithTimeout(c.ctx, wait)
	defer cancel()
	return closed(c.ws.Ping(ctx))
}

// Close tells the other end why and ends the connection, within half a second if another goroutine
// reads, within some seconds otherwise. The reason is cut to 123 bytes.
func (c *Conn) Close(code Code, reason string) {
	timer := time.AfterFunc(closeGrace, c.cancel)
	defer timer.Stop()
	c.ws.Close(websocket.StatusCode(code), shorten(reason, maxReasonBytes))
	c.cancel()
}

// Cut ends the connection without a word; what is being read or written fails.
func (c *Conn) Cut() {
	c.cancel()
	c.ws.CloseNow()
}

// errHungUp is the end of a connection without a word, as when the other process dies.
var errHungUp = errors.New("wire: the other end hung up")

// closed makes a *ClosedError of an error that carries the other end's words.
func closed(err error) error {
	var ce websocket.CloseError
	if errors.As(err, &ce) {
		return &ClosedError{Code(ce.Code), ce.Reason}
	}
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		return errHungUp
	}
	return err
}

// shorten cuts s to at most n bytes between two characters.
func shorten(s string, n int) string {
	if len(s) <= n {
		return s
	}
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return s[:n]
}
