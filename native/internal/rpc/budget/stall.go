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
	if b.checking || b.waiters == 0 && b.used <= b.limit {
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
	for a := range b.active {
		if a.watched && a.sent.Load()-a.sentAtCheck < minProgressBytes {
			a.stalledChecks++
		} else {
			a.stalledChecks = 0
		}
	}
	b.checking = false
	b.admitWaiters() // no room is made for a stalled client
	if b.makingRoomFor == 0 && b.used <= b.limit {
		return
	}
	holders, closed := 0, false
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
