package explore

import (
	"math/bits"

	"github.com/synodlab/synod/core/sim"
)

// An Action in a model of real processes packs three fields: a MoveKind, the index of a node, and
// an argument. actionActorUnit is the multiplier of the node's index, and actionKindUnit is that of
// the kind.
const (
	actionActorUnit = 1 << 32
	actionKindUnit  = 1 << 40
)

func action(kind MoveKind, actor, what int) Action {
	return Action(uint64(kind)*actionKindUnit | uint64(actor)*actionActorUnit | uint64(what))
}

func (a Action) parts() (kind MoveKind, actor, what int) {
	return MoveKind(a / actionKindUnit), int(a / actionActorUnit & 0xff),
		int(a & (actionActorUnit - 1))
}

// emitDeliveries emits the transitions that deliver a message to node i. In the [Soup] model, a
// duplicate prepare that changes nothing is not a transition, because Lamport's specification
// (Paxos.tla) has none for it.
func (k *view) emitDeliveries(i int, state []uint64, emit func(Action, []uint64)) {
	a, l := k.actors[i], int32(k.locals[i].get(state))
	for w, word := range k.messages(state) {
		if word &= a.inbox[w]; word == 0 {
			continue
		}
		r := a.reactionsTo(k, l, w, word)
		live := word & r.effective
		if k.sleepSet != nil && live&k.sleepSet[w] != 0 {
			live &^= k.skipSleeping(a, w, live, r, state)
		}
		for ; live != 0; live &= live - 1 {
			m := w*64 + bits.TrailingZeros64(live)
			k.emitDelivery(i, m, &a.effects[a.reactionEffects[r.effectIndex(live)]], l, state, emit)
		}
	}
}

func (k *view) emitDelivery(
	i, m int, e *effect, l int32, state []uint64, emit func(Action, []uint64),
) {
	if k.changesNothing(i, e, l, state) {
		switch {
		case k.sleepSet != nil:
			// The delivery will have no effect until its receiver's state changes, so add it to the
			// set of deliveries that successor states may skip.
			k.sleepSet[m/64] |= 1 << (m % 64)
			k.passed.Count++
		case !k.omitsNoOp(m):
			emit(action(MoveDeliver, i, m), state)
		}
		return
	}
	copyState(k.next, state)
	if k.scene.Once {
		k.removeMessage(m)
	}
	k.apply(i, e)
	if k.scene.Once && k.omitsNoOp(m) && equal(k.next, state) {
		return
	}
	emit(action(MoveDeliver, i, m), k.next)
}

// omitsNoOp reports whether a delivery of m that changes nothing should be omitted rather than
// counted as a transition.
func (k *view) omitsNoOp(m int) bool {
	return k.uncountedKind != 0 &&
		(k.scene.Attempts > 0 || k.messageIDs.messages[m].Kind+1 == k.uncountedKind)
}

func equal(a, b []uint64) bool {
	for i := range a {
		if a[i] != b[i] {
			return false
		}
	}
	return true
}

// localSteps emits the transitions of actor i that involve no delivery: completed writes, timers,
// suspicions, crashes and restarts.
func (k *view) localSteps(i int, state []uint64, emit func(Action, []uint64)) {
	// Fast path: most single-value searches have no faults and no pending writes.
	if k.noFaults && !k.hasPendingWrites {
		return
	}
	a := k.actors[i]
	n := int32(k.locals[i].get(state))
	l := &a.locals[n]
	if k.noFaults && l.writes == 0 {
		return
	}
	try := func(kind MoveKind, c cause, what int, budgets ...int) {
		if e := a.effect(k, n, c|cause(what)); e != nil {
			copyState(k.next, state)
			k.apply(i, e)
			if kind == MoveRestart {
				k.forgetStarts(i, e.next)
			}
			for _, b := range budgets {
				k.spendBudget(b)
			}
			emit(action(kind, i, what), k.next)
		}
	}
	if l.up && l.writes > 0 {
		try(MoveSync, causeSync, 0)
	}
	if k.noFaults {
		return
	}
	if l.timers != 0 && k.hasBudget(state, timeoutBudget) {
		for rest := l.timers; rest != 0; rest &= rest - 1 {
			try(MoveFire, causeFire, bits.TrailingZeros32(rest), timeoutBudget)
		}
	}
	if l.up && k.hasBudget(state, suspicionBudget) {
		for peer, role := range k.scene.Place.Roles {
			if sim.Node(peer) != a.node && role&sim.Server != 0 {
				try(MoveSuspect, causeSuspect, peer, suspicionBudget)
			}
		}
	}
	crash, again := k.hasBudget(state, crashBudget), k.hasBudget(state, restartBudget)
	// If Bounds.Restarts is 0, every crash may be followed by a restart, unless Stay is set.
	named := k.scene.Restarts > 0 || k.scene.Stay
	for keep := 0; l.up && crash && keep <= l.writes; keep++ {
		try(MoveCrash, causeCrash, keep, crashBudget)
	}
	switch {
	case !l.up && (again || !named && k.scene.Crashes > 0):
		try(MoveRestart, causeRestart, 0, restartBudget)
	case l.up && k.mayRestart(state):
		for keep := 0; keep <= l.writes; keep++ {
			try(MoveRestart, causeRestart, keep, crashBudget, restartBudget)
		}
	}
}

// describeMove describes an actor's action a, taken in the given state.
func (s *modelBase) describeMove(a Action, state []uint64) Move {
	kind, i, what := a.parts()
	m := Move{Kind: kind, Node: s.actors[i].node, N: sim.NoNumber}
	switch kind {
	case MoveDeliver, MoveLose, MoveCopy:
		m.Messages = []int32{int32(what)}
		// The action of a loss or duplication has no actor, so use the message's recipient.
		m.Node = s.messageIDs.messages[what].To
	case MoveFire:
		m.Timer = uint8(what)
	case MoveSuspect:
		m.Peer = sim.Node(what)
	case MoveCrash:
		m.Keep = what
	case MoveRestart:
		m.Keep = what
		m.Up = s.actors[i].locals[s.locals[i].get(state)].up
	case MoveStart:
		m.N, m.Value = s.starts[what].n, s.starts[what].value
	}
	return m
}
