package etcd

import (
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/pbwire"
)

// This file decides where a watch without a start revision begins.
//
// etcd's Go client waits until its watch is created, so that watch begins after the read barrier.
// Other clients may write at once, through any node, and the barrier often includes that write.
// Their watches begin where the node was when the request arrived, as in etcd. If that state may
// have been too old, they begin after the barrier, but before any write that this node has received
// in the meantime. An extra event is better than a missing one.
//
// A watch may therefore report writes from the last half second, if it follows another watch on its
// stream, or if its client is not etcd's Go client. It can miss a write that such a client sends
// through another node without waiting, but only if this node lags by more than half a second.

const (
	// maxOldEventAge is how long before a watch its first event may have been acknowledged.
	maxOldEventAge = readBarrierReuseTime
	// overtakeTime is how far a write may get ahead of the watch that was sent before it.
	overtakeTime = 100 * time.Millisecond
	// answerTime is how long an executed write may take to reach its handler.
	answerTime = 20 * time.Millisecond
	// maxReadAheadBytes limits the requests that a stream receives during a read barrier.
	maxReadAheadBytes = 1 << 20
)

// A watchArrival is the result of one Recv, with the state of the node at that moment.
type watchArrival struct {
	request   *pb.WatchRequest
	err       error
	at        time.Time
	revision  int64
	currentAt time.Time // see base.Health
}

// A watchReceiver receives the requests of one stream, and finds the start of its watches.
type watchReceiver struct {
	serviceBase
	stream   pb.Watch_WatchServer
	goClient bool

	queue      []watchArrival // received during a read barrier
	queueBytes int
	receiving  chan watchArrival // not nil while a goroutine receives the request after those

	tooOld int64 // the last revision that a new watch must not report

	// These describe the last barrier that found the node behind: when its request arrived, and the
	// revision after it.
	behindAt   time.Time
	caughtUpTo int64
}

func (r *watchReceiver) next() (a watchArrival) {
	switch {
	case len(r.queue) > 0:
		a = r.queue[0]
		r.queue[0] = watchArrival{}
		r.queue = r.queue[1:]
		r.queueBytes -= a.bytes()
	case r.receiving != nil:
		a = <-r.receiving
		r.receiving = nil
	default:
		a = r.receive()
	}
	return a
}

func (r *watchReceiver) receive() (a watchArrival) {
	a.request, a.err = r.stream.Recv()
	a.at = time.Now()
	if !r.goClient {
		a.currentAt = r.node.currentAt()
	}
	a.revision = r.node.Stats().Revision
	return a
}

// bytes returns the arrival's share of maxReadAheadBytes.
func (a watchArrival) bytes() int {
	if a.err != nil {
		return maxReadAheadBytes // nothing may be received after an error
	}
	return pbwire.Size(a.request) + watchResponseOverhead
}

// readAheadDuring calls wait, and meanwhile notes the arrival of further requests.
func (r *watchReceiver) readAheadDuring(wait func() error) error {
	result := make(chan error, 1)
	go func() { result <- wait() }()
	for r.queueBytes < maxReadAheadBytes {
		if r.receiving == nil {
			arrived := make(chan watchArrival, 1)
			go func() { arrived <- r.receive() }()
			r.receiving = arrived
		}
		select {
		case a := <-r.receiving:
			r.receiving = nil
			r.queue = append(r.queue, a)
			r.queueBytes += a.bytes()
		case err := <-result:
			return err
		}
	}
	return <-result
}

// catchUp runs the read barrier for a watch without a start revision, and updates r.tooOld.
func (r *watchReceiver) catchUp(ctx context.Context, s *watchStream, a watchArrival) error {
	if r.goClient {
		return s.readBarrierBeforeWatch(ctx, r.serviceBase)
	}
	if s.sharesReadBarrier(r.serviceBase) {
		return nil
	}

	firstWrite, stop := r.node.newWrites.observe(a.at.Add(-overtakeTime))
	defer stop()
	return r.readAheadDuring(func() error {
		if err := s.readBarrierBeforeWatch(ctx, r.serviceBase); err != nil {
			return err
		}
		// The barrier counts toward the age, because it stands for the delay of the heartbeats.
		wasCurrent := time.Since(a.currentAt) <= maxOldEventAge
		if now := r.node.Stats().Revision; !wasCurrent && now > a.revision {
			time.Sleep(answerTime)
			r.tooOld = min(now, firstWrite.Load()-1)
			r.behindAt = a.at
			r.caughtUpTo = now
		}
		return nil
	})
}

// startAfter returns the revision after which a watch without a start revision begins.
func (r *watchReceiver) startAfter(a watchArrival, now kv.Stats) int64 {
	if r.goClient {
		return now.Revision
	}
	tooOld := r.tooOld
	// A write that followed the barrier's own request is too old for one that came much later.
	if a.at.Sub(r.behindAt) > maxOldEventAge {
		tooOld = r.caughtUpTo
	}
	return max(a.revision, tooOld, now.CompactRevision-1)
}

// writeObservers tells the watches that are starting about this server's writes. The zero value is
// ready for use.
type writeObservers struct {
	count atomic.Int64 // lets a write skip the lock

	mu    sync.Mutex
	since map[*atomic.Int64]time.Time // by the result of observe
}

// observe tracks the lowest revision of the writes that began after since, until stop is called.
func (o *writeObservers) observe(since time.Time) (lowest *atomic.Int64, stop func()) {
	lowest = new(atomic.Int64)
	lowest.Store(math.MaxInt64)

	o.mu.Lock()
	defer o.mu.Unlock()
	if o.since == nil {
		o.since = map[*atomic.Int64]time.Time{}
	}
	o.since[lowest] = since
	o.count.Add(1)

	return lowest, func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		delete(o.since, lowest)
		o.count.Add(-1)
	}
}

// note is called with the response to each command.
func (o *writeObservers) note(began time.Time, r *kv.Response) {
	if o.count.Load() == 0 || !createdRevision(*r) {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for lowest, since := range o.since {
		if !began.Before(since) && r.Revision < lowest.Load() {
			lowest.Store(r.Revision)
		}
	}
}

// createdRevision reports whether a response's revision is its own, and not an earlier write's.
func createdRevision(r kv.Response) bool {
	switch r.Op {
	case kv.OpPut:
		return true
	case kv.OpDelete, kv.OpLeaseRevoke:
		return r.Count > 0
	}
	return slices.ContainsFunc(r.Responses, createdRevision)
}
