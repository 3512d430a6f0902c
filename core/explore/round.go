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
func (sp *Soup) addRoundsForFixedBallots(proposers []sim.Node) {
	s := sp.scene
	for i, n := range s.Numbers {
		for _, v := range s.Values {
			sp.roundStarts = append(sp.roundStarts, proposalParams{n, v})
		}

		rounds := len(sp.rounds)
		// Assign the numbers round-robin. If one proposer owned them all, proposers would never
		// compete.
		for j := range proposers {
			a := newNodeActor(sp.modelBase, proposers[(i+j)%len(proposers)])
			r := paxosRound{
				proposer:             a,
				nextAttempt:          -1,
				previousAttempt:      -1,
				attemptAfterRestart:  -1,
				attemptBeforeRestart: -1,
			}
			for v := range s.Values {
				r.startIndexByValue = append(r.startIndexByValue, i*len(s.Values)+v)
			}
			if sp.startPaxosRound(&r, make([]int32, len(s.Values))) {
				sp.rounds = append(sp.rounds, r)
				break
			}
		}
		if len(sp.rounds) == rounds {
			sp.unownedBallots = append(sp.unownedBallots, n)
		}
	}
}

// addRoundsForProposerAttempts creates one round for each attempt of each proposer, with the number
// that the proposer picks if it has seen no other proposer's number. Values are assigned to the
// proposers round-robin.
func (sp *Soup) addRoundsForProposerAttempts(proposers []sim.Node) {
	for _, v := range sp.scene.Values {
		sp.roundStarts = append(sp.roundStarts, proposalParams{sim.NoNumber, v})
	}
	for j, p := range proposers {
		sp.addRoundsBetweenRestarts(newNodeActor(sp.modelBase, p), j, 0, 0)
	}
}

// addRoundsBetweenRestarts creates the rounds that a proposer can run between two restarts,
// beginning in the local state from. It calls itself for each restart that the bounds allow, and
// life counts the restarts so far. After a restart, a proposer remembers only its disk, and
// proposes the next of Scene.Values. addRoundsBetweenRestarts returns the index of the first round
// that it created.
func (sp *Soup) addRoundsBetweenRestarts(a *nodeActor, value int, from int32,
	life int) (first int) {
	first = len(sp.rounds)
	for i := range sp.scene.Attempts {
		r := paxosRound{
			proposer:             a,
			nextAttempt:          -1,
			previousAttempt:      -1,
			attemptAfterRestart:  -1,
			attemptBeforeRestart: -1,
			startIndexByValue:    []int{value % len(sp.scene.Values)},
		}
		if !sp.startPaxosRound(&r, []int32{from}) {
			break
		}

		at := len(sp.rounds)
		// After a restart, a proposer may send the same prepares as before, so add a pseudo-message
		// that distinguishes the two rounds.
		if life > 0 {
			r.prepares = append(slices.Clone(r.prepares),
				sp.restartMarkerMessage(sp.scene.Kinds.Prepare, at))
		}
		if i > 0 {
			sp.rounds[at-1].nextAttempt = at
			r.previousAttempt = at - 1
		}
		sp.rounds = append(sp.rounds, r)
		from = r.statesAfterStart[0]
	}

	if life == sp.scene.maxRestarts() {
		return first
	}

	for i := first; i < first+sp.scene.Attempts && i < len(sp.rounds); i++ {
		e := a.lookUpOrComputeEffect(sp.stateExpander, sp.rounds[i].statesAfterStart[0],
			eventRestart)
		if e == nil {
			continue
		}
		child := sp.addRoundsBetweenRestarts(a, value+1, e.nextState, life+1)
		if child < len(sp.rounds) {
			sp.rounds[i].attemptAfterRestart = child
			sp.rounds[child].attemptBeforeRestart = i
			sp.rounds[i].restartPseudoMessage = sp.restartMarkerMessage(sp.scene.Kinds.Promise, i)
		}
	}
	return first
}

// restartMarkerMessage returns a pseudo-message without a recipient. Its presence in the message
// set records that a round was started after a restart, or was ended by one.
func (sp *Soup) restartMarkerMessage(kind uint8, round int) int32 {
	x := sim.NewMessage(kind)
	x.From = sim.NoNode
	x.To = sim.NoNode
	x.Seq = int64(round)
	return sp.messageIDs.intern(&x)
}

// startPaxosRound runs the start of round r for each value v, from the proposer's local state
// from[v]. It returns false if the proposer refuses to start.
func (sp *Soup) startPaxosRound(r *paxosRound, from []int32) bool {
	for v, c := range r.startIndexByValue {
		e := r.proposer.lookUpOrComputeEffect(sp.stateExpander, from[v],
			eventStartRound|nodeEvent(c))
		if e == nil {
			return false
		}
		next, sends := sp.syncProposerWrites(r.proposer, e)
		r.statesAfterStart = append(r.statesAfterStart, next)
		if v == 0 {
			r.prepares = sends
			// The proposer picks the number of an attempt itself, so read it from the prepares.
			for _, ask := range sends {
				r.ballot = sp.messageIDs.messages[ask].N
			}
		}
	}
	return true
}

// syncProposerWrites completes the disk writes that effect e leaves pending, because this model
// treats a proposer's disk as instantaneous. It returns the resulting local state and all messages
// sent.
func (sp *Soup) syncProposerWrites(a *nodeActor, e *eventEffect) (next int32, sends []int32) {
	next = e.nextState
	sends = e.sentMessages
	for a.localStates[next].pendingWrites > 0 {
		synced := a.lookUpOrComputeEffect(sp.stateExpander, next, eventSyncDisk)
		if synced == nil {
			break
		}
		next = synced.nextState
		sends = append(slices.Clone(sends), synced.sentMessages...)
	}
	return next, sends
}

func (sp *Soup) growRoundMessageBitSets() {
	sp.successor = make([]uint64, sp.Words())
	for i := range sp.rounds {
		r := &sp.rounds[i]
		r.accepts = make([]uint64, sp.messageWords)
	}
	sp.indexNewMessages(0)
}

// indexNewMessages assigns each message whose ID is at least from to the rounds and learners that
// it concerns.
func (sp *Soup) indexNewMessages(from int) {
	for i := from; i < min(len(sp.messageIDs.messages), 64*sp.messageWords); i++ {
		x := &sp.messageIDs.messages[i]
		for _, h := range sp.learners {
			if h.actor.node == x.To && !slices.Contains(h.inbox, int32(i)) {
				h.inbox = append(h.inbox, int32(i))
			}
		}
		for j := range sp.rounds {
			if r := &sp.rounds[j]; r.ballot == x.N {
				r.indexMessageByKind(sp.scene.Kinds, x, i)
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
func (se *stateExpander) emitRoundStart(
	m *Soup, i int, state []uint64, emit func(Action, []uint64),
) {
	r := &m.rounds[i]
	set := se.messageSet(state)
	if se.scene.Attempts == 0 || (!m.hasRoundStarted(i, set) &&
		(r.previousAttempt < 0 || m.isProposersCurrentAttempt(r.previousAttempt, set)) &&
		(r.attemptBeforeRestart < 0 || m.hasProposerRestarted(r.attemptBeforeRestart, set))) {
		se.emitPrepares(r, i, state, emit)
	}
	if r.attemptAfterRestart >= 0 && m.isProposersCurrentAttempt(i, set) && se.mayRestart(state) {
		copyState(se.successor, state)
		se.addMessages([]int32{r.restartPseudoMessage})
		se.spendFaultBudget(crashBudget)
		se.spendFaultBudget(restartBudget)
		emit(packAction(MoveRestart, noActor, i), se.successor)
	}
}

// emitPrepares emits the transition that sends the prepares of round r.
func (se *stateExpander) emitPrepares(
	r *paxosRound, i int, state []uint64, emit func(Action, []uint64),
) {
	// The TLC model checker, whose counts this model matches, counts a start that changes nothing
	// as a transition. Emitting the original slice lets the worker see that nothing changed without
	// comparing the states.
	if se.hasAllMessages(se.messageSet(state), r.prepares) {
		emit(packAction(MoveStart, 0, i), state)
		return
	}
	copyState(se.successor, state)
	se.addMessages(r.prepares)
	emit(packAction(MoveStart, 0, i), se.successor)
}

// noActor is the node index in an Action that restarts a proposer. The [Soup] model keeps no local
// state for proposers, so they have no index in modelBase.actors.
const noActor = 0xff

// mayRestart reports whether the bounds allow another restart in this state.
func (se *stateExpander) mayRestart(state []uint64) bool {
	b := &se.scene.Bounds
	return b.maxRestarts() > 0 && (b.Crashes == 0 || se.hasFaultBudget(state, crashBudget)) &&
		(b.Restarts == 0 || se.hasFaultBudget(state, restartBudget))
}

// isProposersCurrentAttempt reports whether attempt i is its proposer's current attempt.
func (sp *Soup) isProposersCurrentAttempt(i int, set []uint64) bool {
	r := &sp.rounds[i]
	return sp.hasRoundStarted(i, set) &&
		(r.nextAttempt < 0 || !sp.hasRoundStarted(r.nextAttempt, set)) &&
		!sp.hasProposerRestarted(i, set)
}

// hasProposerRestarted reports whether a proposer restarted during its attempt i.
func (sp *Soup) hasProposerRestarted(i int, set []uint64) bool {
	r := &sp.rounds[i]
	return r.attemptAfterRestart >= 0 && messageBit(set, r.restartPseudoMessage) == 1
}

// hasRoundSentAccepts reports whether round i has sent its accepts.
func (sp *Soup) hasRoundSentAccepts(i int, set []uint64) bool {
	if sp.scene.Attempts == 0 {
		return bitSetsIntersect(sp.rounds[i].accepts, set)
	}
	for _, g := range sp.rounds[i].promiseQuorums {
		if sp.hasAllMessages(set, sp.quorums[g].triggeredMessages) {
			return true
		}
	}
	return false
}

// hasRoundStarted reports whether a round was started.
func (sp *Soup) hasRoundStarted(i int, set []uint64) bool {
	return sp.hasAllMessages(set, sp.rounds[i].prepares)
}

// hasAllMessages reports whether all of messages are in set.
func (b *modelBase) hasAllMessages(set []uint64, messages []int32) bool {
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
