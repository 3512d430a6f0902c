package explore

import (
	"math/bits"

	"github.com/synodlab/synod/core/sim"
)

// Actors is a Model of real processes in which every node has its own local state and every message
// delivery is a transition.
//
// It takes two kinds of shortcuts, which can hide a violation. It restricts who uses which proposal
// number, unless Scene.FreeBallots is set. And in single-value Paxos with one role per node and no
// learners, it never delivers "accepted" or "chosen" messages, unless Scene.Whole is set.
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
func (ac *Actors) assignBallotOwners() (begun []uint) {
	s := ac.scene
	if s.Attempts > 0 {
		for _, v := range s.Values {
			ac.roundStarts = append(ac.roundStarts, proposalParams{sim.NoNumber, v})
		}
		for range ac.proposers {
			begun = append(begun, uint(bits.Len(uint(s.Attempts))))
		}
		return begun
	}

	for i, n := range s.Numbers {
		for _, v := range s.Values {
			ac.roundStarts = append(ac.roundStarts, proposalParams{n, v})
		}

		// Free numbers have no owner yet, and the proposers' local states track their use.
		if s.FreeBallots {
			continue
		}
		owner := ac.ballotOwner(i, ac.proposers)
		if owner < 0 {
			ac.unownedBallots = append(ac.unownedBallots, n)
		}
		ac.ballotOwners = append(ac.ballotOwners, owner)
		begun = append(begun, 1)
	}
	return begun
}

// ballotOwner returns the actor that may use the i-th proposal number, or -1 if there is none.
// Numbers that any proposer may use are assigned round-robin.
func (se *stateExpander) ballotOwner(i int, seats []int) int {
	for j := range seats {
		seat := seats[(i+j)%len(seats)]
		c := eventStartRound | nodeEvent(i*len(se.scene.Values))
		// Try starting the round, because only the protocol knows which numbers a proposer may use.
		if len(se.scene.Values) > 0 && se.actors[seat].lookUpOrComputeEffect(se, 0, c) != nil {
			return seat
		}
	}
	return -1
}

// Start implements Model.
func (ac *Actors) Start(emit func([]uint64)) { ac.emitInitialState(emit) }

// Grow implements Grower.
func (ac *Actors) Grow() (move func(out, state []uint64)) {
	move = ac.modelBase.growStateLayout()
	if move != nil {
		ac.successor = make([]uint64, ac.Words())
	}
	return move
}

// Next implements Model.
func (ac *Actors) Next(state []uint64, emit func(Action, []uint64)) {
	ac.stateExpander.expandActorModelState(ac, state, emit)
}

// Fork implements Forker.
func (ac *Actors) Fork() Reader {
	reader := *ac
	reader.stateExpander = &stateExpander{
		modelBase: ac.modelBase,
		successor: makeCachePaddedWords(ac.Words()),
	}
	return &reader
}

// Move describes action a, taken in the given state.
func (ac *Actors) Move(a Action, state []uint64) Move { return ac.describeAction(a, state) }

// Learnt returns nil, because in this model every event is an explicit transition.
func (ac *Actors) Learnt([]uint64) []Move { return nil }

// Peek implements Reader. On the model itself, as opposed to a fork, it always returns true.
func (ac *Actors) Peek(state []uint64, emit func(Action, []uint64)) bool {
	ac.cacheMiss = false
	ac.expandActorModelState(ac, state, emit)
	return !ac.cacheMiss
}

// PeekAwake implements Sleeper.
func (ac *Actors) PeekAwake(
	state, asleep []uint64, emit func(Action, []uint64),
) (p Passed, known bool) {
	ac.sleepSet = asleep
	ac.sleepSetSkips = Passed{}
	known = ac.Peek(state, emit)
	ac.sleepSet = nil
	ac.noteIfSkipsChangeState(state, asleep)
	return ac.sleepSetSkips, known
}

func (se *stateExpander) expandActorModelState(
	m *Actors, state []uint64, emit func(Action, []uint64),
) {
	if se.isSearchStopped() {
		return
	}
	// The order of the transitions determines the state numbers, and thus which of several shortest
	// paths is reported.
	for i := range se.actors {
		se.emitDeliveryTransitions(i, state, emit)
		se.emitNodeLocalTransitions(i, state, emit)
	}
	if se.scene.hasFreeNumbers() {
		se.emitFreeBallotStarts(m, state, emit)
	} else {
		se.emitUnusedBallotStarts(m, state, emit)
	}
	se.emitNextAttempts(m, state, emit)
	if se.scene.Once {
		se.emitMessageFaults(state, emit)
	}
}

// emitUnusedBallotStarts emits the transitions that start a round with a proposal number that has
// not been used yet.
func (se *stateExpander) emitUnusedBallotStarts(
	m *Actors, state []uint64, emit func(Action, []uint64),
) {
	for i, seat := range m.ballotOwners {
		begun := &se.startedRounds[i]
		if seat < 0 || begun.get(state) != 0 {
			continue
		}
		for v := range se.scene.Values {
			se.emitProposeTransition(seat, i*len(se.scene.Values)+v, state, func() {
				begun.put(se.successor, 1)
			}, emit)
		}
	}
}

// emitNextAttempts emits the transitions in which a proposer starts its next attempt.
func (se *stateExpander) emitNextAttempts(m *Actors, state []uint64, emit func(Action, []uint64)) {
	if se.scene.Attempts == 0 {
		return
	}
	for i, seat := range m.proposers {
		begun := &se.startedRounds[i]
		if int(begun.get(state)) >= se.scene.Attempts {
			continue
		}
		for v := range se.scene.Values {
			se.emitProposeTransition(seat, v, state, func() {
				begun.put(se.successor, begun.get(se.successor)+1)
			}, emit)
		}
	}
}

// releaseUnsavedBallots runs after node i has restarted into local state l. It lets the node reuse
// proposal numbers that it did not store on disk, and resets its attempt counter.
func (se *stateExpander) releaseUnsavedBallots(i int, l int32) {
	// This is one of the shortcuts that Scene.FreeBallots turns off.
	if se.scene.Once && !se.scene.FreeBallots {
		return
	}
	for j, owner := range se.roundOwners {
		if owner != i || se.startedRounds[j].get(se.successor) == 0 {
			continue
		}
		what := j * len(se.scene.Values)
		if se.scene.Attempts > 0 {
			what = 0
		}
		if se.actors[i].lookUpOrComputeEffect(se, l, eventStartRound|nodeEvent(what)) != nil {
			se.startedRounds[j].put(se.successor, 0)
		}
	}
}

// emitProposeTransition emits the transition in which a proposer starts a round. seat is the
// proposer's index in se.actors, and se.roundStarts[what] holds the proposal number and the value.
// The callback named note must record the start in the next state.
func (se *stateExpander) emitProposeTransition(seat, what int, state []uint64, note func(),
	emit func(Action, []uint64)) {
	l := int32(se.localStates[seat].get(state))
	e := se.actors[seat].lookUpOrComputeEffect(se, l, eventStartRound|nodeEvent(what))
	if e != nil {
		copyState(se.successor, state)
		note()
		se.applyEffect(seat, e)
		emit(packAction(MoveStart, seat, what), se.successor)
	}
}

// emitMessageFaults emits the transitions that lose or duplicate a message.
func (se *stateExpander) emitMessageFaults(state []uint64, emit func(Action, []uint64)) {
	lose := se.hasFaultBudget(state, lossBudget)
	double := se.hasFaultBudget(state, duplicateBudget)
	if !lose && !double {
		return
	}
	for w, word := range se.messageSet(state) {
		for ; word != 0; word &= word - 1 {
			m := w*64 + bits.TrailingZeros64(word)
			if lose {
				copyState(se.successor, state)
				se.removeMessage(m)
				se.spendFaultBudget(lossBudget)
				emit(packAction(MoveLose, 0, m), se.successor)
			}
			if double {
				copyState(se.successor, state)
				se.adjustMessageCopies(uint32(m), 1)
				se.spendFaultBudget(duplicateBudget)
				emit(packAction(MoveCopy, 0, m), se.successor)
			}
		}
	}
}
