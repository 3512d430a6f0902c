package budget

import (
	"slices"
	"time"
)

// A client has stalled if it reads less than minProgressBytes in checkInterval, although responses
// are waiting for it all that time. Its connection is closed only after maxStalledChecks such
// intervals in a row, because a busy client may well miss one.
const (
	checkInterval    = time.Second
	minProgressBytes = 64 << 10
	maxStalledChecks = 2
)

// A client is slow if, at its current rate, it needs more than slowChecks intervals to read the
// responses that are waiting for it.
const slowChecks = 5

// progress records whether a client reads its responses.
type progress struct {
	watched       bool // responses have been waiting ever since the last check
	stalledChecks int
	sentAtCheck   int64
}

// Sent records that the connection has accepted more bytes.
func (a *Account) Sent(bytes int) { a.sent.Add(int64(bytes)) }

// scheduleCheck watches the clients' progress for as long as memory may be short. The caller holds
// mu.
func (b *Budget) scheduleCheck() {
	if b.checking || (b.waiters == 0 && b.used <= b.limit) {
		return
	}
	for a := range b.active {
		a.watched, a.sentAtCheck = a.unsent.Load() > 0, a.sent.Load()
	}
	b.checking = true
	time.AfterFunc(checkInterval, b.closeStalled)
}

// closeStalled closes the heavy connections whose clients have stalled, if others need the memory.
func (b *Budget) closeStalled() {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.slowBytes = 0
	for a := range b.active {
		sent := a.sent.Load() - a.sentAtCheck
		if a.watched && sent < minProgressBytes {
			a.stalledChecks++
		} else {
			a.stalledChecks = 0
		}
		// The memory of a stalled client will soon be free, if its connection can be closed.
		if a.watched && a.unsent.Load() > slowChecks*sent &&
			(a.stalledChecks == 0 || a.close == nil) {
			b.slowBytes += a.held
		}
	}

	b.checking = false
	b.admitWaiters() // no room is made for a stalled client
	if !b.contended && b.used <= b.limit {
		return
	}

	holders := 0
	closed := false
	for a := range b.active {
		holders += min(a.held, 1)
	}
	for a := range b.active {
		// Closing a light connection would not help.
		if a.stalledChecks >= maxStalledChecks && a.close != nil && a.held >= b.used/holders/2 {
			closed = true
			go a.close()
		}
	}

	// The clients that have waited longest may have stalled too, and it takes seconds to find that
	// out for each. The latest arrivals therefore get the memory every second time.
	if closed {
		slices.Reverse(b.rotation)
	}
}
