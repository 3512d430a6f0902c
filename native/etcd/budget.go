package etcd

import (
	"context"
	"runtime"
	"sync"
	"time"
	"weak"

	"google.golang.org/grpc/mem"
)

const (
	// largeResponseBytes is the size from which a response must reserve memory from the budget.
	largeResponseBytes = 256 << 10
	// responseBudgetBytes is the memory budget for all large responses together, not counting
	// memory that they share with the store. A response larger than the budget reserves the whole
	// budget. Reservations are made in units of responseBudgetUnitBytes.
	responseBudgetBytes     = 256 << 20
	responseBudgetUnitBytes = 4 << 20
	// maxMemoryReservationTime is the longest time for which a response keeps its reservation while
	// it is being sent, so that a client that stops reading cannot block the others.
	maxMemoryReservationTime = 5 * time.Second
)

// responseMemoryBudget limits the memory that large read responses use between being built and
// being sent. A request waits if the budget is exhausted.
type responseMemoryBudget struct {
	// reserveLock is a lock that a request holds while it reserves memory. Otherwise two requests
	// could each take part of the budget and wait forever for the rest.
	reserveLock  chan struct{}
	semaphore    chan struct{}
	releaseFuncs sync.Map // response (as a weak.Pointer) → its release function, for the codec
}

func newResponseMemoryBudget() *responseMemoryBudget {
	return &responseMemoryBudget{reserveLock: make(chan struct{}, 1),
		semaphore: make(chan struct{}, responseBudgetBytes/responseBudgetUnitBytes)}
}

// reserve waits until it can reserve memory for a response of the given size. The release function
// may safely be called more than once.
func (a *responseMemoryBudget) reserve(ctx context.Context, bytes int) (release func(), err error) {
	select {
	case a.reserveLock <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	defer func() { <-a.reserveLock }()
	n := 0
	release = sync.OnceFunc(func() {
		for range n {
			<-a.semaphore
		}
	})
	for limit := min(bytes/responseBudgetUnitBytes+1, cap(a.semaphore)); n < limit; n++ {
		select {
		case a.semaphore <- struct{}{}:
		case <-ctx.Done():
			release()
			return nil, ctx.Err()
		}
	}
	return release, nil
}

// attachMemoryReservation registers the function that releases the memory reserved for the response
// r, so that the codec can retrieve it with detachMemoryReservation. If the codec never sees r, for
// example because an interceptor replaced it, the reservation is released when r is garbage
// collected.
func attachMemoryReservation[Answer any](a *responseMemoryBudget, r *Answer, release func()) {
	key := weak.Make(r)
	a.releaseFuncs.Store(key, release)
	runtime.AddCleanup(r, func(key weak.Pointer[Answer]) {
		if release, ok := a.releaseFuncs.LoadAndDelete(key); ok {
			release.(func())()
		}
	}, key)
}

// detachMemoryReservation removes and returns the release function that attachMemoryReservation
// registered for r, if any.
func detachMemoryReservation[Answer any](
	a *responseMemoryBudget, r *Answer,
) (release func(), given bool) {
	made, given := a.releaseFuncs.LoadAndDelete(weak.Make(r))
	if !given {
		return nil, false
	}
	return made.(func()), true
}

// newBufferWithReleaseHook wraps b in a buffer that calls release once it has been sent or
// discarded. If that takes too long (see maxMemoryReservationTime), release is called anyway. The
// pieces that precede b in the response are reused, but never before it has been sent or discarded.
func newBufferWithReleaseHook(b *[]byte, release func(), pieces ...*encodeBuffer) mem.Buffer {
	late := time.AfterFunc(maxMemoryReservationTime, release)
	return mem.NewBuffer(b, bufferReleaseFunc(func() {
		late.Stop()
		release()
		for _, p := range pieces {
			encodeBufferPool.Put(p)
		}
	}))
}

// bufferReleaseFunc is a function that acts as a mem.BufferPool. It is called when gRPC returns a
// buffer to it.
type bufferReleaseFunc func()

// Get implements mem.BufferPool.
func (bufferReleaseFunc) Get(length int) *[]byte { b := make([]byte, length); return &b }

// Put implements mem.BufferPool.
func (f bufferReleaseFunc) Put(*[]byte) { f() }
