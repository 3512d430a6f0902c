package kv

// sweepChanges is how many old changes each applied command looks at. A command that puts one pair
// adds one change, so sweeping outruns writing, and a compaction never makes the others wait.
const sweepChanges = 64

func (s *Store) admitCompact(rev int64) Code {
	switch {
	case rev <= s.compacted:
		return Compacted
	case rev > s.revision:
		return FutureRevision
	}
	return OK
}

// Sweeping reports whether a compaction has left something to free. Any command that follows frees
// some of it, even one that is refused.
func (s *Store) Sweeping() bool { return s.unswept() != nil }

// sweep frees some of what no reader at the compacted revision or later can see. It is part of
// applying a command, at the same place on every replica, so their states stay equal.
//
// The changes of the compacted revision itself stay, deletions too, because a watch may begin
// there.
func (s *Store) sweep() {
	for range sweepChanges {
		v := s.unswept()
		switch {
		case v == nil:
			return
		case v.mod < s.compacted:
			s.changes.PopMin()
			s.retire(v)
		default:
			s.unveiled = int64(v.sub) + 1
			s.dropBefore(v, s.keys.edit(s.owner, v.key()))
		}
	}
}

// unswept returns the next change to sweep, nil if there is none. Those of the compacted revision
// come last, and lose only what they replaced: all, if that revision deleted everything to make
// room. Below level 1 the next compaction does that.
func (s *Store) unswept() *version {
	if s.compacted == neverCompacted || s.compacted == s.sweptAt {
		return nil
	}
	v, ok := s.changes.Min()
	switch {
	case !ok || v.mod > s.compacted:
		return nil
	case v.mod < s.compacted:
		return v
	case s.level == 0:
		return nil
	}
	s.versionProbe.mod, s.versionProbe.sub = s.compacted, subOf(s.unveiled)
	v = nil
	s.changes.Ascend(&s.versionProbe, func(next *version) bool {
		if next.mod == s.compacted {
			v = next
		}
		return false
	})
	if v == nil {
		s.sweptAt = s.compacted
	}
	return v
}

// retire frees what v, whose revision was compacted, has made invisible: the version before it,
// and v itself if it is a deletion. What came before that was freed when its own turn came.
func (s *Store) retire(v *version) {
	c := s.keys.edit(s.owner, v.key())
	s.dropBefore(v, c)
	// A later read at v's revision or above still sees this pair.
	if !v.dead {
		return
	}
	// The key may have been put again since. Then its newest version stays.
	if c.head != v {
		c.remove(c.upTo(v.mod - 1))
	} else {
		for _, left := range c.older { // none, unless a snapshot held more than a store leaves
			s.freed(left)
		}
		s.keys.delete(s.owner, v.key())
	}
	s.freed(v)
}

// dropBefore frees the version before v in its chain, if it is still there.
func (s *Store) dropBefore(v *version, c *chain) {
	if i := c.upTo(v.mod-1) - 1; i >= 0 {
		s.freed(c.older[i])
		c.remove(i)
	}
}

// freed counts out a version that leaves the index.
func (s *Store) freed(v *version) {
	s.versions--
	s.bytes -= v.weight()
	s.sum -= v.digest()
}
