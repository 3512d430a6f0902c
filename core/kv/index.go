package kv

import (
	"bytes"
	"encoding/binary"
)

// index holds the chain of each key, in the order of keys: a B+ tree that is copied on write. The
// zero value is empty. A pointer to a chain is good until the next write.
//
// It is not the library's tree, since a put spends most of its time here. This one lets a chain be
// changed where it was found, and compares numbers within a node instead of keys behind pointers.
type index struct{ root *node }

// fanout is how many entries a node has room for.
const fanout = 32

// node is a node of an index, with n entries in ascending order of keys, at least one. In an inner
// node a chain only holds a bound: no key of its child is below it, and all before that child are.
type node struct {
	owner    owner
	n        int
	children *[fanout]*node // nil in a leaf
	prefix   string         // that the keys of all entries begin with
	hints    [fanout]uint64 // of each key, what follows the prefix
	chains   [fanout]chain
}

// hint returns the first eight bytes of b as a number. Of two that differ, the lower is that of the
// lower bytes.
func hint(b []byte) (h uint64) {
	if len(b) >= 8 {
		return binary.BigEndian.Uint64(b)
	}
	for _, c := range b {
		h = h<<8 | uint64(c)
	}
	return h << (64 - 8*len(b))
}

// find returns the chain of a key, not to be written; nil if there is none.
func (x *index) find(key []byte) *chain {
	for n := x.root; n != nil; {
		i, found := n.search(key)
		if found && n.children == nil {
			return &n.chains[i]
		}
		n = n.child(i)
	}
	return nil
}

// edit is find for a chain that o may write.
func (x *index) edit(o owner, key []byte) *chain {
	if x.root == nil {
		return nil
	}
	for n := own(o, &x.root); ; {
		i, found := n.search(key)
		switch {
		case n.children != nil && i >= 0:
			n = own(o, &n.children[i])
		case found:
			return &n.chains[i]
		default:
			return nil
		}
	}
}

// insert adds the chain of a key that has none.
func (x *index) insert(o owner, c chain) {
	if x.root == nil {
		x.root = &node{owner: o}
	}
	left := own(o, &x.root)
	if right := left.insert(c); right != nil {
		x.root = &node{owner: o, children: new([fanout]*node)}
		x.root.put(0, bound(left.key(0)), left)
		x.root.put(1, bound(right.key(0)), right)
	}
}

// delete removes the chain of a key that has one.
func (x *index) delete(o owner, key []byte) {
	own(o, &x.root).delete(key)
	for x.root.n == 1 && x.root.children != nil {
		x.root = x.root.children[0]
	}
	if x.root.n == 0 {
		x.root = nil
	}
}

// dropBefore removes the leaves that hold only keys below key. Afterwards the index may only be
// read.
func (x *index) dropBefore(o owner, key []byte) {
	for place := &x.root; *place != nil && (*place).children != nil; {
		n := own(o, place)
		for i, _ := n.search(key); i > 0; i-- {
			n.cut(0)
		}
		place = &n.children[0]
	}
}

// ascend calls visit for the chains from a key on, until visit returns false.
func (x *index) ascend(from []byte, visit func(*chain) bool) {
	if x.root != nil {
		x.root.ascend(from, visit)
	}
}

// bound returns an entry for an inner node. It has a copy of the key, so that it keeps no value
// alive.
func bound(key []byte) chain { return chain{head: newVersion(key, nil)} }

// own returns the node at a place, which it replaces by a copy unless o may write it.
func own(o owner, place **node) *node {
	if (*place).owner != o {
		*place = (*place).ownedBy(o)
	}
	return *place
}

// ownedBy returns a copy of n that o may write.
func (n *node) ownedBy(o owner) *node {
	c := *n
	c.owner = o
	if n.children != nil {
		c.children = new(*n.children)
	} else if n.owner.store != o.store {
		// The room behind the versions is the other store's, which may be appending there now.
		for i := range c.n {
			older := c.chains[i].older
			c.chains[i].older = older[:len(older):len(older)]
		}
	}
	return &c
}

func (n *node) key(i int) []byte { return n.chains[i].head.key() }

// child returns the child of an entry; nil in a leaf, and for -1.
func (n *node) child(i int) *node {
	if n.children == nil || i < 0 {
		return nil
	}
	return n.children[i]
}

// covers says whether key begins with the prefix.
func (n *node) covers(key []byte) bool {
	return n.prefix == "" || len(key) >= len(n.prefix) && string(key[:len(n.prefix)]) == n.prefix
}

// search returns the last entry whose key is not above key, -1 if there is none, and whether the
// keys are equal.
func (n *node) search(key []byte) (i int, found bool) {
	if !n.covers(key) {
		if string(key) < n.prefix {
			return -1, false
		}
		return n.n - 1, false
	}
	// From the left and not by halves: the processor fetches ahead, and seldom guesses wrong.
	h, hints, lo := hint(key[len(n.prefix):]), n.hints[:n.n], 0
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

// insert adds a chain below n. If n had to be split, it returns the upper part.
func (n *node) insert(c chain) (right *node) {
	key := c.head.key()
	i, _ := n.search(key)
	var child *node
	if n.children != nil {
		if i < 0 {
			i, n.chains[0] = 0, bound(key)
			n.setHint(0)
		}
		if child = own(n.owner, &n.children[i]).insert(c); child == nil {
			return nil
		}
		c = bound(child.key(0))
	}
	if i++; n.n < fanout {
		n.put(i, c, child)
		return nil
	}
	// Keys often come in ascending order, and would leave each node half empty behind them.
	keep := min(max(i, fanout/2), fanout-fanout/8)
	right = &node{owner: n.owner}
	if child != nil {
		right.children = new([fanout]*node)
	}
	right.take(n, keep)
	n.setHints()
	if i <= keep {
		n.put(i, c, child)
	} else {
		right.put(i-keep, c, child)
	}
	return right
}

// delete removes the chain of a key below n, which may be empty afterwards.
func (n *node) delete(key []byte) {
	i, _ := n.search(key)
	if n.children == nil {
		n.cut(i)
		return
	}
	child := own(n.owner, &n.children[i])
	if child.delete(key); child.n == 0 {
		n.cut(i)
		return
	}
	// Neighbours are joined only if that leaves room, or the next insert would split them again.
	for j := max(i, 1); j <= i+1 && j < n.n; j++ {
		if n.children[j-1].n+n.children[j].n <= fanout-fanout/4 {
			own(n.owner, &n.children[j-1]).take(own(n.owner, &n.children[j]), 0)
			n.cut(j)
			return
		}
	}
}

func (n *node) ascend(from []byte, visit func(*chain) bool) bool {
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

// put adds entry i to a node that has room.
func (n *node) put(i int, c chain, child *node) {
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

// cut removes entry i.
func (n *node) cut(i int) {
	copy(n.hints[i:], n.hints[i+1:n.n])
	copy(n.chains[i:], n.chains[i+1:n.n])
	n.n--
	n.chains[n.n] = chain{}
	if n.children != nil {
		copy(n.children[i:], n.children[i+1:])
		n.children[n.n] = nil
	}
}

// take moves the entries of other from i on to the end of n.
func (n *node) take(other *node, i int) {
	if n.children != nil {
		copy(n.children[n.n:], other.children[i:other.n])
		clear(other.children[i:])
	}
	n.n += copy(n.chains[n.n:], other.chains[i:other.n])
	clear(other.chains[i:])
	other.n = i
	n.setHints()
}

// setHint computes the hint of an entry that is new.
func (n *node) setHint(i int) {
	if key := n.key(i); n.n > 1 && n.covers(key) {
		n.hints[i] = hint(key[len(n.prefix):])
	} else {
		n.setHints()
	}
}

// setHints computes the prefix and all hints.
func (n *node) setHints() {
	first, last, same := n.key(0), n.key(n.n-1), 0
	for same < min(len(first), len(last)) && first[same] == last[same] {
		same++
	}
	if len(first) <= 8 && len(last) <= 8 {
		same = 0 // hints tell such keys apart as they are, and a prefix is one more thing to read
	}
	n.prefix = string(first[:same])
	for i := range n.n {
		n.hints[i] = hint(n.key(i)[same:])
	}
}
