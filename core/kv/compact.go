package kv

// compactionBatchSize is the number of compacted changes that the store cleans up ("sweeps") after
// each command, so that no command is delayed for long. It affects the store's hash, so it cannot
// change. A command may create more changes than this; see [Store.SweepsOwed].
const compactionBatchSize = 64

func (s *Store) checkCompactRevision(rev int64) Code {
	switch {
	case rev <= s.compactRevision:
		return Compacted
	case rev > s.revision:
		return FutureRevision
	}
	return OK
}

// Sweeping reports whether a compaction has left old versions that are not freed yet. The store
// frees some of them after each later command, even a refused one. The exceptions are commands that
// cannot be decoded or that need a higher feature level.
func (s *Store) Sweeping() bool { return s.nextVersionToSweep() != nil }

// SweepsOwed returns how many more commands the store needs for sweeping to catch up with the
// writes since it began. A driver that proposes them frees history at least as fast as any write
// creates it. The count is not part of the replicated state, and is 0 after a snapshot is loaded.
func (s *Store) SweepsOwed() int {
	if !s.Sweeping() {
		return 0
	}
	return int((s.sweepDebt + compactionBatchSize - 1) / compactionBatchSize)
}

// sweepsPerChange is how often a change may have to be swept: once by a compaction at its own
// revision, and again by the next one.
const sweepsPerChange = 2

// sweepCompactedVersions frees some of the versions that compaction has made unreadable. It runs as
// part of applying a command, so all replicas free the same versions at the same point and their
// states stay equal.
//
// The changes made at the compacted revision itself are kept, including deletions, because a watch
// may start at that revision.
func (s *Store) sweepCompactedVersions() {
	s.sweepDebt = max(s.sweepDebt-compactionBatchSize, 0)
	for range compactionBatchSize {
		v := s.nextVersionToSweep()
		switch {
		case v == nil:
			s.sweepDebt = 0
			return
		case v.modRevision < s.compactRevision:
			s.changeLog.PopMin()
			s.freeVersionsObsoletedBy(v)
		default:
			s.compactionCursor = int64(v.subRevision) + 1
			s.freePreviousVersion(v, s.keys.findChainCopyOnWrite(s.cowOwner, v.key(), 0))
		}
	}
}

// nextVersionToSweep returns the next change that still needs cleaning up after a compaction, or
// nil if there is none.
//
// The changes made at the compacted revision itself come last. The cleanup keeps these changes, but
// frees the versions that they replaced, so that deleting keys and then compacting at that revision
// frees their space. At feature level 0, this step is skipped, and the replaced versions stay until
// the next compaction.
func (s *Store) nextVersionToSweep() *keyVersion {
	if s.compactRevision == noCompactRevision || s.compactRevision == s.lastSweptRevision {
		return nil
	}

	v, ok := s.changeLog.Min()
	switch {
	case !ok || v.modRevision > s.compactRevision:
		return nil
	case v.modRevision < s.compactRevision:
		return v
	case s.featureLevel == 0:
		return nil
	}

	s.versionSearchKey.modRevision = s.compactRevision
	s.versionSearchKey.subRevision = clampSubRevision(s.compactionCursor)
	v = nil
	s.changeLog.Ascend(&s.versionSearchKey, func(next *keyVersion) bool {
		if next.modRevision == s.compactRevision {
			v = next
		}
		return false
	})

	if v == nil {
		s.lastSweptRevision = s.compactRevision
	}
	return v
}

// freeVersionsObsoletedBy cleans up after v, a change made before the compacted revision. It frees
// the version that v replaced, and also v itself if v is a deletion. Earlier calls have freed any
// older versions.
func (s *Store) freeVersionsObsoletedBy(v *keyVersion) {
	c := s.keys.findChainCopyOnWrite(s.cowOwner, v.key(), 0)
	s.freePreviousVersion(v, c)
	// If v holds a value, keep it, because reads at later revisions may still see it.
	if !v.tombstone {
		return
	}
	// If the key was put again after the deletion, remove only the deletion and keep the key.
	if c.head != v {
		c.remove(c.countUpToRevision(v.modRevision - 1))
	} else {
		// c.older is empty here, unless the store was loaded from a snapshot with versions that
		// should already have been freed.
		for _, left := range c.older {
			s.noteVersionFreed(left)
		}
		s.keys.delete(s.cowOwner, v.key())
	}
	s.noteVersionFreed(v)
}

// freePreviousVersion frees the version that precedes v in its chain, unless it was already freed.
func (s *Store) freePreviousVersion(v *keyVersion, c *versionChain) {
	if i := c.countUpToRevision(v.modRevision-1) - 1; i >= 0 {
		s.noteVersionFreed(c.older[i])
		c.remove(i)
	}
}

// noteVersionFreed updates the counters and the hash for a version that was removed from the index.
func (s *Store) noteVersionFreed(v *keyVersion) {
	s.numVersions--
	s.keyValueBytes -= v.size()
	s.contentDigest -= v.digest()
}
