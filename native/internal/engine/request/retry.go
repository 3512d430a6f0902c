package request

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// CheckTimeouts retries or ends the commands that might otherwise never be answered: those whose
// frames were lost, whose deadline has passed, or whose client is gone.
func (ps *Proposals) CheckTimeouts(now paxos.Time) {
	ps.scanQueue(now)

	awaited := false
	stranded := ps.strandedByDisk()
	var silent []*Proposal
	for p := range ps.inFlight.all() {
		awaited = awaited || (p.state == proposalForwarded && !p.urgent)
		switch {
		case p.state == proposalQueued: // scanQueue handles queued commands
		case stranded || !ps.clientWaits(now, p, p.deadline):
			silent = append(silent, p)
		case ps.core.Ballot() != p.ballot: // FollowLeader handles the commands of earlier leaders
		case p.state == proposalForwarded && ps.shouldResendToLeader(now, p):
			silent = append(silent, p)
		}
	}

	// The leader silently drops a command whose client has gone, and nobody resends it.
	if !awaited && ps.core.LiveLeader() != ps.cfg.Node &&
		now-ps.window.progressAt > paxos.Time(base.ResendAfter) {
		ps.window.forgetCommands()
	}

	slices.SortFunc(silent, bySeq)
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
}

// FollowLeader takes the next step toward retrying the commands whose leader has been replaced. It
// reports whether there may be a new read or command to dispatch.
func (ps *Proposals) FollowLeader() (progressed bool) {
	if ps.newLeaderBarrier != nil {
		if !ps.newLeaderBarrier.ended {
			return false
		}
		ps.retryAfterLeaderChange()
		return true
	}

	ballot := ps.core.Ballot()
	if ballot == ps.barrierBallot || ps.core.LiveLeader() == paxos.NoNode {
		return false
	}
	ps.barrierBallot = ballot
	for p := range ps.inFlight.all() {
		if p.state != proposalQueued && p.ballot != ballot {
			ps.newLeaderBarrier = ps.reads.enqueueWithoutDeadline()
			return true
		}
	}
	return false
}

func bySeq(a, b *Proposal) int { return cmp.Compare(a.id.Seq, b.id.Seq) }

// retryAfterLeaderChange requeues the commands that were given to earlier leaders, once this node
// has executed all proposals that the new leader recovered. A command that is still unanswered by
// then was most likely lost. If it was not, the session table executes only the first copy (B-31).
func (ps *Proposals) retryAfterLeaderChange() {
	ps.newLeaderBarrier = nil
	var again []*Proposal
	for p := range ps.inFlight.all() {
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
