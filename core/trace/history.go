package trace

// History identifies a sequence of commands in a [Histories] table. 0 is the empty sequence.
type History uint32

// Histories interns sequences of commands, so that equal sequences have equal numbers. It stores
// each sequence as a shorter sequence plus one last command, which forms a tree. The state of a
// server that has executed a million commands is therefore one integer, and a prefix test is a walk
// up the tree. The zero value is ready to use.
type Histories struct {
	trieNodes  []historyTrieNode
	childIndex map[uint64]History
}

type historyTrieNode struct {
	parent      History
	lastCommand Value
	depth       uint32
}

// Then returns h followed by command v.
func (hs *Histories) Then(h History, v Value) History {
	key := uint64(h)<<32 | uint64(v)
	if next, ok := hs.childIndex[key]; ok {
		return next
	}
	if hs.childIndex == nil {
		hs.childIndex = make(map[uint64]History)
	}
	hs.trieNodes = append(hs.trieNodes,
		historyTrieNode{parent: h, lastCommand: v, depth: hs.Len(h) + 1})
	next := History(len(hs.trieNodes))
	hs.childIndex[key] = next
	return next
}

// reset forgets all sequences and keeps the memory.
func (hs *Histories) reset() {
	hs.trieNodes = hs.trieNodes[:0]
	clear(hs.childIndex)
}

// Len returns how many commands h has.
func (hs *Histories) Len(h History) uint32 {
	if h == 0 {
		return 0
	}
	return hs.trieNodes[h-1].depth
}

// Last returns the last command of h and the sequence before it. Both are 0 if h is empty.
func (hs *Histories) Last(h History) (Value, History) {
	if h == 0 {
		return 0, 0
	}
	return hs.trieNodes[h-1].lastCommand, hs.trieNodes[h-1].parent
}

// Prefix reports whether a is a prefix of b, or equal to it.
func (hs *Histories) Prefix(a, b History) bool {
	for n := hs.Len(a); hs.Len(b) > n; {
		b = hs.trieNodes[b-1].parent
	}
	return a == b
}

// Comparable reports whether one of a and b is a prefix of the other, which means that the two
// agree on the order of their commands.
func (hs *Histories) Comparable(a, b History) bool { return hs.Prefix(a, b) || hs.Prefix(b, a) }

// Has reports whether command v is in h.
func (hs *Histories) Has(h History, v Value) bool {
	for ; h != 0; h = hs.trieNodes[h-1].parent {
		if hs.trieNodes[h-1].lastCommand == v {
			return true
		}
	}
	return false
}

// Append appends the commands of h, first to last, to dst.
func (hs *Histories) Append(dst []Value, h History) []Value {
	n := int(hs.Len(h))
	start := len(dst)
	for range n {
		dst = append(dst, 0)
	}
	for i := n - 1; i >= 0; i-- {
		dst[start+i], h = hs.Last(h)
	}
	return dst
}
