package explore

// uint32PairMap is a map from pairs of uint32 values to uint32 values. It is an open-addressing
// hash table that supports neither deletion nor iteration.
type uint32PairMap struct {
	cells     []uint32PairMapCell
	usedCells int
}

// uint32PairMapCell is one slot of a uint32PairMap.
type uint32PairMapCell struct {
	key uint64
	val uint64 // the value plus 1; 0 if the cell is free
}

// get returns the value for the key (a, b), and whether the key is present.
func (p *uint32PairMap) get(a, b uint32) (uint32, bool) {
	if p.usedCells == 0 {
		return 0, false
	}
	key := uint64(a)<<32 | uint64(b)
	mask := uint64(len(p.cells) - 1)
	for i := mixHash(key) & mask; ; i = (i + 1) & mask {
		switch c := &p.cells[i]; {
		case c.val == 0:
			return 0, false
		case c.key == key:
			return uint32(c.val - 1), true
		}
	}
}

// put stores v under the key (a, b), which must not be present yet.
func (p *uint32PairMap) put(a, b, v uint32) {
	// Keep the table at most half full, so that probe sequences stay short.
	if 2*(p.usedCells+1) > len(p.cells) {
		p.grow()
	}
	p.usedCells++
	p.insert(uint32PairMapCell{uint64(a)<<32 | uint64(b), uint64(v) + 1})
}

func (p *uint32PairMap) insert(c uint32PairMapCell) {
	mask := uint64(len(p.cells) - 1)
	i := mixHash(c.key) & mask
	for p.cells[i].val != 0 {
		i = (i + 1) & mask
	}
	p.cells[i] = c
}

func (p *uint32PairMap) grow() {
	old := p.cells
	p.cells = make([]uint32PairMapCell, max(16, 2*len(old)))
	for _, c := range old {
		if c.val != 0 {
			p.insert(c)
		}
	}
}

// mixHash hashes h with the finalizer of SplitMix64.
func mixHash(h uint64) uint64 {
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	return h ^ h>>31
}

// intSetInterner assigns IDs to sets and multisets of numbers by hash consing. A set is stored as
// its highest element and the ID of the rest, so equal sets have equal IDs. ID 0 is the empty set.
type intSetInterner struct {
	cells []consCell
	index uint32PairMap
}

type consCell struct{ tail, head uint32 }

func (s *intSetInterner) internCell(rest, top uint32) uint32 {
	if at, ok := s.index.get(rest, top); ok {
		return at
	}
	s.cells = append(s.cells, consCell{rest, top})
	s.index.put(rest, top, uint32(len(s.cells)))
	return uint32(len(s.cells))
}

// add returns set with x added. If x is already present, it adds another copy only if many is true.
func (s *intSetInterner) add(set, x uint32, many bool) uint32 {
	if set == 0 {
		return s.internCell(0, x)
	}
	c := s.cells[set-1]
	switch {
	case x > c.head || (x == c.head && many):
		return s.internCell(set, x)
	case x == c.head:
		return set
	}
	return s.internCell(s.add(c.tail, x, many), c.head)
}

// remove returns set with one copy of x removed. The set must contain x.
func (s *intSetInterner) remove(set, x uint32) uint32 {
	c := s.cells[set-1]
	if c.head == x {
		return c.tail
	}
	return s.internCell(s.remove(c.tail, x), c.head)
}

// has reports whether x is in set.
func (s *intSetInterner) has(set, x uint32) bool {
	for set != 0 {
		c := s.cells[set-1]
		if c.head <= x {
			return c.head == x
		}
		set = c.tail
	}
	return false
}
