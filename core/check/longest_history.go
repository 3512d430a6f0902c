package check

import "github.com/synodlab/synod/core/trace"

// longestCommandSequence holds the longest of a set of sequences that are all prefixes of one
// another. As long as all sequences of a run are prefixes of it, comparing two of them only takes a
// comparison of their lengths.
type longestCommandSequence struct {
	prefixes         []trace.History // prefixes[d] is the first d+1 commands
	addedByEvent     []int32         // the record that added each command
	addedByNode      []trace.Node    // addedByNode[d] is the node of that record
	commandPositions []int32         // by command: its first position, from 1; 0 if none
}

// len returns the number of commands in the history.
func (s *longestCommandSequence) len() int { return len(s.prefixes) }

// fullSequence returns the whole sequence.
func (s *longestCommandSequence) fullSequence() trace.History {
	if len(s.prefixes) == 0 {
		return 0
	}
	return s.prefixes[len(s.prefixes)-1]
}

// extend extends the stored sequence to h if h starts with it. It reports whether h is now a prefix
// of the stored sequence, which is false only if the two conflict.
func (s *longestCommandSequence) extend(
	t *trace.Histories, h trace.History, event int, by trace.Node,
) bool {
	had := len(s.prefixes)
	n := int(t.Len(h))
	if n <= had {
		return s.hasPrefix(t, h)
	}

	for len(s.prefixes) < n {
		s.prefixes = append(s.prefixes, 0)
		s.addedByEvent = append(s.addedByEvent, int32(event))
		s.addedByNode = append(s.addedByNode, by)
	}
	rest := h
	for d := n - 1; d >= had; d-- {
		s.prefixes[d] = rest
		_, rest = t.Last(rest)
	}

	// h is longer than the history but does not continue it, so undo the extension.
	if had > 0 && rest != s.prefixes[had-1] {
		s.prefixes = s.prefixes[:had]
		s.addedByEvent = s.addedByEvent[:had]
		s.addedByNode = s.addedByNode[:had]
		return false
	}

	for d := had; d < n; d++ {
		v, _ := t.Last(s.prefixes[d])
		if p := growToIndex(&s.commandPositions, int(v)); *p == 0 {
			*p = int32(d + 1)
		}
	}
	return true
}

// hasPrefix reports whether h is a prefix of the history.
func (s *longestCommandSequence) hasPrefix(t *trace.Histories, h trace.History) bool {
	n := int(t.Len(h))
	return n == 0 || (n <= len(s.prefixes) && s.prefixes[n-1] == h)
}

// positionOf returns the first position of command v in the history, from 1, or 0 if v is not in
// it.
func (s *longestCommandSequence) positionOf(v trace.Value) int {
	if int(v) >= len(s.commandPositions) {
		return 0
	}
	return int(s.commandPositions[v])
}

// findDivergence finds the first position at which the stored sequence has a command that h does
// not have there. It returns the index and the node of the record that added this command. If there
// is no such position, the index is -1.
func (s *longestCommandSequence) findDivergence(
	t *trace.Histories, h trace.History,
) (event int, by trace.Node) {
	for !s.hasPrefix(t, h) {
		_, h = t.Last(h)
	}
	n := int(t.Len(h))
	if n < len(s.addedByEvent) {
		return int(s.addedByEvent[n]), s.addedByNode[n]
	}
	return -1, trace.NoNode
}

func (s *longestCommandSequence) reset() {
	s.prefixes = s.prefixes[:0]
	s.addedByEvent = s.addedByEvent[:0]
	s.addedByNode = s.addedByNode[:0]
	s.commandPositions = s.commandPositions[:0]
}

func (s *longestCommandSequence) copyFrom(o *longestCommandSequence) {
	s.prefixes = cloneSliceInto(s.prefixes, o.prefixes)
	s.addedByEvent = cloneSliceInto(s.addedByEvent, o.addedByEvent)
	s.addedByNode = cloneSliceInto(s.addedByNode, o.addedByNode)
	s.commandPositions = cloneSliceInto(s.commandPositions, o.commandPositions)
}
