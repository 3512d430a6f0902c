package kv

// chain is the versions of one key that are kept, numbered from the oldest.
//
// Clones share the array of older, each with its own length. An element is never overwritten, and
// only the store that made the array appends to it: see node.ownedBy.
type chain struct {
	head  *version   // the newest
	older []*version // the others, oldest first
}

func (c *chain) len() int { return len(c.older) + 1 }

// version returns the version of a number, nil for -1.
func (c *chain) version(i int) *version {
	switch {
	case i < 0:
		return nil
	case i == len(c.older):
		return c.head
	}
	return c.older[i]
}

// upTo counts the versions that were written at rev or before.
func (c *chain) upTo(rev int64) int {
	if c.head.mod <= rev {
		return c.len()
	}
	// Each look is a cache miss, and most searches end at one of the ends: those of a sweep at the
	// oldest, those of a watch for the previous pair at the newest.
	lo, hi := 0, len(c.older)
	if hi > 2 && c.older[1].mod > rev {
		hi = 1
	}
	for mid := hi - 1; lo < hi; mid = (lo + hi) / 2 {
		if c.older[mid].mod <= rev {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return lo
}

// at returns the pair that the key had at rev, or nil if it had none. c may be nil.
func (c *chain) at(rev int64) *version {
	if c == nil {
		return nil
	}
	return c.version(c.upTo(rev) - 1).pair()
}

// push makes v the newest version.
func (c *chain) push(v *version) { c.head, c.older = v, append(c.older, c.head) }

// remove takes out a version that is not the newest.
func (c *chain) remove(i int) {
	v, n := c.older[i], len(c.older)
	// The array keeps what is cut from its front alive, and to copy it each time would make the
	// sweep of a busy key quadratic. So it is copied with the odds of v's size to its own: on
	// average that costs what writing v did, and no more is kept alive than the array takes.
	words := uint64(int64(versionBytes)+v.weight()) / 8
	if i == 0 && mix(uint64(v.mod))%uint64(n) >= words {
		c.older = c.older[1:]
		return
	}
	c.older = append(append(make([]*version, 0, n-1), c.older[:i]...), c.older[i+1:]...)
}
