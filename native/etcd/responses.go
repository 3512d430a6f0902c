package etcd

import (
	"context"
	"errors"
	"math"
	"runtime"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/rpc"
	"github.com/synodlab/synod/native/internal/rpc/budget"
)

const (
	// maxResponseBudgetBytes and minResponseBudgetBytes bound the memory for all of a server's
	// responses, which is an eighth of the node's memory limit.
	maxResponseBudgetBytes, minResponseBudgetBytes = 256 << 20, 16 << 20
	// defaultMaxExcessBytes is budget.Budget.MaxExcess for a node that has no memory limit.
	defaultMaxExcessBytes = 1 << 30
	// deadlineSkew is how long before a call's deadline its client may cancel it as timed out.
	deadlineSkew = 100 * time.Millisecond
	// largeResponseBytes is the size from which a response is too large to encode into one buffer,
	// or on a goroutine that serves other calls.
	largeResponseBytes = 256 << 10
	// pairMemoryBytes is the memory that a pair needs while a response is built, besides copies of
	// its key and value. The store's response and etcd's message each hold it as a struct.
	pairMemoryBytes = 224
	// maxShortReadKeys is the number of keys that a short read may examine.
	maxShortReadKeys = 2048
	// maxTrivialReadKeys is the number of keys up to which a read costs less than its call does.
	maxTrivialReadKeys = 16
)

// responseLimits shares the memory and the processors that build responses among a server's
// clients.
type responseLimits struct {
	memory *budget.Budget
	// A read cannot be interrupted, so it shares its turns only with reads of a similar length. The
	// first class of long reads is for more than maxShortReadKeys keys, and each further class is
	// for 16 times as many.
	shortReads      *turnQueue
	longReads       [6]*longTurnQueue
	leaseLists      *longTurnQueue // their lengths are not known in advance
	node            Node
	nodeMemoryBytes int64 // 0 if it is unknown
	refusals        refusalReporter
}

func newResponseLimits(n Node, refusals refusalReporter) *responseLimits {
	processors := runtime.GOMAXPROCS(0)
	bytes := int64(maxResponseBudgetBytes)
	l := &responseLimits{
		node:            n,
		nodeMemoryBytes: n.memoryBytes(),
		shortReads:      newTurnQueue(processors),
		leaseLists:      newLongTurnQueue(processors),
		refusals:        refusals,
	}
	for i := range l.longReads {
		l.longReads[i] = newLongTurnQueue(processors)
	}
	excess := int64(defaultMaxExcessBytes)
	if l.nodeMemoryBytes > 0 {
		bytes = min(max(l.nodeMemoryBytes/8, minResponseBudgetBytes), bytes)
		excess = l.nodeMemoryBytes / 3
	}
	l.memory = budget.New(int(bytes))
	l.memory.MaxExcess = int(min(excess, math.MaxInt))
	return l
}

// takeTurn waits for a turn to work on the given number of keys. Unless it returns a gRPC error,
// the caller must call leave.
func (l *responseLimits) takeTurn(ctx context.Context, user string, keys int64) (
	leave func(), err error) {
	switch {
	case keys <= maxTrivialReadKeys:
		return func() {}, nil
	case keys <= maxShortReadKeys:
		return l.shortReads.leave, l.shortReads.enter(ctx, user)
	}
	class := 0
	for keys > 16*maxShortReadKeys && class < len(l.longReads)-1 {
		keys = keys / 16
		class++
	}
	return l.longReads[class].enter(ctx, user)
}

// maxResponseMemory returns how much memory the response to a read may use. Unless the node's
// memory is limited, that is enough to list the whole store once, with a margin.
func (l *responseLimits) maxResponseMemory() int64 {
	s := l.node.Stats()
	most := maxResponseBudgetBytes + s.Bytes + pairMemoryBytes*s.Versions
	if l.nodeMemoryBytes > 0 {
		most = min(most, max(l.nodeMemoryBytes/3, minResponseBudgetBytes))
	}
	return min(most, math.MaxInt)
}

// checkSize returns a gRPC error if a response could not be built or sent.
func (l *responseLimits) checkSize(s responseSize, executed bool) error {
	if s.memory() < minResponseBudgetBytes && s.copied+s.shared <= math.MaxInt32 {
		return nil
	}
	subject := "the response"
	advice := "read fewer keys at a time, with a limit or RangeStream"
	if executed {
		subject = "the command took effect, but its response"
		advice = "ask for fewer keys in it"
	}
	if bytes := s.copied + s.shared; bytes > math.MaxInt32 {
		return status.Errorf(codes.ResourceExhausted,
			"synod: %s is too large: it has %d MiB, and gRPC can send less than 2048 MiB: %s",
			subject, bytes>>20, advice)
	}
	// The node has applied its own limit to the response to a write, before it built it.
	if most := l.maxResponseMemory(); !executed && s.memory() > most {
		return status.Errorf(codes.ResourceExhausted,
			"synod: %s is too large: its %d keys need %d MiB of memory, and the limit is %d MiB: %s",
			subject, s.pairs, s.memory()>>20, most>>20, advice)
	}
	return nil
}

// reserve is budget.Budget.Reserve with gRPC errors.
func (l *responseLimits) reserve(ctx context.Context, r *budget.Reservation, bytes int64) error {
	err := l.memory.Reserve(ctx, r, int(bytes))
	if errors.Is(err, budget.ErrTooManyWaiters) {
		l.refusals(ctx, metadataLookupFunc(ctx), base.RefusedRead, bytes)
		return rpctypes.ErrGRPCRequestTooManyRequests
	}
	// A read that times out here has been refused in effect.
	if deadline, ok := ctx.Deadline(); err != nil && ok && time.Until(deadline) < deadlineSkew {
		l.refusals(ctx, metadataLookupFunc(ctx), base.RefusedRead, bytes)
	}
	return status.FromContextError(err).Err()
}

// errWriteResponseDropped tells a client the outcome of a write whose response has no room.
var errWriteResponseDropped = status.Error(codes.ResourceExhausted,
	"synod: the command took effect, but its response was dropped because too many other large responses are unread")

// charge counts a response that exists already, and so cannot wait for memory. After an error, the
// response must be dropped.
func (l *responseLimits) charge(ctx context.Context, s responseSize, write bool) (
	responseMemory, error) {
	m := responseMemory{size: s}
	if !s.isLong() {
		return m, nil // the transport counts it if it has to wait
	}
	if err := l.checkSize(s, write); err != nil {
		return m, err
	}
	if l.memory.Charge(ctx, &m.Reservation, int(s.memory())) {
		return m, nil
	}
	l.refusals(ctx, metadataLookupFunc(ctx), base.RefusedRead, s.memory())
	if write {
		return m, errWriteResponseDropped
	}
	return m, rpc.ErrResponseDropped
}

// responseSize is the size of the pairs in a response.
type responseSize struct {
	pairs  int64
	copied int64 // bytes of keys and values that the encoder copies
	shared int64 // bytes of values that are sent directly from the store's memory
	parts  int64 // number of those values

	hasForeignValues bool // the values come from an encoded response, not from the store
}

// sizeOfResponse measures a response. fromStore says that its values are the store's own.
func sizeOfResponse(r *kv.Response, fromStore bool) (s responseSize) {
	s.hasForeignValues = !fromStore
	s.addResponse(r)
	return s
}

func (s *responseSize) addResponse(r *kv.Response) {
	for i := range r.KVs {
		s.addPair(r.KVs[i].Key, r.KVs[i].Value)
	}
	for i := range r.Responses {
		s.addResponse(&r.Responses[i])
	}
}

func (s *responseSize) addPair(key, value []byte) {
	s.pairs++
	s.copied = s.copied + int64(len(key))
	if !s.hasForeignValues && len(value) >= minZeroCopyValueBytes {
		s.shared = s.shared + int64(len(value))
		s.parts++
	} else {
		s.copied += int64(len(value))
	}
}

// memory returns the most memory that the response uses at any time.
func (s responseSize) memory() int64 {
	return s.pairs*pairMemoryBytes + s.copied + 2*rpc.PartBytes*s.parts
}

// isLong reports whether the response is worth the cost of a heldResponse.
func (s responseSize) isLong() bool { return s.memory()+s.shared >= minZeroCopyResponseBytes }

// isPlain reports whether the response is moderate and has nothing to share, so that it is cheapest
// to encode into one pooled buffer.
func (s responseSize) isPlain() bool { return s.parts == 0 && s.memory() < largeResponseBytes }

// responseMemory is the size of a response, and the memory that has been reserved for it.
type responseMemory struct {
	budget.Reservation
	size responseSize
}
