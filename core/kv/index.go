package kv

import (
	"bytes"
	"encoding/binary"
)

// keyIndex maps each key to its chain of versions, in key order. It is a copy-on-write B+ tree, and
// the zero value is empty. A pointer to a chain is valid until the next write.
//
// A put spends most of its time here, so this is a specialized tree rather than the library's. It
// lets a chain be modified in place after one lookup, and it searches a node by comparing integers
// stored in the node instead of following pointers to keys.
type keyIndex struct{ root *btreeNode }

// btreeFanout is the maximum number of entries in a node.
const btreeFanout = 32

// btreeNode is a node of an index. It has n >= 1 entries in ascending key order. In an inner node,
// versionChains[i] holds only a separator key, which is no greater than any key in child i and
// greater than all keys in earlier children.
type btreeNode struct {
	cowOwner copyOnWriteOwner
	subtreeStats
	count           int
	children        *[btreeFanout]*btreeNode // nil in a leaf
	commonPrefix    string                   // common prefix of the keys of all entries
	abbreviatedKeys [btreeFanout]uint64      // the eight bytes of each key after commonPrefix
	versionChains   [btreeFanout]versionChain
}

// keyPrefixAsUint64 returns the first eight bytes of b as a big-endian number, padded with zeros.
// If two results differ, they compare in the same way as their byte strings.
func keyPrefixAsUint64(b []byte) (h uint64) {
	if len(b) >= 8 {
		return binary.BigEndian.Uint64(b)
	}
	for _, c := range b {
		h = h<<8 | uint64(c)
	}
	return h << (64 - 8*len(b))
}

// find returns the chain of a key, or nil if there is none. The caller must not modify the chain.
func (idx *keyIndex) find(key []byte) *versionChain {
	for n := idx.root; n != nil; {
		i, found := n.search(key)
		if found && n.children == nil {
			return &n.versionChains[i]
		}
		n = n.child(i)
	}
	return nil
}

// findChainCopyOnWrite is like find, but copies shared nodes on the way so that o may modify the
// chain. rev is the revision of the version that the caller is about to add, or 0 if it only
// removes old versions.
func (idx *keyIndex) findChainCopyOnWrite(o copyOnWriteOwner, key []byte, rev int64) *versionChain {
	if idx.root == nil {
		return nil
	}
	for n := mutableNode(o, &idx.root); ; {
		n.maxModRevision = max(n.maxModRevision, rev)
		i, found := n.search(key)
		switch {
		case n.children != nil && i >= 0:
			n = mutableNode(o, &n.children[i])
		case found:
			return &n.versionChains[i]
		default:
			return nil
		}
	}
}

// insert adds a chain. Its key must not be in the index.
func (idx *keyIndex) insert(o copyOnWriteOwner, c versionChain) {
	if idx.root == nil {
		idx.root = &btreeNode{cowOwner: o}
	}
	left := mutableNode(o, &idx.root)
	if right := left.insert(c); right != nil {
		idx.root = &btreeNode{cowOwner: o, children: new([btreeFanout]*btreeNode)}
		idx.root.insertAt(0, newSeparatorKey(left.key(0)), left)
		idx.root.insertAt(1, newSeparatorKey(right.key(0)), right)
		idx.root.add(left.subtreeStats)
		idx.root.add(right.subtreeStats)
	}
}

// delete removes the chain of a key, which must be in the index. Its newest version must be a
// compacted deletion, so that the stats remain valid.
func (idx *keyIndex) delete(o copyOnWriteOwner, key []byte) {
	mutableNode(o, &idx.root).delete(key)
	for idx.root.count == 1 && idx.root.children != nil {
		idx.root = idx.root.children[0]
	}
	if idx.root.count == 0 {
		idx.root = nil
	}
}

// dropLeavesBefore removes the leaves that hold only keys below key. Afterwards the index may only
// be read with ascend, because its stats are out of date.
func (idx *keyIndex) dropLeavesBefore(o copyOnWriteOwner, key []byte) {
	for place := &idx.root; *place != nil && (*place).children != nil; {
		n := mutableNode(o, place)
		for i, _ := n.search(key); i > 0; i-- {
			n.removeAt(0)
		}
		place = &n.children[0]
	}
}

// ascend calls visit for each chain whose key is at least from, in key order, until visit returns
// false.
func (idx *keyIndex) ascend(from []byte, visit func(*versionChain) bool) {
	if idx.root != nil {
		idx.root.ascend(from, visit)
	}
}

// newSeparatorKey returns a separator entry for an inner node. It copies the key, so that the
// separator does not keep the key's value alive.
func newSeparatorKey(key []byte) versionChain { return versionChain{head: newKeyVersion(key, nil)} }

// mutableNode returns *place for writing. If the node belongs to another owner, it may be shared
// with a clone, so mutableNode first replaces it with a copy.
func mutableNode(o copyOnWriteOwner, place **btreeNode) *btreeNode {
	if (*place).cowOwner != o {
		*place = (*place).cloneForWriting(o)
	}
	return *place
}

// cloneForWriting returns a copy of n that belongs to o, and that o may therefore modify in place.
func (n *btreeNode) cloneForWriting(o copyOnWriteOwner) *btreeNode {
	c := *n
	c.cowOwner = o
	if n.children != nil {
		c.children = new(*n.children)
	} else if n.cowOwner.storeID != o.storeID {
		// The spare capacity of these slices belongs to the store that n was cloned from, which may
		// be appending to them concurrently. Clip the slices, so that this store's next append
		// copies them.
		for i := range c.count {
			older := c.versionChains[i].older
			c.versionChains[i].older = older[:len(older):len(older)]
		}
	}
	return &c
}

func (n *btreeNode) key(i int) []byte { return n.versionChains[i].head.key() }

// child returns the i-th child, or nil if n is a leaf or i is -1.
func (n *btreeNode) child(i int) *btreeNode {
	if n.children == nil || i < 0 {
		return nil
	}
	return n.children[i]
}

// sharesCommonPrefix reports whether key begins with the node's prefix.
func (n *btreeNode) sharesCommonPrefix(key []byte) bool {
	return n.commonPrefix == "" || (len(key) >= len(n.commonPrefix) &&
		string(key[:len(n.commonPrefix)]) == n.commonPrefix)
}

// search returns the index of the last entry whose key is <= key, or -1 if there is none, and
// reports whether that entry's key equals key.
func (n *btreeNode) search(key []byte) (i int, found bool) {
	if !n.sharesCommonPrefix(key) {
		if string(key) < n.commonPrefix {
			return -1, false
		}
		return n.count - 1, false
	}

	// A linear scan beats binary search here, thanks to prefetching and branch prediction.
	h := keyPrefixAsUint64(key[len(n.commonPrefix):])
	hints := n.abbreviatedKeys[:n.count]
	lo := 0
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
func (n *btreeNode) insert(c versionChain) (right *btreeNode) {
	if c.len() == 1 && !c.head.tombstone {
		n.noteCreateOrDelete(c.head)
	} else { // the chain comes from a snapshot or a backup
		n.add(c.head.asSubtreeStats())
	}

	key := c.head.key()
	i, _ := n.search(key)
	var child *btreeNode
	if n.children != nil {
		if i < 0 {
			i = 0
			n.versionChains[0] = newSeparatorKey(key)
			n.cacheComparisonKeyAt(0)
		}
		child = mutableNode(n.cowOwner, &n.children[i]).insert(c)
		if child == nil {
			return nil
		}
		c = newSeparatorKey(child.key(0))
	}

	i++
	if n.count < btreeFanout {
		n.insertAt(i, c, child)
		return nil
	}

	// Split near the insertion point. Keys often arrive in ascending order, and even splits would
	// then leave every node half empty.
	keep := min(max(i, btreeFanout/2), btreeFanout-btreeFanout/8)
	right = &btreeNode{cowOwner: n.cowOwner}
	if child != nil {
		right.children = new([btreeFanout]*btreeNode)
	}
	right.moveEntriesFrom(n, keep)
	n.cacheAllComparisonKeys()

	if i <= keep {
		n.insertAt(i, c, child)
	} else {
		right.insertAt(i-keep, c, child)
	}

	right.recomputeStats(n.keyCountStableSince())
	n.recomputeStats(n.keyCountStableSince())
	return right
}

// delete removes the chain of a key from the subtree at n. It may leave n empty.
func (n *btreeNode) delete(key []byte) {
	i, _ := n.search(key)
	if n.children == nil {
		n.removeAt(i)
		return
	}
	child := mutableNode(n.cowOwner, &n.children[i])
	child.delete(key)
	if child.count == 0 {
		n.removeAt(i)
		return
	}
	// Merge siblings only if the result has free space, or the next insert would split it again.
	for j := max(i, 1); j <= i+1 && j < n.count; j++ {
		if n.children[j-1].count+n.children[j].count <= btreeFanout-btreeFanout/4 {
			left := mutableNode(n.cowOwner, &n.children[j-1])
			left.moveEntriesFrom(mutableNode(n.cowOwner, &n.children[j]), 0)
			n.children[j-1].add(n.children[j].subtreeStats)
			n.removeAt(j)
			return
		}
	}
}

func (n *btreeNode) ascend(from []byte, visit func(*versionChain) bool) bool {
	i, found := n.search(from)
	if i < 0 || (!found && n.children == nil) {
		i++
	}
	for ; i < n.count; i++ {
		if (n.children == nil && !visit(&n.versionChains[i])) ||
			(n.children != nil && !n.children[i].ascend(from, visit)) {
			return false
		}
		from = nil
	}
	return true
}

// insertAt inserts an entry at index i. The node must not be full.
func (n *btreeNode) insertAt(i int, c versionChain, child *btreeNode) {
	copy(n.abbreviatedKeys[i+1:], n.abbreviatedKeys[i:n.count])
	copy(n.versionChains[i+1:], n.versionChains[i:n.count])
	if child != nil {
		copy(n.children[i+1:], n.children[i:n.count])
		n.children[i] = child
	}
	n.versionChains[i] = c
	n.count++
	n.cacheComparisonKeyAt(i)
}

// removeAt removes entry i.
func (n *btreeNode) removeAt(i int) {
	copy(n.abbreviatedKeys[i:], n.abbreviatedKeys[i+1:n.count])
	copy(n.versionChains[i:], n.versionChains[i+1:n.count])
	n.count--
	n.versionChains[n.count] = versionChain{}
	if n.children != nil {
		copy(n.children[i:], n.children[i+1:])
		n.children[n.count] = nil
	}
}

// moveEntriesFrom removes the entries at index i and above from other, and appends them to n.
func (n *btreeNode) moveEntriesFrom(other *btreeNode, i int) {
	if n.children != nil {
		copy(n.children[n.count:], other.children[i:other.count])
		clear(other.children[i:])
	}
	n.count += copy(n.versionChains[n.count:], other.versionChains[i:other.count])
	clear(other.versionChains[i:])
	other.count = i
	n.cacheAllComparisonKeys()
}

// cacheComparisonKeyAt sets n.abbreviatedKeys[i], the number that speeds up comparisons with the
// key of the new entry i. If necessary, it recomputes the common prefix of the node's keys.
func (n *btreeNode) cacheComparisonKeyAt(i int) {
	if key := n.key(i); n.count > 1 && n.sharesCommonPrefix(key) {
		n.abbreviatedKeys[i] = keyPrefixAsUint64(key[len(n.commonPrefix):])
	} else {
		n.cacheAllComparisonKeys()
	}
}

// cacheAllComparisonKeys recomputes the common prefix of the node's keys, and stores the next eight
// bytes of each key in n.abbreviatedKeys.
func (n *btreeNode) cacheAllComparisonKeys() {
	first := n.key(0)
	last := n.key(n.count - 1)
	same := 0
	for same < min(len(first), len(last)) && first[same] == last[same] {
		same++
	}
	if len(first) <= 8 && len(last) <= 8 {
		same = 0 // short keys fit in eight bytes, so a prefix would only add a memory read
	}
	n.commonPrefix = string(first[:same])
	for i := range n.count {
		n.abbreviatedKeys[i] = keyPrefixAsUint64(n.key(i)[same:])
	}
}
