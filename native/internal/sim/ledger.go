package sim

import (
	"context"
	"errors"

	"github.com/synodlab/synod/native/internal/engine/base"
)

// A Ledger checks that commands are executed at most once, and that commands and reads are
// linearizable. A Service identifies each command by a tag, and reports the position (a slot or a
// revision) at which the command takes effect in the cluster's history.
//
// Because the order of the history is known, checking linearizability needs no search. It holds if
// every response matches the history at some position, and that position is not lower than any
// position that a client had seen before the request began.
type Ledger struct {
	world            *World
	commands         []trackedCommand // indexed by tag
	maxAckedPosition uint64           // the highest position that any client has seen
}

type trackedCommand struct {
	ackedPositionAtStart uint64 // the value of Ledger.maxAckedPosition when the command began
	executedPosition     uint64 // 0 until the command is executed
	refused              bool
}

// NewLedger returns an empty ledger.
func NewLedger(w *World) *Ledger { return &Ledger{world: w} }

// Begin records that a client is about to send a command, and returns the command's tag.
func (l *Ledger) Begin() (tag int) {
	l.commands = append(l.commands, trackedCommand{ackedPositionAtStart: l.maxAckedPosition})
	return len(l.commands) - 1
}

// Executed records that the command with the given tag took effect at the given position (a slot or
// a revision) in the cluster's history.
func (l *Ledger) Executed(tag int, position uint64) {
	switch c := &l.commands[tag]; {
	case c.executedPosition != 0:
		l.world.Fail("exactly once", "command %d was executed twice, at positions %d and %d", tag,
			c.executedPosition, position)
	case c.refused:
		l.world.Fail("exactly once", "command %d was executed after it had been refused", tag)
	case position <= c.ackedPositionAtStart:
		l.world.Fail("linearizability",
			"command %d was executed at position %d, but a client had seen position %d before the command began",
			tag, position, c.ackedPositionAtStart)
	default:
		c.executedPosition = position
	}
}

// Succeeded records that a command has returned a result, and returns the slot or revision at which
// the command took effect.
func (l *Ledger) Succeeded(tag int) (position uint64) {
	position = l.commands[tag].executedPosition
	if position == 0 {
		l.world.Fail("exactly once", "command %d returned a result but was not executed", tag)
	}
	l.maxAckedPosition = max(l.maxAckedPosition, position)
	l.world.result.Answers++
	return position
}

// Failed records that a command has returned an error. Unless the error means that the outcome is
// unknown, the command must never be executed. Pass a nil error if the state machine rejected the
// command.
func (l *Ledger) Failed(tag int, err error) {
	if errors.Is(err, base.ErrUnknownOutcome) || errors.Is(err, context.DeadlineExceeded) {
		return
	}
	if c := &l.commands[tag]; c.executedPosition != 0 {
		l.world.Fail("exactly once", "command %d was executed, but its client got an error: %v",
			tag, err)
	} else {
		c.refused = true
	}
}

// BeginRead records the start of a read. Call the returned function with the slot or revision that
// the read observed, to check that the read is not stale.
func (l *Ledger) BeginRead() (end func(position uint64)) {
	floor := l.maxAckedPosition
	return func(position uint64) {
		if position < floor {
			l.world.Fail("linearizability",
				"a read returned the state at position %d, but a client had seen position %d before the read began",
				position, floor)
		}
		l.maxAckedPosition = max(l.maxAckedPosition, position)
		l.world.result.Answers++
	}
}
