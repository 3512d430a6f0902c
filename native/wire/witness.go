package wire

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

const (
	// witnessVersion begins each request and each answer. wasm/witness draws both.
	witnessVersion = 1
	// witnessQueueBytes bounds what waits for a witness: a full window, and some more.
	witnessQueueBytes = 20 << 20
	// witnessPingEvery is long, and so is the wait for the answer: the way is. The runtime answers
	// pings, and does not wake the object for them.
	witnessPingEvery = 10 * time.Second
)

// WitnessConfig says how a witness is reached.
type WitnessConfig struct {
	URL    string
	Secret func() (string, error) // asked for at each attempt
	Head   []byte                 // begins each request: a witness that slept knows no handshake
	// Receive borrows the messages of one answer, with the name of the storage that gave it.
	Receive func(disk [16]byte, messages []byte)
}

// Witness is the connection to a witness. Like that to a peer it is dialed again when it breaks,
// and may lose any message.
type Witness struct {
	cfg  WitnessConfig
	wake chan struct{}

	mu       sync.Mutex
	requests [][]byte
	bytes    int
	disk     [16]byte // zero while there is no connection
	err      error    // why there is none
}

// NewWitness dials nothing before Probe or Run.
func NewWitness(cfg WitnessConfig) *Witness {
	return &Witness{cfg: cfg, wake: make(chan struct{}, 1)}
}

// Status returns the name of the witness's storage, or why it is not reached; neither during the
// first attempt.
func (w *Witness) Status() (disk [16]byte, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.disk, w.err
}

func (w *Witness) setStatus(disk [16]byte, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.disk, w.err, w.requests, w.bytes = disk, err, nil, 0
}

// Send queues a copy of a message, and never blocks.
func (w *Witness) Send(msg []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.disk == [16]byte{} || w.bytes+len(msg) > witnessQueueBytes {
		return
	}
	if n := len(w.requests); n == 0 || len(w.requests[n-1])+len(msg) > DefaultFrameBytes {
		w.requests = append(w.requests, w.request())
	}
	last := &w.requests[len(w.requests)-1]
	*last, w.bytes = append(*last, msg...), w.bytes+len(msg)
	select {
	case w.wake <- struct{}{}:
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

// Run keeps the connection until ctx ends.
func (w *Witness) Run(ctx context.Context) {
	for pause := backoffLeast; ; pause = min(2*pause, backoffMost) {
		c, disk, err := w.connect(ctx)
		if began := time.Now(); err == nil {
			w.setStatus(disk, nil)
			if err = w.serve(ctx, c); time.Since(began) > backoffMost {
				pause = backoffLeast
			}
		}
		w.setStatus([16]byte{}, err)
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// connect dials, and asks who is there by a request without messages.
func (w *Witness) connect(ctx context.Context) (c *Conn, disk [16]byte, err error) {
	secret, err := w.cfg.Secret()
	if err != nil {
		return nil, disk, err
	}
	ctx, cancel := context.WithTimeout(ctx, DefaultTimeout)
	defer cancel()
	c, err = Dial(ctx, w.cfg.URL, DialOptions{ReadLimit: DefaultMaxMessageBytes, Bearer: secret})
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

// serve reads, writes and pings until one of them fails.
func (w *Witness) serve(ctx context.Context, c *Conn) error {
	ctx, end := context.WithCancelCause(ctx)
	var work sync.WaitGroup
	defer work.Wait()
	defer c.Cut()
	work.Go(func() { end(w.write(ctx, c)) })
	work.Go(func() {
		for {
			disk, messages, err := readWitness(c)
			if err != nil {
				end(err)
				return
			}
			w.cfg.Receive(disk, messages)
		}
	})
	work.Go(func() {
		for ctx.Err() == nil {
			select {
			case <-ctx.Done():
			case <-time.After(witnessPingEvery):
				if c.roundTrip(witnessPingEvery) != nil {
					end(errors.New("wire: a ping was not answered"))
				}
			}
		}
	})
	<-ctx.Done()
	return context.Cause(ctx)
}

func (w *Witness) write(ctx context.Context, c *Conn) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-w.wake:
		}
		w.mu.Lock()
		requests := w.requests
		w.requests, w.bytes = nil, 0
		w.mu.Unlock()
		for _, b := range requests {
			if err := c.Write(b, false); err != nil {
				return err
			}
		}
	}
}
