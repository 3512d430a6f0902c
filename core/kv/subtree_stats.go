package kv

// subtreeStats summarizes the keys below a node of the index, so that a query can count or skip
// them without visiting them. maxModRevision and keyCountTrackedSince are upper bounds, which may
// differ between replicas. They affect only the cost of a query, never its result.
type subtreeStats struct {
	liveKeys             int64 // number of keys that currently have a value
	maxModRevision       int64 // no key was put or deleted after this revision
	keyCountTrackedSince int64 // keyCountChanges has every creation or deletion after this revision
	// keyCountChanges holds the revisions of a few creations and, negated, of deletions. A paged
	// list reads at a past revision, and would otherwise examine each leaf that has gained or lost
	// a key.
	keyCountChanges [4]int64
}

// asSubtreeStats returns the stats of a single key whose newest version is v.
func (v *keyVersion) asSubtreeStats() subtreeStats {
	t := subtreeStats{maxModRevision: v.modRevision, keyCountTrackedSince: v.modRevision}
	if !v.tombstone {
		t.liveKeys = 1
	}
	return t
}

func (s *subtreeStats) add(other subtreeStats) {
	s.liveKeys += other.liveKeys
	s.maxModRevision = max(s.maxModRevision, other.maxModRevision)
	s.keyCountTrackedSince = max(s.keyCountTrackedSince, other.keyCountStableSince())
}

// noteCreateOrDelete notes that v has created or deleted a key.
func (s *subtreeStats) noteCreateOrDelete(v *keyVersion) {
	s.maxModRevision = max(s.maxModRevision, v.modRevision)
	s.keyCountTrackedSince = max(s.keyCountTrackedSince,
		s.keyCountChanges[0], -s.keyCountChanges[0])
	sign := int64(1)
	if v.tombstone {
		sign = -1
	}
	s.liveKeys += sign
	s.keyCountChanges = [...]int64{
		s.keyCountChanges[1],
		s.keyCountChanges[2],
		s.keyCountChanges[3],
		sign * v.modRevision,
	}
}

// keyCountStableSince returns a revision after which no key was created or deleted.
func (s *subtreeStats) keyCountStableSince() int64 {
	last := s.keyCountTrackedSince
	for _, r := range s.keyCountChanges {
		last = max(last, r, -r)
	}
	return last
}

// liveKeysAt returns the number of keys that had a value at revision rev, if the stats can tell.
func (s *subtreeStats) liveKeysAt(rev int64) (n int64, known bool) {
	n = s.liveKeys
	for _, r := range s.keyCountChanges {
		if r > rev {
			n--
		} else if -r > rev {
			n++
		}
	}
	return n, s.keyCountTrackedSince <= rev
}

// hasNoKeysBefore reports whether the stats show that no key had a value just before a position.
// Only a position in the store's newest revision may have a Sub.
func (s *subtreeStats) hasNoKeysBefore(at Position) bool {
	// A revision writes each key only once, so a key that it has put still has a value.
	live, known := s.liveKeysAt(at.Revision - 1)
	return known && live == 0 && (at.Sub == 0 || s.liveKeys == 0)
}

// recomputeStats computes the stats of n from its entries, after a split. The newest version of a
// key may be much later than its creation, so the bound from before the split is kept if it is
// tighter.
func (n *btreeNode) recomputeStats(settled int64) {
	n.subtreeStats = subtreeStats{}
	for i := range n.count {
		if n.children != nil {
			n.add(n.children[i].subtreeStats)
		} else {
			n.add(n.versionChains[i].head.asSubtreeStats())
		}
	}
	n.keyCountTrackedSince = min(n.keyCountTrackedSince, settled)
}

// pushVersion makes v the newest version in c, which must come from a call of findChainCopyOnWrite
// with v's revision.
func (idx *keyIndex) pushVersion(c *versionChain, v *keyVersion) {
	if c.head.tombstone != v.tombstone {
		for n := idx.root; n != nil; {
			n.noteCreateOrDelete(v)
			i, _ := n.search(v.key())
			n = n.child(i)
		}
	}
	c.push(v)
}

// A keyRangeWalker visits the chains of a key range, and leaves out the subtrees that their stats
// rule out.
type keyRangeWalker struct {
	// skipSubtree reports whether to leave out a subtree. If whole is true, all its keys are in the
	// range.
	skipSubtree func(t *subtreeStats, whole bool) bool
	// visit receives the chains of one leaf that are in the range, in ascending order, and reports
	// whether to continue.
	visit        func([]versionChain) bool
	descending   bool  // the order of the leaves
	prefetchSink int64 // keeps the compiler from removing the prefetch in run
}

// walk runs w over the keys in [from, end), where end is not empty and is interpreted as in Range.
// It reports whether the walk reached the end of the range.
func (idx *keyIndex) walk(from, end []byte, w *keyRangeWalker) bool {
	if isUnboundedRangeEnd(end) {
		end = nil
	}
	return idx.root == nil || w.run(idx.root, from, end)
}

// run walks the subtree at n. A nil bound is open.
func (w *keyRangeWalker) run(n *btreeNode, from, end []byte) bool {
	if w.skipSubtree(&n.subtreeStats, from == nil && end == nil) {
		return true
	}
	first, last := n.entryRange(from, end)
	if n.children == nil {
		return first > last || w.visit(n.versionChains[first:last+1])
	}

	// Prefetch the children's stats, which span two cache lines. In this short loop the processor
	// overlaps the cache misses, whereas the next one would wait for each in turn.
	for i := first; i <= last; i++ {
		t := &n.children[i].subtreeStats
		w.prefetchSink += t.liveKeys + t.keyCountChanges[len(t.keyCountChanges)-1]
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
func (n *btreeNode) entryRange(from, end []byte) (first, last int) {
	last = n.count - 1
	found := false
	if from != nil {
		first, found = n.search(from)
		if first < 0 || (!found && n.children == nil) {
			first++
		}
	}
	if end != nil {
		last, found = n.search(end)
		if found {
			last--
		}
	}
	return first, last
}

// countLiveKeys returns the number of keys in [from, end) that had a value at revision rev. It
// examines only the leaves at both ends of the range, and those that have gained or lost many keys
// since rev. It subtracts the nodes and keys that it examines from budget, and gives up if the rest
// is negative.
func (idx *keyIndex) countLiveKeys(from, end []byte, rev int64, budget int) (n int64, rest int) {
	idx.walk(from, end, &keyRangeWalker{
		skipSubtree: func(t *subtreeStats, whole bool) bool {
			live, known := t.liveKeysAt(rev)
			if whole && known {
				n += live
			}
			budget--
			return (whole && known) || budget < 0
		},
		visit: func(chains []versionChain) bool {
			for i := range chains {
				// Avoid a call in the usual case, so that the processor overlaps the cache misses.
				v := chains[i].head
				if v.modRevision > rev {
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
