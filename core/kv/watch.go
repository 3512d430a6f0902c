package kv

import "slices"

// maxChangesPerWatchBatch is roughly the maximum number of changes that one call of Watch examines,
// so that a watch that matches few of them does not block its caller for long.
const maxChangesPerWatchBatch = 1 << 14

// watchEventOverheadBytes is the overhead that Event.Bytes adds to the size of an event's keys and
// values.
const watchEventOverheadBytes = 64

// Watch selects events: the changes of Key, or of the keys in [Key, End), with End as in Range.
type Watch struct {
	Key, End []byte
	NoPut    bool // leave puts out
	NoDelete bool // leave deletions out
	PrevKV   bool // include the pair that was replaced or removed
	Fragment bool // a revision that is too large for a batch may be split
}

// Check validates the key range of w. It returns OK, EmptyKey or TooLarge.
func (w *Watch) Check() Code { return largeCommandLimits.checkKeyRange(w.Key, w.End) }

// Event is one change of one key. Its pairs share immutable memory with the store: the caller may
// keep them but must not modify them.
type Event struct {
	// Delete is true if the pair was removed by a delete, a lease revocation or a lease expiry, and
	// false if it was put.
	Delete bool
	// KV is the pair that was put, or the key that was removed. KV.Mod is the revision.
	KV *KeyValue
	// Prev is the previous pair. It is nil if there was none, if Watch.PrevKV is not set, or if the
	// event belongs to the compacted revision, whose predecessor can no longer be read.
	Prev *KeyValue
}

// Bytes returns the size that e contributes to a batch: its keys and values plus a fixed overhead.
func (e *Event) Bytes() int {
	n := watchEventOverheadBytes + len(e.KV.Key) + len(e.KV.Value)
	if e.Prev != nil {
		n += len(e.Prev.Key) + len(e.Prev.Value)
	}
	return n
}

// Position is a point in the history of a store, just before event number Sub (from 0) of a
// revision. A watch that starts at revision r starts at {r, 0}. The revision may be in the future.
type Position struct{ Revision, Sub int64 }

// Before reports whether p is earlier than q.
func (p Position) Before(q Position) bool {
	return p.Revision < q.Revision || (p.Revision == q.Revision && p.Sub < q.Sub)
}

// Wants reports whether w selects e. A server with many up-to-date watches can read the new events
// once, with a watch on all keys, and then call Wants for each watch.
func (w *Watch) Wants(e *Event) bool { return w.matches(e.KV.Key, e.Delete) }

func (w *Watch) matches(key []byte, deleted bool) bool {
	if (deleted && w.NoDelete) || (!deleted && w.NoPut) {
		return false
	}
	return keyInRange(key, w.Key, w.End)
}

// Watch appends to dst the events that w selects, in order, starting at position from. It returns
// the position at which to resume; all selected events before that position have been delivered. If
// the returned revision is later than the store's, the watch is up to date. Otherwise the call
// stopped early, possibly without any events, and the caller should call Watch again from there.
//
// most limits the total Bytes of the appended events. A revision is never split between batches: if
// its events alone exceed the limit, they form a batch of their own. With Fragment, a batch instead
// ends wherever the limit is reached, after at least one event, and the returned position has a
// nonzero Sub if it is within a revision.
//
// The code is Compacted if from.Revision is below Stats.CompactRevision, and otherwise the result
// of w.Check. Watch does not modify the store, so several calls may share a Clone concurrently. It
// reads either all changes since from or only those of the watched keys, whichever is cheaper.
func (s *Store) Watch(w *Watch, from Position, most int, dst []Event) ([]Event, Position, Code) {
	if code := w.Check(); code != OK {
		return dst, from, code
	}
	if from.Revision < s.compactRevision {
		return dst, from, Compacted
	}
	if from.Revision > s.revision {
		return dst, from, OK
	}
	b := watchBatch{events: dst, firstNewEvent: len(dst), bytesLeft: most}
	b.resumePosition = Position{Revision: s.revision + 1}
	visit := func(v *keyVersion) bool { return b.addChange(s, w, v) }
	if len(w.End) == 0 {
		s.eachKeyChange(w.Key, from, visit)
	} else {
		s.eachRangeChange(w, from, visit)
	}
	return b.events, b.resumePosition, OK
}

// eachKeyChange calls visit for each version of key at or after from, which must not be compacted,
// until visit returns false. It is a fast path for watches on a single key, which avoids scanning
// the changes of all other keys.
func (s *Store) eachKeyChange(key []byte, from Position, visit func(*keyVersion) bool) {
	c := s.keys.find(key)
	if c == nil {
		return
	}
	for i := c.countUpToRevision(from.Revision - 1); i < c.len(); i++ {
		if v := c.version(i); !v.changeLogPosition().Before(from) && !visit(v) {
			return
		}
	}
}

// eachRangeChange is like eachKeyChange for the range of w.
//
// The list of all changes is the best source if many of them are in the range, and the index is
// best if few are. That is not known in advance, so eachRangeChange reads the list, and now and
// then tries the index with a budget in proportion to the effort wasted so far. It also passes the
// changes of other keys that it reads to visit, which limits that effort.
func (s *Store) eachRangeChange(w *Watch, from Position, visit func(*keyVersion) bool) {
	const firstTry, growth, budgetPerMiss = 32, 4, 3
	var rest []*keyVersion
	missed := 0
	tryAt := firstTry
	found := false
	pivot := &keyVersion{modRevision: from.Revision, subRevision: clampSubRevision(from.Sub)}
	s.changeLog.Ascend(pivot, func(v *keyVersion) bool {
		if !keyInRange(v.key(), w.Key, w.End) {
			missed++
		}
		if missed == tryAt {
			tryAt *= growth
			rest, found = s.findChangesViaKeyIndex(w, v.changeLogPosition(), budgetPerMiss*missed)
		}
		return !found && visit(v)
	})
	for _, v := range rest {
		if !visit(v) {
			return
		}
	}
}

// findChangesViaKeyIndex finds the changes in the range of w at or after from in the index, and
// returns them in order. It reports false if that takes more than budget steps.
func (s *Store) findChangesViaKeyIndex(
	w *Watch, from Position, budget int,
) (found []*keyVersion, ok bool) {
	const stepsPerChange = 4 // a change must also be sorted
	ok = s.keys.walk(w.Key, w.End, &keyRangeWalker{
		skipSubtree: func(t *subtreeStats, _ bool) bool {
			budget--
			return t.maxModRevision < from.Revision
		},
		visit: func(chains []versionChain) bool {
			for i := range chains {
				c := &chains[i]
				first := c.countUpToRevision(from.Revision - 1)
				budget -= 1 + stepsPerChange*(c.len()-first)
				if budget < 0 {
					return false
				}
				for j := first; j < c.len(); j++ {
					if v := c.version(j); !v.changeLogPosition().Before(from) {
						found = append(found, v)
					}
				}
			}
			return true
		},
	})
	if !ok {
		return nil, false
	}

	slices.SortFunc(found, compareByRevision)
	return found, true
}

// Changes calls visit for each change after the given revision, in order, until visit returns
// false. Compacted changes are left out. The arguments of visit are the fields of an [Event], and
// prev is zero where Event.Prev would be nil. Unlike Watch, Changes does not allocate, and must not
// run concurrently with other calls on s.
func (s *Store) Changes(after int64, visit func(deleted bool, pair, prev KeyValue) bool) {
	s.versionSearchKey.modRevision = max(min(after, s.revision)+1, s.compactRevision)
	s.versionSearchKey.subRevision = 0
	s.changeLog.Ascend(&s.versionSearchKey, func(v *keyVersion) bool {
		var prev KeyValue
		if old := s.previousVersion(v); old != nil {
			prev = old.keyValue()
		}
		return visit(v.tombstone, v.keyValue(), prev)
	})
}

// previousVersion returns the pair that v replaced or deleted, or nil if there is none that can be
// read.
func (s *Store) previousVersion(v *keyVersion) *keyVersion {
	if v.putCount == 1 || v.modRevision <= s.compactRevision {
		return nil
	}
	return s.keys.find(v.key()).atRevision(v.modRevision - 1)
}

// watchBatch collects the events of one call of Watch.
type watchBatch struct {
	events             []Event
	keyValues          keyValueSlab
	firstNewEvent      int // length of events before the call
	bytesLeft          int // bytes left
	numChangesScanned  int // changes looked at
	revision           int64
	revisionStartIndex int      // index in events of the first event of revision
	resumePosition     Position // position at which to resume
}

// addChange examines one change and reports whether to continue.
func (b *watchBatch) addChange(s *Store, w *Watch, v *keyVersion) bool {
	if v.modRevision != b.revision {
		b.revision = v.modRevision
		b.revisionStartIndex = len(b.events)
		// Check the limit only at the start of a revision, so that the events of one revision stay
		// in one batch.
		if b.numChangesScanned >= maxChangesPerWatchBatch {
			b.resumePosition = v.changeLogPosition()
			return false
		}
	}

	b.numChangesScanned++
	if !w.matches(v.key(), v.tombstone) {
		return true
	}

	e := Event{Delete: v.tombstone, KV: b.keyValues.alloc(v)}
	if w.PrevKV {
		if prev := s.previousVersion(v); prev != nil {
			e.Prev = b.keyValues.alloc(prev)
		}
	}

	b.bytesLeft -= e.Bytes()
	switch {
	// The first event is taken whatever its size: otherwise the watch would never get past it.
	case b.bytesLeft >= 0 || len(b.events) == b.firstNewEvent:
	case w.Fragment:
		b.resumePosition = v.changeLogPosition()
		return false
	case b.revisionStartIndex > b.firstNewEvent:
		b.events = b.events[:b.revisionStartIndex]
		b.resumePosition = Position{Revision: v.modRevision}
		return false
	}

	b.events = append(b.events, e)
	return true
}
