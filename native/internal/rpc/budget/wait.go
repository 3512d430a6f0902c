package budget

import (
	"container/list"
	"context"
	"errors"
	"slices"
)

// CallBytes estimates the memory of a call that waits on its own goroutine.
const CallBytes = 8 << 10

// ErrTooManyWaiters means that the calls that wait on a connection use too much memory themselves.
var ErrTooManyWaiters = errors.New("too many reads are waiting on this connection")

// waitQueue holds the reads that wait for memory. Connections take turns.
type waitQueue struct {
	rotation []*Account
	waiters  int
	// contended says that a read waits for other connections rather than for its own.
	contended bool
	// makingRoomFor is the size of the first such read that does not have to wait for a slow
	// client, or 0. Only much smaller reads may overtake it.
	makingRoomFor int
	slowBytes     int // the memory that slow clients held at the latest check
}

type waiter struct {
	bytes       int
	reservation Reservation
	admitted    chan struct{}
}

// TryReserve changes the size of a reservation for a read, unless that would have to wait.
func (b *Budget) TryReserve(ctx context.Context, r *Reservation, bytes int) bool {
	if r.bytes == 0 && bytes <= SmallBytes {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	a := b.accountFor(ctx)
	// A response may have grown a little while its read waited. It must not wait again and again.
	if bytes > r.bytes+r.bytes/4 && !b.admitsNew(a, r, bytes) {
		return false
	}
	b.set(r, Reservation{account: a, bytes: bytes})
	b.admitWaiters()
	return true
}

// Reserve releases a reservation, and waits until it can have the given size. The error is
// ErrTooManyWaiters or that of ctx.
func (b *Budget) Reserve(ctx context.Context, r *Reservation, bytes int) error {
	r.Release()
	if b.TryReserve(ctx, r, bytes) {
		return nil
	}

	b.mu.Lock()
	defer b.mu.Unlock()

	a := b.accountFor(ctx)
	if n := a.waiters.Len(); n == 0 {
		b.rotation = append(b.rotation, a)
	} else if n >= b.limit/CallBytes-b.waiters { // no connection may take more places than are left
		return ErrTooManyWaiters
	}

	w := &waiter{bytes: bytes, admitted: make(chan struct{})}
	place := a.waiters.PushBack(w)
	b.waiters++
	b.track(a)
	b.admitWaiters()

	b.mu.Unlock()
	select {
	case <-w.admitted:
	case <-ctx.Done():
	}
	b.mu.Lock()

	*r = w.reservation
	if r.bytes > 0 {
		return nil
	}
	b.removeWaiter(a, place)
	b.admitWaiters()
	return ctx.Err()
}

// share returns how much one connection may use if the given number of bytes are free.
func share(free int) int { return free * 2 / 3 }

// admits reports whether a connection may grow to held bytes, if it first releases replaced bytes.
func (b *Budget) admits(held, replaced int) bool {
	return held <= guaranteedBytes || (held <= share(b.limit-b.used+replaced) &&
		(b.makingRoomFor == 0 || held <= b.makingRoomFor/8))
}

// admitsNew reports whether a read that is not waiting may replace r with the given size.
func (b *Budget) admitsNew(a *Account, r *Reservation, bytes int) bool {
	if !b.excessFits(r, bytes) {
		return false
	}
	bytes = b.counted(bytes)
	replaced := b.counted(r.bytes)
	if a.waiters.Len() > 0 && replaced == 0 && bytes > b.counted(a.firstWaiter().bytes)/8 {
		return false
	}
	return b.admits(a.held-replaced+bytes, replaced)
}

func (a *Account) firstWaiter() *waiter { return a.waiters.Front().Value.(*waiter) }

// admitWaiters gives memory to all the waiting reads that fit. The caller holds mu.
func (b *Budget) admitWaiters() {
	b.contended = false
	b.makingRoomFor = 0

	for i := 0; i < len(b.rotation); {
		a := b.rotation[i]
		w := a.firstWaiter()
		bytes := b.counted(w.bytes)
		excessFits := b.excessFits(&w.reservation, w.bytes)
		if excessFits && b.admits(a.held+bytes, 0) {
			b.set(&w.reservation, Reservation{account: a, bytes: w.bytes})
			close(w.admitted)
			b.rotation = append(slices.Delete(b.rotation, i, i+1), a)
			b.removeWaiter(a, a.waiters.Front())
			continue
		}

		// Only a connection that holds as much as this read counts can have any excess.
		if a.stalledChecks == 0 &&
			(bytes > share(b.limit-b.used+a.held) || (!excessFits && a.held < bytes)) {
			b.contended = true
			// Holding back other reads would only make them wait for the slow clients too.
			behindSlow := bytes > share(b.limit-b.slowBytes) ||
				(!excessFits && b.slowBytes >= bytes)
			if b.makingRoomFor == 0 && !behindSlow {
				b.makingRoomFor = bytes
			}
		}
		i++
	}

	b.scheduleCheck()
}

func (b *Budget) removeWaiter(a *Account, place *list.Element) {
	b.waiters--
	a.waiters.Remove(place)
	if a.waiters.Len() == 0 {
		i := slices.Index(b.rotation, a)
		b.rotation = slices.Delete(b.rotation, i, i+1)
	}
	b.track(a)
}
