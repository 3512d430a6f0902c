package request

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

// CheckTimeouts retries or ends the commands that might otherwise never be answered: those whose
// leader has been replaced, whose frames were lost, whose deadline has passed, or whose client is
// gone.
func (k *Proposals) CheckTimeouts(now paxos.Time) {
	for len(k.abandonedCommands) > 0 &&
		now-k.abandonedCommands[0].dispatchedAt > 2*k.noLeaderTimeout {
		k.dropOldestAbandoned()
	}
	orphaned := false
	var silent []*Proposal
	for _, p := range k.inFlight {
		switch {
		case p.state == proposalQueued: // expire handles queued commands
		case k.resendWindowClosed(now, p):
			silent = append(silent, p)
		case k.replica.Ballot() != p.ballot:
			orphaned = true
		case p.state == proposalForwarded && k.shouldResendToLeader(now, p):
			silent = append(silent, p)
		}
	}
	slices.SortFunc(silent, bySeq) // the order of a map must not decide what the node does
	for _, p := range silent {
		// Calling resendWindowClosed again is safe, because its result can only change from false
		// to true.
		if k.resendWindowClosed(now, p) {
			k.cancelForwarded(p)
			k.keepAbandonedInForecast(p)
			k.finish(p, nil, fmt.Errorf("%w: no answer in time", base.ErrUnknownOutcome))
		} else {
			p.inDoubt = true
			k.forward(now, p)
		}
	}
	if k.newLeaderBarrier != nil {
		k.retryAfterLeaderChange()
	} else if orphaned && k.replica.LiveLeader() != paxos.NoNode {
		k.newLeaderBarrier, k.barrierBallot = k.reads.enqueueWithoutDeadline(), k.replica.Ballot()
	}
}

// resendWindowClosed reports whether a command must not be sent any more. That is the case if it is
// overdue, or if too many later commands have been sent. The session table remembers only each
// process's most recent commands, so it might soon be unable to recognize a duplicate of this one.
func (k *Proposals) resendWindowClosed(now paxos.Time, p *Proposal) bool {
	return p.overdue(now) && !k.clientHasTimeLeft(p) || p.id.Seq+base.PendingCommands < k.lastSeq
}

func bySeq(a, b *Proposal) int { return cmp.Compare(a.id.Seq, b.id.Seq) }

// retryAfterLeaderChange requeues the commands that were given to earlier leaders, once this node
// has executed all proposals that the new leader recovered. A command that is still unanswered by
// then was most likely lost. If it was not, the session table executes only the first copy (B-31).
func (k *Proposals) retryAfterLeaderChange() {
	if !k.newLeaderBarrier.ended {
		return
	}
	k.newLeaderBarrier = nil
	var again []*Proposal
	for _, p := range k.inFlight {
		if p.state != proposalQueued && p.ballot < k.barrierBallot {
			again = append(again, p)
		}
	}
	slices.SortFunc(again, bySeq)
	others := k.queue
	k.queue = nil
	for _, p := range again {
		p.inDoubt = true
		k.requeue(p, 0)
	}
	for _, p := range others { // these are newer, so they go last
		k.enqueue(p)
	}
}
