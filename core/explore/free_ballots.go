package explore

import (
	"encoding/binary"
	"slices"

	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// This file implements Scene.FreeBallots, with which any proposer may take any proposal number.

// ballotUse records how a proposer has used the proposal numbers of a search, and is part of its
// local state. In each set, bit i stands for Scene.Numbers[i].
type ballotUse struct {
	started uint64      // the numbers that it was asked to start since its last crash
	owned   uint64      // the numbers that it has used, so that no other proposer may
	taken   []nodeEvent // the events that have told it of other proposers' numbers, sorted
}

// appendTo appends the canonical encoding of u.
func (u *ballotUse) appendTo(dst []byte) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, u.started)
	dst = binary.LittleEndian.AppendUint64(dst, u.owned)
	for _, event := range u.taken {
		dst = binary.LittleEndian.AppendUint32(dst, uint32(event))
	}
	return append(dst, byte(len(u.taken)))
}

// hasFreeNumbers reports whether the proposers of s compete for the numbers in s.Numbers.
func (s *Scene) hasFreeNumbers() bool {
	return s.FreeBallots && s.Attempts == 0 && len(s.Numbers) > 0
}

// emitFreeBallotStarts emits the transitions in which any proposer starts a round with any number
// that is available to it. A restart makes its own numbers available again. The proposer then
// refuses those that it remembers, so only the protocol decides whether a number is reused.
func (se *stateExpander) emitFreeBallotStarts(
	m *Actors, state []uint64, emit func(Action, []uint64),
) {
	var owned uint64
	for _, seat := range m.proposers {
		owned |= se.ballotUseOf(seat, state).owned
	}

	values := len(se.scene.Values)
	for _, seat := range m.proposers {
		use := se.ballotUseOf(seat, state)
		unavailable := use.started
		if !se.scene.SharedBallots {
			unavailable |= owned &^ use.owned
		}

		for i := range se.scene.Numbers {
			if unavailable>>i&1 == 1 {
				continue
			}
			for v := range values {
				se.emitProposeTransition(seat, i*values+v, state, func() {
					se.announceTakenNumber(m, seat, i)
				}, emit)
			}
		}
	}
}

func (b *modelBase) ballotUseOf(seat int, state []uint64) *ballotUse {
	return &b.actors[seat].localStates[b.localStates[seat].get(state)].ballots
}

// announceTakenNumber updates the other proposers in the next state, after the proposer in the
// given seat has taken the i-th number. In a real run, a proposer that picks its own number, for
// example after a timeout, skips those that others have taken. Here, each proposer has a simulation
// of its own, and would otherwise pick the same number.
func (se *stateExpander) announceTakenNumber(m *Actors, seat, i int) {
	if se.scene.SharedBallots {
		return
	}
	event := eventNumberTaken | nodeEvent(i*trace.MaxNodes+int(se.actors[seat].node))
	for _, other := range m.proposers {
		if other == seat {
			continue
		}
		l := int32(se.localStates[other].get(se.successor))
		if e := se.actors[other].lookUpOrComputeEffect(se, l, event); e != nil {
			se.localStates[other].put(se.successor, uint32(e.nextState))
		}
	}
}

// runNumberTaken makes another proposer take a number in this actor's simulation.
func (a *nodeActor) runNumberTaken(operand int) {
	scene := a.model.scene
	number := scene.Numbers[operand/trace.MaxNodes]
	owner := sim.Node(operand % trace.MaxNodes)

	// The owner may have been restarted since it took its last number, so restart it here too. Its
	// messages are ignored, because the owner's own actor sends them.
	a.injectingMessage = true
	a.simulation.Restart(owner, scene.Losing)
	a.simulation.Do(owner, sim.Input{Kind: sim.Propose, N: number, Value: scene.Values[0]})
	a.injectingMessage = false
}

// ballotUseAfter returns how this actor has used the numbers after event c, which happened in local
// state l and produced the given records.
func (a *nodeActor) ballotUseAfter(l int32, c nodeEvent, records []trace.Record) ballotUse {
	scene := a.model.scene
	use := a.localStates[l].ballots
	if !scene.hasFreeNumbers() {
		return use
	}

	switch c.kind() {
	case eventStartRound:
		number := uint64(1) << (c.operand() / len(scene.Values))
		use.started |= number
		use.owned |= number
	case eventNumberTaken:
		if at, known := slices.BinarySearch(use.taken, c); !known {
			use.taken = slices.Insert(slices.Clone(use.taken), at, c)
		}
	case eventCrash, eventRestart:
		use.started = 0
	}

	// A number that the proposer has picked by itself belongs to it too.
	round := a.model.traceLog.Names.Of(trace.Round)
	for i := range records {
		r := &records[i]
		if r.Kind != trace.Note || r.Note != round || r.Node != a.node {
			continue
		}
		if at := slices.Index(scene.Numbers, r.Ballot); at >= 0 {
			use.owned |= 1 << at
		}
	}
	return use
}

// numbersNeverUsed returns the numbers that no proposer has used in any state so far.
func (b *modelBase) numbersNeverUsed() (unused []int64) {
	var owned uint64
	for _, a := range b.actors {
		for i := range a.localStates {
			owned |= a.localStates[i].ballots.owned
		}
	}
	for i, n := range b.scene.Numbers {
		if owned>>i&1 == 0 {
			unused = append(unused, n)
		}
	}
	return unused
}
