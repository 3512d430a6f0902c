package check

import "github.com/synodlab/synod/core/trace"

// prefixChain holds the longest of a set of sequences that are all prefixes of one another. As long
// as all sequences of a run are on the chain, comparing two of them only takes a comparison of
// their lengths.
type prefixChain struct {
	prefixes  []trace.History // prefixes[d] is the first d+1 commands
	event     []int32         // event[d] is the record that extended the chain to d+1 commands
	nodes     []trace.Node    // nodes[d] is the node of that record
	positions []int32         // by command: its first position on the chain, from 1; 0 if none
}

// len returns the number of commands on the chain.
func (s *prefixChain) len() int { return len(s.prefixes) }

// tip returns the whole sequence.
func (s *prefixChain) tip() trace.History {
	if len(s.prefixes) == 0 {
		return 0
	}
	return s.prefixes[len(s.prefixes)-1]
}

// add extends the stored sequence to h if h starts with it. It reports whether h is now a prefix of
// the stored sequence, which is false only if the two conflict.
func (s *prefixChain) add(t *trace.Histories, h trace.History, event int, by trace.Node) bool {
	had, n := len(s.prefixes), int(t.Len(h))
	if n <= had {
		return s.has(t, h)
	}
	for len(s.prefixes) < n {
		s.prefixes, s.event = append(s.prefixes, 0), append(s.event, int32(event))
		s.nodes = append(s.nodes, by)
	}
	rest := h
	for d := n - 1; d >= had; d-- {
		s.prefixes[d] = rest
		_, rest = t.Last(rest)
	}
	// h is longer than the chain but does not continue it, so undo the extension.
	if had > 0 && rest != s.prefixes[had-1] {
		s.prefixes, s.event, s.nodes = s.prefixes[:had], s.event[:had], s.nodes[:had]
		return false
	}
	for d := had; d < n; d++ {
		v, _ := t.Last(s.prefixes[d])
		if p := elementAt(&s.positions, int(v)); *p == 0 {
			*p = int32(d + 1)
		}
	}
	return true
}

// has reports whether h is a prefix of the chain.
func (s *prefixChain) has(t *trace.Histories, h trace.History) bool {
	n := int(t.Len(h))
	return n == 0 || n <= len(s.prefixes) && s.prefixes[n-1] == h
}

// positionOf returns the first position of command v on the chain, from 1, or 0 if v is not on it.
func (s *prefixChain) positionOf(v trace.Value) int {
	if int(v) >= len(s.positions) {
		return 0
	}
	return int(s.positions[v])
}

// divergence finds the first position at which the stored sequence has a command that h does not
// have there. It returns the index and the node of the record that added this command. If there is
// no such position, the index is -1.
func (s *prefixChain) divergence(t *trace.Histories, h trace.History) (event int, by trace.Node) {
	for !s.has(t, h) {
		_, h = t.Last(h)
	}
	n := int(t.Len(h))
	if n < len(s.event) {
		return int(s.event[n]), s.nodes[n]
	}
	return -1, trace.NoNode
}

func (s *prefixChain) reset() {
	s.prefixes, s.event = s.prefixes[:0], s.event[:0]
	s.nodes, s.positions = s.nodes[:0], s.positions[:0]
}

func (s *prefixChain) copyFrom(o *prefixChain) {
	s.prefixes, s.event = copyInto(s.prefixes, o.prefixes), copyInto(s.event, o.event)
	s.nodes, s.positions = copyInto(s.nodes, o.nodes), copyInto(s.positions, o.positions)
}
