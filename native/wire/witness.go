package wire

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/synodlab/synod/native/internal/lookup"
)

const (
	// witnessProtocolVersion is the first byte of each request and response. Package core/witness
	// documents both formats.
	witnessProtocolVersion = 1
	// witnessQueueBytes limits the bytes queued for one connection to a witness. It is slightly
	// more than the size of all the commands that a leader may have in flight.
	witnessQueueBytes = 20 << 20
	// witnessPingInterval is the ping interval and the least timeout for an answer. It is long
	// because a witness is usually far away. Cloudflare's runtime answers pings without waking a
	// sleeping witness.
	witnessPingInterval = 10 * time.Second
	// witnessProbeInterval is how often a node sends an empty request to check that the witness can
	// still write to its storage. Each check costs one request and one row written, so two nodes
	// use less than 3% of Cloudflare's free plan.
	witnessProbeInterval = 2 * time.Minute
	// maxWitnessRefusalBackoff is the maximum backoff once refusals have lasted for
	// lastingRefusalTime. It is long because each attempt is a billed request.
	maxWitnessRefusalBackoff = 30 * time.Second
	lastingRefusalTime       = 5 * time.Minute
)

// WitnessConfig describes how to connect to a witness.
type WitnessConfig struct {
	URL    string
	TLS    *tls.Config            // for wss; nil uses the system's root CAs
	Secret func() (string, error) // returns the shared secret; called for each attempt to connect
	// Head is sent at the start of every request, in place of a handshake. An idle witness is
	// evicted from memory, and would forget a handshake.
	Head []byte
	// Receive is called with the messages of each response, and the ID of the witness's storage. It
	// must not retain messages. Calls are never concurrent.
	Receive func(disk [16]byte, messages []byte)
	// Timeout limits each step of an attempt to connect, except the lookup of a name. The default
	// is DefaultTimeout.
	Timeout time.Duration
}

// Witness is the link to a witness, a member that votes but holds no copy of the store. Like the
// link to a peer, it has one connection for urgent messages and one for data. It redials broken
// connections, and may lose any message.
type Witness struct {
	cfg        WitnessConfig
	throughput throughputMeter // measures the data connection
	receiveMu  sync.Mutex
	names      lookup.Names

	mu        sync.Mutex // guards both queues and their state
	sendLanes [2]witnessRequestQueue
}

type witnessRequestQueue struct {
	wake        chan struct{}
	requests    [][]byte
	queuedBytes int      // size of the queued requests and of the one being written
	storageID   [16]byte // the witness's storage ID; zero while disconnected
	err         error    // why this queue's connection is down
}

// NewWitness returns a Witness. It dials nothing until Probe or Run is called.
func NewWitness(cfg WitnessConfig) *Witness {
	w := &Witness{cfg: cfg}
	for i := range w.sendLanes {
		w.sendLanes[i].wake = make(chan struct{}, 1)
	}
	return w
}

// Status returns the ID of the witness's storage, or the reason why the witness is unreachable.
// Both results are zero during the first attempt to connect.
func (w *Witness) Status() (disk [16]byte, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	urgent := &w.sendLanes[Urgent]
	bulk := &w.sendLanes[Bulk]
	if urgent.storageID == bulk.storageID {
		disk = urgent.storageID
	}
	return disk, cmp.Or(urgent.err, bulk.err)
}

// Backlog returns how many bytes of data are waiting to be sent to the witness, and the link's
// recent throughput.
func (w *Witness) Backlog() Backlog {
	w.mu.Lock()
	defer w.mu.Unlock()
	return Backlog{w.sendLanes[Bulk].queuedBytes, w.throughput.bytesPerSecond()}
}

func (w *Witness) setStatus(lane Lane, disk [16]byte, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	l := &w.sendLanes[lane]
	l.storageID = disk
	l.err = err
	l.requests = nil
	l.queuedBytes = 0
}

// Send queues a copy of a message for the data connection. It never blocks.
func (w *Witness) Send(msg []byte) { w.enqueue(Bulk, msg) }

// SendUrgent is like Send, but uses the connection for urgent messages. It is for messages that
// must not wait for data and whose responses are small.
func (w *Witness) SendUrgent(msg []byte) { w.enqueue(Urgent, msg) }

// enqueue appends a message to the last request that is waiting for the given connection, or to a
// new request if that one is full. With a nil message it queues an empty request, which tests
// whether the witness still works.
func (w *Witness) enqueue(lane Lane, msg []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	l := &w.sendLanes[lane]
	if l.storageID == [16]byte{} || l.queuedBytes+len(msg) > witnessQueueBytes {
		return
	}
	if n := len(l.requests); n == 0 || len(l.requests[n-1])+len(msg) > DefaultFrameBytes {
		l.requests = append(l.requests, w.newRequest())
		l.queuedBytes += 1 + len(w.cfg.Head)
	}
	last := &l.requests[len(l.requests)-1]
	*last = append(*last, msg...)
	l.queuedBytes += len(msg)
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

func (w *Witness) newRequest() []byte {
	return append([]byte{witnessProtocolVersion}, w.cfg.Head...)
}

// Probe connects once, and returns the ID of the witness's storage.
func (w *Witness) Probe(ctx context.Context) (disk [16]byte, err error) {
	c, disk, err := w.connect(ctx)
	if err == nil {
		c.Cut()
	}
	return disk, err
}

// Run keeps both connections up until ctx is done.
func (w *Witness) Run(ctx context.Context) {
	var lanes sync.WaitGroup
	defer lanes.Wait()
	lanes.Go(func() { w.redialLoop(ctx, Urgent) })
	w.redialLoop(ctx, Bulk)
}

func (w *Witness) redialLoop(ctx context.Context, lane Lane) {
	for pause, workedAt := minDialBackoff, time.Now(); ; {
		c, disk, err := w.connect(ctx)
		if began := time.Now(); err == nil {
			w.setStatus(lane, disk, nil)
			err = w.serveConn(ctx, lane, c)
			if time.Since(began) > maxDialBackoff {
				pause = minDialBackoff
				workedAt = time.Now()
			}
		}
		w.setStatus(lane, [16]byte{}, err)

		switch {
		case isUnreachable(err):
			pause = min(pause, maxUnreachableBackoff)
		case WitnessRefused(err) && time.Since(workedAt) > lastingRefusalTime:
			pause = min(pause, maxWitnessRefusalBackoff)
		default:
			pause = min(pause, maxDialBackoff)
		}

		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		pause *= 2
	}
}

// WitnessRefused reports whether an error from Witness.Status means that the witness was reached
// but refused a request.
func WitnessRefused(err error) bool {
	closeErr, ok := errors.AsType[*ClosedError](err)
	return ok && closeErr.Code == CodeRefused
}

// connect dials the witness, and sends an empty request to learn its storage ID.
func (w *Witness) connect(ctx context.Context) (c *Conn, disk [16]byte, err error) {
	secret, err := w.cfg.Secret()
	if err != nil {
		return nil, disk, err
	}
	timeout := cmp.Or(w.cfg.Timeout, DefaultTimeout)
	rd := routeDialer{names: &w.names, lookupWait: lookup.Timeout, timeout: timeout}
	only := route{url: w.cfg.URL}
	c, _, err = rd.dial(ctx, only, onlyRoute(only),
		DialOptions{ReadLimit: DefaultMaxMessageBytes, Bearer: secret, TLS: w.cfg.TLS}, nil)
	if err != nil {
		return nil, disk, err
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	defer context.AfterFunc(ctx, c.Cut)()
	if err = c.Write(w.newRequest(), false); err == nil {
		disk, _, err = readWitnessResponse(c)
	}
	if err != nil {
		c.Cut()
	}
	return c, disk, err
}

func readWitnessResponse(c *Conn) (disk [16]byte, messages []byte, err error) {
	b, _, err := c.Read(nil)
	if err != nil {
		return disk, nil, err
	}
	if len(b) < 1+len(disk) || b[0] != witnessProtocolVersion {
		return disk, nil, fmt.Errorf("wire: the response is not from a version %d witness",
			witnessProtocolVersion)
	}
	return [16]byte(b[1:]), b[1+len(disk):], nil
}

// serveConn runs a connection's reader, writer and health check until one of them fails.
func (w *Witness) serveConn(ctx context.Context, lane Lane, c *Conn) error {
	ctx, end := context.WithCancelCause(ctx)
	if lane == Bulk {
		c.coalescer.setThroughputMeter(&w.throughput)
		defer w.throughput.reset()
	}
	var work sync.WaitGroup
	defer work.Wait()
	defer c.Cut()
	answered := make(chan struct{}, 1)
	work.Go(func() { end(w.writeLoop(ctx, lane, c)) })
	work.Go(func() { end(w.healthLoop(ctx, lane, c, answered)) })
	work.Go(func() { end(w.readLoop(c, answered)) })
	<-ctx.Done()
	return c.socket.explain(context.Cause(ctx))
}

func (w *Witness) readLoop(c *Conn, answered chan<- struct{}) error {
	for {
		disk, messages, err := readWitnessResponse(c)
		if err != nil {
			return err
		}
		select {
		case answered <- struct{}{}:
		default:
		}
		w.receiveMu.Lock()
		w.cfg.Receive(disk, messages)
		w.receiveMu.Unlock()
	}
}

// healthLoop pings the witness periodically. On the connection for urgent messages, it also sends
// an occasional empty request, to verify that the witness can write to its storage and so could
// vote.
func (w *Witness) healthLoop(ctx context.Context, lane Lane, c *Conn,
	answered <-chan struct{}) error {
	patience := max(witnessPingInterval, w.cfg.Timeout)
	for probed := time.Now(); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(witnessPingInterval):
		}

		// A ping may wait behind data, whose progress then shows that the connection works.
		if c.pingAndWait(patience) != nil && (lane != Bulk || c.contact.age() >= patience) {
			return errors.New("wire: a ping was not answered")
		}

		if lane == Bulk || time.Since(probed) < witnessProbeInterval {
			continue
		}

		select {
		case <-answered: // discard the signal from an earlier response
		default:
		}
		probed = time.Now()
		w.enqueue(Urgent, nil)

		select {
		case <-ctx.Done():
		case <-answered:
		case <-time.After(patience):
			return errors.New("wire: a probe was not answered")
		}
	}
}

func (w *Witness) writeLoop(ctx context.Context, lane Lane, c *Conn) error {
	l := &w.sendLanes[lane]
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-l.wake:
		}
		w.mu.Lock()
		requests := l.requests
		l.requests = nil
		w.mu.Unlock()
		for _, b := range requests {
			if err := c.Write(b, false); err != nil {
				return err
			}
			w.mu.Lock()
			l.queuedBytes -= len(b)
			w.mu.Unlock()
		}
	}
}
