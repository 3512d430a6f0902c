package cli

import "fmt"

// These are the exit codes besides 0. ExitUnmet means that a check or a node failed. ExitBad means
// that the input was invalid, or that the output could not be written.
const (
	ExitUnmet = 1
	ExitBad   = 2
)

// Exit is an error with an exit code. Err is nil if the command has already explained itself.
type Exit struct {
	Code int
	Err  error
}

// Error implements error.
func (e *Exit) Error() string {
	if e.Err == nil {
		return ""
	}
	return e.Err.Error()
}

// Unwrap returns the cause.
func (e *Exit) Unwrap() error { return e.Err }

// BadInput gives err the exit code of bad input.
func BadInput(err error) error {
	if err == nil {
		return nil
	}
	return &Exit{ExitBad, err}
}

// BadInputf is BadInput for an error that fmt.Errorf makes of its arguments.
func BadInputf(format string, args ...any) error { return BadInput(fmt.Errorf(format, args...)) }

// Failed gives err the exit code of a node that could not start or had to stop.
func Failed(err error) error {
	if err == nil {
		return nil
	}
	return &Exit{ExitUnmet, err}
}
