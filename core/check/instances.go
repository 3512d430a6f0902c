package check

import "github.com/synodlab/synod/core/trace"

// instance is one consensus decision. It decides a slot of a log, a numbered view (configuration),
// or the only value of a protocol without a log, whose slot is NoNumber.
type instance struct {
	learnt       trace.Value // the first value learned or executed in this instance
	learntAt     int32       // 1 + index of the record that set learnt; 0 if none
	learntBy     trace.Node
	choice       int32 // first value chosen here: its index in votes.choices, plus 1
	lowestBallot int64 // lowest number under which a value was chosen here
	lowestValue  trace.Value
	lowestAt     int32 // 1 + index of the accept that chose lowestValue; 0 if none
	lastProposal int32 // last proposal made here: its index in proposals.list, plus 1
}

// The kinds of instance numbers: slots and views.
const (
	slotKey int64 = iota
	viewKey
)

// instances holds all consensus instances, indexed by slot or view number.
type instances struct {
	list  []instance
	index hashTable
}

// getOrCreate returns the instance with the given number, and creates it if necessary. key is
// slotKey or viewKey. The pointer is valid until another instance is added.
func (s *instances) getOrCreate(number, key int64) *instance {
	at := s.index.get(number, key)
	if at < 0 {
		at = len(s.list)
		s.list = append(s.list, instance{})
		s.index.set(number, key, at)
	}
	return &s.list[at]
}

func (s *instances) reset() {
	s.list = s.list[:0]
	s.index.reset()
}

func (s *instances) copyFrom(o *instances) {
	s.list = copyInto(s.list, o.list)
	s.index.copyFrom(&o.index)
}

// pairMap maps a pair of integers, such as a slot and a node, to an integer, such as the value
// that the node learned in that slot. Each entry also holds the index of the record that set it.
type pairMap struct {
	list  []pairEntry
	index hashTable
}

type pairEntry struct {
	number int64
	event  int32
}

// get returns the entry for (a, b), or nil if there is none. The pointer is valid until the next
// add.
func (s *pairMap) get(a, b int64) *pairEntry {
	if at := s.index.get(a, b); at >= 0 {
		return &s.list[at]
	}
	return nil
}

// add stores l for (a, b), which must not have an entry yet.
func (s *pairMap) add(a, b int64, l pairEntry) {
	s.index.set(a, b, len(s.list))
	s.list = append(s.list, l)
}

func (s *pairMap) reset() {
	s.list = s.list[:0]
	s.index.reset()
}

func (s *pairMap) copyFrom(o *pairMap) {
	s.list = copyInto(s.list, o.list)
	s.index.copyFrom(&o.index)
}
