package wire

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// PeerPath is where the Peers of a node are to be served.
	PeerPath = "/peer"

	// DefaultMaxMessageBytes bounds a message if Config leaves it open.
	DefaultMaxMessageBytes = 4 << 20
	// DefaultFrameBytes is where a frame of several messages ends if Config leaves it open.
	DefaultFrameBytes = 256 << 10
	// DefaultBulkBytes is the size of the large lane if Config leaves it open.
	DefaultBulkBytes = 16 << 20
	// DefaultUrgentBytes is the size of the small lane if Config leaves it open.
	DefaultUrgentBytes = 64 << 10
	// DefaultPingEvery is the time between two pings if Config leaves it open.
	DefaultPingEvery = time.Second
	// DefaultTimeout is how long handshakes and pings may take if Config leaves it open.
	DefaultTimeout = 5 * time.Second

	backoffLeast = 50 * time.Millisecond
	backoffMost  = 2 * time.Second

	// maxInbound bounds the connections that others have to this node at a time.
	maxInbound = 64
)

var (
	// ErrNoPeer is returned by Send to a node that was never named to Connect.
	ErrNoPeer = errors.New("wire: no such peer")
	// ErrMessageSize is returned by Send for an empty message or one that the lane cannot hold.
	ErrMessageSize = errors.New("wire: message size out of bounds")
	// ErrClosed is returned by methods of Peers after Close.
	ErrClosed = errors.New("wire: closed")
)

// Config says which node this is, and what to do with what comes. Hello and Receive are required.
// All functions are called from the goroutines of the connections, several at a time.
type Config struct {
	// Hello is what this node says first, asked for at each handshake.
	Hello func() Hello
	// Judge may refuse a peer that Hello.Check admits; the peer gets the reason. Nil admits all.
	Judge func(peer Hello) error
	// Admit may refuse a peer that Judge admits, when it is certain that no other process with its
	// disk is connected: a reason that holds for copies of a data directory would else hide that
	// there are two. Nil admits all.
	Admit func(peer Hello) error
	// Prefers decides between two disks under one number: whether that of peer takes the place of
	// the connected one. It must not call the Peers. Nil keeps the disk that came first.
	Prefers func(peer Hello) bool
	// OnHello, unless it is nil, is called for each peer that was admitted, dialing or dialed.
	OnHello func(peer Hello)
	// OnPing, unless it is nil, is told how long each ping took that had not to wait behind data.
	OnPing func(node uint8, took time.Duration)
	// OnDuplicate, unless it is nil, is called once when another process with the disk of this one
	// is connected to a peer. Peers has ended all connections by then, and makes no others.
	OnDuplicate func(why string)
	// Receive gets each message, and borrows it until it returns. Those of one connection come in
	// order, and wait while it blocks; if it blocks for Timeout the connection may be given up.
	Receive func(from uint8, life uint16, msg []byte)
	// OnFrame, unless it is nil, is called after Receive got the messages that came together.
	OnFrame func(connection Purpose)
	// TLS is for dialing wss addresses. Judge sees the certificate of the other end.
	TLS *tls.Config
	// PlainToo dials peers at wss addresses without TLS if they speak none.
	PlainToo bool
	// Logger gets connections and refusals; nil is silence.
	Logger *slog.Logger

	// The rest has defaults, which 0 stands for: see the constants.

	MaxMessageBytes int // of one message; equal on all nodes, since a larger one ends a connection
	FrameBytes      int // at which a frame of several messages ends; a larger message goes alone
	BulkBytes       int // of the lane Bulk, for each peer; at least one largest message
	UrgentBytes     int // of the lane Urgent, for each peer
	// PingEvery is the time between two pings. A peer that is cut off is noticed after that and
	// Timeout, which bounds a handshake and the answer to a ping.
	PingEvery time.Duration
	Timeout   time.Duration
}

// Peers is a node's end of all connections to its peers. It is an http.Handler, to be served at
// PeerPath for nodes that dial this one, and it dials the nodes given to Connect.
type Peers struct {
	cfg      Config
	maxFrame int
	ctx      context.Context
	cancel   context.CancelFunc
	work     sync.WaitGroup
	count    counters
	peers    [256]atomic.Pointer[peer] // by node; Send takes no lock to find one
	// protocols are the package's; a test that plays an older node has others.
	protocols []string

	mu           sync.Mutex
	closing      bool
	conns        map[*Conn]struct{}
	inbound      map[inbound]*Conn
	claims       map[uint8]claim
	inboundCount int // connections of others, admitted or not yet

	refusals  map[uint8]string // why a node was refused last, until it is admitted
	withdrawn string           // why this process takes no part any more; "" if it does
}

// inbound names a connection that a peer made to this node.
type inbound struct {
	node    uint8
	purpose Purpose
}

// NewPeers makes the node's end. Nothing is dialed before Connect.
func NewPeers(cfg Config) (*Peers, error) {
	if cfg.Hello == nil || cfg.Receive == nil {
		return nil, errors.New("wire: Config.Hello and Config.Receive are required")
	}
	cfg.fill()
	if cfg.BulkBytes < cfg.MaxMessageBytes+lengthBytes {
		return nil, fmt.Errorf("wire: a bulk lane of %d bytes holds no message of %d",
			cfg.BulkBytes, cfg.MaxMessageBytes)
	}
	t := &Peers{cfg: cfg, conns: map[*Conn]struct{}{}, inbound: map[inbound]*Conn{},
		claims:   map[uint8]claim{},
		refusals: map[uint8]string{}, protocols: protocols}
	t.maxFrame = max(cfg.FrameBytes, frameFixed+lengthBytes+cfg.MaxMessageBytes)
	t.ctx, t.cancel = context.WithCancel(context.Background())
	return t, nil
}

func (c *Config) fill() {
	setInt := func(v *int, otherwise int) {
		if *v <= 0 {
			*v = otherwise
		}
	}
	setInt(&c.MaxMessageBytes, DefaultMaxMessageBytes)
	setInt(&c.FrameBytes, DefaultFrameBytes)
	setInt(&c.BulkBytes, DefaultBulkBytes)
	setInt(&c.UrgentBytes, DefaultUrgentBytes)
	if c.PingEvery <= 0 {
		c.PingEvery = DefaultPingEvery
	}
	if c.Timeout <= 0 {
		c.Timeout = DefaultTimeout
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
}

// Connect dials a node at a ws:// or wss:// address, path included, and goes on doing so until
// Disconnect or Close. For a node that is dialed already the address is replaced.
func (t *Peers) Connect(node uint8, url string) error {
	t.mu.Lock()
	if t.closing || t.withdrawn != "" {
		t.mu.Unlock()
		return ErrClosed
	}
	p := newPeer(t, node, url)
	old := t.peers[node].Swap(p)
	t.work.Go(p.run)
	t.mu.Unlock()
	if old != nil {
		old.stop()
	}
	return nil
}

// Offer is Connect for a node that is not dialed yet. For a node that is, it adds an address, which
// is tried in turn with the others whenever there is no connection.
func (t *Peers) Offer(node uint8, url string) error {
	if p := t.peers[node].Load(); p != nil {
		p.offer(url)
		return nil
	}
	return t.Connect(node, url)
}

// Disconnect stops dialing a node; what waits for it is lost.
func (t *Peers) Disconnect(node uint8) {
	if p := t.peers[node].Swap(nil); p != nil {
		p.stop()
	}
}

// Send queues a copy of a message for a node. It never blocks, and nil does not mean that the
// message arrives: the errors are ErrNoPeer and ErrMessageSize only.
func (t *Peers) Send(to uint8, lane Lane, msg []byte) error {
	p := t.peers[to].Load()
	err := t.add(p, to, lane, msg)
	if err == nil {
		p.queue.wake(lane)
	}
	return err
}

// Queue is Send in the lane Bulk, of a message that may wait for the next Flush.
func (t *Peers) Queue(to uint8, msg []byte) error {
	return t.add(t.peers[to].Load(), to, Bulk, msg)
}

// Flush sends what was queued for a node. It never blocks, but writes on the caller's goroutine
// what the system takes at once.
func (t *Peers) Flush(to uint8) {
	p := t.peers[to].Load()
	if p == nil {
		return
	}
	if w := p.writer.Load(); w == nil || !w.try() {
		p.queue.wake(Bulk)
	}
}

func (t *Peers) add(p *peer, to uint8, lane Lane, msg []byte) error {
	if p == nil {
		return fmt.Errorf("%w: node %d", ErrNoPeer, to)
	}
	room := min(len(p.queue.lanes[lane].buf)-lengthBytes, t.cfg.MaxMessageBytes)
	if len(msg) == 0 || len(msg) > room {
		return fmt.Errorf("%w: %d, from 1 to %d expected", ErrMessageSize, len(msg), room)
	}
	p.queue.add(lane, msg)
	return nil
}

// Refresh closes all connections, so that they begin again with the Hello of now: after genesis,
// when the cluster's id is known.
func (t *Peers) Refresh() {
	var done sync.WaitGroup
	for _, c := range t.open() {
		done.Go(func() { c.Close(CodeAway, "the handshake begins again") })
	}
	done.Wait()
}

// Close ends all connections and returns when no function of Config is being called any more.
func (t *Peers) Close() {
	t.mu.Lock()
	t.closing = true
	t.mu.Unlock()
	t.cancel()
	var done sync.WaitGroup
	for _, c := range t.open() {
		done.Go(func() { c.Close(CodeAway, "the node stops") })
	}
	done.Wait()
	t.work.Wait()
}

// Status returns the state of each peer that is dialed, in the order of their numbers.
func (t *Peers) Status() []PeerStatus {
	t.mu.Lock()
	withdrawn := t.withdrawn
	t.mu.Unlock()
	var out []PeerStatus
	for i := range t.peers {
		if p := t.peers[i].Load(); p != nil {
			s := p.status()
			if withdrawn != "" {
				s.Up, s.Data, s.Refused, s.Why = false, false, false, withdrawn
			}
			out = append(out, s)
		}
	}
	return out
}

// Backlog returns how much waits for a node, and how quickly it goes. It costs little.
func (t *Peers) Backlog(to uint8) Backlog {
	p := t.peers[to].Load()
	if p == nil {
		return Backlog{}
	}
	return Backlog{p.queue.bytes() + int(p.sending.Load()), p.throughput.perSecond()}
}

// Stats counts for all connections together.
func (t *Peers) Stats() Stats { return t.count.stats() }

// open lists the connections that there are.
func (t *Peers) open() []*Conn {
	t.mu.Lock()
	defer t.mu.Unlock()
	out := make([]*Conn, 0, len(t.conns))
	for c := range t.conns {
		out = append(out, c)
	}
	return out
}

// track notes a connection, so that Close finds it, and reports false if Close came first.
func (t *Peers) track(c *Conn) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closing || t.withdrawn != "" {
		return false
	}
	t.conns[c] = struct{}{}
	return true
}

// untrack ends a connection that track noted.
func (t *Peers) untrack(c *Conn) {
	c.Cut()
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.conns, c)
}
