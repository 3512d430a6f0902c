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
	*stateExpander
	ballotOwners []int // by index in Scene.Numbers: the actor that may use the number
	proposers    []int // the actors that are proposers
}

// NewActors returns a model of all nodes in s.
func NewActors(s *Scene) *Actors {
	m := &Actors{stateExpander: &stateExpander{modelBase: newModelBase(s), fillsCaches: true}}
	var all []sim.Node
	for i := range s.Place.Nodes {
		all = append(all, sim.Node(i))
		if s.Place.Roles[i]&sim.Proposer != 0 {
			m.proposers = append(m.proposers, i)
		}
	}
	if !s.Whole && hasOneRolePerNode(s) && len(s.Place.With(sim.Learner)) == 0 {
		// Never deliver messages of the kinds "accepted" and "chosen". The checks derive the chosen
		// value from the votes, and informing the proposers of it would only multiply the number of
		// states.
		m.neverDeliveredKinds = 1<<s.Kinds.Accepted | 1<<s.Kinds.Chosen
	}
	m.addNodeActors(all)
	m.initLayout(m.assignBallotOwners())
	m.roundOwners = m.ballotOwners
	if s.Attempts > 0 {
		m.roundOwners = m.proposers
	}
	m.successor = make([]uint64, m.Words())
	return m
}

// assignBallotOwners finds the owner of each proposal number. It returns the widths in bits of the
// state fields that track started rounds: a flag for each number, or an attempt counter for each
// proposer.
func (m *Actors) assignBallotOwners() (begun []uint) {
	s := m.scene
	if s.Attempts > 0 {
		for _, v := range s.Values {
			m.roundStarts = append(m.roundStarts, proposalParams{sim.NoNumber, v})
		}
		for range m.proposers {
			begun = append(begun, uint(bits.Len(uint(s.Attempts))))
		}
		return begun
	}
	for i, n := range s.Numbers {
		for _, v := range s.Values {
			m.roundStarts = append(m.roundStarts, proposalParams{n, v})
		}
		owner := m.ballotOwner(i, m.proposers)
		if owner < 0 {
			m.unownedBallots = append(m.unownedBallots, n)
		}
		m.ballotOwners = append(m.ballotOwners, owner)
		begun = append(begun, 1)
	}
	return begun
}

// ballotOwner returns the actor that may use the i-th proposal number, or -1 if there is none.
// Numbers that any proposer may use are assigned round-robin.
func (k *stateExpander) ballotOwner(i int, seats []int) int {
	for j := range seats {
		seat := seats[(i+j)%len(seats)]
		c := eventStartRound | nodeEvent(i*len(k.scene.Values))
		// Try starting the round, because only the protocol knows which numbers a proposer may use.
		if len(k.scene.Values) > 0 && k.actors[seat].lookUpOrComputeEffect(k, 0, c) != nil {
			return seat
		}
	}
	return -1
}

// Start implements Model.
func (m *Actors) Start(emit func([]uint64)) { m.emitInitialState(emit) }

// Grow implements Grower.
func (m *Actors) Grow() (move func(out, state []uint64)) {
	move = m.modelBase.growStateLayout()
	if move != nil {
		m.successor = make([]uint64, m.Words())
	}
	return move
}

// Next implements Model.
func (m *Actors) Next(state []uint64, emit func(Action, []uint64)) {
	m.stateExpander.expandActorModelState(m, state, emit)
}

// Fork implements Forker.
func (m *Actors) Fork() Reader {
	reader := *m
	reader.stateExpander = &stateExpander{modelBase: m.modelBase,
		successor: makeCachePaddedWords(m.Words())}
	return &reader
}

// Move describes action a, taken in the given state.
func (m *Actors) Move(a Action, state []uint64) Move { return m.describeAction(a, state) }

// Learnt returns nil, because in this model every event is an explicit transition.
func (m *Actors) Learnt([]uint64) []Move { return nil }

// Peek implements Reader. On the model itself, as opposed to a fork, it always returns true.
func (m *Actors) Peek(state []uint64, emit func(Action, []uint64)) bool {
	m.cacheMiss = false
	m.expandActorModelState(m, state, emit)
	return !m.cacheMiss
}

// PeekAwake implements Sleeper.
func (m *Actors) PeekAwake(
	state, asleep []uint64, emit func(Action, []uint64),
) (p Passed, known bool) {
	m.sleepSet, m.sleepSetSkips = asleep, Passed{}
	known = m.Peek(state, emit)
	m.sleepSet = nil
	m.noteIfSkipsChangeState(state, asleep)
	return m.sleepSetSkips, known
}

func (k *stateExpander) expandActorModelState(
	m *Actors, state []uint64, emit func(Action, []uint64),
) {
	if k.isSearchStopped() {
		return
	}
	// The order of the transitions determines the state numbers, and thus which of several shortest
	// paths is reported.
	for i := range k.actors {
		k.emitDeliveryTransitions(i, state, emit)
		k.emitNodeLocalTransitions(i, state, emit)
	}
	k.emitUnusedBallotStarts(m, state, emit)
	k.emitNextAttempts(m, state, emit)
	if k.scene.Once {
		k.emitMessageFaults(state, emit)
	}
}

// emitUnusedBallotStarts emits the transitions that start a round with a proposal number that has
// not been used yet.
func (k *stateExpander) emitUnusedBallotStarts(
	m *Actors, state []uint64, emit func(Action, []uint64),
) {
	for i, seat := range m.ballotOwners {
		begun := &k.startedRounds[i]
		if seat < 0 || begun.get(state) != 0 {
			continue
		}
		for v := range k.scene.Values {
			k.emitProposeTransition(seat, i*len(k.scene.Values)+v, state, func() {
				begun.put(k.successor, 1)
			}, emit)
		}
	}
}

// emitNextAttempts emits the transitions in which a proposer starts its next attempt.
func (k *stateExpander) emitNextAttempts(m *Actors, state []uint64, emit func(Action, []uint64)) {
	if k.scene.Attempts == 0 {
		return
	}
	for i, seat := range m.proposers {
		begun := &k.startedRounds[i]
		if int(begun.get(state)) >= k.scene.Attempts {
			continue
		}
		for v := range k.scene.Values {
			k.emitProposeTransition(seat, v, state, func() {
				begun.put(k.successor, begun.get(k.successor)+1)
			}, emit)
		}
	}
}

// releaseUnsavedBallots runs after node i has restarted into local state l. It lets the node reuse
// proposal numbers that it did not store on disk, and resets its attempt counter. The more abstract
// model, [Soup], allows such reuse, and this model must find every violation that Soup finds.
func (k *stateExpander) releaseUnsavedBallots(i int, l int32) {
	for j, owner := range k.roundOwners {
		if owner != i || k.scene.Once || k.startedRounds[j].get(k.successor) == 0 {
			continue
		}
		what := j * len(k.scene.Values)
		if k.scene.Attempts > 0 {
			what = 0
		}
		if k.actors[i].lookUpOrComputeEffect(k, l, eventStartRound|nodeEvent(what)) != nil {
			k.startedRounds[j].put(k.successor, 0)
		}
	}
}

// emitProposeTransition emits the transition in which a proposer starts a round. seat is the
// proposer's index in k.actors, and k.roundStarts[what] holds the proposal number and the value.
// The callback named note must record the start in the next state.
func (k *stateExpander) emitProposeTransition(seat, what int, state []uint64, note func(),
	emit func(Action, []uint64)) {
	l := int32(k.localStates[seat].get(state))
	e := k.actors[seat].lookUpOrComputeEffect(k, l, eventStartRound|nodeEvent(what))
	if e != nil {
		copyState(k.successor, state)
		note()
		k.applyEffect(seat, e)
		emit(packAction(MoveStart, seat, what), k.successor)
	}
}

// emitMessageFaults emits the transitions that lose or duplicate a message.
func (k *stateExpander) emitMessageFaults(state []uint64, emit func(Action, []uint64)) {
	lose, double := k.hasFaultBudget(state, lossBudget), k.hasFaultBudget(state, duplicateBudget)
	if !lose && !double {
		return
	}
	for w, word := range k.messageSet(state) {
		for ; word != 0; word &= word - 1 {
			m := w*64 + bits.TrailingZeros64(word)
			if lose {
				copyState(k.successor, state)
				k.removeMessage(m)
				k.spendFaultBudget(lossBudget)
				emit(packAction(MoveLose, 0, m), k.successor)
			}
			if double {
				copyState(k.successor, state)
				k.adjustMessageCopies(uint32(m), 1)
				k.spendFaultBudget(duplicateBudget)
				emit(packAction(MoveCopy, 0, m), k.successor)
			}
		}
	}
}
