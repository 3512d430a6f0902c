package differential

import (
	"math"
	"math/rand/v2"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// keys has only 12 elements, because etcd's sort is stable up to that length. The scripted requests
// cover longer ranges.
var keys = []string{"\x00", "a", "a\x00", "a/1", "a/2", "b", "b/1", "c", "d", "e", "f", "\xff"}

// requestGenerator makes random requests, a few of which are invalid.
type requestGenerator struct {
	*serverPair
	*rand.Rand
	// inWriteTxn is set within a transaction that may write. It excludes the ranges that only etcd
	// refuses, because the servers would then hold different data.
	inWriteTxn bool
}

func pick[T any](g *requestGenerator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g *requestGenerator) oneIn(n int) bool { return g.IntN(n) == 0 }

// sometimes returns value once in n calls, and otherwise zero.
func sometimes[T any](g *requestGenerator, n int, value T) (zero T) {
	if g.oneIn(n) {
		return value
	}
	return zero
}

// enum returns one of n valid codes or, rarely, an unknown code.
func (g *requestGenerator) enum(n int32) int32 {
	if g.oneIn(150) {
		return pick(g, -1, n, 257)
	}
	return g.Int32N(n)
}

func (g *requestGenerator) key() []byte {
	if g.oneIn(150) {
		return nil
	}
	return []byte(pick(g, keys...))
}

func (g *requestGenerator) value() []byte {
	return []byte(pick(g, "", "1", "2", "10", "x", "\x00\xff"))
}

func (g *requestGenerator) leaseID() int64 { return pick[int64](g, 1, 2, 3, math.MaxInt64) }

func (g *requestGenerator) keyRange() (key, end []byte) {
	key = g.key()
	end = pick(g, nil, []byte{0}, g.key(), g.key())
	if isEmptyRange(key, end) && (g.inWriteTxn || !g.oneIn(5)) {
		return end, append(key, 0)
	}
	return key, end
}

// someRevision favors the edges of the history.
func (g *requestGenerator) someRevision() int64 {
	if !g.inWriteTxn && g.oneIn(15) {
		return pick[int64](g, -1, -2)
	}
	return max(0, pick(g, g.compactRevision+g.Int64N(3)-1, g.revision+g.Int64N(3)-1,
		g.revision-g.Int64N(10), g.compactRevision+g.Int64N(g.revision-g.compactRevision+1)))
}

func (g *requestGenerator) rangeRequest() *pb.RangeRequest {
	r := &pb.RangeRequest{
		Limit:             sometimes(g, 2, pick[int64](g, -1, 1, 2, 3, 5, 10, math.MaxInt64)),
		Revision:          sometimes(g, 3, g.someRevision()),
		SortOrder:         pb.RangeRequest_SortOrder(sometimes(g, 2, g.enum(3))),
		SortTarget:        pb.RangeRequest_SortTarget(sometimes(g, 2, g.enum(5))),
		MinModRevision:    sometimes(g, 12, g.someRevision()),
		MaxModRevision:    sometimes(g, 12, g.someRevision()),
		MinCreateRevision: sometimes(g, 12, g.someRevision()),
		MaxCreateRevision: sometimes(g, 12, g.someRevision()),
		Serializable:      g.oneIn(4), KeysOnly: g.oneIn(5), CountOnly: g.oneIn(8),
	}
	r.Key, r.RangeEnd = g.keyRange()
	return r
}

func (g *requestGenerator) putRequest() *pb.PutRequest {
	r := &pb.PutRequest{Key: g.key(), PrevKv: g.oneIn(3), IgnoreValue: g.oneIn(12),
		IgnoreLease: g.oneIn(12)}
	if !r.IgnoreValue || g.oneIn(8) {
		r.Value = g.value()
	}
	if !r.IgnoreLease || g.oneIn(4) {
		r.Lease = sometimes(g, 4, g.leaseID())
	}
	return r
}

func (g *requestGenerator) deleteRequest() *pb.DeleteRangeRequest {
	key, end := g.keyRange()
	return &pb.DeleteRangeRequest{Key: key, RangeEnd: sometimes(g, 2, end), PrevKv: g.oneIn(2)}
}

func (g *requestGenerator) comparison() *pb.Compare {
	key, end := g.keyRange()
	c := &pb.Compare{Key: key, RangeEnd: sometimes(g, 3, end),
		Target: pb.Compare_CompareTarget(g.enum(5)), Result: pb.Compare_CompareResult(g.enum(4))}
	// Now and then the operand does not match the target.
	switch c.Target + sometimes[pb.Compare_CompareTarget](g, 10, 1) {
	case pb.Compare_VERSION:
		c.TargetUnion = &pb.Compare_Version{Version: g.Int64N(4)}
	case pb.Compare_CREATE:
		c.TargetUnion = &pb.Compare_CreateRevision{CreateRevision: g.someRevision()}
	case pb.Compare_MOD:
		c.TargetUnion = &pb.Compare_ModRevision{ModRevision: g.someRevision()}
	case pb.Compare_VALUE:
		c.TargetUnion = &pb.Compare_Value{Value: g.value()}
	case pb.Compare_LEASE:
		c.TargetUnion = &pb.Compare_Lease{Lease: g.leaseID()}
	}
	return c
}

func (g *requestGenerator) txnRequest(depth int) *pb.TxnRequest {
	r := &pb.TxnRequest{Success: g.branch(depth), Failure: g.branch(depth)}
	for range g.IntN(3) {
		r.Compare = append(r.Compare, g.comparison())
	}
	return r
}

func (g *requestGenerator) branch(depth int) []*pb.RequestOp {
	requests := make([]message, g.IntN(4))
	for i := range requests {
		switch {
		case g.oneIn(300): // an empty operation
		case depth > 0 && g.oneIn(5):
			requests[i] = g.txnRequest(depth - 1)
		case g.inWriteTxn && g.oneIn(2):
			requests[i] = g.putRequest()
		case g.inWriteTxn && g.oneIn(3):
			requests[i] = g.deleteRequest()
		default:
			r := g.rangeRequest()
			// allowSortWithoutOrder could not repeat a read from the middle of a transaction.
			if sortsWithoutOrder(r) {
				r.Limit = 0
			}
			requests[i] = r
		}
	}
	return operations(requests...)
}

func (g *requestGenerator) watchRequest() *pb.WatchCreateRequest {
	r := &pb.WatchCreateRequest{StartRevision: sometimes(g, 3, g.someRevision()),
		WatchId: sometimes(g, 3, g.Int64N(3)), PrevKv: g.oneIn(2), Fragment: g.oneIn(4),
		ProgressNotify: g.oneIn(4)}
	r.Key, r.RangeEnd = g.keyRange()
	for g.oneIn(4) {
		r.Filters = append(r.Filters, pb.WatchCreateRequest_FilterType(g.IntN(3))) // 2 is unknown
	}
	return r
}

func allKeys() *pb.RangeRequest { return &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}} }

// dryRun puts a request in a branch that is not taken. A server then validates it and checks its
// permissions, but does not execute it.
func dryRun(request message) *pb.TxnRequest { return &pb.TxnRequest{Failure: operations(request)} }

// operations turns requests into a branch of a transaction.
func operations(requests ...message) (branch []*pb.RequestOp) {
	for _, request := range requests {
		op := new(pb.RequestOp)
		switch r := request.(type) {
		case *pb.RangeRequest:
			op.Request = &pb.RequestOp_RequestRange{RequestRange: r}
		case *pb.PutRequest:
			op.Request = &pb.RequestOp_RequestPut{RequestPut: r}
		case *pb.DeleteRangeRequest:
			op.Request = &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: r}
		case *pb.TxnRequest:
			op.Request = &pb.RequestOp_RequestTxn{RequestTxn: r}
		}
		branch = append(branch, op)
	}
	return branch
}
