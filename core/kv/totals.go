package kv

// totals summarizes the keys below a node of the index, so that a query can count or skip them
// without visiting them. written and settled are upper bounds, which may differ between replicas.
// They affect only the cost of a query, never its result.
type totals struct {
	live    int64 // number of keys that currently have a value
	written int64 // no key was put or deleted after this revision
	settled int64 // every creation or deletion after this revision is in recent
	// recent holds the revisions of a few creations and, negated, of deletions. A paged list reads
	// at a past revision, and would otherwise examine each leaf that has gained or lost a key.
	recent [4]int64
}

// totals returns the totals of a single key whose newest version is v.
func (v *version) totals() totals {
	t := totals{written: v.mod, settled: v.mod}
	if !v.dead {
		t.live = 1
	}
	return t
}

func (t *totals) add(other totals) {
	t.live += other.live
	t.written, t.settled = max(t.written, other.written), max(t.settled, other.lastResize())
}

// record notes that v has created or deleted a key.
func (t *totals) record(v *version) {
	t.written, t.settled = max(t.written, v.mod), max(t.settled, t.recent[0], -t.recent[0])
	sign := int64(1)
	if v.dead {
		sign = -1
	}
	t.live += sign
	t.recent = [...]int64{t.recent[1], t.recent[2], t.recent[3], sign * v.mod}
}

// lastResize returns a revision after which no key was created or deleted.
func (t *totals) lastResize() int64 {
	last := t.settled
	for _, r := range t.recent {
		last = max(last, r, -r)
	}
	return last
}

// liveAt returns the number of keys that had a value at revision rev, if the totals can tell.
func (t *totals) liveAt(rev int64) (n int64, known bool) {
	n = t.live
	for _, r := range t.recent {
		if r > rev {
			n--
		} else if -r > rev {
			n++
		}
	}
	return n, t.settled <= rev
}

// recount computes the totals of n from its entries, after a split. The newest version of a key may
// be much later than its creation, so the bound from before the split is kept if it is tighter.
func (n *node) recount(settled int64) {
	n.totals = totals{}
	for i := range n.n {
		if n.children != nil {
			n.add(n.children[i].totals)
		} else {
			n.add(n.chains[i].head.totals())
		}
	}
	n.settled = min(n.settled, settled)
}

// push makes v the newest version in c, which must come from a call of edit with v's revision.
func (x *index) push(c *chain, v *version) {
	if c.head.dead != v.dead {
		for n := x.root; n != nil; {
			n.record(v)
			i, _ := n.search(v.key())
			n = n.child(i)
		}
	}
	c.push(v)
}

// A walk visits the chains of a key range, and leaves out the subtrees that their totals rule out.
type walk struct {
	// skip reports whether to leave out a subtree. If whole is true, all its keys are in the range.
	skip func(t *totals, whole bool) bool
	// visit receives the chains of one leaf that are in the range, in ascending order, and reports
	// whether to continue.
	visit      func([]chain) bool
	descending bool  // the order of the leaves
	fetched    int64 // keeps the compiler from removing the prefetch in run
}

// walk runs w over the keys in [from, end), where end is not empty and is interpreted as in Range.
// It reports whether the walk reached the end of the range.
func (x *index) walk(from, end []byte, w *walk) bool {
	if unbounded(end) {
		end = nil
	}
	return x.root == nil || w.run(x.root, from, end)
}

// run walks the subtree at n. A nil bound is open.
func (w *walk) run(n *node, from, end []byte) bool {
	if w.skip(&n.totals, from == nil && end == nil) {
		return true
	}
	first, last := n.span(from, end)
	if n.children == nil {
		return first > last || w.visit(n.chains[first:last+1])
	}
	// Prefetch the children's totals, which span two cache lines. In this short loop the processor
	// overlaps the cache misses, whereas the next one would wait for each in turn.
	for i := first; i <= last; i++ {
		t := &n.children[i].totals
		w.fetched += t.live + t.recent[len(t.recent)-1]
	}
	for step := range last + 1 - first {
		i := first + step
		if w.descending {
			i = last - step
		}
		// Only the outermost children can hold keys outside the range.
		var low, high []byte
		if i == first {
			low = from
		}
		if i == last {
			high = end
		}
		if !w.run(n.children[i], low, high) {
			return false
		}
	}
	return true
}

// span returns the first and last entries of n that may hold keys in [from, end). A nil bound is
// open.
func (n *node) span(from, end []byte) (first, last int) {
	last, found := n.n-1, false
	if from != nil {
		if first, found = n.search(from); first < 0 || !found && n.children == nil {
			first++
		}
	}
	if end != nil {
		if last, found = n.search(end); found {
			last--
		}
	}
	return first, last
}

// count returns the number of keys in [from, end) that had a value at revision rev. It examines
// only the leaves at both ends of the range, and those that have gained or lost many keys since
// rev. It subtracts the nodes and keys that it examines from budget, and gives up if the rest is
// negative.
func (x *index) count(from, end []byte, rev int64, budget int) (n int64, rest int) {
	x.walk(from, end, &walk{
		skip: func(t *totals, whole bool) bool {
			live, known := t.liveAt(rev)
			if whole && known {
				n += live
			}
			budget--
			return whole && known || budget < 0
		},
		visit: func(chains []chain) bool {
			for i := range chains {
				// Avoid a call in the usual case, so that the processor overlaps the cache misses.
				v := chains[i].head
				if v.mod > rev {
					v = chains[i].at(rev)
				}
				if v.pair() != nil {
					n++
				}
			}
			budget -= len(chains)
			return budget >= 0
		},
	})
	return n, budget
}
