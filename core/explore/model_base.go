package explore

import (
	"math/bits"

	"github.com/synodlab/synod/core/check"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// modelBase is the part that the models Soup and Actors have in common: the nodes with their local
// states, the messages, and the histories of events. The embedded layout determines how their IDs
// are packed into a state.
type modelBase struct {
	layout
	scene            *Scene
	log              *trace.Log
	messageIDs       messageTable
	histories        *histories
	actors           []*actor
	starts           []roundStart
	begunActors      []int // by field of layout.begun: the actor that it belongs to
	learners         []*learner
	inboxed          int // number of messages already added to their receivers' inboxes
	sets             setInterner
	uncountedKind    uint8  // a message kind, plus 1, whose no-op deliveries are not transitions
	undelivered      uint64 // set of message kinds that are never delivered
	limitReached     string
	hasPendingWrites bool    // some local state has pending writes
	replays          int     // approximate number of events replayed
	unowned          []int64 // numbers that no proposer may start
}

// The sizes in bytes of the types history, cell and consCell.
const historyBytes, cellBytes, consCellBytes = 40, 16, 8

// Kept implements Keeper. It counts mainly the tables of histories, which are by far the largest.
func (s *modelBase) Kept() int {
	g := s.histories
	bytes := historyBytes*cap(g.list) + cap(g.memory)
	for _, p := range [...]*pairMap{&g.byMemory, &g.firstOf, &g.memoryNumbers, &g.memo,
		&g.recordLists.index, &g.sets.index, &s.sets.index} {
		bytes += cellBytes * cap(p.cells)
	}
	lists := cap(g.recordLists.list) + cap(g.sets.list) + cap(s.sets.list)
	return bytes + consCellBytes*lists
}

// roundStart is a proposal number with which a proposer may start a round, and the value to
// propose.
type roundStart struct {
	n     int64 // sim.NoNumber means the proposer's own next number
	value sim.Value
}

func (s *roundStart) input() sim.Input {
	return sim.Input{Kind: sim.Propose, N: s.n, Value: s.value}
}

// view is one goroutine's handle on the model's shared tables. Only the model's own view, in which
// learns is true, may compute and cache the effect of an event. A parallel worker's view is
// read-only: if it needs an effect that is not cached, it sets missed instead.
type view struct {
	*modelBase
	fillsCaches bool
	cacheMiss   bool
	next        []uint64
	sleepSet    []uint64 // set of messages whose deliveries are skipped; may be nil
	passed      Passed
	_           padding
}

func newModelBase(s *Scene) *modelBase {
	w := s.Begin(nil)
	st := &modelBase{scene: s, log: w.Log}
	st.histories = newHistories(s, w.Log)
	return st
}

// addActors creates an actor for each of the given nodes.
func (s *modelBase) addActors(nodes []sim.Node) {
	for _, n := range nodes {
		s.actors = append(s.actors, newActor(s, n))
	}
}

// initLayout initializes the state layout. The argument begun gives the widths of the fields that
// track started rounds.
func (s *modelBase) initLayout(begun []uint) {
	s.layout.init(s.scene, len(s.actors), begun)
	s.widen()
}

// mustStop reports whether the search has to stop, in which case no more transitions are emitted.
func (s *modelBase) mustStop() bool { return s.limitReached != "" }

// Narrow implements Grower. It reports whether any ID no longer fits in its field of a state.
func (s *modelBase) Narrow() bool {
	for i, a := range s.actors {
		if s.locals[i].tooNarrow(len(a.locals)) {
			return true
		}
	}
	return s.history.tooNarrow(len(s.histories.list)) ||
		s.spareCopies.tooNarrow(len(s.sets.list)+1) || len(s.messageIDs.messages) > 64*s.words
}

// grow widens the state layout if it is too narrow. See Grower.Grow.
func (s *modelBase) grow() (move func(out, state []uint64)) {
	if !s.Narrow() {
		return nil
	}
	old := s.layout.clone()
	s.history.widenFor(len(s.histories.list))
	s.spareCopies.widenFor(len(s.sets.list) + 1)
	for i, a := range s.actors {
		s.locals[i].widenFor(len(a.locals))
	}
	s.words = (len(s.messageIDs.messages) + 63) / 64
	s.arrange()
	if s.words != old.words {
		s.widen()
	}
	return s.rewriter(&old)
}

func (s *modelBase) widen() {
	for _, a := range s.actors {
		a.widen(s.words)
	}
	s.inboxed = 0
	s.fillInboxes()
}

// fillInboxes adds new messages to the inboxes of their receivers.
func (s *modelBase) fillInboxes() {
	for ; s.inboxed < min(len(s.messageIDs.messages), 64*s.words); s.inboxed++ {
		for _, a := range s.actors {
			m := &s.messageIDs.messages[s.inboxed]
			if a.node == m.To && len(a.inbox) > 0 && s.undelivered>>m.Kind&1 == 0 {
				a.addToInbox(s.inboxed)
			}
		}
	}
}

// Full implements Real.
func (s *modelBase) Full() string { return s.limitReached }

// Goals implements Real. If Scene.Conditions is not empty, the result has one bit for each
// condition instead of one for each check.
func (s *modelBase) Goals() uint32 {
	if n := len(s.scene.Conditions); n > 0 {
		return 1<<n - 1
	}
	return s.histories.goals
}

// Moot returns the bits of the requested checks that have had nothing to check in any state so far.
func (s *modelBase) Moot() uint32 { return s.histories.unexercised }

// Unowned returns the proposal numbers that no proposer may use.
func (s *modelBase) Unowned() []int64 { return s.unowned }

// Broken returns the names of the checks in a violation code.
//
//go:noinline
func (s *modelBase) Broken(violation uint32) (names []string) {
	for i, name := range s.histories.names {
		if violation>>i&1 == 1 {
			names = append(names, name)
		}
	}
	return names
}

// Message returns the message with ID n.
func (s *modelBase) Message(n int32) *sim.Message { return &s.messageIDs.messages[n] }

// Sent returns the IDs of the messages that are in state after but not in state before.
func (s *modelBase) Sent(before, after []uint64) (fresh []int32) {
	old := s.messages(before)
	for w, word := range s.messages(after) {
		for word &^= old[w]; word != 0; word &= word - 1 {
			fresh = append(fresh, int32(w*64+bits.TrailingZeros64(word)))
		}
	}
	return fresh
}

// Judge implements Model.
func (s *modelBase) Judge(state []uint64) uint32 {
	if len(s.scene.Conditions) > 0 {
		return s.conditionsMet(state)
	}
	return s.histories.violation(s.history.get(state))
}

// Decided reports whether a value has been chosen or executed in the given state.
func (s *modelBase) Decided(state []uint64) bool {
	return s.histories.list[s.history.get(state)].decided
}

// Chosen returns the values that are chosen in the given state.
func (s *modelBase) Chosen(state []uint64) []check.Choice {
	s.histories.replay(s.history.get(state))
	return s.histories.checker.Chosen()
}

// emitInitial emits the initial state. Its set of messages holds those that are in flight when the
// simulation starts.
func (s *modelBase) emitInitial(emit func([]uint64)) {
	k := view{modelBase: s, fillsCaches: true}
	w := s.scene.Begin(nil)
	var there []int32
	w.Flights(func(i int, f *sim.Flight) bool {
		// Skip messages that the scenario is holding, because a search never releases them.
		if !f.Held() {
			there = append(there, s.messageIDs.intern(w.Message(i)))
		}
		return true
	})
	s.fillInboxes()
	k.next = make([]uint64, s.Words())
	k.send(there)
	emit(k.next)
}

// send adds messages to the next state.
func (k *view) send(messages []int32) {
	set := k.messages(k.next)
	for _, m := range messages {
		if int(m) >= 64*k.words {
			return // this state will be discarded, and the layout widened
		}
		if k.scene.Once && set[m/64]>>(m%64)&1 == 1 {
			k.addSpareCopy(uint32(m), 1)
		}
		set[m/64] |= 1 << (m % 64)
	}
}

// removeMessage removes one copy of message m from the next state.
func (k *view) removeMessage(m int) {
	if k.sets.has(k.spareCopies.get(k.next), uint32(m)) {
		k.addSpareCopy(uint32(m), -1)
		return
	}
	k.messages(k.next)[m/64] &^= 1 << (m % 64)
}

// addSpareCopy adds an extra copy of message m to the next state if by is positive, and removes one
// otherwise.
func (k *view) addSpareCopy(m uint32, by int) {
	// This may add to the shared table of sets, which only the model's own view may modify.
	if !k.fillsCaches {
		k.cacheMiss = true
		return
	}
	set := k.spareCopies.get(k.next)
	if by > 0 {
		set = k.sets.add(set, m, true)
	} else {
		set = k.sets.remove(set, m)
	}
	k.spareCopies.put(k.next, set)
}

// addRecords appends the list of trace records with the given ID to the history of the next state.
func (k *view) addRecords(chain uint32) {
	if chain != 0 {
		k.history.put(k.next, k.historyAfter(k.history.get(k.next), chain))
	}
}

// historyAfter appends a list of trace records to a history, and returns the ID of the resulting
// history. at is the ID of the history, and chain is the ID of the list. If the result is not
// cached and the view is read-only, after sets k.cacheMiss instead.
func (k *view) historyAfter(at, chain uint32) uint32 {
	next, known := k.histories.memo.get(at, chain)
	if known {
		return next
	}
	if !k.fillsCaches {
		k.cacheMiss = true
		return at
	}
	return k.histories.extend(at, chain)
}

// apply applies an effect of actor i to the next state.
func (k *view) apply(i int, e *effect) {
	k.passed.Changes = true
	k.locals[i].put(k.next, uint32(e.next))
	if k.scene.Once {
		k.send(e.sends)
	} else {
		set := k.messages(k.next)
		for w, word := range k.actors[i].masks[e.mask:][:len(set)] {
			set[w] |= word
		}
	}
	k.addRecords(e.recordList)
	// This must come last, because learners may use the messages that were just added.
	k.learnChosen()
}

// changesNothing reports whether effect e of actor i, in local state l, leaves the global state
// unchanged.
func (k *view) changesNothing(i int, e *effect, l int32, state []uint64) bool {
	// With Bounds.Once, a delivery always changes the state, because it removes the message.
	if e.next != l || k.scene.Once {
		return false
	}
	set := k.messages(state)
	for w, word := range k.actors[i].masks[e.mask:][:len(set)] {
		if word&^set[w] != 0 {
			return false
		}
	}
	if e.recordList == 0 {
		return true
	}
	at := k.history.get(state)
	return k.historyAfter(at, e.recordList) == at
}

// The indexes of the fault budgets in layout.budgets.
const (
	crashBudget = iota
	restartBudget
	lossBudget
	duplicateBudget
	timeoutBudget
	suspicionBudget
)

// hasBudget reports whether the given fault budget is not yet used up in state.
func (k *view) hasBudget(state []uint64, which int) bool {
	b := &k.budgets[which]
	return b.width != 0 && int(b.get(state)) < k.budgetLimits[which]
}

// spendBudget uses one unit of a fault budget in the next state, if the bounds set that budget.
func (k *view) spendBudget(which int) {
	if b := &k.budgets[which]; b.width != 0 {
		b.put(k.next, b.get(k.next)+1)
	}
}

// maxReplays limits the total number of events that may be replayed to restore local states.
const maxReplays = 50_000_000

// countReplays counts replayed events, and stops the search once they exceed maxReplays.
func (s *modelBase) countReplays(events int) {
	if s.replays += events; s.replays > maxReplays {
		s.limitReached = "events to replay in order to restore the states of the nodes"
	}
}

// bit returns 1 if message m is in set, and 0 if it is not or if set is too short to hold it.
func bit(set []uint64, m int32) uint64 {
	if int(m)/64 >= len(set) {
		return 0
	}
	return set[m/64] >> (m % 64) & 1
}

// subset returns a bit mask in which bit j is set if messages[j] is in set.
func (s *modelBase) subset(messages []int32, set []uint64) (there uint32) {
	for j, p := range messages {
		if j == maxReplies {
			s.limitReached = "different replies to one proposal number: more than 32"
			break
		}
		there |= uint32(bit(set, p)) << j
	}
	return there
}
