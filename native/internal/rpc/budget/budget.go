// Package budget limits the memory of the responses that a server is building, or that its clients
// have not read yet. It counts that memory for each connection, so that a client that stops reading
// delays only itself.
//
//   - A connection may use two thirds as much memory as is free. A read that needs more waits
//     before it builds its response. Heavy clients therefore leave room for lighter ones.
//   - A response that cannot wait, such as that of a write, may fill the budget twice over.
//     Reads never use that margin, so other clients' reads do not cause it to be dropped.
//   - If memory is short, heavy connections whose clients have stopped reading are closed.
//
// A response counts as at most a quarter of the budget, so that a read of any size fits beside
// the share of any one connection. The rest of a larger response is its excess, which has a limit
// of its own. That limit applies to reads and to writes separately, and never to a lone response.
//
// # Limits in a node
//
// The limit on the excess is a third of the memory, or 1 GiB if memory is unlimited. Only responses
// above 1 KiB are dropped for being unread.
//
// A client that reads slowly delays its own reads and watches, and several such clients can delay
// large lists. When memory is short, the node closes heavy connections that read less than 64 KiB a
// second for 2 s.
//
// One read may wait for each 8 KiB of the budget, and one connection may have half of those reads.
// Unread responses to writes may take twice the budget, and those of one connection three quarters
// of the budget.
package budget

import (
	"container/list"
	"context"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc/peer"
)

const (
	// SmallBytes is the size up to which a response never waits and is never dropped. It uses less
	// memory than its call does.
	SmallBytes = 1 << 10
	// guaranteedBytes is the memory that a connection may use for reads even if none is free.
	guaranteedBytes = 64 << 10
)

// A Budget is the memory for the responses of one server. It is safe for concurrent use.
type Budget struct {
	// MaxExcess limits the total excess of the reads, and that of the writes. It may be set only
	// before the budget is used.
	MaxExcess int
	limit     int

	mu     sync.Mutex
	used   int
	excess [2]int                  // by responseKind
	active map[*Account]struct{}   // the accounts that hold memory or wait for it
	byPeer map[*peer.Peer]*Account // the active accounts that no transport has opened
	waitQueue
	checking bool // closeStalled is scheduled
}

// responseKind says whether a response was able to wait for its memory.
type responseKind uint8

const (
	readResponse responseKind = iota
	writeResponse
)

// New returns a budget of the given size.
func New(bytes int) *Budget {
	return &Budget{
		limit:  bytes,
		active: map[*Account]struct{}{},
		byPeer: map[*peer.Peer]*Account{},
	}
}

// Used returns the number of bytes that count toward the budget.
func (b *Budget) Used() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}

// An Account counts the memory of one connection's responses.
type Account struct {
	budget *Budget
	close  func()     // nil if the connection cannot be closed
	peer   *peer.Peer // the key in Budget.byPeer, if close is nil
	sent   atomic.Int64
	unsent atomic.Int64 // the part of held that waits for the client; changed under the budget's mu

	// The budget's mu guards the rest.
	held    int
	waiters list.List // of *waiter
	progress
}

type accountKey struct{ *Budget }

// Open returns an account for a new connection. closeConnection must end all of the connection's
// calls, and may be called more than once. The account needs no closing.
func (b *Budget) Open(closeConnection func()) *Account {
	return &Account{budget: b, close: closeConnection}
}

// NewContext returns a context whose calls use the account. For a context without an account, the
// budget identifies the connection by its *peer.Peer, and can never close it.
func (a *Account) NewContext(ctx context.Context) context.Context {
	return context.WithValue(ctx, accountKey{a.budget}, a)
}

// FromContext returns the account that was passed to NewContext, or nil.
func (b *Budget) FromContext(ctx context.Context) *Account {
	a, _ := ctx.Value(accountKey{b}).(*Account)
	return a
}

// accountFor returns the account of a call. The caller holds mu.
func (b *Budget) accountFor(ctx context.Context) *Account {
	if a := b.FromContext(ctx); a != nil {
		return a
	}
	p, _ := peer.FromContext(ctx)
	if a := b.byPeer[p]; a != nil {
		return a
	}
	return &Account{budget: b, peer: p}
}

// track remembers an account for as long as it is active. The caller holds mu.
func (b *Budget) track(a *Account) {
	if a.held == 0 && a.waiters.Len() == 0 {
		delete(b.active, a)
		if b.byPeer[a.peer] == a {
			delete(b.byPeer, a.peer)
		}
		return
	}
	b.active[a] = struct{}{}
	if a.close == nil {
		b.byPeer[a.peer] = a
	}
}

// counted returns how much of a response counts toward the budget.
func (b *Budget) counted(bytes int) int { return min(bytes, b.limit/4) }

// excessFits reports whether a response may grow to the given size from that of r.
func (b *Budget) excessFits(r *Reservation, bytes int) bool {
	excess := bytes - b.counted(bytes)
	others := b.excess[r.kind] - (r.bytes - b.counted(r.bytes))
	return excess == 0 || others == 0 || excess <= b.MaxExcess-others
}

// A Reservation is the memory of one response. The zero value holds none. It is not safe for
// concurrent use, and only one of its copies may be used.
type Reservation struct {
	account *Account // nil if bytes is 0
	bytes   int
	kind    responseKind
	sending bool
}

// Bytes returns the size of the reservation.
func (r *Reservation) Bytes() int { return r.bytes }

// Sending changes the size of a reservation that is not empty, and records that its response now
// waits only for the client.
func (r *Reservation) Sending(bytes int) {
	if r.account != nil {
		r.account.Hold(r, bytes)
	}
}

// Release empties the reservation.
func (r *Reservation) Release() { r.Sending(0) }

// Hold sets r to the size of a response that waits for the client, whatever the limits.
func (a *Account) Hold(r *Reservation, bytes int) {
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	b.set(r, Reservation{a, bytes, r.kind, true})
	b.admitWaiters()
}

// HoldIfSpare is like Hold, but does nothing unless half of the budget would remain free. It
// reports whether it has changed r.
func (a *Account) HoldIfSpare(r *Reservation, bytes int) bool {
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.used+bytes > b.limit/2 {
		return false
	}
	b.set(r, Reservation{a, bytes, r.kind, true})
	return true
}

// Unsent returns the memory of the responses that wait for the client.
func (a *Account) Unsent() int { return int(a.unsent.Load()) }

// set replaces a reservation with another of the same account. The caller holds mu.
func (b *Budget) set(r *Reservation, to Reservation) {
	a := to.account
	b.add(a, r, -1)
	b.add(a, &to, 1)
	*r = to
	if to.bytes == 0 {
		*r = Reservation{}
	}
	if a.unsent.Load() == 0 {
		a.progress = progress{}
	}
	b.track(a)
}

func (b *Budget) add(a *Account, r *Reservation, sign int) {
	bytes := sign * b.counted(r.bytes)
	b.used += bytes
	a.held += bytes
	if r.sending {
		a.unsent.Add(int64(bytes))
	}
	b.excess[r.kind] += sign*r.bytes - bytes
}

// Charge sets an empty reservation to the size of a response that cannot wait. It reports false if
// the response must be dropped instead.
func (b *Budget) Charge(ctx context.Context, r *Reservation, bytes int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	a := b.accountFor(ctx)
	if !b.hasRoom(a, bytes) {
		return false
	}
	b.set(r, Reservation{account: a, bytes: bytes, kind: writeResponse})
	b.scheduleCheck()
	return true
}

// HasRoom reports whether Charge would accept a response.
func (a *Account) HasRoom(bytes int) bool {
	if bytes <= SmallBytes {
		return true
	}
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	return a.budget.hasRoom(a, bytes)
}

func (b *Budget) hasRoom(a *Account, bytes int) bool {
	if !b.excessFits(&Reservation{kind: writeResponse}, bytes) {
		return false
	}
	// One connection must leave room for the reads of the others. A light one keeps a small share
	// even if other clients' writes have used up the margin.
	most := min(max(2*b.limit-b.used, b.limit/64), b.limit/4*3)
	return bytes <= SmallBytes || a.held+b.counted(bytes) <= most
}
