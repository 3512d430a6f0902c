package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/request"
)

var (
	errStillOnProbation = fmt.Errorf(
		"the node has not been able to remove its file %s, and keeps trying: check its disk",
		datafile.Probation)
	errStillReplaced = errors.New(
		"the cluster has not recorded the end of its stop yet: start a majority of its voters, and try again")
)

// Keep makes this node serve regardless of rivals, now and after any restart. If a replica has taken
// over, the whole cluster forgets that replica, and serves again. The caller names the node, so that
// a wrong address does not choose the wrong cluster.
func (n *Node) Keep(ctx context.Context, id paxos.NodeID) (err error) {
	const pause, attempts = 50 * time.Millisecond, 300
	if id != n.cfg.Node {
		return newMemberChangeError("this is node %d: set --endpoint to the address of node %d",
			n.cfg.Node, id)
	}

	n.inbox.queueCall(n.loop.succession.AskAgain)
	for range attempts {
		err = n.callInLoop(ctx, func(c *request.Call) { c.Answer(nil, n.loop.tryToKeep()) })
		if err != errStillOnProbation && err != errStillReplaced {
			return err
		}
		if err := n.Wait(ctx, nil, pause); err != base.ErrTimeout {
			return err
		}
	}
	return err
}

// tryToKeep takes the next step of Keep, and returns nil if none is left.
func (l *eventLoop) tryToKeep() error {
	switch {
	case !l.core.IsOpen(): // its probation has not been loaded yet
		return base.ErrNotReady
	case l.succession.Replaced():
		return l.tryToUndoStop()
	case !l.rivals.EndProbation():
		return errStillOnProbation
	}
	return nil
}

// tryToUndoStop deletes the record of a replica that has taken over, unless that still answers.
// Without the record, nothing would stop either cluster.
func (l *eventLoop) tryToUndoStop() error {
	switch lasts, answered := l.succession.AskingAgain(); {
	case answered:
		return newMemberChangeError(
			"the replica that has taken over is still running, so clients could write to both clusters: stop all nodes of the new cluster first")
	case !lasts && l.proposals.InternalIdle():
		l.succession.Undo()
	}
	return errStillReplaced
}

// stoppedByRival reports whether this node has stopped serving because of another cluster. Any
// goroutine may call it.
func (l *eventLoop) stoppedByRival() bool { return l.rivals.Stopped() || l.succession.Replaced() }
