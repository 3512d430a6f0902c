package trace

// Value identifies a text, such as a command, a value or a note, in a [Names] table. 0 means none.
type Value uint32

// Names assigns a number to each distinct text, in order of first appearance. A record can then
// hold a number instead of a string, and two values can be compared as integers. The zero value is
// ready to use. Looking up a known text allocates nothing.
type Names struct {
	textBuf    []byte
	endOffsets []uint32
	idByText   map[string]Value
	factByText map[Value]Fact // see OfFact
}

// Of returns the number of text, giving it one if it is new. The empty text is 0.
func (n *Names) Of(text string) Value {
	if text == "" {
		return 0
	}
	if v, ok := n.idByText[text]; ok {
		return v
	}
	return n.add(text)
}

// OfBytes is Of for a byte slice, which it does not keep.
func (n *Names) OfBytes(text []byte) Value {
	if len(text) == 0 {
		return 0
	}
	if v, ok := n.idByText[string(text)]; ok {
		return v
	}
	return n.add(string(text))
}

func (n *Names) add(text string) Value {
	if n.idByText == nil {
		n.idByText = make(map[string]Value)
	}
	n.textBuf = append(n.textBuf, text...)
	n.endOffsets = append(n.endOffsets, uint32(len(n.textBuf)))
	v := Value(len(n.endOffsets))
	n.idByText[text] = v
	return v
}

// reset forgets all texts and keeps the memory.
func (n *Names) reset() {
	n.textBuf = n.textBuf[:0]
	n.endOffsets = n.endOffsets[:0]
	clear(n.idByText)
	clear(n.factByText)
}

// Find returns the number of text and whether it has one.
func (n *Names) Find(text string) (Value, bool) {
	v, ok := n.idByText[text]
	return v, ok || text == ""
}

// Text returns the text of v. It returns "" for 0 and for a number that was never assigned.
func (n *Names) Text(v Value) string { return string(n.Bytes(v)) }

// Bytes returns the text of v. The caller must not change it.
func (n *Names) Bytes(v Value) []byte {
	if v == 0 || int(v) > len(n.endOffsets) {
		return nil
	}
	start := uint32(0)
	if v > 1 {
		start = n.endOffsets[v-2]
	}
	return n.textBuf[start:n.endOffsets[v-1]:n.endOffsets[v-1]]
}

// Len returns how many texts have a number.
func (n *Names) Len() int { return len(n.endOffsets) }

// Table returns the concatenation of all texts and the end offset of each, for JavaScript to read
// in place. Both slices are valid until the next text is added.
func (n *Names) Table() (text []byte, ends []uint32) { return n.textBuf, n.endOffsets }
