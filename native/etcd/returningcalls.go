package etcd

import (
	"context"
	"hash/maphash"
	"maps"
	"sync"
	"time"

	"google.golang.org/grpc/peer"
)

const (
	// retrySpacing is a little less than the pause of etcd's Go client between two attempts at its
	// only endpoint. Attempts that are closer together count as one, because they may come from
	// many callers with the same request.
	retrySpacing = 20 * time.Millisecond
	// deadlineStep is the precision with which deadlines are compared. A client sends the time that
	// is left, so the deadlines of its attempts differ by the variation of the network's delay.
	deadlineStep = 50 * time.Millisecond
	// admittedCallMemory is how long a call is remembered after it has been admitted. It outlasts
	// the call's waits at this node and at the others.
	admittedCallMemory = 30 * time.Second
	// maxReturningCalls limits the memory of returningCalls to about 16 MiB.
	maxReturningCalls = 1 << 17
)

// returningCalls recognizes calls that keep coming back after they were turned away. The zero value
// is ready for use.
type returningCalls struct {
	mu      sync.Mutex
	calls   map[callIdentity]*returningCall
	sweptAt time.Time
}

// callIdentity is what the attempts of one call have in common. Calls that repeat a request are
// told apart only by their deadlines.
type callIdentity struct {
	connection *peer.Peer
	hash       uint64
	deadline   time.Duration // since processStart, in multiples of deadlineStep; 0 if there is none
}

type returningCall struct {
	refusals             int
	countedAt, expiresAt time.Time
}

// A refusalLimit says when a call has shown that no other node serves it.
type refusalLimit struct {
	count int           // the number of refusals in a row
	gap   time.Duration // the longest time between two of them
}

var (
	callHashSeed = maphash.MakeSeed()
	processStart = time.Now()
)

// identifyCall returns the identity of a call with the given request, which may be nil.
func identifyCall(ctx context.Context, method string, request any) callIdentity {
	var h maphash.Hash
	h.SetSeed(callHashSeed)
	h.WriteString(method)
	maphash.WriteComparable(&h, requiresLeader(metadataLookupFunc(ctx)))
	if m, ok := request.(interface{ Marshal() ([]byte, error) }); ok {
		encoded, _ := m.Marshal() // the request has just been decoded, so it can be encoded
		h.Write(encoded)
	}
	id := callIdentity{hash: h.Sum64()}
	id.connection, _ = peer.FromContext(ctx)
	if at, ok := ctx.Deadline(); ok {
		id.deadline = at.Sub(processStart).Truncate(deadlineStep)
	}
	return id
}

// find returns the record of a call, which may have expired, or nil. The caller holds mu.
func (t *returningCalls) find(id callIdentity) *returningCall {
	for _, shift := range [...]time.Duration{0, -deadlineStep, deadlineStep} {
		if c := t.calls[callIdentity{id.connection, id.hash, id.deadline + shift}]; c != nil {
			return c
		}
	}
	return nil
}

// admit notes an attempt of a call, and reports whether the call has been refused often enough.
func (t *returningCalls) admit(id callIdentity, limit refusalLimit) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	if now.Sub(t.sweptAt) > time.Second {
		t.sweptAt = now
		maps.DeleteFunc(t.calls, func(_ callIdentity, c *returningCall) bool {
			return now.After(c.expiresAt)
		})
	}
	c := t.find(id)
	switch {
	case c == nil && len(t.calls) >= maxReturningCalls:
		return false
	case c == nil:
		if c = new(returningCall); t.calls == nil {
			t.calls = map[callIdentity]*returningCall{}
		}
		t.calls[id] = c
	case now.After(c.expiresAt):
		c.refusals = 0
	case c.refusals >= limit.count:
		c.expiresAt = now.Add(admittedCallMemory)
		return true
	}
	if c.expiresAt = now.Add(limit.gap); now.Sub(c.countedAt) >= retrySpacing {
		c.refusals, c.countedAt = c.refusals+1, now
	}
	return false
}

// forget makes the next attempt of a call count as its first.
func (t *returningCalls) forget(id callIdentity) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c := t.find(id); c != nil {
		c.refusals = 0
	}
}

func (t *returningCalls) clear() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.calls = nil
}
