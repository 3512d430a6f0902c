package durable

import (
	"context"
	"errors"
	"fmt"
	"unicode/utf8"
)

// ErrUnknownOutcome means that a command may have taken effect, or may still do so, but at most
// once. After any other error it has not, and never will.
var ErrUnknownOutcome = errors.New("the outcome of the command is unknown")

// ErrResultGone means that the command has taken effect, but that the group has given up its large
// result to save memory. Do not retry. Such an error also matches [ErrUnknownOutcome].
var ErrResultGone = errors.New("the command has run, but its large result is no longer kept")

// maxInputBytes is the size of a command that fits into a log entry of 64 KiB in base64.
const maxInputBytes = 48_000

// maxKeyBytes is the limit of the JavaScript client, whose characters take at least one byte each.
const maxKeyBytes = 256

// A Group is a handler's client for three Durable Objects that replicate one machine. Any goroutine
// may call its methods. Outside a Worker, they return an error.
type Group struct {
	// Name is passed to the JavaScript function that you gave to goWorker, which selects the
	// objects. The first call creates them.
	Name string
}

// Do executes a command of up to 48,000 bytes exactly once, and returns the result of Apply. By
// then, two objects have stored the command. If an object fails, Do tries the others, for ten
// seconds by default. Test an error for [ErrUnknownOutcome] before you retry, or use
// [Group.DoWithKey].
func (g Group) Do(ctx context.Context, command []byte) (result []byte, err error) {
	return g.DoWithKey(ctx, "", command)
}

// DoWithKey is like [Group.Do], but is safe to repeat after any error. For ten minutes after the
// command is executed, a call with the same idempotency key gets the first result, and a different
// command with that key is refused. The key is UTF-8 of up to 256 bytes, and "" is no key.
// If the group has given up that result, the error matches [ErrResultGone].
func (g Group) DoWithKey(ctx context.Context, key string, command []byte) (result []byte, err error) {
	if len(key) > maxKeyBytes || !utf8.ValidString(key) {
		return nil, fmt.Errorf("the key %.40q must be UTF-8 of at most %d bytes", key, maxKeyBytes)
	}
	r := g.call(ctx, "propose", key, command)
	if r.err != nil && !r.refused {
		return nil, fmt.Errorf("%w: %w", ErrUnknownOutcome, r.err)
	}
	return r.result, r.err
}

// Read passes a query of up to 48,000 bytes to the function that was given to [Register], and
// returns its answer. The read is linearizable: the state includes every command that was
// acknowledged before the call.
func (g Group) Read(ctx context.Context, query []byte) (answer []byte, err error) {
	r := g.call(ctx, "read", "", query)
	return r.result, r.err
}

type reply struct {
	result  []byte
	err     error
	refused bool // the call has certainly had no effect
}

func refusal(err error) reply { return reply{err: err, refused: true} }

// call invokes a method of the group's JavaScript client.
func (g Group) call(ctx context.Context, method, key string, input []byte) reply {
	if err := ctx.Err(); err != nil {
		return refusal(err)
	}
	if len(input) > maxInputBytes {
		return refusal(fmt.Errorf("the command or query has %d bytes, but at most %d are allowed",
			len(input), maxInputBytes))
	}
	// JavaScript would replace the invalid bytes, so that different names would share a group.
	if !utf8.ValidString(g.Name) {
		return refusal(fmt.Errorf("the group's name %q is not valid UTF-8", g.Name))
	}
	return callBinding(ctx, g.Name, method, key, input)
}
