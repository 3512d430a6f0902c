package sim

import (
	"context"
	"errors"

	"github.com/synodlab/synod/native/internal/rsm/base"
)

// A Ledger checks that commands are executed at most once, and that commands and reads are
// linearizable. A Service gives each command a tag, and reports the position at which the command
// takes effect in its one history: a slot, or a revision.
//
// With a single history, linearizability needs no search. It holds if every answer agrees with the
// history at some position, and that position is not before any that was answered earlier.
type Ledger struct {
	w        *World
	commands []ledgerEntry // by tag
	answered uint64        // the highest position that any client has seen
}

type ledgerEntry struct {
	floor    uint64 // Ledger.answered when the command began
	position uint64 // 0 until it is executed
	refused  bool
}

// NewLedger returns an empty ledger.
func NewLedger(w *World) *Ledger { return &Ledger{w: w} }

// Begin returns the tag of a command that begins now.
func (l *Ledger) Begin() (tag int) {
	l.commands = append(l.commands, ledgerEntry{floor: l.answered})
	return len(l.commands) - 1
}

// Executed notes that the history has a command at a position.
func (l *Ledger) Executed(tag int, position uint64) {
	switch c := &l.commands[tag]; {
	case c.position != 0:
		l.w.Fail("exactly once", "command %d is executed at %d and at %d", tag, c.position,
			position)
	case c.refused:
		l.w.Fail("exactly once", "command %d is executed after it was refused", tag)
	case position <= c.floor:
		l.w.Fail("linearizability", "command %d is executed at %d, though a client had seen %d "+
			"before it began", tag, position, c.floor)
	default:
		c.position = position
	}
}

// Succeeded notes that a command has returned a result, and returns its position.
func (l *Ledger) Succeeded(tag int) (position uint64) {
	position = l.commands[tag].position
	if position == 0 {
		l.w.Fail("exactly once", "command %d has returned a result, but was not executed", tag)
	}
	l.answered = max(l.answered, position)
	l.w.result.Answers++
	return position
}

// Failed notes that a command has returned an error. Unless the error leaves the outcome open, the
// command must never be executed. A nil error stands for a refusal by the machine.
func (l *Ledger) Failed(tag int, err error) {
	if errors.Is(err, base.ErrUnknownOutcome) || errors.Is(err, context.DeadlineExceeded) {
		return
	}
	if c := &l.commands[tag]; c.position != 0 {
		l.w.Fail("exactly once", "command %d was executed, but its client was told: %v", tag, err)
	} else {
		c.refused = true
	}
}

// BeginRead returns a function that checks the position at which a read that begins now ends.
func (l *Ledger) BeginRead() (end func(position uint64)) {
	floor := l.answered
	return func(position uint64) {
		if position < floor {
			l.w.Fail("linearizability", "a read sees the state at %d, though a client had seen %d "+
				"before it began", position, floor)
		}
		l.answered = max(l.answered, position)
		l.w.result.Answers++
	}
}
