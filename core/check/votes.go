package check

import "github.com/synodlab/synod/core/trace"

// Choice is a value that a quorum accepted under one number.
type Choice struct {
	Slot   int64 // NoNumber in a single-decree protocol
	Ballot int64 // the number under which it was chosen first
	Value  trace.Value
	Event  int // the accept that completed the quorum
}

// votes holds every accept of the run, grouped by slot, proposal number and value. It is
// independent of the nodes' own state, so a vote still counts after the acceptor has forgotten it.
type votes struct {
	list           []vote
	index          hashTable // by slot and ballot: index in list of the latest vote
	choices        []Choice
	firstChoice    []int32   // by value: 1 + index of its first entry in choices; 0 if none
	choiceIndex    hashTable // by slot and value: index in choices
	eras           []era
	wiped          Set   // nodes that lost their disk and have not been readmitted yet
	readmitted     Set   // wiped nodes that a later configuration named again
	lastSlot       int64 // the highest slot of an accept, counted or not
	configuredLate bool  // a configuration became known after an accept that it governs
}

// vote is one value under one number, and the nodes that accepted it.
type vote struct {
	slot, ballot int64
	value        trace.Value
	acceptors    Set
	chosen       bool
	next         int32 // 1 + index of the previous vote with the same slot and number
}

// era is a configuration: the members and the quorum from a slot on.
type era struct {
	from    int64
	members Set
	quorum  int
}

// add counts the accept r. If r completes a quorum, add returns the vote, and fresh reports whether
// this is the first time that the value is chosen in its slot.
func (s *votes) add(acceptors Set, quorum int, i int, r *trace.Record) (done *vote, fresh bool) {
	s.lastSlot = max(s.lastSlot, r.Slot)
	for _, e := range s.eras {
		if e.from <= r.Slot {
			acceptors, quorum = e.members, e.quorum
		}
	}
	// Ignore an accept from a node that is not a member of the slot's configuration (B-47).
	if !acceptors.Has(r.Node) {
		return nil, false
	}
	v := s.vote(r)
	v.acceptors = v.acceptors.With(r.Node)
	if v.chosen || (v.acceptors&acceptors).Len() < quorum {
		return nil, false
	}
	v.chosen = true
	// A later leader may get the same value chosen again under its own number.
	if _, already := s.choiceOf(r.Value, r.Slot); already {
		return v, false
	}
	s.choiceIndex.set(r.Slot, int64(r.Value), len(s.choices))
	s.choices = append(s.choices, Choice{Slot: r.Slot, Ballot: r.Ballot, Value: r.Value, Event: i})
	if f := elementAt(&s.firstChoice, int(r.Value)); *f == 0 {
		*f = int32(len(s.choices))
	}
	return v, true
}

// vote returns the entry for r's slot, proposal number and value, and creates it if necessary.
func (s *votes) vote(r *trace.Record) *vote {
	head := s.index.get(r.Slot, r.Ballot)
	for at := head; at >= 0; at = int(s.list[at].next) - 1 {
		if s.list[at].value == r.Value {
			return &s.list[at]
		}
	}
	s.list = append(s.list, vote{slot: r.Slot, ballot: r.Ballot, value: r.Value,
		next: int32(head) + 1})
	s.index.set(r.Slot, r.Ballot, len(s.list)-1)
	return &s.list[len(s.list)-1]
}

// choiceOf returns the index of the choice of v in slot.
func (s *votes) choiceOf(v trace.Value, slot int64) (choice int, ok bool) {
	choice = s.choiceIndex.get(slot, int64(v))
	return choice, choice >= 0
}

func (s *votes) reset() {
	s.list, s.choices = s.list[:0], s.choices[:0]
	s.firstChoice, s.eras = s.firstChoice[:0], s.eras[:0]
	s.wiped, s.readmitted, s.lastSlot, s.configuredLate = 0, 0, trace.NoNumber, false
	s.index.reset()
	s.choiceIndex.reset()
}

func (s *votes) copyFrom(o *votes) {
	s.list, s.choices = copyInto(s.list, o.list), copyInto(s.choices, o.choices)
	s.firstChoice = copyInto(s.firstChoice, o.firstChoice)
	s.eras, s.wiped = copyInto(s.eras, o.eras), o.wiped
	s.readmitted, s.lastSlot, s.configuredLate = o.readmitted, o.lastSlot, o.configuredLate
	s.index.copyFrom(&o.index)
	s.choiceIndex.copyFrom(&o.choiceIndex)
}

// Chosen returns the chosen values in the order in which they were chosen, each once per slot. The
// slice is valid until the next record. It is empty if Config.Quorum is 0.
func (j *Judge) Chosen() []Choice { return j.votes.choices }

// ChosenValue returns the index of the accept record that first made v chosen, in any slot.
func (j *Judge) ChosenValue(v trace.Value) (event int, ok bool) {
	if int(v) >= len(j.votes.firstChoice) || j.votes.firstChoice[v] == 0 {
		return -1, false
	}
	return j.votes.choices[j.votes.firstChoice[v]-1].Event, true
}

// ChosenAt returns the index of the accept record that made v chosen in the given slot.
func (j *Judge) ChosenAt(v trace.Value, slot int64) (event int, ok bool) {
	at, ok := j.votes.choiceOf(v, slot)
	if !ok {
		return -1, false
	}
	return j.votes.choices[at].Event, true
}

// onConfigure handles a Configure record. A configuration with a slot governs that slot and all
// later ones. Its Value lists the members, separated by spaces, and VBallot is the accept quorum,
// which defaults to a majority. A member that is not a node of this run never votes. Two different
// configurations with the same number violate "agree" (K-14, K-38).
func (j *Judge) onConfigure(i int, r *trace.Record) {
	if r.Ballot != trace.NoNumber {
		j.checkAgree(i, r, viewKey)
	}
	if r.Slot == trace.NoNumber {
		return
	}
	e := era{from: r.Slot}
	named := 0
	e.members, named = j.parseMembers(j.log.Names.Bytes(r.Value))
	e.quorum = named/2 + 1
	if r.VBallot != trace.NoNumber {
		e.quorum = int(r.VBallot)
	}
	at := len(j.votes.eras)
	for ; at > 0 && j.votes.eras[at-1].from >= e.from; at-- {
		if j.votes.eras[at-1].from == e.from {
			// Another node reports the same configuration.
			return
		}
	}
	j.votes.configuredLate = j.votes.configuredLate || j.votes.lastSlot >= e.from
	j.votes.eras = append(j.votes.eras, era{})
	copy(j.votes.eras[at+1:], j.votes.eras[at:])
	j.votes.eras[at] = e
	j.readmit(e.members)
}

// parseMembers returns the nodes that text names, and how many names it has.
func (j *Judge) parseMembers(text []byte) (members Set, named int) {
	for start := 0; start < len(text); {
		end := start
		for end < len(text) && text[end] != ' ' && text[end] != ',' {
			end++
		}
		if end > start {
			named++
			members = members.With(j.nodeByName(text[start:end]))
		}
		start = end + 1
	}
	return members, named
}

func (j *Judge) nodeByName(text []byte) trace.Node {
	for n, name := range j.log.Nodes {
		if name == string(text) {
			return trace.Node(n)
		}
	}
	return trace.NoNode
}
