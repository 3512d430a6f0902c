package engine

import (
	"context"
	"fmt"
	"time"

	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/request"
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

// AwaitPeersThatAcceptStates returns an error unless every connected peer understands the entries
// that accept a state. It waits for a while, because a peer needs a moment to say so.
func (n *Node) AwaitPeersThatAcceptStates(ctx context.Context) error {
	const attempts, pause = 30, 100 * time.Millisecond
	for attempt := 1; ; attempt++ {
		err := n.callInLoop(ctx, func(c *request.Call) {
			var err error
			if old := n.loop.hashChecker.PeersThatCannotAcceptStates(); old != 0 {
				err = base.VersionError(fmt.Sprintf(
					"a state cannot be accepted while node %s runs Synod 0.12 or earlier: upgrade it first",
					base.NodesText(old)))
			}
			c.Answer(nil, err)
		})
		if err == nil || attempt == attempts {
			return err
		}
		if ended := n.Wait(ctx, nil, pause); ended != base.ErrTimeout {
			return ended
		}
	}
}

// LogRestoreLoss logs why the user's machine has failed to restore a snapshot.
func (n *Node) LogRestoreLoss() { n.loop.hashChecker.LogRestoreLoss() }
