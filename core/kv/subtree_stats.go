package kv

// subtreeStats summarizes the keys below a node of the index, so that a query can count or skip
// them without visiting them. lastWrite and recentSince are upper bounds, which may differ between
// replicas. They affect only the cost of a query, never its result.
type subtreeStats struct {
	liveKeys    int64 // number of keys that currently have a value
	lastWrite   int64 // no key was put or deleted after this revision
	recentSince int64 // every creation or deletion after this revision is in recent
	// recent holds the revisions of a few creations and, negated, of deletions. A paged list reads
	// at a past revision, and would otherwise examine each leaf that has gained or lost a key.
	recent [4]int64
}

// stats returns the stats of a single key whose newest version is v.
func (v *version) stats() subtreeStats {
	t := subtreeStats{lastWrite: v.mod, recentSince: v.mod}
	if !v.tombstone {
		t.liveKeys = 1
	}
	return t
}

func (t *subtreeStats) add(other subtreeStats) {
	t.liveKeys += other.liveKeys
	t.lastWrite = max(t.lastWrite, other.lastWrite)
	t.recentSince = max(t.recentSince, other.lastResize())
}

// record notes that v has created or deleted a key.
func (t *subtreeStats) record(v *version) {
	t.lastWrite = max(t.lastWrite, v.mod)
	t.recentSince = max(t.recentSince, t.recent[0], -t.recent[0])
	sign := int64(1)
	if v.tombstone {
		sign = -1
	}
	t.liveKeys += sign
	t.recent = [...]int64{t.recent[1], t.recent[2], t.recent[3], sign * v.mod}
}

// lastResize returns a revision after which no key was created or deleted.
func (t *subtreeStats) lastResize() int64 {
	last := t.recentSince
	for _, r := range t.recent {
		last = max(last, r, -r)
	}
	return last
}

// liveAt returns the number of keys that had a value at revision rev, if the stats can tell.
func (t *subtreeStats) liveAt(rev int64) (n int64, known bool) {
	n = t.liveKeys
	for _, r := range t.recent {
		if r > rev {
			n--
		} else if -r > rev {
			n++
		}
	}
	return n, t.recentSince <= rev
}

// recount computes the stats of n from its entries, after a split. The newest version of a key may
// be much later than its creation, so the bound from before the split is kept if it is tighter.
func (n *node) recount(settled int64) {
	n.subtreeStats = subtreeStats{}
	for i := range n.n {
		if n.children != nil {
			n.add(n.children[i].subtreeStats)
		} else {
			n.add(n.chains[i].head.stats())
		}
	}
	n.recentSince = min(n.recentSince, settled)
}

// push makes v the newest version in c, which must come from a call of findMutable with v's
// revision.
func (x *index) push(c *versionChain, v *version) {
	if c.head.tombstone != v.tombstone {
		for n := x.root; n != nil; {
			n.record(v)
			i, _ := n.search(v.key())
			n = n.child(i)
		}
	}
	c.push(v)
}

// A rangeWalk visits the chains of a key range, and leaves out the subtrees that their stats rule
// out.
type rangeWalk struct {
	// skip reports whether to leave out a subtree. If whole is true, all its keys are in the range.
	skip func(t *subtreeStats, whole bool) bool
	// visit receives the chains of one leaf that are in the range, in ascending order, and reports
	// whether to continue.
	visit        func([]versionChain) bool
	descending   bool  // the order of the leaves
	prefetchSink int64 // keeps the compiler from removing the prefetch in run
}

// walk runs w over the keys in [from, end), where end is not empty and is interpreted as in Range.
// It reports whether the walk reached the end of the range.
func (x *index) walk(from, end []byte, w *rangeWalk) bool {
	if isOpenEnd(end) {
		end = nil
	}
	return x.root == nil || w.run(x.root, from, end)
}

// run walks the subtree at n. A nil bound is open.
func (w *rangeWalk) run(n *node, from, end []byte) bool {
	if w.skip(&n.subtreeStats, from == nil && end == nil) {
		return true
	}
	first, last := n.entryRange(from, end)
	if n.children == nil {
		return first > last || w.visit(n.chains[first:last+1])
	}
	// Prefetch the children's stats, which span two cache lines. In this short loop the processor
	// overlaps the cache misses, whereas the next one would wait for each in turn.
	for i := first; i <= last; i++ {
		t := &n.children[i].subtreeStats
		w.prefetchSink += t.liveKeys + t.recent[len(t.recent)-1]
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

// entryRange returns the first and last entries of n that may hold keys in [from, end). A nil bound
// is open.
func (n *node) entryRange(from, end []byte) (first, last int) {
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
	x.walk(from, end, &rangeWalk{
		skip: func(t *subtreeStats, whole bool) bool {
			live, known := t.liveAt(rev)
			if whole && known {
				n += live
			}
			budget--
			return whole && known || budget < 0
		},
		visit: func(chains []versionChain) bool {
			for i := range chains {
				// Avoid a call in the usual case, so that the processor overlaps the cache misses.
				v := chains[i].head
				if v.mod > rev {
					v = chains[i].atRevision(rev)
				}
				if v.liveOrNil() != nil {
					n++
				}
			}
			budget -= len(chains)
			return budget >= 0
		},
	})
	return n, budget
}
