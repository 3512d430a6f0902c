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
	// largeAnswer is the size from which a response must reserve memory from the budget.
	largeAnswer = 256 << 10
	// roomBytes is the memory budget for all large responses together, not counting memory that
	// they share with the store. A response larger than the budget reserves the whole budget.
	// Reservations are made in units of roomStep.
	roomBytes = 256 << 20
	roomStep  = 4 << 20
	// slowest is the longest time for which a response keeps its reservation while it is being
	// sent, so that a client that stops reading cannot block the others.
	slowest = 5 * time.Second
)

// answers limits the memory that large read responses use between being built and being sent. A
// request waits if the budget is exhausted.
type answers struct {
	// turn is a lock that a request holds while it reserves memory. Otherwise two requests could
	// each take part of the budget and wait forever for the rest.
	turn chan struct{}
	room chan struct{}
	made sync.Map // response (as a weak.Pointer) → its release function, for the codec
}

func newAnswers() *answers {
	return &answers{turn: make(chan struct{}, 1), room: make(chan struct{}, roomBytes/roomStep)}
}

// reserve waits until it can reserve memory for a response of the given size. The release function
// may safely be called more than once.
func (a *answers) reserve(ctx context.Context, bytes int) (release func(), err error) {
	select {
	case a.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	defer func() { <-a.turn }()
	n := 0
	release = sync.OnceFunc(func() {
		for range n {
			<-a.room
		}
	})
	for most := min(bytes/roomStep+1, cap(a.room)); n < most; n++ {
		select {
		case a.room <- struct{}{}:
		case <-ctx.Done():
			release()
			return nil, ctx.Err()
		}
	}
	return release, nil
}

// give registers the function that releases the memory reserved for the response r, so that the
// codec can retrieve it with take. If the codec never sees r, for example because an interceptor
// replaced it, the reservation is released when r is garbage collected.
func give[Answer any](a *answers, r *Answer, release func()) {
	key := weak.Make(r)
	a.made.Store(key, release)
	runtime.AddCleanup(r, func(key weak.Pointer[Answer]) {
		if release, ok := a.made.LoadAndDelete(key); ok {
			release.(func())()
		}
	}, key)
}

// take removes and returns the release function that give registered for r, if any.
func take[Answer any](a *answers, r *Answer) (release func(), given bool) {
	made, given := a.made.LoadAndDelete(weak.Make(r))
	if !given {
		return nil, false
	}
	return made.(func()), true
}

// untilSent wraps b in a buffer that calls release once it has been sent or discarded. If that
// takes too long (see the constant slowest), release is called anyway. The pieces that precede b in
// the response are reused, but never before it has been sent or discarded.
func untilSent(b *[]byte, release func(), pieces ...*piece) mem.Buffer {
	late := time.AfterFunc(slowest, release)
	return mem.NewBuffer(b, ended(func() {
		late.Stop()
		release()
		for _, p := range pieces {
			idlePieces.Put(p)
		}
	}))
}

// ended is a function that acts as a mem.BufferPool. It is called when gRPC returns a buffer to it.
type ended func()

// Get implements mem.BufferPool.
func (ended) Get(length int) *[]byte { b := make([]byte, length); return &b }

// Put implements mem.BufferPool.
func (f ended) Put(*[]byte) { f() }
