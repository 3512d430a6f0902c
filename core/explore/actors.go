package explore

import (
	"math/bits"

	"github.com/synodlab/synod/core/sim"
)

// Actors is a Model of real processes in which every node has its own local state and every message
// delivery is a transition.
//
// There is one exception, which Scene.Whole turns off. In single-value Paxos with one role per node
// and no learners, messages of the kinds "accepted" and "chosen" are never delivered.
type Actors struct {
	*view
	owners    []int // by index in Scene.Numbers: the actor that may use the number
	proposers []int // the actors that are proposers
}

// NewActors returns a model of all nodes in s.
func NewActors(s *Scene) *Actors {
	m := &Actors{view: &view{modelBase: newModelBase(s), fillsCaches: true}}
	var all []sim.Node
	for i := range s.Place.Nodes {
		all = append(all, sim.Node(i))
		if s.Place.Roles[i]&sim.Proposer != 0 {
			m.proposers = append(m.proposers, i)
		}
	}
	if !s.Whole && hasSeparateRoles(s) && len(s.Place.With(sim.Learner)) == 0 {
		// Never deliver messages of the kinds "accepted" and "chosen". The checks derive the chosen
		// value from the votes, and informing the proposers of it would only multiply the number of
		// states.
		m.undelivered = 1<<s.Kinds.Accepted | 1<<s.Kinds.Chosen
	}
	m.addActors(all)
	m.initLayout(m.assignOwners())
	if m.begunActors = m.owners; s.Attempts > 0 {
		m.begunActors = m.proposers
	}
	m.next = make([]uint64, m.Words())
	return m
}

// assignOwners finds the owner of each proposal number. It returns the widths in bits of the state
// fields that track started rounds: a flag for each number, or an attempt counter for each
// proposer.
func (m *Actors) assignOwners() (begun []uint) {
	s := m.scene
	if s.Attempts > 0 {
		for _, v := range s.Values {
			m.starts = append(m.starts, roundStart{sim.NoNumber, v})
		}
		for range m.proposers {
			begun = append(begun, uint(bits.Len(uint(s.Attempts))))
		}
		return begun
	}
	for i, n := range s.Numbers {
		for _, v := range s.Values {
			m.starts = append(m.starts, roundStart{n, v})
		}
		owner := m.owner(i, m.proposers)
		if owner < 0 {
			m.unowned = append(m.unowned, n)
		}
		m.owners = append(m.owners, owner)
		begun = append(begun, 1)
	}
	return begun
}

// owner returns the actor that may use the i-th proposal number, or -1 if there is none. Numbers
// that any proposer may use are assigned round-robin.
func (k *view) owner(i int, seats []int) int {
	for j := range seats {
		seat := seats[(i+j)%len(seats)]
		c := causeStart | cause(i*len(k.scene.Values))
		// Try starting the round, because only the protocol knows which numbers a proposer may use.
		if len(k.scene.Values) > 0 && k.actors[seat].effect(k, 0, c) != nil {
			return seat
		}
	}
	return -1
}

// Start implements Model.
func (m *Actors) Start(emit func([]uint64)) { m.emitInitial(emit) }

// Grow implements Grower.
func (m *Actors) Grow() (move func(out, state []uint64)) {
	if move = m.modelBase.grow(); move != nil {
		m.next = make([]uint64, m.Words())
	}
	return move
}

// Next implements Model.
func (m *Actors) Next(state []uint64, emit func(Action, []uint64)) {
	m.view.actorsNext(m, state, emit)
}

// Fork implements Forker.
func (m *Actors) Fork() Reader {
	reader := *m
	reader.view = &view{modelBase: m.modelBase, next: paddedWords(m.Words())}
	return &reader
}

// Move describes action a, taken in the given state.
func (m *Actors) Move(a Action, state []uint64) Move { return m.describeMove(a, state) }

// Learnt returns nil, because in this model every event is an explicit transition.
func (m *Actors) Learnt([]uint64) []Move { return nil }

// Peek implements Reader. On the model itself, as opposed to a fork, it always returns true.
func (m *Actors) Peek(state []uint64, emit func(Action, []uint64)) bool {
	m.cacheMiss = false
	m.actorsNext(m, state, emit)
	return !m.cacheMiss
}

// PeekAwake implements Sleeper.
func (m *Actors) PeekAwake(
	state, asleep []uint64, emit func(Action, []uint64),
) (p Passed, known bool) {
	m.sleepSet, m.passed = asleep, Passed{}
	known = m.Peek(state, emit)
	m.sleepSet = nil
	m.checkSkipped(state, asleep)
	return m.passed, known
}

func (k *view) actorsNext(m *Actors, state []uint64, emit func(Action, []uint64)) {
	if k.mustStop() {
		return
	}
	// The order of the transitions determines the state numbers, and thus which of several shortest
	// paths is reported.
	for i := range k.actors {
		k.emitDeliveries(i, state, emit)
		k.localSteps(i, state, emit)
	}
	k.startNumbers(m, state, emit)
	k.startAttempts(m, state, emit)
	if k.scene.Once {
		k.emitFaults(state, emit)
	}
}

// startNumbers emits the transitions that start a round with a proposal number that has not been
// used yet.
func (k *view) startNumbers(m *Actors, state []uint64, emit func(Action, []uint64)) {
	for i, seat := range m.owners {
		begun := &k.begun[i]
		if seat < 0 || begun.get(state) != 0 {
			continue
		}
		for v := range k.scene.Values {
			k.emitStart(seat, i*len(k.scene.Values)+v, state, func() {
				begun.put(k.next, 1)
			}, emit)
		}
	}
}

// startAttempts emits the transitions in which a proposer starts its next attempt.
func (k *view) startAttempts(m *Actors, state []uint64, emit func(Action, []uint64)) {
	if k.scene.Attempts == 0 {
		return
	}
	for i, seat := range m.proposers {
		begun := &k.begun[i]
		if int(begun.get(state)) >= k.scene.Attempts {
			continue
		}
		for v := range k.scene.Values {
			k.emitStart(seat, v, state, func() {
				begun.put(k.next, begun.get(k.next)+1)
			}, emit)
		}
	}
}

// forgetStarts runs after node i has restarted into local state l. It lets the node reuse proposal
// numbers that it did not store on disk, and resets its attempt counter. The more abstract model,
// [Soup], allows such reuse, and this model must find every violation that Soup finds.
func (k *view) forgetStarts(i int, l int32) {
	for j, owner := range k.begunActors {
		if owner != i || k.scene.Once || k.begun[j].get(k.next) == 0 {
			continue
		}
		what := j * len(k.scene.Values)
		if k.scene.Attempts > 0 {
			what = 0
		}
		if k.actors[i].effect(k, l, causeStart|cause(what)) != nil {
			k.begun[j].put(k.next, 0)
		}
	}
}

// emitStart emits the transition in which a proposer starts a round. seat is the proposer's index
// in k.actors, and k.starts[arg] holds the proposal number and the value. The callback named note
// must record the start in the next state.
func (k *view) emitStart(seat, what int, state []uint64, note func(),
	emit func(Action, []uint64)) {
	e := k.actors[seat].effect(k, int32(k.locals[seat].get(state)), causeStart|cause(what))
	if e != nil {
		copyState(k.next, state)
		note()
		k.apply(seat, e)
		emit(action(MoveStart, seat, what), k.next)
	}
}

// emitFaults emits the transitions that lose or duplicate a message.
func (k *view) emitFaults(state []uint64, emit func(Action, []uint64)) {
	lose, double := k.hasBudget(state, lossBudget), k.hasBudget(state, duplicateBudget)
	if !lose && !double {
		return
	}
	for w, word := range k.messages(state) {
		for ; word != 0; word &= word - 1 {
			m := w*64 + bits.TrailingZeros64(word)
			if lose {
				copyState(k.next, state)
				k.removeMessage(m)
				k.spendBudget(lossBudget)
				emit(action(MoveLose, 0, m), k.next)
			}
			if double {
				copyState(k.next, state)
				k.addSpareCopy(uint32(m), 1)
				k.spendBudget(duplicateBudget)
				emit(action(MoveCopy, 0, m), k.next)
			}
		}
	}
}
