package explore

import "math/bits"

// Steps implements Sleeper. Only message deliveries can be skipped. Steps returns 0, which disables
// skipping, if Bounds.Once is set or if the model is a Soup with learners, because deliveries then
// do not always commute.
func (s *modelBase) Steps() int {
	if s.scene.Once || len(s.learners) > 0 {
		return 0
	}
	return s.words
}

// Step implements Sleeper.
func (s *modelBase) Step(a Action) int {
	if kind, _, what := a.parts(); kind == MoveDeliver {
		return what
	}
	return -1
}

// Wake implements Sleeper. An event at one actor commutes with deliveries to the other actors,
// because it changes none of their local states and removes no message.
func (s *modelBase) Wake(a Action, state, asleep []uint64) {
	kind, i, what := a.parts()
	switch kind {
	case MoveDeliver:
		x := s.actors[i]
		either := x.independent[x.deliveryEffect(int32(s.locals[i].get(state)), what).mask:]
		for w, word := range x.inbox {
			asleep[w] &^= word &^ either[w]
		}
	case MoveStart, MoveFire, MoveSync, MoveCrash, MoveRestart, MoveSuspect:
		for w, word := range s.actors[i].inbox {
			asleep[w] &^= word
		}
	default:
		// Any other action may affect every delivery.
		clear(asleep)
	}
}

// skipSleeping returns the deliveries in the bit set live that node a can skip because they are
// also in k.sleepSet. It counts them in k.passed.
//
// A delivery that produces trace records needs care. Taking two steps in the other order is known
// to give the same set of records, but may leave the checker in a different state. Such a delivery
// is therefore skipped only if no other history has the resulting set of records.
func (k *view) skipSleeping(a *actor, w int, live uint64, r *reactions,
	state []uint64) (over uint64) {
	over = live & k.sleepSet[w]
	if over&r.emitsRecords != 0 {
		at := k.history.get(state)
		for emitting := over & r.emitsRecords; emitting != 0; emitting &= emitting - 1 {
			e := &a.effects[a.reactionEffects[r.effectIndex(emitting)]]
			if !k.hasUniqueHistory(at, e.recordList) {
				over &^= emitting & -emitting
			}
		}
	}
	k.passed.Count += bits.OnesCount64(over)
	k.passed.Changes = k.passed.Changes || over&r.changesState != 0
	return over
}

// hasUniqueHistory appends a list of trace records to the given history, and reports whether the
// result is the only history with its set of records.
func (k *view) hasUniqueHistory(at, chain uint32) bool {
	if chain < 64 && k.histories.list[at].uniqueAfter>>chain&1 == 1 {
		return true
	}
	return !k.histories.list[k.historyAfter(at, chain)].shared
}

// effectIndex returns the index in actor.reactionEffects of the effect of one message: the message
// whose bit is the lowest set bit of live.
func (r *reactions) effectIndex(live uint64) int {
	return int(r.offset) + bits.OnesCount64(r.effective&(live&-live-1))
}

// checkSkipped sets k.passed.Changes if any skipped delivery would change the state. Even a
// delivery that leaves its receiver unchanged may send a message or add a trace record.
func (k *view) checkSkipped(state, asleep []uint64) {
	for i, a := range k.actors {
		l := int32(k.locals[i].get(state))
		for w, word := range k.messages(state) {
			// The search only needs to know that some transition changes the state, so one such
			// delivery is enough.
			if k.passed.Changes {
				return
			}
			if word &= a.inbox[w] & asleep[w]; word == 0 {
				continue
			}
			r := a.reactionsTo(k, l, w, word)
			for live := word & r.effective; live != 0; live &= live - 1 {
				e := &a.effects[a.reactionEffects[r.effectIndex(live)]]
				if !k.changesNothing(i, e, l, state) {
					k.passed.Changes = true
				}
			}
		}
	}
}
