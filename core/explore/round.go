package explore

import (
	"slices"

	"github.com/synodlab/synod/core/sim"
)

// round is one Paxos round in the [Soup] model. It represents either a fixed proposal number, or
// one attempt of a proposer that picks its own numbers.
type round struct {
	proposer       *actor
	starts         []int // by value: the index in modelBase.starts that starts this round
	prepares       []int32
	n              int64
	next           int      // the same proposer's next attempt, or -1
	previous       int      // its previous attempt, or -1
	restart        int      // its first attempt after a restart during this one, or -1
	restartOf      int      // the attempt whose restart leads to this one, or -1
	restartMark    int32    // pseudo-message that records a restart during this attempt
	startStates    []int32  // by value: the proposer's local state after the start
	restartStates  []int32  // like startStates, after a restart that forgot the number
	promises       []int32  // the known promises for this round
	votes          []int32  // the known accepted messages for this round
	accepts        []uint64 // set of its accept messages
	quorumCache    pairMap  // caches findQuorums: maps its arguments to an index in lists
	lists          [][]int32
	quorums        []int32 // quorums of promises, one for each distinct set of accepts
	partialAccepts bool    // it sends accepts to only some of the acceptors
}

// addNumberedRounds creates one round for each proposal number in Scene.Numbers.
func (m *Soup) addNumberedRounds(proposers []sim.Node) {
	s := m.scene
	for i, n := range s.Numbers {
		for _, v := range s.Values {
			m.starts = append(m.starts, roundStart{n, v})
		}
		rounds := len(m.rounds)
		// Assign the numbers round-robin. If one proposer owned them all, proposers would never
		// compete.
		for j := range proposers {
			a := newActor(m.modelBase, proposers[(i+j)%len(proposers)])
			r := round{proposer: a, next: -1, previous: -1, restart: -1, restartOf: -1}
			for v := range s.Values {
				r.starts = append(r.starts, i*len(s.Values)+v)
			}
			if m.startRound(&r, make([]int32, len(s.Values))) {
				m.rounds = append(m.rounds, r)
				break
			}
		}
		if len(m.rounds) == rounds {
			m.unowned = append(m.unowned, n)
		}
	}
}

// addAttemptRounds creates one round for each attempt of each proposer, with the number that the
// proposer picks if it has seen no other proposer's number. Values are assigned to the proposers
// round-robin.
func (m *Soup) addAttemptRounds(proposers []sim.Node) {
	for _, v := range m.scene.Values {
		m.starts = append(m.starts, roundStart{sim.NoNumber, v})
	}
	for j, p := range proposers {
		m.addRestartRounds(newActor(m.modelBase, p), j, 0, 0)
	}
}

// addRestartRounds creates the rounds that a proposer can run between two restarts, beginning in
// the local state from. It calls itself for each restart that the bounds allow, and life counts the
// restarts so far. After a restart, a proposer remembers only its disk, and proposes the next of
// Scene.Values. addRestartRounds returns the index of the first round that it created.
func (m *Soup) addRestartRounds(a *actor, value int, from int32, life int) (first int) {
	first = len(m.rounds)
	for i := range m.scene.Attempts {
		r := round{proposer: a, next: -1, previous: -1, restart: -1, restartOf: -1,
			starts: []int{value % len(m.scene.Values)}}
		if !m.startRound(&r, []int32{from}) {
			break
		}
		at := len(m.rounds)
		// After a restart, a proposer may send the same prepares as before, so add a pseudo-message
		// that distinguishes the two rounds.
		if life > 0 {
			r.prepares = append(slices.Clone(r.prepares),
				m.markerMessage(m.scene.Kinds.Prepare, at))
		}
		if i > 0 {
			m.rounds[at-1].next, r.previous = at, at-1
		}
		m.rounds = append(m.rounds, r)
		from = r.startStates[0]
	}
	if life == m.scene.maxRestarts() {
		return first
	}
	for i := first; i < first+m.scene.Attempts && i < len(m.rounds); i++ {
		e := a.effect(m.view, m.rounds[i].startStates[0], causeRestart)
		if e == nil {
			continue
		}
		child := m.addRestartRounds(a, value+1, e.next, life+1)
		if child < len(m.rounds) {
			m.rounds[i].restart, m.rounds[child].restartOf = child, i
			m.rounds[i].restartMark = m.markerMessage(m.scene.Kinds.Promise, i)
		}
	}
	return first
}

// markerMessage returns a pseudo-message without a recipient. Its presence in the message set
// records that a round was started after a restart, or was ended by one.
func (m *Soup) markerMessage(kind uint8, round int) int32 {
	x := sim.NewMessage(kind)
	x.From, x.To, x.Seq = sim.NoNode, sim.NoNode, int64(round)
	return m.messageIDs.intern(&x)
}

// startRound runs the start of round r for each value v, from the proposer's local state from[v].
// It returns false if the proposer refuses to start.
func (m *Soup) startRound(r *round, from []int32) bool {
	for v, c := range r.starts {
		e := r.proposer.effect(m.view, from[v], causeStart|cause(c))
		if e == nil {
			return false
		}
		next, sends := m.afterWrites(r.proposer, e)
		r.startStates = append(r.startStates, next)
		if v == 0 {
			r.prepares = sends
			// The proposer picks the number of an attempt itself, so read it from the prepares.
			for _, ask := range sends {
				r.n = m.messageIDs.messages[ask].N
			}
		}
	}
	return true
}

// afterWrites completes the disk writes that effect e leaves pending, because this model treats a
// proposer's disk as instantaneous. It returns the resulting local state and all messages sent.
func (m *Soup) afterWrites(a *actor, e *effect) (next int32, sends []int32) {
	next, sends = e.next, e.sends
	for a.locals[next].writes > 0 {
		synced := a.effect(m.view, next, causeSync)
		if synced == nil {
			break
		}
		next, sends = synced.next, append(slices.Clone(sends), synced.sends...)
	}
	return next, sends
}

func (m *Soup) widenRounds() {
	m.next = make([]uint64, m.Words())
	for i := range m.rounds {
		r := &m.rounds[i]
		r.accepts = make([]uint64, m.words)
	}
	m.assignMessages(0)
}

// assignMessages assigns each message whose ID is at least from to the rounds and learners that it
// concerns.
func (m *Soup) assignMessages(from int) {
	for i := from; i < min(len(m.messageIDs.messages), 64*m.words); i++ {
		x := &m.messageIDs.messages[i]
		for _, h := range m.learners {
			if h.actor.node == x.To && !slices.Contains(h.messages, int32(i)) {
				h.messages = append(h.messages, int32(i))
			}
		}
		for j := range m.rounds {
			if r := &m.rounds[j]; r.n == x.N {
				r.assignMessage(m.scene.Kinds, x, i)
			}
		}
	}
}

func (r *round) assignMessage(kinds *Kinds, x *sim.Message, i int) {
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
func (k *view) emitRoundStart(m *Soup, i int, state []uint64, emit func(Action, []uint64)) {
	r, set := &m.rounds[i], k.messages(state)
	if k.scene.Attempts == 0 || !m.hasBegun(i, set) &&
		(r.previous < 0 || m.isCurrentAttempt(r.previous, set)) &&
		(r.restartOf < 0 || m.hasRestarted(r.restartOf, set)) {
		k.emitPrepares(r, i, state, emit)
	}
	if r.restart >= 0 && m.isCurrentAttempt(i, set) && k.mayRestart(state) {
		copyState(k.next, state)
		k.send([]int32{r.restartMark})
		k.spendBudget(crashBudget)
		k.spendBudget(restartBudget)
		emit(action(MoveRestart, noActor, i), k.next)
	}
}

// emitPrepares emits the transition that sends the prepares of round r.
func (k *view) emitPrepares(r *round, i int, state []uint64, emit func(Action, []uint64)) {
	// The TLC model checker, whose counts this model matches, counts a start that changes nothing
	// as a transition. Emitting the original slice lets the worker see that nothing changed without
	// comparing the states.
	if k.hasAll(k.messages(state), r.prepares) {
		emit(action(MoveStart, 0, i), state)
		return
	}
	copyState(k.next, state)
	k.send(r.prepares)
	emit(action(MoveStart, 0, i), k.next)
}

// noActor is the node index in an Action that restarts a proposer. The [Soup] model keeps no local
// state for proposers, so they have no index in modelBase.actors.
const noActor = 0xff

// mayRestart reports whether the bounds allow another restart in this state.
func (k *view) mayRestart(state []uint64) bool {
	b := &k.scene.Bounds
	return b.maxRestarts() > 0 && (b.Crashes == 0 || k.hasBudget(state, crashBudget)) &&
		(b.Restarts == 0 || k.hasBudget(state, restartBudget))
}

// isCurrentAttempt reports whether attempt i is its proposer's current attempt.
func (m *Soup) isCurrentAttempt(i int, set []uint64) bool {
	r := &m.rounds[i]
	return m.hasBegun(i, set) && (r.next < 0 || !m.hasBegun(r.next, set)) && !m.hasRestarted(i, set)
}

// hasRestarted reports whether a proposer restarted during its attempt i.
func (m *Soup) hasRestarted(i int, set []uint64) bool {
	r := &m.rounds[i]
	return r.restart >= 0 && bit(set, r.restartMark) == 1
}

// sentAccepts reports whether round i has sent its accepts.
func (m *Soup) sentAccepts(i int, set []uint64) bool {
	if m.scene.Attempts == 0 {
		return intersects(m.rounds[i].accepts, set)
	}
	for _, g := range m.rounds[i].quorums {
		if m.hasAll(set, m.quorums[g].sends) {
			return true
		}
	}
	return false
}

// hasBegun reports whether a round was started.
func (m *Soup) hasBegun(i int, set []uint64) bool { return m.hasAll(set, m.rounds[i].prepares) }

// hasAll reports whether all of messages are in set.
func (s *modelBase) hasAll(set []uint64, messages []int32) bool {
	for _, x := range messages {
		if bit(set, x) == 0 {
			return false
		}
	}
	return true
}

// intersects reports whether two sets of messages have one in common.
func intersects(a, b []uint64) bool {
	for i := range a {
		if a[i]&b[i] != 0 {
			return true
		}
	}
	return false
}
