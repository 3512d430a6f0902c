package engine

import (
	"context"
	"fmt"

	"github.com/synodlab/synod/native/internal/engine/base"
)

// DoInAnyState is like Do, but also works while this node's state is wrong. It is for the entries
// that replace that state. An error of ctx also wraps base.ErrUnknownOutcome.
func (n *Node) DoInAnyState(ctx context.Context, command []byte) ([]byte, error) {
	response, err := n.do(ctx, command, n.awaitAvailable)
	if err != nil && err == ctx.Err() {
		err = fmt.Errorf("%w: %w", base.ErrUnknownOutcome, err)
	}
	return response, err
}

// LogRestoreLoss logs why the user's machine has failed to restore a snapshot.
func (n *Node) LogRestoreLoss() { n.loop.hashChecker.LogRestoreLoss() }
