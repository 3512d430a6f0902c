package engine

import (
	"context"
	"fmt"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/request"
)

// Keep makes this node serve regardless of rivals, now and after any restart. The caller names the
// node, so that a wrong address does not choose the wrong cluster.
func (n *Node) Keep(ctx context.Context, id paxos.NodeID) error {
	const pause, attempts = 50 * time.Millisecond, 200
	if id != n.cfg.Node {
		return newMemberChangeError("this is node %d: set --endpoint to the address of node %d",
			n.cfg.Node, id)
	}

	for range attempts {
		err := n.callInLoop(ctx, func(c *request.Call) {
			switch {
			case !n.loop.replica.IsOpen(): // its probation has not been loaded yet
				c.Answer(nil, base.ErrNotReady)
			case n.loop.rivals.EndProbation():
				c.Answer(nil, nil)
			default:
				c.Answer(nil, base.ErrBusy)
			}
		})
		if err != base.ErrBusy {
			return err
		}
		if err := n.Wait(ctx, nil, pause); err != base.ErrTimeout {
			return err
		}
	}

	return fmt.Errorf("the node has not been able to remove its file %s, and keeps trying: check its disk",
		datafile.Probation)
}
