package kv

// sweepChanges is the number of compacted changes that the store cleans up ("sweeps") after each
// command. A put adds only one change, so the cleanup outpaces writing, yet no command is delayed
// for long.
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

// Sweeping reports whether a compaction has left old versions that are not freed yet. The store
// frees some of them after each later command, even a refused one. The exceptions are commands that
// cannot be decoded or that need a higher feature level.
func (s *Store) Sweeping() bool { return s.unswept() != nil }

// sweep frees some of the versions that compaction has made unreadable. It runs as part of applying
// a command, so all replicas free the same versions at the same point and their states stay equal.
//
// The changes made at the compacted revision itself are kept, including deletions, because a watch
// may start at that revision.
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
			s.dropBefore(v, s.keys.edit(s.owner, v.key(), 0))
		}
	}
}

// unswept returns the next change that still needs cleaning up after a compaction, or nil if there
// is none.
//
// The changes made at the compacted revision itself come last. The cleanup keeps these changes, but
// frees the versions that they replaced, so that deleting keys and then compacting at that revision
// frees their space. At feature level 0, this step is skipped, and the replaced versions stay until
// the next compaction.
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

// retire cleans up after v, a change made before the compacted revision. It frees the version that
// v replaced, and also v itself if v is a deletion. Earlier calls have freed any older versions.
func (s *Store) retire(v *version) {
	c := s.keys.edit(s.owner, v.key(), 0)
	s.dropBefore(v, c)
	// If v holds a value, keep it, because reads at later revisions may still see it.
	if !v.dead {
		return
	}
	// If the key was put again after the deletion, remove only the deletion and keep the key.
	if c.head != v {
		c.remove(c.upTo(v.mod - 1))
	} else {
		// c.older is empty here, unless the store was loaded from a snapshot with versions that
		// should already have been freed.
		for _, left := range c.older {
			s.freed(left)
		}
		s.keys.delete(s.owner, v.key())
	}
	s.freed(v)
}

// dropBefore frees the version that precedes v in its chain, unless it was already freed.
func (s *Store) dropBefore(v *version, c *chain) {
	if i := c.upTo(v.mod-1) - 1; i >= 0 {
		s.freed(c.older[i])
		c.remove(i)
	}
}

// freed updates the counters and the hash for a version that was removed from the index.
func (s *Store) freed(v *version) {
	s.versions--
	s.bytes -= v.weight()
	s.sum -= v.digest()
}
