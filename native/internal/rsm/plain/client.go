package plain

import (
	"context"
	"fmt"

	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/engine"
)

// Do implements rsm.Group.Do. maxBytes is the cluster's size limit for an entry.
func Do(ctx context.Context, n *engine.Node, maxBytes int, command []byte) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if len(command) >= maxBytes { // the entry needs one more byte, for its kind
		return nil, fmt.Errorf("%w: it has %d bytes, and the limit is %d", base.ErrTooLarge,
			len(command), maxBytes-1)
	}
	entry := append(append(make([]byte, 0, 1+len(command)), userCommand), command...)
	result, err := n.Do(ctx, entry)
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
	// read runs on another goroutine, where a panic would end the whole process.
	var panicked any
	err := n.Read(ctx, func() {
		defer func() { panicked = recover() }()
		read()
	})
	if panicked != nil {
		panic(panicked)
	}
	return err
}
