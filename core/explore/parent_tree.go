package explore

import "math/bits"

// A stateParentTree records the parent from which each state was first found, in two bits per
// state. States are numbered and expanded in the same order, so the children of a state directly
// follow those of the previous state. For each state in turn, the tree stores a one for each child
// and then a zero. The initial states are the children of a virtual root, which comes first.
type stateParentTree struct {
	bitVector []uint64
	bitCount  int
}

// addChild adds a child to the current parent.
func (t *stateParentTree) addChild() {
	t.grow()
	t.bitVector[t.bitCount>>6] |= 1 << (t.bitCount & 63)
	t.bitCount++
}

// advanceToNextParent ends the children of the current parent, and moves on to the next.
func (t *stateParentTree) advanceToNextParent() {
	t.grow()
	t.bitCount++
}

func (t *stateParentTree) grow() {
	if t.bitCount>>6 == len(t.bitVector) {
		t.bitVector = append(t.bitVector, 0)
	}
}

// A parentIterator iterates over the parents of all states, from the last state to the first.
type parentIterator struct {
	tree         *stateParentTree
	bitsLeft     int // number of bits not yet visited
	zeroBitsLeft int // number of zeros in those bits
}

// iterator returns an iterator over the states' parents, positioned after the last state. The
// argument is the total number of states. stateParentTree.advanceToNextParent must have been called
// for each of them.
func (t *stateParentTree) iterator(states int) parentIterator {
	return parentIterator{t, t.bitCount, t.bitCount - states}
}

// parent advances to the previous state and returns its parent, or -1 for an initial state.
func (p *parentIterator) parent() int {
	for {
		last := p.bitsLeft - 1
		word := p.tree.bitVector[last>>6] << (63 - last&63)
		if zeros := bits.LeadingZeros64(word); word != 0 {
			p.bitsLeft = last - zeros
			p.zeroBitsLeft -= zeros
			return p.zeroBitsLeft - 1
		}
		p.bitsLeft = last &^ 63
		p.zeroBitsLeft = p.zeroBitsLeft - last&63 - 1
	}
}

// parent returns the parent of state i, or -1 for an initial state. State i is the i-th one bit in
// the tree, and each zero bit ends one parent's list of children. The result is therefore the
// number of zeros before that bit, minus one for the virtual root.
func (t *stateParentTree) parent(i int) int {
	left := i
	for n, word := range t.bitVector {
		if ones := bits.OnesCount64(word); left >= ones {
			left -= ones
			continue
		}
		for ; left > 0; left-- {
			word &= word - 1
		}
		return n<<6 + bits.TrailingZeros64(word) - i - 1
	}
	return -1
}
