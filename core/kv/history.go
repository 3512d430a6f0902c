package kv

import "slices"

// History returns what a reader at the compacted revision or later can see, and how it came about:
// each version, in the order in which they were written, with the place where it was. That is all
// that a backup must hold of the pairs. It does not depend on how far the freeing of compacted
// versions came, so stores at the same revision and compaction have the same. The store must not be
// written during the iteration.
func (s *Store) History() func(yield func(at Position, e Event) bool) {
	versions := s.history()
	return func(yield func(Position, Event) bool) {
		var pairs pairSlab
		versions(func(v *version) bool {
			return yield(v.position(), Event{Delete: v.dead, KV: pairs.of(v)})
		})
	}
}

func (s *Store) history() func(yield func(*version) bool) {
	old := s.compactedPairs()
	return func(yield func(*version) bool) {
		for _, v := range old {
			if !yield(v) {
				return
			}
		}
		s.changes.Ascend(&version{mod: s.compacted}, yield)
	}
}

// compactedPairs returns the pairs of the compacted revision that were written before it, oldest
// first. Their places are no longer in the index of changes once they were swept.
func (s *Store) compactedPairs() []*version {
	var out []*version
	s.keys.ascend(nil, func(c *chain) bool {
		if v := c.at(s.compacted); v != nil && v.mod < s.compacted {
			out = append(out, v)
		}
		return true
	})
	slices.SortFunc(out, func(a, b *version) int {
		if changedBefore(a, b) {
			return -1
		}
		return 1
	})
	return out
}

// Builder makes a store of a history, that of another store or of etcd. First come the compaction
// and the leases, then the changes in their order, then [Builder.Store]. It copies what it takes,
// and judges it as strictly as a Loader does a snapshot. After a refusal the store is of no use.
type Builder struct {
	s     *Store
	next  Position // the first place that may come
	large bool
}

// NewBuilder returns a builder of a store with these limits.
func NewBuilder(limits Limits) *Builder { return &Builder{s: New(limits)} }

// AllowLarge lets the builder take more leases than Limits.Leases, and the keys and values of Large
// commands. If any come, the store gets feature level 4.
func (b *Builder) AllowLarge() { b.large = true }

// needLarge raises the feature level for a lease or version that needs it, if that is allowed.
func (b *Builder) needLarge(needed bool) {
	if needed && b.large {
		b.s.raiseLevel(LargeLevel)
	}
}

// Compact says that the history is compacted at a revision, even one that it does not reach. If it
// is called before the changes come, they take no more memory than what is left of them.
func (b *Builder) Compact(revision int64) {
	b.s.compacted = max(b.s.compacted, revision)
	b.sweep()
}

// Revision returns the revision that the history has come to.
func (b *Builder) Revision() int64 { return max(b.s.revision, b.s.compacted) }

// Add adds all leases and pairs of a store, with their history and its compaction, and its users
// and roles. It leaves out what concerns the cluster that wrote them: sessions, tokens, alarms, the
// feature level. The stores share keys and values.
//
// The code is OK, or that of what does not fit into the limits.
func (b *Builder) Add(s *Store) (code Code) {
	b.Compact(s.compacted)
	for l := range s.LeasesRenewedAfter(0) {
		if code = b.Lease(l); code != OK {
			return code
		}
	}
	for v := range s.history() {
		if code = b.add(v); code != OK {
			return code
		}
	}
	return b.Accounts(s.auth.Accounts())
}

// Lease grants a lease with its id, for its whole TTL, as OpLeaseGrant does.
func (b *Builder) Lease(l Lease) Code {
	code := l.check()
	if code == OK && l.ID == 0 {
		code = LeaseNotFound
	}
	if code == OK {
		b.needLarge(b.s.leases.Len() >= b.s.limits.Leases)
		code = b.s.admitGrant(&l)
	}
	if code == OK {
		l.TTL = max(l.TTL, MinLeaseTTL)
		b.s.renew(l)
	}
	return code
}

// Change adds a version, with all that History tells of it. The code is EmptyKey or TooLarge for a
// key or value out of bounds, DuplicateKey for a key that has a version at this revision already,
// and Malformed for numbers that no history has.
func (b *Builder) Change(at Position, e Event) Code {
	p := e.KV
	switch {
	case len(p.Key) == 0:
		return EmptyKey
	case len(p.Key)+len(p.Value) > MaxLargeBytes:
		return TooLarge
	case at.Sub != int64(subOf(at.Sub)):
		return Malformed
	case e.Delete:
		p = &KeyValue{Key: p.Key}
	case p.Mod != at.Revision:
		return Malformed
	}
	v := newVersion(p.Key, p.Value)
	v.mod, v.sub, v.dead = at.Revision, int32(at.Sub), e.Delete
	v.create, v.count, v.lease = p.Create, p.Version, p.Lease
	return b.add(v)
}

// add adds a version, which another store may hold too.
func (b *Builder) add(v *version) Code {
	s, at := b.s, v.position()
	large := v.keyBytes > MaxKeyBytes || v.valueBytes > MaxValueBytes
	b.needLarge(large)
	switch {
	case large && !b.large:
		return TooLarge
	case at.Revision <= 0 || at.Revision > mostRevision || at.Sub < 0 || at.Before(b.next):
		return Malformed
	case !v.dead && (v.create <= 0 || v.create > v.mod || v.count <= 0):
		return Malformed
	}
	c := s.keys.edit(s.owner, v.key())
	if c != nil && c.head.mod == at.Revision {
		return DuplicateKey
	}
	s.push(v, c)
	s.revision = at.Revision
	b.next = Position{Revision: at.Revision, Sub: at.Sub + 1}
	b.sweep()
	return OK
}

// sweep frees all that the compaction has made invisible, and not little by little: nobody waits
// for a command yet.
func (b *Builder) sweep() {
	s := b.s
	for {
		v, ok := s.changes.Min()
		if !ok || v.mod >= s.compacted {
			return
		}
		s.changes.PopMin()
		s.retire(v)
	}
}

// Store returns the store, at a revision that is not below those of its history, and how many pairs
// named a lease that is not there: they stay, without one.
func (b *Builder) Store(revision int64) (s *Store, unleased int) {
	s = b.s
	s.revision = max(b.Revision(), revision)
	var orphans []*version
	s.attached.Scan(func(v *version) bool {
		if s.lease(v.lease) == nil {
			orphans = append(orphans, v)
		}
		return true
	})
	for _, v := range orphans {
		s.attached.Delete(v)
		s.sum -= v.digest()
		v.lease = 0 // nobody else has this version: what Add shares comes with its lease
		s.sum += v.digest()
	}
	return s, len(orphans)
}
