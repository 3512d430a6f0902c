package rsm

import (
	"context"
	"errors"

	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/plain"
)

// Every error of this package wraps one of these values, or the error of the caller's context.
var (
	// ErrUnknownOutcome means that a command may have taken effect, or may still do so. After any
	// other error it has not, and never will.
	ErrUnknownOutcome = base.ErrUnknownOutcome
	// ErrNoLeader means that this node found no leader within four seconds or four election
	// timeouts, whichever is longer, or that it is new and has not caught up yet. Try again, here
	// or at another node. A node that was removed from the group also returns this error, and then
	// only another node can help.
	ErrNoLeader = base.ErrNoLeader
	// ErrBusy means that 256 MiB of commands are already waiting at this node, that a command would
	// have missed its deadline behind others, or that a request waited too long for other requests
	// or for a node to catch up. Try again after a pause.
	ErrBusy = base.ErrBusy
	// ErrTooLarge means that a command is 1.5 MiB or larger.
	ErrTooLarge = base.ErrTooLarge
	// ErrStopped means that this node has stopped.
	ErrStopped = base.ErrStopped
	// ErrInvalid means that an argument or the configuration cannot be used. Examples are an
	// address that is taken, an unreadable certificate, and the data directory of another node.
	ErrInvalid = errors.New("invalid argument")
	// ErrRefused means that a change does not fit the group as it is, as when you add a voter or
	// remove the last one. Trying again does not help.
	ErrRefused = errors.New("the change was refused")
	// ErrStorage means that this node could not load or store its state: the data directory is
	// locked, full or damaged, or the machine has returned an error, which is wrapped too.
	ErrStorage = errors.New("storage failure")
)

// sentinelErrors lists the values that an error of this package may wrap.
var sentinelErrors = [...]error{
	ErrUnknownOutcome, ErrNoLeader, ErrBusy, ErrTooLarge, ErrStopped,
	ErrInvalid, ErrRefused, ErrStorage, ErrVersion, context.Canceled, context.DeadlineExceeded,
}

// classifyError makes an error wrap one of sentinelErrors, without changing its text. It uses the
// class otherwise unless it knows a better one.
func classifyError(err, otherwise error) error {
	if err == nil {
		return nil
	}
	for _, class := range sentinelErrors {
		if errors.Is(err, class) {
			return err
		}
	}
	switch {
	case errors.Is(err, base.ErrBehind):
		return classifiedError{err, ErrBusy}
	case errors.As(err, new(*base.MismatchError)), errors.Is(err, plain.ErrNotRestorable):
		return classifiedError{err, ErrInvalid}
	case errors.As(err, new(*base.LevelError)), errors.As(err, new(*disk.VersionError)):
		return classifiedError{err, ErrVersion}
	}
	return classifiedError{err, otherwise}
}

type classifiedError struct{ cause, sentinel error }

func (e classifiedError) Error() string   { return e.cause.Error() }
func (e classifiedError) Unwrap() []error { return []error{e.cause, e.sentinel} }
