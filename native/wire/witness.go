package wire

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"sync"
	"time"
)

const (
	// witnessVersion begins each request and each answer. Package core/witness draws both.
	witnessVersion = 1
	// witnessQueueBytes bounds what waits in one lane: a full window, and some more.
	witnessQueueBytes = 20 << 20
	// witnessPingEvery is long, and so is the wait for the answer: the way is. The runtime answers
	// pings, and does not wake the object for them.
	witnessPingEvery = 10 * time.Second
	// witnessProbeEvery is how often the witness has to show that it can write. Each probe is one
	// request and one row, and two nodes take less than 3% of what Cloudflare's free plan allows.
	witnessProbeEvery = 2 * time.Minute
	// witnessRefusedPause is the longest pause after a refusal. Each attempt is a billed request.
	witnessRefusedPause = 30 * time.Second
)

// WitnessConfig says how a witness is reached.
type WitnessConfig struct {
	URL    string
	TLS    *tls.Config            // for wss; nil takes the system's roots
	Secret func() (string, error) // asked for at each attempt
	Head   []byte                 // begins each request: a witness that slept knows no handshake
	// Receive borrows the messages of one answer, with the name of the storage that gave it. It is
	// called by one goroutine at a time.
	Receive func(disk [16]byte, messages []byte)
}

// Witness is the link to a witness. Like that to a peer it has a connection for each lane, dials
// them again when they break, and may lose any message.
type Witness struct {
	cfg        WitnessConfig
	throughput throughput // of the lane for data
	receiving  sync.Mutex

	mu    sync.Mutex // guards the lanes
	lanes [2]witnessLane
}

type witnessLane struct {
	wake     chan struct{}
	requests [][]byte
	bytes    int      // of these, and of the one that is being written
	disk     [16]byte // zero while there is no connection
	err      error    // why there is none
}

// NewWitness dials nothing before Probe or Run.
func NewWitness(cfg WitnessConfig) *Witness {
	w := &Witness{cfg: cfg}
	for i := range w.lanes {
		w.lanes[i].wake = make(chan struct{}, 1)
	}
	return w
}

// Status returns the name of the witness's storage, or why it is not reached; neither during the
// first attempt.
func (w *Witness) Status() (disk [16]byte, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	urgent, bulk := &w.lanes[Urgent], &w.lanes[Bulk]
	if urgent.disk == bulk.disk {
		disk = urgent.disk
	}
	return disk, cmp.Or(urgent.err, bulk.err)
}

// Backlog returns how much data waits for the witness, and how quickly it goes.
func (w *Witness) Backlog() Backlog {
	w.mu.Lock()
	defer w.mu.Unlock()
	return Backlog{w.lanes[Bulk].bytes, w.throughput.perSecond()}
}

func (w *Witness) setStatus(lane Lane, disk [16]byte, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	l := &w.lanes[lane]
	l.disk, l.err, l.requests, l.bytes = disk, err, nil, 0
}

// Send queues a copy of a message in the lane for data, and never blocks.
func (w *Witness) Send(msg []byte) { w.queue(Bulk, msg) }

// SendUrgent is Send for a message that must not wait behind data, and whose answer is small.
func (w *Witness) SendUrgent(msg []byte) { w.queue(Urgent, msg) }

// queue adds a message to the last request. Without a message, it adds a probe.
func (w *Witness) queue(lane Lane, msg []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	l := &w.lanes[lane]
	if l.disk == [16]byte{} || l.bytes+len(msg) > witnessQueueBytes {
		return
	}
	if n := len(l.requests); n == 0 || len(l.requests[n-1])+len(msg) > DefaultFrameBytes {
		l.requests = append(l.requests, w.request())
		l.bytes += 1 + len(w.cfg.Head)
	}
	last := &l.requests[len(l.requests)-1]
	*last, l.bytes = append(*last, msg...), l.bytes+len(msg)
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

func (w *Witness) request() []byte { return append([]byte{witnessVersion}, w.cfg.Head...) }

// Probe connects once, and returns the name of the witness's storage.
func (w *Witness) Probe(ctx context.Context) (disk [16]byte, err error) {
	c, disk, err := w.connect(ctx)
	if err == nil {
		c.Cut()
	}
	return disk, err
}

// Run keeps the connections until ctx ends.
func (w *Witness) Run(ctx context.Context) {
	var lanes sync.WaitGroup
	defer lanes.Wait()
	lanes.Go(func() { w.run(ctx, Urgent) })
	w.run(ctx, Bulk)
}

func (w *Witness) run(ctx context.Context, lane Lane) {
	for pause := backoffLeast; ; {
		c, disk, err := w.connect(ctx)
		if began := time.Now(); err == nil {
			w.setStatus(lane, disk, nil)
			if err = w.serve(ctx, lane, c); time.Since(began) > backoffMost {
				pause = backoffLeast
			}
		}
		w.setStatus(lane, [16]byte{}, err)
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		if pause *= 2; WitnessRefused(err) {
			pause = min(pause, witnessRefusedPause)
		} else {
			pause = min(pause, backoffMost)
		}
	}
}

// WitnessRefused reports whether an error of Witness.Status comes from a witness that was reached,
// and has refused a request.
func WitnessRefused(err error) bool {
	said, ok := errors.AsType[*ClosedError](err)
	return ok && said.Code == CodeRefused
}

// connect dials, and asks who is there by a request without messages.
func (w *Witness) connect(ctx context.Context) (c *Conn, disk [16]byte, err error) {
	secret, err := w.cfg.Secret()
	if err != nil {
		return nil, disk, err
	}
	ctx, cancel := context.WithTimeout(ctx, DefaultTimeout)
	defer cancel()
	c, err = Dial(ctx, w.cfg.URL, DialOptions{ReadLimit: DefaultMaxMessageBytes, Bearer: secret,
		TLS: w.cfg.TLS})
	if err != nil {
		return nil, disk, err
	}
	defer context.AfterFunc(ctx, c.Cut)()
	if err = c.Write(w.request(), false); err == nil {
		disk, _, err = readWitness(c)
	}
	if err != nil {
		c.Cut()
	}
	return c, disk, err
}

func readWitness(c *Conn) (disk [16]byte, messages []byte, err error) {
	b, _, err := c.Read(nil)
	if err != nil {
		return disk, nil, err
	}
	if len(b) < 1+len(disk) || b[0] != witnessVersion {
		return disk, nil, fmt.Errorf("wire: no witness of version %d answers", witnessVersion)
	}
	return [16]byte(b[1:]), b[1+len(disk):], nil
}

// serve reads, writes and checks a connection until one of these fails.
func (w *Witness) serve(ctx context.Context, lane Lane, c *Conn) error {
	ctx, end := context.WithCancelCause(ctx)
	var work sync.WaitGroup
	defer work.Wait()
	defer c.Cut()
	if lane == Bulk {
		c.out.measure(&w.throughput)
	}
	answered := make(chan struct{}, 1)
	work.Go(func() { end(w.write(ctx, lane, c)) })
	work.Go(func() { end(w.check(ctx, lane, c, answered)) })
	work.Go(func() { end(w.read(c, answered)) })
	<-ctx.Done()
	return context.Cause(ctx)
}

func (w *Witness) read(c *Conn, answered chan<- struct{}) error {
	for {
		disk, messages, err := readWitness(c)
		if err != nil {
			return err
		}
		select {
		case answered <- struct{}{}:
		default:
		}
		w.receiving.Lock()
		w.cfg.Receive(disk, messages)
		w.receiving.Unlock()
	}
}

// check pings the witness, and now and then probes whether it could vote.
func (w *Witness) check(ctx context.Context, lane Lane, c *Conn, answered <-chan struct{}) error {
	for probed := time.Now(); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(witnessPingEvery):
		}
		if c.roundTrip(witnessPingEvery) != nil {
			return errors.New("wire: a ping was not answered")
		}
		if lane == Bulk || time.Since(probed) < witnessProbeEvery {
			continue
		}
		select {
		case <-answered: // to something earlier
		default:
		}
		probed = time.Now()
		w.queue(Urgent, nil)
		select {
		case <-ctx.Done():
		case <-answered:
		case <-time.After(witnessPingEvery):
			return errors.New("wire: a probe was not answered")
		}
	}
}

func (w *Witness) write(ctx context.Context, lane Lane, c *Conn) error {
	l := &w.lanes[lane]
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
			l.bytes -= len(b)
			w.mu.Unlock()
		}
	}
}
