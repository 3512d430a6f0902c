// Package intake limits the memory of the requests that a server has received but not answered,
// over all of its transports. It counts the bytes that have arrived, so a client cannot take the
// budget by declaring a length. Small requests are exempt.
//
// While the budget is exceeded, requests that are still arriving are refused, in this order:
//
//  1. Those whose uploads have stalled.
//  2. The newest of the heaviest connection. Its weight is the size that its requests will have,
//     so a request does not become a likelier victim as it nears its end.
//
// A complete request may be executing, and can no longer be refused. If such requests of a heavy
// connection fill the budget, much lighter connections may exceed it by a quarter.
//
// # Limits in a node
//
// gRPC, the JSON gateway and /kv share one budget, which always holds the largest legal request.
// Requests of up to 64 KiB do not count toward it, unless they exceed 1 KiB and their connection
// already has 256 KiB of partial requests. Once it is half full, uploads over HTTP/1 take turns,
// for up to 2 s each. When it is full, the node first drops uploads that have sent less than 4 KiB
// in 3 s.
package intake

import (
	"container/list"
	"context"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

const (
	// SmallBytes is the size up to which a request is exempt, unless its connection already has
	// maxExemptBytes of incomplete small requests.
	SmallBytes     = 64 << 10
	maxExemptBytes = 4 * SmallBytes
	// TinyBytes is the size up to which a request is always exempt. Its call takes as much memory.
	TinyBytes = 1 << 10
	// An upload has stalled if it has not grown by progressBytes for stallTime. That is longer than
	// maxWait, so that the server's own delay never counts as a stall.
	progressBytes = 4 << 10
	stallTime     = maxWait + time.Second
	// lightFactor is how many times lighter than the heaviest one a connection must be to exceed
	// the budget.
	lightFactor = 4
)

// ErrRefused is the answer to a refused request. Clients know that it was not executed.
var ErrRefused = rpctypes.ErrGRPCRequestTooManyRequests

// A Budget is the memory for the requests of one server. It is safe for concurrent use, and so are
// its accounts and requests.
type Budget struct {
	limit  int
	passes chan struct{} // has a value for each request that has been let past the waiting ones

	mu         sync.Mutex
	used       int
	arrivals   uint64
	active     map[*Account]struct{} // the accounts that have charged requests
	byProgress list.List             // the arriving requests, with the longest silent one first
	relieved   chan struct{}         // closed when bodies need not wait any more; may be nil
}

// New returns a budget of the given size.
func New(bytes int) *Budget {
	return &Budget{
		limit:  bytes,
		passes: make(chan struct{}, maxPasses),
		active: map[*Account]struct{}{},
	}
}

// Used returns the number of bytes that count toward the budget.
func (b *Budget) Used() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used
}

// An Account holds the requests of one connection. It needs no closing.
type Account struct {
	budget         *Budget
	weight, exempt int       // the sums over its requests
	arriving       list.List // its charged, incomplete requests, with the oldest first
}

// Open returns an account for a new connection.
func (b *Budget) Open() *Account { return &Account{budget: b} }

type accountKey struct{ *Budget }

// NewContext returns a context that carries the account.
func (a *Account) NewContext(ctx context.Context) context.Context {
	return context.WithValue(ctx, accountKey{a.budget}, a)
}

// FromContext returns the account that ctx carries, or nil.
func (b *Budget) FromContext(ctx context.Context) *Account {
	a, _ := ctx.Value(accountKey{b}).(*Account)
	return a
}

// A Request is the memory of one request, or of the unread messages of a stream.
type Request struct {
	account   *Account
	onRefusal func(stalled bool)

	// The budget's mu guards the rest.
	share
	ended, hasPass      bool
	number              uint64        // its place in the order of arrival
	inAccount, inBudget *list.Element // nil unless it is charged and incomplete
	progressAt          time.Time
	sinceProgress       int      // bytes
	chunks              [][]byte // the data that ReadAll has collected
}

// share is a request's part of the sums of its budget and its account.
type share struct{ charged, weight, exempt int }

// Begin returns a request without any bytes, which the caller must release. If it is refused to
// make room for another one, onRefusal is called on a new goroutine, unless it is nil.
func (a *Account) Begin(onRefusal func(stalled bool)) *Request {
	return &Request{account: a, onRefusal: onRefusal}
}

// Resize sets the number of bytes that an incomplete request holds, and the number that it is
// expected to reach, or 0. It never waits, and reports false if the request has been refused.
func (r *Request) Resize(bytes, expected int) bool {
	a, b := r.account, r.account.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if r.ended {
		return false
	}

	weight := max(bytes, expected)
	growth := bytes - r.charged
	if bytes <= TinyBytes || (weight <= SmallBytes && a.exempt-r.exempt+bytes <= maxExemptBytes) {
		r.unlist()
		r.setShare(share{exempt: bytes})
		return true
	}

	r.setShare(share{charged: bytes, weight: weight})
	if r.inBudget == nil {
		b.arrivals++
		r.number, r.inAccount, r.inBudget = b.arrivals, a.arriving.PushBack(r),
			b.byProgress.PushBack(r)
		r.noteProgress()
	} else {
		r.sinceProgress += max(growth, -growth)
		if r.sinceProgress >= progressBytes {
			r.noteProgress()
		}
	}

	for growth > 0 && !r.ended && b.used > b.limit {
		victim, stalled := b.nextVictim()
		if victim == nil {
			break
		}
		victim.end()
		if victim != r && victim.onRefusal != nil {
			go victim.onRefusal(stalled) // the caller may hold a lock that it needs
		}
	}

	return !r.ended
}

// Complete ends a request's arrival. The request may be executed only if Complete reports true, and
// is never refused afterwards.
func (r *Request) Complete() bool {
	r.account.budget.mu.Lock()
	defer r.account.budget.mu.Unlock()
	r.unlist()
	r.setShare(share{charged: r.charged, weight: r.weight})
	return !r.ended
}

// Release returns a request's memory. It may be called more than once, and on a nil pointer.
func (r *Request) Release() {
	if r != nil {
		r.account.budget.mu.Lock()
		defer r.account.budget.mu.Unlock()
		r.end()
	}
}

// The remaining functions require the budget's mu.

// nextVictim returns the request to refuse next, or nil. At least one request must be arriving.
func (b *Budget) nextVictim() (victim *Request, stalled bool) {
	if r := b.byProgress.Front().Value.(*Request); time.Since(r.progressAt) >= stallTime {
		return r, true
	}
	heaviest := 0
	for a := range b.active {
		heaviest = max(heaviest, a.weight)
		if a.arriving.Len() == 0 {
			continue
		}
		r := a.arriving.Back().Value.(*Request)
		if victim == nil || a.weight > victim.account.weight ||
			(a.weight == victim.account.weight && r.number > victim.number) {
			victim = r
		}
	}
	if victim.account.weight <= heaviest/lightFactor && b.used-b.limit <= b.limit/4 {
		return nil, false
	}
	return victim, false
}

func (r *Request) setShare(s share) {
	a, b := r.account, r.account.budget
	wasActive := a.weight != 0
	b.used += s.charged - r.charged
	a.weight += s.weight - r.weight
	a.exempt += s.exempt - r.exempt
	r.share = s
	if a.weight == 0 {
		delete(b.active, a)
	} else if !wasActive {
		b.active[a] = struct{}{}
	}
	if b.relieved != nil && !b.crowded() {
		close(b.relieved)
		b.relieved = nil
	}
}

func (r *Request) noteProgress() {
	if r.inBudget != nil {
		r.progressAt = time.Now()
		r.sinceProgress = 0
		r.account.budget.byProgress.MoveToBack(r.inBudget)
	}
}

// unlist removes a request from those that can be refused.
func (r *Request) unlist() {
	if r.inBudget != nil {
		r.account.arriving.Remove(r.inAccount)
		r.account.budget.byProgress.Remove(r.inBudget)
		r.inAccount = nil
		r.inBudget = nil
	}
}

func (r *Request) end() {
	r.unlist()
	r.setShare(share{})
	if r.hasPass {
		<-r.account.budget.passes
	}
	r.ended = true
	r.hasPass = false
	r.chunks = nil
}
