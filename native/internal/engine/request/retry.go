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
func (ps *Proposals) CheckTimeouts(now paxos.Time) {
	ps.scanQueue(now)

	orphaned := false
	awaited := false
	stranded := ps.strandedByDisk()
	var silent []*Proposal
	for _, p := range ps.inFlight {
		awaited = awaited || (p.state == proposalForwarded && !p.urgent)
		switch {
		case p.state == proposalQueued: // scanQueue handles queued commands
		case stranded || !ps.clientWaits(now, p, p.deadline):
			silent = append(silent, p)
		case ps.replica.Ballot() != p.ballot:
			orphaned = true
		case p.state == proposalForwarded && ps.shouldResendToLeader(now, p):
			silent = append(silent, p)
		}
	}

	// The leader silently drops a command whose client has gone, and nobody resends it.
	if !awaited && ps.replica.LiveLeader() != ps.cfg.Node &&
		now-ps.window.progressAt > paxos.Time(base.ResendAfter) {
		ps.window.forgetCommands()
	}

	slices.SortFunc(silent, bySeq) // the order of a map must not decide what the node does
	for _, p := range silent {
		// Calling clientWaits again is safe, because its result can only change from true to false.
		if stranded {
			ps.finish(p, nil, fmt.Errorf("%w: %v", base.ErrUnknownOutcome, base.ErrUnwritable))
		} else if !ps.clientWaits(now, p, p.deadline) {
			ps.cancelForwarded(p)
			if now >= p.dueAt {
				ps.noteLatency(p, now) // it would have needed at least this long
			}
			ps.finish(p, nil, base.TimeoutError{
				Err: fmt.Errorf("%w: no answer in time", base.ErrUnknownOutcome),
			})
		} else {
			p.inDoubt = true
			ps.forward(now, p)
		}
	}

	if ps.newLeaderBarrier != nil {
		ps.retryAfterLeaderChange()
	} else if orphaned && ps.replica.LiveLeader() != paxos.NoNode {
		ps.newLeaderBarrier = ps.reads.enqueueWithoutDeadline()
		ps.barrierBallot = ps.replica.Ballot()
	}
}

func bySeq(a, b *Proposal) int { return cmp.Compare(a.id.Seq, b.id.Seq) }

// retryAfterLeaderChange requeues the commands that were given to earlier leaders, once this node
// has executed all proposals that the new leader recovered. A command that is still unanswered by
// then was most likely lost. If it was not, the session table executes only the first copy (B-31).
func (ps *Proposals) retryAfterLeaderChange() {
	if !ps.newLeaderBarrier.ended {
		return
	}
	ps.newLeaderBarrier = nil
	var again []*Proposal
	for _, p := range ps.inFlight {
		if p.state != proposalQueued && p.ballot < ps.barrierBallot {
			again = append(again, p)
		}
	}
	slices.SortFunc(again, bySeq)
	for _, p := range again {
		p.inDoubt = true
		ps.requeue(p)
	}
}
