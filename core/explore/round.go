package explore

import (
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// paxosRound is one Paxos round in the [Soup] model. It represents either a fixed proposal number,
// or one attempt of a proposer that picks its own numbers.
type paxosRound struct {
	proposer             *nodeActor
	startIndexByValue    []int // the indexes in modelBase.roundStarts that start this round
	prepares             []int32
	ballot               int64
	nextAttempt          int           // the same proposer's next attempt, or -1
	previousAttempt      int           // its previous attempt, or -1
	attemptAfterRestart  int           // its first attempt after a restart during this one, or -1
	attemptBeforeRestart int           // the attempt whose restart leads to this one, or -1
	restartPseudoMessage int32         // pseudo-message that records a restart during this attempt
	statesAfterStart     []int32       // by value: the proposer's local state after the start
	statesAfterRestart   []int32       // the same, after a restart that forgot the number
	promises             []int32       // the known promises for this round
	votes                []int32       // the known accepted messages for this round
	accepts              []uint64      // set of its accept messages
	quorumCache          uint32PairMap // findMinimalQuorums' arguments to cachedQuorumLists index
	cachedQuorumLists    [][]int32
	promiseQuorums       []int32 // one for each distinct set of accepts
	skipsSomeAcceptors   bool    // it sends accepts to only some of the acceptors
}

// addRoundsForFixedBallots creates one round for each proposal number in Scene.Numbers.
func (m *Soup) addRoundsForFixedBallots(proposers []sim.Node) {
	s := m.scene
	for i, n := range s.Numbers {
		for _, v := range s.Values {
			m.roundStarts = append(m.roundStarts, proposalParams{n, v})
		}
		rounds := len(m.rounds)
		// Assign the numbers round-robin. If one proposer owned them all, proposers would never
		// compete.
		for j := range proposers {
			a := newNodeActor(m.modelBase, proposers[(i+j)%len(proposers)])
			r := paxosRound{proposer: a, nextAttempt: -1, previousAttempt: -1,
				attemptAfterRestart: -1, attemptBeforeRestart: -1}
			for v := range s.Values {
				r.startIndexByValue = append(r.startIndexByValue, i*len(s.Values)+v)
			}
			if m.startPaxosRound(&r, make([]int32, len(s.Values))) {
				m.rounds = append(m.rounds, r)
				break
			}
		}
		if len(m.rounds) == rounds {
			m.unownedBallots = append(m.unownedBallots, n)
		}
	}
}

// addRoundsForProposerAttempts creates one round for each attempt of each proposer, with the number
// that the proposer picks if it has seen no other proposer's number. Values are assigned to the
// proposers round-robin.
func (m *Soup) addRoundsForProposerAttempts(proposers []sim.Node) {
	for _, v := range m.scene.Values {
		m.roundStarts = append(m.roundStarts, proposalParams{sim.NoNumber, v})
	}
	for j, p := range proposers {
		m.addRoundsBetweenRestarts(newNodeActor(m.modelBase, p), j, 0, 0)
	}
}

// addRoundsBetweenRestarts creates the rounds that a proposer can run between two restarts,
// beginning in the local state from. It calls itself for each restart that the bounds allow, and
// life counts the restarts so far. After a restart, a proposer remembers only its disk, and
// proposes the next of Scene.Values. addRoundsBetweenRestarts returns the index of the first round
// that it created.
func (m *Soup) addRoundsBetweenRestarts(a *nodeActor, value int, from int32, life int) (first int) {
	first = len(m.rounds)
	for i := range m.scene.Attempts {
		r := paxosRound{proposer: a, nextAttempt: -1, previousAttempt: -1, attemptAfterRestart: -1,
			attemptBeforeRestart: -1, startIndexByValue: []int{value % len(m.scene.Values)}}
		if !m.startPaxosRound(&r, []int32{from}) {
			break
		}
		at := len(m.rounds)
		// After a restart, a proposer may send the same prepares as before, so add a pseudo-message
		// that distinguishes the two rounds.
		if life > 0 {
			r.prepares = append(slices.Clone(r.prepares),
				m.restartMarkerMessage(m.scene.Kinds.Prepare, at))
		}
		if i > 0 {
			m.rounds[at-1].nextAttempt, r.previousAttempt = at, at-1
		}
		m.rounds = append(m.rounds, r)
		from = r.statesAfterStart[0]
	}
	if life == m.scene.maxRestarts() {
		return first
	}
	for i := first; i < first+m.scene.Attempts && i < len(m.rounds); i++ {
		e := a.lookUpOrComputeEffect(m.stateExpander, m.rounds[i].statesAfterStart[0], eventRestart)
		if e == nil {
			continue
		}
		child := m.addRoundsBetweenRestarts(a, value+1, e.nextState, life+1)
		if child < len(m.rounds) {
			m.rounds[i].attemptAfterRestart, m.rounds[child].attemptBeforeRestart = child, i
			m.rounds[i].restartPseudoMessage = m.restartMarkerMessage(m.scene.Kinds.Promise, i)
		}
	}
	return first
}

// restartMarkerMessage returns a pseudo-message without a recipient. Its presence in the message
// set records that a round was started after a restart, or was ended by one.
func (m *Soup) restartMarkerMessage(kind uint8, round int) int32 {
	x := sim.NewMessage(kind)
	x.From, x.To, x.Seq = sim.NoNode, sim.NoNode, int64(round)
	return m.messageIDs.intern(&x)
}

// startPaxosRound runs the start of round r for each value v, from the proposer's local state
// from[v]. It returns false if the proposer refuses to start.
func (m *Soup) startPaxosRound(r *paxosRound, from []int32) bool {
	for v, c := range r.startIndexByValue {
		e := r.proposer.lookUpOrComputeEffect(m.stateExpander, from[v],
			eventStartRound|nodeEvent(c))
		if e == nil {
			return false
		}
		next, sends := m.syncProposerWrites(r.proposer, e)
		r.statesAfterStart = append(r.statesAfterStart, next)
		if v == 0 {
			r.prepares = sends
			// The proposer picks the number of an attempt itself, so read it from the prepares.
			for _, ask := range sends {
				r.ballot = m.messageIDs.messages[ask].N
			}
		}
	}
	return true
}

// syncProposerWrites completes the disk writes that effect e leaves pending, because this model
// treats a proposer's disk as instantaneous. It returns the resulting local state and all messages
// sent.
func (m *Soup) syncProposerWrites(a *nodeActor, e *eventEffect) (next int32, sends []int32) {
	next, sends = e.nextState, e.sentMessages
	for a.localStates[next].pendingWrites > 0 {
		synced := a.lookUpOrComputeEffect(m.stateExpander, next, eventSyncDisk)
		if synced == nil {
			break
		}
		next, sends = synced.nextState, append(slices.Clone(sends), synced.sentMessages...)
	}
	return next, sends
}

func (m *Soup) growRoundMessageBitSets() {
	m.successor = make([]uint64, m.Words())
	for i := range m.rounds {
		r := &m.rounds[i]
		r.accepts = make([]uint64, m.messageWords)
	}
	m.indexNewMessages(0)
}

// indexNewMessages assigns each message whose ID is at least from to the rounds and learners that
// it concerns.
func (m *Soup) indexNewMessages(from int) {
	for i := from; i < min(len(m.messageIDs.messages), 64*m.messageWords); i++ {
		x := &m.messageIDs.messages[i]
		for _, h := range m.learners {
			if h.actor.node == x.To && !slices.Contains(h.inbox, int32(i)) {
				h.inbox = append(h.inbox, int32(i))
			}
		}
		for j := range m.rounds {
			if r := &m.rounds[j]; r.ballot == x.N {
				r.indexMessageByKind(m.scene.Kinds, x, i)
			}
		}
	}
}

func (r *paxosRound) indexMessageByKind(kinds *Kinds, x *sim.Message, i int) {
	me := r.proposer.node
	switch {
	case x.Kind == kinds.Accept && x.From == me:
		r.accepts[i/64] |= 1 << (i % 64)
	case x.Kind == kinds.Promise && x.To == me && !slices.Contains(r.promises, int32(i)):
		// Avoid duplicates: all messages are assigned to rounds again when the state encoding is
		// widened.
		r.promises = append(r.promises, int32(i))
	case x.Kind == kinds.Accepted && x.To == me && !slices.Contains(r.votes, int32(i)):
		r.votes = append(r.votes, int32(i))
	}
}

// emitRoundStart emits the transition that starts round i. A round with a fixed proposal number can
// start at any time, even repeatedly. If proposers pick their own numbers (Bounds.Attempts), a
// round starts only once, after the proposer's previous round. emitRoundStart then also emits the
// proposer's restart.
func (k *stateExpander) emitRoundStart(
	m *Soup, i int, state []uint64, emit func(Action, []uint64),
) {
	r, set := &m.rounds[i], k.messageSet(state)
	if k.scene.Attempts == 0 || (!m.hasRoundStarted(i, set) &&
		(r.previousAttempt < 0 || m.isProposersCurrentAttempt(r.previousAttempt, set)) &&
		(r.attemptBeforeRestart < 0 || m.hasProposerRestarted(r.attemptBeforeRestart, set))) {
		k.emitPrepares(r, i, state, emit)
	}
	if r.attemptAfterRestart >= 0 && m.isProposersCurrentAttempt(i, set) && k.mayRestart(state) {
		copyState(k.successor, state)
		k.addMessages([]int32{r.restartPseudoMessage})
		k.spendFaultBudget(crashBudget)
		k.spendFaultBudget(restartBudget)
		emit(packAction(MoveRestart, noActor, i), k.successor)
	}
}

// emitPrepares emits the transition that sends the prepares of round r.
func (k *stateExpander) emitPrepares(
	r *paxosRound, i int, state []uint64, emit func(Action, []uint64),
) {
	// The TLC model checker, whose counts this model matches, counts a start that changes nothing
	// as a transition. Emitting the original slice lets the worker see that nothing changed without
	// comparing the states.
	if k.hasAllMessages(k.messageSet(state), r.prepares) {
		emit(packAction(MoveStart, 0, i), state)
		return
	}
	copyState(k.successor, state)
	k.addMessages(r.prepares)
	emit(packAction(MoveStart, 0, i), k.successor)
}

// noActor is the node index in an Action that restarts a proposer. The [Soup] model keeps no local
// state for proposers, so they have no index in modelBase.actors.
const noActor = 0xff

// mayRestart reports whether the bounds allow another restart in this state.
func (k *stateExpander) mayRestart(state []uint64) bool {
	b := &k.scene.Bounds
	return b.maxRestarts() > 0 && (b.Crashes == 0 || k.hasFaultBudget(state, crashBudget)) &&
		(b.Restarts == 0 || k.hasFaultBudget(state, restartBudget))
}

// isProposersCurrentAttempt reports whether attempt i is its proposer's current attempt.
func (m *Soup) isProposersCurrentAttempt(i int, set []uint64) bool {
	r := &m.rounds[i]
	return m.hasRoundStarted(i, set) &&
		(r.nextAttempt < 0 || !m.hasRoundStarted(r.nextAttempt, set)) &&
		!m.hasProposerRestarted(i, set)
}

// hasProposerRestarted reports whether a proposer restarted during its attempt i.
func (m *Soup) hasProposerRestarted(i int, set []uint64) bool {
	r := &m.rounds[i]
	return r.attemptAfterRestart >= 0 && messageBit(set, r.restartPseudoMessage) == 1
}

// hasRoundSentAccepts reports whether round i has sent its accepts.
func (m *Soup) hasRoundSentAccepts(i int, set []uint64) bool {
	if m.scene.Attempts == 0 {
		return bitSetsIntersect(m.rounds[i].accepts, set)
	}
	for _, g := range m.rounds[i].promiseQuorums {
		if m.hasAllMessages(set, m.quorums[g].triggeredMessages) {
			return true
		}
	}
	return false
}

// hasRoundStarted reports whether a round was started.
func (m *Soup) hasRoundStarted(i int, set []uint64) bool {
	return m.hasAllMessages(set, m.rounds[i].prepares)
}

// hasAllMessages reports whether all of messages are in set.
func (s *modelBase) hasAllMessages(set []uint64, messages []int32) bool {
	for _, x := range messages {
		if messageBit(set, x) == 0 {
			return false
		}
	}
	return true
}

// bitSetsIntersect reports whether two sets of messages have one in common.
func bitSetsIntersect(a, b []uint64) bool {
	for i := range a {
		if a[i]&b[i] != 0 {
			return true
		}
	}
	return false
}
