package explore

import (
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// messageTable assigns IDs, starting at 0, to the distinct messages sent during a search. Two
// messages are the same if they differ only in the simulator's message ID.
type messageTable struct {
	messages []sim.Message
	idsByKey map[string]int32
	keyBuf   []byte
}

// intern returns the ID of m, and assigns one if m is new. It does not retain m.
func (t *messageTable) intern(m *sim.Message) int32 {
	k := append(t.keyBuf[:0], m.Kind, byte(m.From), byte(m.To))
	for _, x := range [...]int64{m.N, m.NA, m.Seq, m.Max, int64(m.V), int64(m.VA), int64(m.H)} {
		k = append(k, byte(x), byte(x>>8), byte(x>>16), byte(x>>24), byte(x>>32), byte(x>>40),
			byte(x>>48), byte(x>>56))
	}
	t.keyBuf = append(k, m.Body...)
	if n, ok := t.idsByKey[string(t.keyBuf)]; ok {
		return n
	}
	if t.idsByKey == nil {
		t.idsByKey = map[string]int32{}
	}
	n := int32(len(t.messages))
	t.idsByKey[string(t.keyBuf)] = n
	kept := *m
	// Copy the body, because the sender reuses its buffer in its next event.
	kept.Body = slices.Clone(m.Body)
	t.messages = append(t.messages, kept)
	return n
}
