package check

import "github.com/synodlab/synod/core/trace"

// consensusInstance is one consensus decision. It decides a slot of a log, a numbered view
// (configuration), or the only value of a protocol without a log, whose slot is NoNumber.
type consensusInstance struct {
	learnedValue       trace.Value // the first value learned or executed in this instance
	learnedEvent       int32       // 1 + index of the record that set learnt; 0 if none
	learnedBy          trace.Node
	firstChosenIndex   int32 // first value chosen here: its index in voteTable.chosenValues, plus 1
	lowestChosenBallot int64 // lowest number under which a value was chosen here
	lowestChosenValue  trace.Value
	lowestChosenEvent  int32 // 1 + index of the accept that chose lowestChosenValue; 0 if none
	lastProposal       int32 // last proposal made here: its index in proposalTable.list, plus 1
}

// The kinds of instance numbers: slots and views.
const (
	keyedBySlot int64 = iota
	keyedByView
)

// instanceTable holds all consensus instances, indexed by slot or view number.
type instanceTable struct {
	list  []consensusInstance
	index hashTable
}

// getOrCreate returns the instance with the given number, and creates it if necessary. key is
// keyedBySlot or keyedByView. The pointer is valid until another instance is added.
func (t *instanceTable) getOrCreate(number, key int64) *consensusInstance {
	at := t.index.get(number, key)
	if at < 0 {
		at = len(t.list)
		t.list = append(t.list, consensusInstance{})
		t.index.set(number, key, at)
	}
	return &t.list[at]
}

func (t *instanceTable) reset() {
	t.list = t.list[:0]
	t.index.reset()
}

func (t *instanceTable) copyFrom(o *instanceTable) {
	t.list = cloneSliceInto(t.list, o.list)
	t.index.copyFrom(&o.index)
}

// intPairMap maps a pair of integers, such as a slot and a node, to an integer, such as the value
// that the node learned in that slot. Each entry also holds the index of the record that set it.
type intPairMap struct {
	list  []intPairMapEntry
	index hashTable
}

type intPairMapEntry struct {
	value      int64
	eventIndex int32
}

// get returns the entry for (a, b), or nil if there is none. The pointer is valid until the next
// add.
func (m *intPairMap) get(a, b int64) *intPairMapEntry {
	if at := m.index.get(a, b); at >= 0 {
		return &m.list[at]
	}
	return nil
}

// add stores l for (a, b), which must not have an entry yet.
func (m *intPairMap) add(a, b int64, l intPairMapEntry) {
	m.index.set(a, b, len(m.list))
	m.list = append(m.list, l)
}

func (m *intPairMap) reset() {
	m.list = m.list[:0]
	m.index.reset()
}

func (m *intPairMap) copyFrom(o *intPairMap) {
	m.list = cloneSliceInto(m.list, o.list)
	m.index.copyFrom(&o.index)
}
