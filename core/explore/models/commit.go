package models

import "github.com/synodlab/synod/core/explore"

// The states of a resource manager or of the transaction manager.
const (
	managerWorking = iota
	managerPrepared
	managerCommitted
	managerAborted
)

// TwoPhase models two-phase commit as in the TLA+ specification TwoPhase.tla. A state has one
// 64-bit word for the transaction manager and one for each resource manager. Bits 0 and 1 of each
// word hold the manager's state. For the transaction manager, bits 2 and 3 record whether it has
// sent Commit and Abort. For a resource manager, they record whether its Prepared message has been
// sent and received.
type TwoPhase struct {
	Managers int
	Sorted   bool // use the symmetry of the resource managers

	nextStateBuf  []uint64
	canonicalizer canonicalizer
}

// The message bits in the word of the transaction manager and of a resource manager.
const (
	commitSentBit, abortSentBit          = 1 << 2, 1 << 3
	preparedSentBit, preparedReceivedBit = 1 << 2, 1 << 3
)

// Words implements explore.Model.
func (p *TwoPhase) Words() int { return 1 + p.Managers }

// Start emits the initial state, in which all managers are working.
func (p *TwoPhase) Start(emit func([]uint64)) {
	p.nextStateBuf = make([]uint64, p.Words())
	p.canonicalizer = canonicalizer{permutations: permutations(1), sortsNodes: p.Sorted}
	emit(p.nextStateBuf)
}

// Next emits the actions of the specification. Receiving a message again counts as a transition.
func (p *TwoPhase) Next(state []uint64, emit func(explore.Action, []uint64)) {
	change := func(a, at int, word uint64) {
		copy(p.nextStateBuf, state)
		p.nextStateBuf[at] = word
		emit(explore.Action(a<<8|at), p.nextStateBuf)
	}

	undecided := state[0]&3 == managerWorking
	ready := 0
	for i, manager := range state[1:] {
		if manager&preparedReceivedBit != 0 {
			ready++
		}
		if undecided && manager&preparedSentBit != 0 {
			change(1, 1+i, manager|preparedReceivedBit)
		}
		if manager&3 == managerWorking {
			change(2, 1+i, manager&^3|managerPrepared|preparedSentBit)
			change(3, 1+i, manager&^3|managerAborted)
		}
		if state[0]&commitSentBit != 0 {
			change(4, 1+i, manager&^3|managerCommitted)
		}
		if state[0]&abortSentBit != 0 {
			change(5, 1+i, manager&^3|managerAborted)
		}
	}

	if undecided && ready == p.Managers {
		change(6, 0, managerCommitted|commitSentBit)
	}
	if undecided {
		change(7, 0, managerAborted|abortSentBit)
	}
}

// Judge returns 1 if one resource manager has committed and another has aborted.
func (p *TwoPhase) Judge(state []uint64) uint32 { return checkCommitAgreement(state[1:]) }

func checkCommitAgreement(managers []uint64) uint32 {
	seen := 0
	for _, manager := range managers {
		seen |= 1 << (manager & 3)
	}
	if seen&(1<<managerCommitted) != 0 && seen&(1<<managerAborted) != 0 {
		return 1
	}
	return 0
}

// Canonical sorts the resource managers if Sorted is set.
func (p *TwoPhase) Canonical(state []uint64) {
	if p.Sorted {
		p.canonicalizer.canonicalize(state, 1, nil)
	}
}

// TCommit models TCommit.tla, the specification that two-phase commit implements. A state has one
// word for each resource manager.
type TCommit struct{ Managers int }

// Words implements explore.Model.
func (c TCommit) Words() int { return c.Managers }

// Start emits the initial state, in which all managers are working.
func (c TCommit) Start(emit func([]uint64)) { emit(make([]uint64, c.Managers)) }

// Next emits the transitions in which a manager prepares, commits or aborts.
func (c TCommit) Next(state []uint64, emit func(explore.Action, []uint64)) {
	seen := 0
	for _, manager := range state {
		seen |= 1 << manager
	}
	for i, manager := range state {
		become := func(s uint64) {
			next := append([]uint64(nil), state...)
			next[i] = s
			emit(explore.Action(i<<2)|explore.Action(s), next)
		}
		if manager == managerWorking {
			become(managerPrepared)
		}
		if manager == managerPrepared && seen&(1<<managerWorking|1<<managerAborted) == 0 {
			become(managerCommitted)
		}
		if manager <= managerPrepared && seen&(1<<managerCommitted) == 0 {
			become(managerAborted)
		}
	}
}

// Judge returns 1 if one resource manager has committed and another has aborted.
func (c TCommit) Judge(state []uint64) uint32 { return checkCommitAgreement(state) }
