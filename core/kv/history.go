package kv

import "slices"

// History iterates over every version that is visible at the compacted revision or later, in the
// order in which the versions were written, with the position of each. That is enough to back up
// all keys and values. The result does not depend on how many compacted versions have been freed,
// so replicas with the same current and compacted revisions return the same history. The store must
// not be modified during the iteration.
func (s *Store) History() func(yield func(at Position, e Event) bool) {
	versions := s.visibleVersions()
	return func(yield func(Position, Event) bool) {
		var pairs keyValueSlab
		versions(func(v *keyVersion) bool {
			return yield(v.changeLogPosition(), Event{Delete: v.tombstone, KV: pairs.alloc(v)})
		})
	}
}

func (s *Store) visibleVersions() func(yield func(*keyVersion) bool) {
	old := s.versionsSurvivingCompaction()
	return func(yield func(*keyVersion) bool) {
		for _, v := range old {
			if !yield(v) {
				return
			}
		}
		s.changeLog.Ascend(&keyVersion{modRevision: s.compactRevision}, yield)
	}
}

// versionsSurvivingCompaction returns the versions that were written before the compacted revision
// and are still current at that revision, oldest first. It has to scan all keys, because compaction
// removes these versions from s.changeLog.
func (s *Store) versionsSurvivingCompaction() []*keyVersion {
	var out []*keyVersion
	s.keys.ascend(nil, func(c *versionChain) bool {
		if v := c.atRevision(s.compactRevision); v != nil && v.modRevision < s.compactRevision {
			out = append(out, v)
		}
		return true
	})
	slices.SortFunc(out, compareByRevision)
	return out
}

// Builder builds a store from the history of another store or of etcd. Add the compaction and the
// leases first, then the changes in order, and finally call [Builder.Store]. A Builder copies its
// input and validates it as strictly as a Loader validates a snapshot. Once a method has returned a
// code other than OK, the store must not be used.
type Builder struct {
	store                  *Store
	minNextHistoryPosition Position // the earliest position that the next change may have
	mayRaiseSizeLimits     bool
}

// NewBuilder returns a builder of a store with these limits.
func NewBuilder(limits Limits) *Builder { return &Builder{store: New(limits)} }

// AllowLarge lets the builder accept more leases than Limits.Leases, and keys and values that
// exceed MaxKeyBytes and MaxValueBytes. If the input needs this, the builder raises the store to
// feature level 4.
func (b *Builder) AllowLarge() { b.mayRaiseSizeLimits = true }

// raiseSizeLimitsIfNeeded raises the store to LargeLevel if needed is true and AllowLarge was
// called.
func (b *Builder) raiseSizeLimitsIfNeeded(needed bool) {
	if needed && b.mayRaiseSizeLimits {
		b.store.raiseFeatureLevel(LargeLevel)
	}
}

// Compact records that the history is compacted at revision, which may be later than its last
// change. Call it before adding the changes, so that compacted versions are freed as they arrive.
func (b *Builder) Compact(revision int64) {
	b.store.compactRevision = max(b.store.compactRevision, revision)
	b.sweepCompactedVersions()
}

// Revision returns the latest revision of the history added so far.
func (b *Builder) Revision() int64 { return max(b.store.revision, b.store.compactRevision) }

// Add adds the leases, keys, history, compacted revision, users and roles of s. It leaves out the
// state that belongs to the original cluster: sessions, tokens, alarms and the feature level. The
// two stores share the memory of keys and values.
//
// It returns OK, or the code for the first item that exceeds the builder's limits.
func (b *Builder) Add(s *Store) (code Code) {
	b.Compact(s.compactRevision)
	for l := range s.LeasesRenewedAfter(0) {
		code = b.Lease(l)
		if code != OK {
			return code
		}
	}
	for v := range s.visibleVersions() {
		code = b.addKeyVersion(v)
		if code != OK {
			return code
		}
	}
	return b.Accounts(s.auth.Accounts())
}

// Lease grants a lease with the ID and the full TTL of l, as OpLeaseGrant does.
func (b *Builder) Lease(l Lease) Code {
	code := l.validateArgs()
	if code == OK && l.ID == 0 {
		code = LeaseNotFound
	}
	if code == OK {
		b.raiseSizeLimitsIfNeeded(b.store.leases.Len() >= b.store.limits.Leases)
		code = b.store.checkLeaseGrant(&l)
	}
	if code == OK {
		l.TTL = max(l.TTL, MinLeaseTTL)
		b.store.renewLease(l)
	}
	return code
}

// Change adds one version, as returned by History. It returns EmptyKey or TooLarge for a key or
// value of invalid size, DuplicateKey if the key already has a version at this revision, and
// Malformed if the revisions or counters are impossible.
func (b *Builder) Change(at Position, e Event) Code {
	p := e.KV
	switch {
	case len(p.Key) == 0:
		return EmptyKey
	case len(p.Key)+len(p.Value) > MaxLargeBytes:
		return TooLarge
	case at.Sub != int64(clampSubRevision(at.Sub)):
		return Malformed
	case e.Delete:
		p = &KeyValue{Key: p.Key}
	case p.Mod != at.Revision:
		return Malformed
	}
	v := newKeyVersion(p.Key, p.Value)
	v.modRevision = at.Revision
	v.subRevision = int32(at.Sub)
	v.tombstone = e.Delete
	v.createRevision = p.Create
	v.putCount = p.Version
	v.lease = p.Lease
	return b.addKeyVersion(v)
}

// addKeyVersion adds a version, which may be shared with another store.
func (b *Builder) addKeyVersion(v *keyVersion) Code {
	s := b.store
	at := v.changeLogPosition()
	large := v.keyBytes > MaxKeyBytes || v.valueBytes > MaxValueBytes
	b.raiseSizeLimitsIfNeeded(large)
	switch {
	case large && !b.mayRaiseSizeLimits:
		return TooLarge
	case at.Revision <= 0 || at.Revision > maxRevision || at.Sub < 0 ||
		at.Before(b.minNextHistoryPosition):
		return Malformed
	case !v.tombstone && (v.createRevision <= 0 || v.createRevision > v.modRevision ||
		v.putCount <= 0):
		return Malformed
	}
	c := s.keys.findChainCopyOnWrite(s.cowOwner, v.key(), v.modRevision)
	if c != nil && c.head.modRevision == at.Revision {
		return DuplicateKey
	}
	s.pushVersion(v, c)
	s.revision = at.Revision
	b.minNextHistoryPosition = Position{Revision: at.Revision, Sub: at.Sub + 1}
	b.sweepCompactedVersions()
	return OK
}

// sweepCompactedVersions frees every version that the compaction made invisible. It need not work
// incrementally, because no client is waiting.
func (b *Builder) sweepCompactedVersions() {
	s := b.store
	for {
		v, ok := s.changeLog.Min()
		if !ok || v.modRevision >= s.compactRevision {
			return
		}
		s.changeLog.PopMin()
		s.freeVersionsObsoletedBy(v)
	}
}

// Store returns the finished store. The store's revision is the higher of revision and
// [Builder.Revision]. A key whose lease is missing is kept without a lease, and unleased counts
// such keys.
func (b *Builder) Store(revision int64) (s *Store, unleased int) {
	s = b.store
	s.revision = max(b.Revision(), revision)
	var orphans []*keyVersion
	s.leasedKeys.Scan(func(v *keyVersion) bool {
		if s.lease(v.lease) == nil {
			orphans = append(orphans, v)
		}
		return true
	})
	for _, v := range orphans {
		s.leasedKeys.Delete(v)
		s.contentDigest -= v.digest()
		v.lease = 0 // v is not shared: versions shared by Add always come with their lease
		s.contentDigest += v.digest()
	}
	return s, len(orphans)
}
