package kv

// changesPerSweep is the number of compacted changes that the store cleans up ("sweeps") after each
// command. A put adds only one change, so the cleanup outpaces writing, yet no command is delayed
// for long.
const changesPerSweep = 64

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
func (s *Store) Sweeping() bool { return s.nextToSweep() != nil }

// sweep frees some of the versions that compaction has made unreadable. It runs as part of applying
// a command, so all replicas free the same versions at the same point and their states stay equal.
//
// The changes made at the compacted revision itself are kept, including deletions, because a watch
// may start at that revision.
func (s *Store) sweep() {
	for range changesPerSweep {
		v := s.nextToSweep()
		switch {
		case v == nil:
			return
		case v.mod < s.compacted:
			s.changes.PopMin()
			s.sweepChange(v)
		default:
			s.sweptChanges = int64(v.sub) + 1
			s.dropPredecessor(v, s.keys.findMutable(s.owner, v.key(), 0))
		}
	}
}

// nextToSweep returns the next change that still needs cleaning up after a compaction, or nil if
// there is none.
//
// The changes made at the compacted revision itself come last. The cleanup keeps these changes, but
// frees the versions that they replaced, so that deleting keys and then compacting at that revision
// frees their space. At feature level 0, this step is skipped, and the replaced versions stay until
// the next compaction.
func (s *Store) nextToSweep() *version {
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
	s.versionProbe.mod, s.versionProbe.sub = s.compacted, clampSubRevision(s.sweptChanges)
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

// sweepChange cleans up after v, a change made before the compacted revision. It frees the version
// that v replaced, and also v itself if v is a deletion. Earlier calls have freed any older
// versions.
func (s *Store) sweepChange(v *version) {
	c := s.keys.findMutable(s.owner, v.key(), 0)
	s.dropPredecessor(v, c)
	// If v holds a value, keep it, because reads at later revisions may still see it.
	if !v.tombstone {
		return
	}
	// If the key was put again after the deletion, remove only the deletion and keep the key.
	if c.head != v {
		c.remove(c.countUpTo(v.mod - 1))
	} else {
		// c.older is empty here, unless the store was loaded from a snapshot with versions that
		// should already have been freed.
		for _, left := range c.older {
			s.noteFreed(left)
		}
		s.keys.delete(s.owner, v.key())
	}
	s.noteFreed(v)
}

// dropPredecessor frees the version that precedes v in its chain, unless it was already freed.
func (s *Store) dropPredecessor(v *version, c *versionChain) {
	if i := c.countUpTo(v.mod-1) - 1; i >= 0 {
		s.noteFreed(c.older[i])
		c.remove(i)
	}
}

// noteFreed updates the counters and the hash for a version that was removed from the index.
func (s *Store) noteFreed(v *version) {
	s.versions--
	s.bytes -= v.size()
	s.digestSum -= v.digest()
}
