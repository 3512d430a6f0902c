package etcd

import (
	"context"

	"github.com/synodlab/synod/core/kv"
)

// readCost is an upper bound on the cost of a read, if the store does not change before it runs.
type readCost struct {
	examined int64 // keys that the read looks at
	pairs    int64 // pairs that it holds in memory at once
}

// costOfRead estimates the cost of a read-only request. It returns a gRPC error if the response
// would be too large.
func (s *kvServer) costOfRead(ctx context.Context, r *kv.Request) (readCost, error) {
	e := readCostEstimator{node: s.node, caller: r.Caller, large: r.Large}
	cost := e.cost(r)
	err := s.responses.checkSize(responseSize{pairs: cost.pairs}, false)
	if err == nil || !e.sawFilter {
		return cost, err
	}
	// The filters may pass only a few of the keys, but finding that out takes as long as the read.
	leave, err := s.responses.takeTurn(ctx, r.Caller.User, cost.examined)
	if err != nil {
		return cost, err
	}
	defer leave()
	if e.storeCopy, _, err = s.node.State(); err != nil {
		return cost, nodeErrorToGRPC(err)
	}
	cost = e.cost(r)
	return cost, s.responses.checkSize(responseSize{pairs: cost.pairs}, false)
}

// readCostEstimator estimates costs by counting keys, which the store does without visiting them.
type readCostEstimator struct {
	node      *servedNode
	caller    kv.Caller
	large     bool
	sawFilter bool
	uncounted int64     // the sum of the limits of the pages whose keys were not counted
	storeCopy *kv.Store // if it is not nil, filters are applied to its keys
}

func (e *readCostEstimator) cost(r *kv.Request) (c readCost) {
	if r.Op == kv.OpRange {
		return e.costOfRange(&r.Range)
	}
	for _, branch := range [...][]kv.Request{r.Txn.Success, r.Txn.Failure} {
		var sum readCost
		for i := range branch {
			op := e.cost(&branch[i])
			sum = readCost{sum.examined + op.examined, sum.pairs + op.pairs}
		}
		c = readCost{max(c.examined, sum.examined), max(c.pairs, sum.pairs)}
	}
	for i := range r.Txn.Compare {
		compare := &r.Txn.Compare[i]
		c.examined += e.costOfRange(&kv.Range{Key: compare.Key, End: compare.End}).examined
	}
	return c
}

func (e *readCostEstimator) costOfRange(q *kv.Range) readCost {
	filtered := q.MinMod|q.MaxMod|q.MinCreate|q.MaxCreate != 0
	sorted := q.Target != kv.SortByKey
	switch {
	case q.CountOnly:
		return readCost{examined: 1}
	case len(q.End) == 0:
		return readCost{1, 1}
	case !filtered && !sorted && q.Limit > 0 && q.Limit <= maxShortReadKeys-e.uncounted:
		// One page is not worth counting, but the limits of many may add up to far too much.
		e.uncounted += q.Limit
		return readCost{q.Limit, q.Limit}
	}

	// If this fails, the count is 0, and the read itself will report the error.
	counted, _ := e.node.query(&kv.Request{
		Op:     kv.OpRange,
		Caller: e.caller,
		Large:  e.large,
		Range:  kv.Range{Key: q.Key, End: q.End, Revision: q.Revision, CountOnly: true},
	})
	c := readCost{counted.Count, counted.Count}

	e.sawFilter = e.sawFilter || filtered
	if filtered && e.storeCopy != nil && c.pairs > 0 {
		all := *q
		all.Target = kv.SortByKey
		all.Order = kv.SortAscend
		all.Limit = 0
		c.pairs = 0
		e.storeCopy.Range(&all, func(*kv.KeyValue) { c.pairs++ })
	}

	if q.Limit > 0 && q.Limit < c.pairs {
		c.pairs = q.Limit
		if sorted {
			c.pairs = min(2*q.Limit, c.examined) // the store sorts whenever it has twice the limit
		} else if !filtered {
			c.examined = q.Limit
		}
	}

	return c
}
