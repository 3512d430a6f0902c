package base

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/native/wire"
)

// maxIdleWorkers is how many idle goroutines a node keeps for running background work.
const maxIdleWorkers = 4

// osBackedEnv is the Env of the operating system.
type osBackedEnv struct {
	// Idle workers receive functions from tasks. Reusing a worker avoids growing a new stack each
	// time.
	tasks       chan func()
	idleWorkers atomic.Int32
	closed      chan struct{}
	closeOnce   sync.Once
}

func newOSBackedEnv() *osBackedEnv {
	return &osBackedEnv{tasks: make(chan func()), closed: make(chan struct{})}
}

func (*osBackedEnv) Now() time.Time { return time.Now() }

func (*osBackedEnv) Random() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // it never fails
	return binary.LittleEndian.Uint64(b[:])
}

func (e *osBackedEnv) Run(_ JobKind, f func()) {
	select {
	case e.tasks <- f:
	default:
		go e.runWorker(f)
	}
}

func (e *osBackedEnv) runWorker(f func()) {
	for f != nil {
		f()
		f = nil
		if e.idleWorkers.Add(1) <= maxIdleWorkers {
			select {
			case f = <-e.tasks:
			case <-e.closed:
			}
		}
		e.idleWorkers.Add(-1)
	}
}

func (*osBackedEnv) Inline() bool { return true }

func (*osBackedEnv) AfterFunc(d time.Duration, f func()) Timer { return time.AfterFunc(d, f) }

func (*osBackedEnv) Go(task func()) { go task() }

func (*osBackedEnv) Wait(ctx context.Context, ready, stopped <-chan struct{},
	limit time.Duration) (err error) {
	// Every command takes this path, and a plain receive is much cheaper than a select.
	if ctx.Done() == nil && stopped == nil && limit == 0 {
		<-ready
		return nil
	}

	var late <-chan time.Time
	if limit != 0 {
		timer := time.NewTimer(limit)
		defer timer.Stop()
		late = timer.C
	}

	select {
	case <-ready:
		return nil
	case <-stopped:
		err = ErrStopped
	case <-ctx.Done():
		err = ctx.Err()
	case <-late:
		err = ErrTimeout
	}

	// A select picks at random among ready cases. Prefer the answer to an error.
	if Closed(ready) {
		return nil
	}
	return err
}

func (*osBackedEnv) WithTimeout(ctx context.Context, d time.Duration) (context.Context,
	context.CancelFunc) {
	return context.WithTimeout(ctx, d)
}

func (*osBackedEnv) NewNetwork(c wire.Config) (Network, error) { return wire.NewPeers(c) }

func (*osBackedEnv) NewWitness(c wire.WitnessConfig) WitnessLink {
	return remoteWitnessLink{wire.NewWitness(c)}
}

func (e *osBackedEnv) Close() { e.closeOnce.Do(func() { close(e.closed) }) }

type remoteWitnessLink struct{ *wire.Witness }

func (w remoteWitnessLink) Connect() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	go w.Run(ctx)
	return cancel
}
