package plain

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"

	"github.com/synodlab/synod/native/internal/engine"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// entryBufferPool holds the buffers of answered commands, of up to maxPooledEntryBytes bytes each.
var entryBufferPool = sync.Pool{New: func() any { return new([]byte) }}

const maxPooledEntryBytes = 4 << 10

// CheckSize returns an error if a command does not fit into an entry of maxBytes bytes.
func CheckSize(maxBytes int, command []byte) error {
	if len(command) >= maxBytes { // the entry needs one more byte, for its kind
		return fmt.Errorf("%w: it has %d bytes, and the limit is %d", base.ErrTooLarge,
			len(command), maxBytes-1)
	}
	return nil
}

// Do implements rsm.Group.Do. maxBytes is the cluster's size limit for an entry.
func Do(ctx context.Context, n *engine.Node, maxBytes int, command []byte) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if err := CheckSize(maxBytes, command); err != nil {
		return nil, err
	}
	entry := entryBufferPool.Get().(*[]byte)
	*entry = append(append(slices.Grow((*entry)[:0], 1+len(command)), entryUserCommand), command...)
	var result []byte
	err := n.RecordInitialState(ctx)
	if err == nil {
		result, err = n.Do(ctx, *entry)
	}
	// After an error, the engine may still use the entry.
	if err == nil && cap(*entry) <= maxPooledEntryBytes {
		entryBufferPool.Put(entry)
	}
	// The node may have learned that its state is wrong while the command was in flight.
	if wrong := n.CheckState(); err == nil && wrong != nil {
		return nil, fmt.Errorf("%w: %v", base.ErrUnknownOutcome, wrong)
	}
	// Wrap context errors too, so that a caller needs only one check to find out whether the
	// command may still take effect.
	if err != nil && err == ctx.Err() {
		err = fmt.Errorf("%w: %w", base.ErrUnknownOutcome, err)
	}
	return result, err
}

// Read implements rsm.Group.Read.
func Read(ctx context.Context, n *engine.Node, read func()) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	return guard(read, n, func(guarded func()) error { return n.Read(ctx, guarded) })
}

// Guard lets run call a user's function on one of the engine's goroutines. If that function panics
// or calls runtime.Goexit, the engine continues, and the caller of Guard does the same instead.
func Guard(read func(), run func(guarded func()) error) error { return guard(read, nil, run) }

// guard is like Guard. Unless n is nil, it also fails instead of calling read on a wrong state.
func guard(read func(), n *engine.Node, run func(guarded func()) error) error {
	if read == nil {
		read = func() {}
	}

	var outcome struct { // one variable needs only one allocation
		wrongState error
		panicked   any
		aborted    bool
	}
	err := run(func() {
		// The node may have learned that its state is wrong while the read was waiting.
		if n != nil {
			outcome.wrongState = n.CheckState()
		}
		if outcome.wrongState != nil {
			return
		}

		// Nothing can stop Goexit, so read needs a goroutine of its own. The engine waits for it,
		// which keeps a simulation deterministic.
		done := make(chan struct{})
		go func() {
			defer close(done)
			defer func() { outcome.panicked = recover() }()
			outcome.aborted = true
			read()
			outcome.aborted = false
		}()
		<-done
	})

	if outcome.panicked != nil {
		panic(outcome.panicked)
	} else if outcome.aborted {
		runtime.Goexit()
	}
	return cmp.Or(err, outcome.wrongState)
}
