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
func (s *instanceTable) getOrCreate(number, key int64) *consensusInstance {
	at := s.index.get(number, key)
	if at < 0 {
		at = len(s.list)
		s.list = append(s.list, consensusInstance{})
		s.index.set(number, key, at)
	}
	return &s.list[at]
}

func (s *instanceTable) reset() {
	s.list = s.list[:0]
	s.index.reset()
}

func (s *instanceTable) copyFrom(o *instanceTable) {
	s.list = cloneSliceInto(s.list, o.list)
	s.index.copyFrom(&o.index)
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
func (s *intPairMap) get(a, b int64) *intPairMapEntry {
	if at := s.index.get(a, b); at >= 0 {
		return &s.list[at]
	}
	return nil
}

// add stores l for (a, b), which must not have an entry yet.
func (s *intPairMap) add(a, b int64, l intPairMapEntry) {
	s.index.set(a, b, len(s.list))
	s.list = append(s.list, l)
}

func (s *intPairMap) reset() {
	s.list = s.list[:0]
	s.index.reset()
}

func (s *intPairMap) copyFrom(o *intPairMap) {
	s.list = cloneSliceInto(s.list, o.list)
	s.index.copyFrom(&o.index)
}
