package kv

// maxCheapReadKeys is roughly the number of keys that a brief request may examine.
const maxCheapReadKeys = 2048

// Brief reports whether r is a read that examines at most a few thousand keys, and takes no longer
// than such a read to find out. A driver can pass a brief request to [Store.Query] between two
// commands. That is cheaper than a [Store.Clone], after which writes have to copy tree nodes.
func (s *Store) Brief(r *Request) bool { return s.keyBudgetAfterRead(r, maxCheapReadKeys) >= 0 }

// keyBudgetAfterRead subtracts the number of keys that r examines from budget. The result is
// negative if the budget is too small, or if r is not a read whose cost is known.
func (s *Store) keyBudgetAfterRead(r *Request, budget int) int {
	switch {
	case r.Op == OpRange:
		return s.keyBudgetAfterRange(&r.Range, budget)
	case r.Op == OpLeaseTimeToLive && !r.Keys:
		return budget - 1
	case r.Op != OpTxn || r.Txn == nil || budget < 0:
		return -1
	}
	for i := range r.Txn.Compare {
		c := &r.Txn.Compare[i]
		budget = s.keyBudgetAfterRange(&Range{Key: c.Key, End: c.End}, budget)
	}
	for _, ops := range [][]Request{r.Txn.Success, r.Txn.Failure} {
		for i := range ops {
			budget = s.keyBudgetAfterRead(&ops[i], budget-1)
		}
	}
	return budget
}

func (s *Store) keyBudgetAfterRange(q *Range, budget int) int {
	if len(q.End) == 0 || budget < 0 {
		return budget - 1
	}
	n, left := s.keys.countLiveKeys(q.Key, q.End, s.readRevisionFor(q), budget)
	switch {
	case q.CountOnly:
		n = 0
	case q.Target == SortByKey && !q.hasFilters():
		n = q.clampToLimit(n)
	}
	return left - int(n)
}
