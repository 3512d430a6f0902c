package kv

// versionChain holds the retained versions of one key, indexed from oldest to newest.
//
// Clones of a store share the backing array of older, each with its own length. Elements are never
// overwritten, and only the store that allocated the array appends to it; see
// btreeNode.cloneForWriting.
type versionChain struct {
	head  *keyVersion   // the newest
	older []*keyVersion // the others, oldest first
}

func (c *versionChain) len() int { return len(c.older) + 1 }

// version returns the i-th oldest version, or nil if i is -1.
func (c *versionChain) version(i int) *keyVersion {
	switch {
	case i < 0:
		return nil
	case i == len(c.older):
		return c.head
	}
	return c.older[i]
}

// countUpToRevision counts the versions that were written at rev or before.
func (c *versionChain) countUpToRevision(rev int64) int {
	if c.head.modRevision <= rev {
		return c.len()
	}
	// Each step of the binary search is a cache miss, so try both ends first. Compaction usually
	// looks for the oldest version, and a watch that needs the previous value usually looks for the
	// newest.
	lo, hi := 0, len(c.older)
	if hi > 2 && c.older[1].modRevision > rev {
		hi = 1
	}
	for mid := hi - 1; lo < hi; mid = (lo + hi) / 2 {
		if c.older[mid].modRevision <= rev {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return lo
}

// atRevision returns the version of the key at revision rev, or nil if the key did not exist then.
// c may be nil.
func (c *versionChain) atRevision(rev int64) *keyVersion {
	if c == nil {
		return nil
	}
	return c.version(c.countUpToRevision(rev) - 1).liveOrNil()
}

// before is like atRevision, for the moment just before a position. Only a position in the store's
// newest revision may have a Sub.
func (c *versionChain) before(at Position) *keyVersion {
	if c != nil && c.head.changeLogPosition().Before(at) {
		return c.head.liveOrNil()
	}
	return c.atRevision(at.Revision - 1)
}

// push makes v the newest version.
func (c *versionChain) push(v *keyVersion) { c.head, c.older = v, append(c.older, c.head) }

// remove takes out a version that is not the newest.
func (c *versionChain) remove(i int) {
	v := c.older[i]
	n := len(c.older)
	// Removing the oldest version by reslicing is cheap, but the backing array keeps v alive.
	// Copying the array frees v, but copying every time would make compacting a frequently written
	// key quadratic. As a compromise, copy with probability size(v) / size(array). On average, the
	// copying then costs as much as writing v did, and the removed versions that stay alive take no
	// more memory than the array itself.
	words := uint64(int64(keyVersionHeaderBytes)+v.size()) / 8
	if i == 0 && mixHashBits(uint64(v.modRevision))%uint64(n) >= words {
		c.older = c.older[1:]
		return
	}
	c.older = append(append(make([]*keyVersion, 0, n-1), c.older[:i]...), c.older[i+1:]...)
}
