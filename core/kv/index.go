package kv

import (
	"bytes"
	"encoding/binary"
)

// index maps each key to its chain of versions, in key order. It is a copy-on-write B+ tree, and
// the zero value is empty. A pointer to a chain is valid until the next write.
//
// A put spends most of its time here, so this is a specialized tree rather than the library's. It
// lets a chain be modified in place after one lookup, and it searches a node by comparing integers
// stored in the node instead of following pointers to keys.
type index struct{ root *node }

// fanout is the maximum number of entries in a node.
const fanout = 32

// node is a node of an index. It has n >= 1 entries in ascending key order. In an inner node,
// chains[i] holds only a separator key, which is no greater than any key in child i and greater
// than all keys in earlier children.
type node struct {
	owner owner
	subtreeStats
	n        int
	children *[fanout]*node // nil in a leaf
	prefix   string         // common prefix of the keys of all entries
	hints    [fanout]uint64 // first eight bytes of each key after the prefix, as a number
	chains   [fanout]versionChain
}

// keyHint returns the first eight bytes of b as a big-endian number, padded with zeros. If two
// hints differ, they compare in the same way as their byte strings.
func keyHint(b []byte) (h uint64) {
	if len(b) >= 8 {
		return binary.BigEndian.Uint64(b)
	}
	for _, c := range b {
		h = h<<8 | uint64(c)
	}
	return h << (64 - 8*len(b))
}

// find returns the chain of a key, or nil if there is none. The caller must not modify the chain.
func (x *index) find(key []byte) *versionChain {
	for n := x.root; n != nil; {
		i, found := n.search(key)
		if found && n.children == nil {
			return &n.chains[i]
		}
		n = n.child(i)
	}
	return nil
}

// findMutable is like find, but copies shared nodes on the way so that o may modify the chain. rev
// is the revision of the version that the caller is about to add, or 0 if it only removes old
// versions.
func (x *index) findMutable(o owner, key []byte, rev int64) *versionChain {
	if x.root == nil {
		return nil
	}
	for n := mutableNode(o, &x.root); ; {
		n.lastWrite = max(n.lastWrite, rev)
		i, found := n.search(key)
		switch {
		case n.children != nil && i >= 0:
			n = mutableNode(o, &n.children[i])
		case found:
			return &n.chains[i]
		default:
			return nil
		}
	}
}

// insert adds a chain. Its key must not be in the index.
func (x *index) insert(o owner, c versionChain) {
	if x.root == nil {
		x.root = &node{owner: o}
	}
	left := mutableNode(o, &x.root)
	if right := left.insert(c); right != nil {
		x.root = &node{owner: o, children: new([fanout]*node)}
		x.root.insertAt(0, newSeparator(left.key(0)), left)
		x.root.insertAt(1, newSeparator(right.key(0)), right)
		x.root.add(left.subtreeStats)
		x.root.add(right.subtreeStats)
	}
}

// delete removes the chain of a key, which must be in the index. Its newest version must be a
// compacted deletion, so that the stats remain valid.
func (x *index) delete(o owner, key []byte) {
	mutableNode(o, &x.root).delete(key)
	for x.root.n == 1 && x.root.children != nil {
		x.root = x.root.children[0]
	}
	if x.root.n == 0 {
		x.root = nil
	}
}

// dropBefore removes the leaves that hold only keys below key. Afterwards the index may only be
// read with ascend, because its stats are out of date.
func (x *index) dropBefore(o owner, key []byte) {
	for place := &x.root; *place != nil && (*place).children != nil; {
		n := mutableNode(o, place)
		for i, _ := n.search(key); i > 0; i-- {
			n.removeAt(0)
		}
		place = &n.children[0]
	}
}

// ascend calls visit for each chain whose key is at least from, in key order, until visit returns
// false.
func (x *index) ascend(from []byte, visit func(*versionChain) bool) {
	if x.root != nil {
		x.root.ascend(from, visit)
	}
}

// newSeparator returns a separator entry for an inner node. It copies the key, so that the
// separator does not keep the key's value alive.
func newSeparator(key []byte) versionChain { return versionChain{head: newVersion(key, nil)} }

// mutableNode returns *place for writing. If the node belongs to another owner, it may be shared
// with a clone, so own first replaces it with a copy.
func mutableNode(o owner, place **node) *node {
	if (*place).owner != o {
		*place = (*place).cloneFor(o)
	}
	return *place
}

// cloneFor returns a copy of n that belongs to o, and that o may therefore modify in place.
func (n *node) cloneFor(o owner) *node {
	c := *n
	c.owner = o
	if n.children != nil {
		c.children = new(*n.children)
	} else if n.owner.store != o.store {
		// The spare capacity of these slices belongs to the store that n was cloned from, which may
		// be appending to them concurrently. Clip the slices, so that this store's next append
		// copies them.
		for i := range c.n {
			older := c.chains[i].older
			c.chains[i].older = older[:len(older):len(older)]
		}
	}
	return &c
}

func (n *node) key(i int) []byte { return n.chains[i].head.key() }

// child returns the i-th child, or nil if n is a leaf or i is -1.
func (n *node) child(i int) *node {
	if n.children == nil || i < 0 {
		return nil
	}
	return n.children[i]
}

// matchesPrefix reports whether key begins with the node's prefix.
func (n *node) matchesPrefix(key []byte) bool {
	return n.prefix == "" || len(key) >= len(n.prefix) && string(key[:len(n.prefix)]) == n.prefix
}

// search returns the index of the last entry whose key is <= key, or -1 if there is none, and
// reports whether that entry's key equals key.
func (n *node) search(key []byte) (i int, found bool) {
	if !n.matchesPrefix(key) {
		if string(key) < n.prefix {
			return -1, false
		}
		return n.n - 1, false
	}
	// A linear scan beats binary search here, thanks to prefetching and branch prediction.
	h, hints, lo := keyHint(key[len(n.prefix):]), n.hints[:n.n], 0
	for lo+4 <= len(hints) && hints[lo+3] < h {
		lo += 4
	}
	for lo < len(hints) && hints[lo] < h {
		lo++
	}
	hi := lo
	for hi < len(hints) && hints[hi] == h {
		hi++
	}
	for lo < hi {
		mid := (lo + hi) / 2
		switch order := bytes.Compare(n.key(mid), key); {
		case order == 0:
			return mid, true
		case order < 0:
			lo = mid + 1
		default:
			hi = mid
		}
	}
	return lo - 1, false
}

// insert adds a chain to the subtree at n. If n had to be split, it returns the new right sibling.
func (n *node) insert(c versionChain) (right *node) {
	if c.len() == 1 && !c.head.tombstone {
		n.record(c.head)
	} else { // the chain comes from a snapshot or a backup
		n.add(c.head.stats())
	}
	key := c.head.key()
	i, _ := n.search(key)
	var child *node
	if n.children != nil {
		if i < 0 {
			i, n.chains[0] = 0, newSeparator(key)
			n.setHint(0)
		}
		if child = mutableNode(n.owner, &n.children[i]).insert(c); child == nil {
			return nil
		}
		c = newSeparator(child.key(0))
	}
	if i++; n.n < fanout {
		n.insertAt(i, c, child)
		return nil
	}
	// Split near the insertion point. Keys often arrive in ascending order, and even splits would
	// then leave every node half empty.
	keep := min(max(i, fanout/2), fanout-fanout/8)
	right = &node{owner: n.owner}
	if child != nil {
		right.children = new([fanout]*node)
	}
	right.moveFrom(n, keep)
	n.setHints()
	if i <= keep {
		n.insertAt(i, c, child)
	} else {
		right.insertAt(i-keep, c, child)
	}
	right.recount(n.lastResize())
	n.recount(n.lastResize())
	return right
}

// delete removes the chain of a key from the subtree at n. It may leave n empty.
func (n *node) delete(key []byte) {
	i, _ := n.search(key)
	if n.children == nil {
		n.removeAt(i)
		return
	}
	child := mutableNode(n.owner, &n.children[i])
	if child.delete(key); child.n == 0 {
		n.removeAt(i)
		return
	}
	// Merge siblings only if the result has free space, or the next insert would split it again.
	for j := max(i, 1); j <= i+1 && j < n.n; j++ {
		if n.children[j-1].n+n.children[j].n <= fanout-fanout/4 {
			mutableNode(n.owner, &n.children[j-1]).moveFrom(mutableNode(n.owner, &n.children[j]), 0)
			n.children[j-1].add(n.children[j].subtreeStats)
			n.removeAt(j)
			return
		}
	}
}

func (n *node) ascend(from []byte, visit func(*versionChain) bool) bool {
	i, found := n.search(from)
	if i < 0 || !found && n.children == nil {
		i++
	}
	for ; i < n.n; i++ {
		if n.children == nil && !visit(&n.chains[i]) ||
			n.children != nil && !n.children[i].ascend(from, visit) {
			return false
		}
		from = nil
	}
	return true
}

// insertAt inserts an entry at index i. The node must not be full.
func (n *node) insertAt(i int, c versionChain, child *node) {
	copy(n.hints[i+1:], n.hints[i:n.n])
	copy(n.chains[i+1:], n.chains[i:n.n])
	if child != nil {
		copy(n.children[i+1:], n.children[i:n.n])
		n.children[i] = child
	}
	n.chains[i] = c
	n.n++
	n.setHint(i)
}

// removeAt removes entry i.
func (n *node) removeAt(i int) {
	copy(n.hints[i:], n.hints[i+1:n.n])
	copy(n.chains[i:], n.chains[i+1:n.n])
	n.n--
	n.chains[n.n] = versionChain{}
	if n.children != nil {
		copy(n.children[i:], n.children[i+1:])
		n.children[n.n] = nil
	}
}

// moveFrom removes the entries at index i and above from other, and appends them to n.
func (n *node) moveFrom(other *node, i int) {
	if n.children != nil {
		copy(n.children[n.n:], other.children[i:other.n])
		clear(other.children[i:])
	}
	n.n += copy(n.chains[n.n:], other.chains[i:other.n])
	clear(other.chains[i:])
	other.n = i
	n.setHints()
}

// setHint sets n.hints[i], the number that speeds up comparisons with the key of the new entry i.
// If necessary, it recomputes the common prefix of the node's keys.
func (n *node) setHint(i int) {
	if key := n.key(i); n.n > 1 && n.matchesPrefix(key) {
		n.hints[i] = keyHint(key[len(n.prefix):])
	} else {
		n.setHints()
	}
}

// setHints recomputes the common prefix of the node's keys, and stores the next eight bytes of each
// key in n.hints.
func (n *node) setHints() {
	first, last, same := n.key(0), n.key(n.n-1), 0
	for same < min(len(first), len(last)) && first[same] == last[same] {
		same++
	}
	if len(first) <= 8 && len(last) <= 8 {
		same = 0 // short keys fit in a hint, so a prefix would only add a memory read
	}
	n.prefix = string(first[:same])
	for i := range n.n {
		n.hints[i] = keyHint(n.key(i)[same:])
	}
}
