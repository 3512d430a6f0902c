package kv

import (
	"bytes"
	"cmp"
)

// branch returns the operations that t runs, given whether its compares hold.
func (t *Txn) branch(holds bool) []Request {
	if holds {
		return t.Success
	}
	return t.Failure
}

// evalCompares evaluates the compares of every transaction that r will run, and appends the
// outcomes to path in execution order (each transaction before those nested in it). This happens
// before any write, because all compares must see the state before the command.
func (s *Store) evalCompares(r *Request, path []bool) []bool {
	if r.Op != OpTxn {
		return path
	}
	holds := true
	for i := range r.Txn.Compare {
		holds = s.compareHolds(&r.Txn.Compare[i])
		if !holds {
			break
		}
	}
	path = append(path, holds)
	ops := r.Txn.branch(holds)
	for i := range ops {
		path = s.evalCompares(&ops[i], path)
	}
	return path
}

// popPrecomputedCompare reports whether the compares of the next transaction hold. The results were
// computed in advance by Store.evalCompares, and each call consumes one.
func (s *Store) popPrecomputedCompare() bool {
	holds := s.compareResults[s.compareResultIndex]
	s.compareResultIndex++
	return holds
}

func (s *Store) runTxn(t *Txn, out *Response) {
	out.Succeeded = s.popPrecomputedCompare()
	ops := t.branch(out.Succeeded)
	if len(ops) == 0 {
		return
	}
	if len(ops) <= cap(s.txnResponses) {
		out.Responses = s.txnResponses[:len(ops)]
		s.txnResponses = nil
	} else {
		out.Responses = make([]Response, len(ops))
	}
	for i := range ops {
		s.runOp(&ops[i], &out.Responses[i])
	}
}

// compareHolds reports whether c is true for every pair in its range. An empty range is compared as
// one pair whose fields are all zero, except that a comparison of values is always false.
func (s *Store) compareHolds(c *Compare) bool {
	all := true
	some := false
	at := endOfRevision(s.revision)
	s.scanRange(&Range{Key: c.Key, End: c.End}, at, func(v *keyVersion) bool {
		some = true
		pair := v.keyValue()
		all = c.holds(&pair)
		return all
	})
	if !some {
		return c.Target != CompareValue && c.holds(&KeyValue{})
	}
	return all
}

func (c *Compare) holds(kv *KeyValue) bool {
	order := 0
	switch c.Target {
	case CompareVersion:
		order = cmp.Compare(kv.Version, c.Number)
	case CompareCreate:
		order = cmp.Compare(kv.Create, c.Number)
	case CompareMod:
		order = cmp.Compare(kv.Mod, c.Number)
	case CompareValue:
		order = bytes.Compare(kv.Value, c.Value)
	case CompareLease:
		order = cmp.Compare(kv.Lease, c.Number)
	}
	switch c.Result {
	case Equal:
		return order == 0
	case Greater:
		return order > 0
	case Less:
		return order < 0
	}
	return order != 0
}
