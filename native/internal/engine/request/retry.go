package request

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// CheckTimeouts retries or ends the commands that might otherwise never be answered: those whose
// leader has been replaced, whose frames were lost, whose deadline has passed, or whose client is
// gone.
func (k *Proposals) CheckTimeouts(now paxos.Time) {
	k.scanQueue(now)
	orphaned, awaited, stranded := false, false, k.strandedByDisk()
	var silent []*Proposal
	for _, p := range k.inFlight {
		awaited = awaited || (p.state == proposalForwarded && !p.urgent)
		switch {
		case p.state == proposalQueued: // scanQueue handles queued commands
		case stranded || !k.clientWaits(now, p, p.deadline):
			silent = append(silent, p)
		case k.replica.Ballot() != p.ballot:
			orphaned = true
		case p.state == proposalForwarded && k.shouldResendToLeader(now, p):
			silent = append(silent, p)
		}
	}
	// The leader silently drops a command whose client has gone, and nobody resends it.
	if !awaited && k.replica.LiveLeader() != k.cfg.Node &&
		now-k.window.progressAt > paxos.Time(base.ResendAfter) {
		k.window.forgetCommands()
	}
	slices.SortFunc(silent, bySeq) // the order of a map must not decide what the node does
	for _, p := range silent {
		// Calling clientWaits again is safe, because its result can only change from true to false.
		if stranded {
			k.finish(p, nil, fmt.Errorf("%w: %v", base.ErrUnknownOutcome, base.ErrUnwritable))
		} else if !k.clientWaits(now, p, p.deadline) {
			k.cancelForwarded(p)
			if now >= p.dueAt {
				k.noteLatency(p, now) // it would have needed at least this long
			}
			k.finish(p, nil, base.TimeoutError{
				Err: fmt.Errorf("%w: no answer in time", base.ErrUnknownOutcome)})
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
	for _, p := range again {
		p.inDoubt = true
		k.requeue(p)
	}
}
