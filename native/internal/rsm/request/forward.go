package request

import (
	"bytes"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/peer"
	"github.com/synodlab/synod/native/wire"
)

// A follower forwards its commands to the leader. This file implements both sides of that exchange.

// These constants limit the number and size of forwarded commands that the leader queues until it
// can propose them. The count is large enough for all pending commands of two followers.
const (
	maxForwardedQueued = 2 * base.PendingCommands
	maxForwardedBytes  = 64 << 20
)

// maxForwardedTimeout keeps a timeout within the range of a frame.
const maxForwardedTimeout = 30 * 24 * time.Hour

// forward sends a command to the node that is the leader at the command's ballot.
func (k *Proposals) forward(now paxos.Time, p *Proposal) {
	p.markSent(now)
	var f []byte
	if buf, tag := k.peers.Buffer(), k.peers.Tag(); k.peers.Current().Has(p.leader) {
		f = frame.AppendTimedForward(buf, tag, k.timeLeft(p), p.ballot, p.id, p.command)
	} else {
		f = frame.AppendForward(buf, tag, p.ballot, p.id, p.command)
	}
	k.peers.Send(p.leader, wire.Bulk, f)
	k.peers.NoteForwarded(p.leader, len(f))
}

// timeLeft returns the remaining timeout of a forwarded command.
func (k *Proposals) timeLeft(p *Proposal) time.Duration {
	left := time.Duration(p.deadline - k.loopTurn.Now)
	if client, known := k.clientTimeLeft(p); known {
		left = client
	}
	return max(left, time.Millisecond) // a timeout of 0 would cancel the command
}

// clientTimeLeft returns the time until the deadline of a command's client, if it has one.
func (k *Proposals) clientTimeLeft(p *Proposal) (left time.Duration, known bool) {
	if w, ok := p.waiter.(DeadlineWaiter); ok {
		if at, known := w.Deadline(); known {
			return min(max(at.Sub(k.loopTurn.Wall), 0), maxForwardedTimeout), true
		}
	}
	return 0, false
}

// shouldResendToLeader reports whether a forwarded command should be sent again. As long as earlier
// commands keep finishing, it is only waiting behind them. A second copy would then add to the
// load, and turn a later refusal into an unknown outcome.
func (k *Proposals) shouldResendToLeader(now paxos.Time, p *Proposal) bool {
	timeout := k.peers.ResendTimeout(p.leader, len(p.command))
	if k.applyQueue.Speed.BusyFor(now) >= timeout/2 && !p.urgent {
		return false // the command may be waiting for this node's own state machine
	}
	last := k.laneProgressFor(p)
	return p.unansweredFor(now, timeout) &&
		(p.urgent || p.id.Seq < last.commandSeq || now-last.executedAt >= timeout)
}

// isBulkTraffic reports whether a command waits its turn on the link. Other commands may overtake
// it.
func (p *Proposal) isBulkTraffic() bool { return len(p.command) > peer.SmallFrame && !p.urgent }

// laneProgress says which forwarded command was executed last, and when.
type laneProgress struct {
	commandSeq uint64
	executedAt paxos.Time
}

// laneProgressFor returns the progress of the commands that stay in order with p.
func (k *Proposals) laneProgressFor(p *Proposal) *laneProgress {
	if p.isBulkTraffic() {
		return &k.lastBulkExecution
	}
	return &k.lastSmallExecution
}

// updateLaneProgress records that a command of this node was executed.
func (k *Proposals) updateLaneProgress(p *Proposal) {
	if p.state == proposalForwarded && !p.urgent {
		*k.laneProgressFor(p) = laneProgress{p.id.Seq, k.loopTurn.Now}
		k.releaseForwardWindow(p)
	}
}

// releaseForwardWindow records that a command, and all before it, no longer count as being on the
// link.
func (k *Proposals) releaseForwardWindow(p *Proposal) {
	if p.isBulkTraffic() {
		k.lastDeliveredBulkSeq = max(k.lastDeliveredBulkSeq, p.id.Seq)
	}
}

// cancelForwarded notifies the leader that a forwarded command is no longer wanted, for example
// because its client has disconnected. The leader may have proposed it already.
func (k *Proposals) cancelForwarded(p *Proposal) {
	if p.state == proposalForwarded && k.peers.Current().Has(p.leader) {
		k.peers.Send(p.leader, wire.Bulk,
			frame.AppendTimedForward(k.peers.Buffer(), k.peers.Tag(), 0, p.ballot, p.id, nil))
	}
}

// OnForward handles a command forwarded by a peer that believes this node to be the leader at
// f.Ballot. The command is proposed at that ballot or not at all, so that no two leaders propose
// it. Duplicates are detected before the ballot is checked: the first copy may still be chosen, so
// a duplicate must not be refused.
func (k *Proposals) OnForward(from paxos.NodeID, f *frame.Frame) {
	left, urgent := f.TimeLeft, k.cfg.Codec.IsUrgent(f.Body)
	if f.Kind == frame.Forward {
		left = 2 * k.cfg.LeaderWait() // no node waits longer
	}
	switch {
	// A peer's command with this process's client ID would be mistaken for a local one.
	case f.ID.Client == 0 || f.ID.Client == k.clientID || len(f.Body) > k.cfg.Limits.EntryBytes:
		k.counters.Drop(base.DropGarbage)
		return
	case left == 0:
		if p := k.fromPeers[f.ID]; p != nil && p.from == from && p.state == proposalQueued {
			k.untrackPeerCommand(p)
		}
		return
	case k.fromPeers[f.ID] != nil:
		return // a duplicate; the peer will learn the outcome of the first copy
	case k.replica.Role() != paxos.Leader || k.replica.Ballot() != f.Ballot ||
		k.forwardedQueued >= maxForwardedQueued+urgentCommandHeadroom || !urgent &&
		(k.forwardedQueued >= maxForwardedQueued || k.forwardedBytes >= maxForwardedBytes):
		k.sendOutcome(from, f.ID, frame.Refused)
		return
	}
	p := &Proposal{command: bytes.Clone(f.Body), ballot: f.Ballot, boundToBallot: true,
		urgent: urgent}
	p.id, p.from, p.deadline = f.ID, from, k.loopTurn.Now+paxos.Time(left)
	p.arrivedAt = k.loopTurn.Now
	k.fromPeers[f.ID] = p
	k.forwardedQueued++
	k.forwardedBytes += len(p.command)
	k.enqueue(p)
}

// onForwardedDequeued records that a forwarded command has left the queue.
func (k *Proposals) onForwardedDequeued(p *Proposal) {
	k.forwardedQueued--
	k.forwardedBytes -= len(p.command)
}

// finishPeerCommand finishes a forwarded command, and notifies the peer if it was lost or its
// outcome is unknown. The peer learns of a chosen command by executing it.
func (k *Proposals) finishPeerCommand(p *Proposal, o paxos.Outcome) {
	switch o {
	case paxos.Decided:
		// The peer answers only at the end of a job, which also executes later commands.
		now := k.loopTurn.Now
		waits := k.applyQueue.Speed.TimeFor(int(p.slot - min(p.slot, k.applyQueue.Applied)))
		k.dispatchLatency.observe(now, p.dispatchedAt, now-p.dispatchedAt+waits*3/2)
	case paxos.Lost:
		k.sendOutcome(p.from, p.id, frame.Lost)
	case paxos.Unknown:
		k.sendOutcome(p.from, p.id, frame.Unknown)
	}
	k.untrackPeerCommand(p)
}

// refusePeerCommand notifies the peer that its command was not proposed.
func (k *Proposals) refusePeerCommand(p *Proposal) {
	k.sendOutcome(p.from, p.id, frame.Refused)
	k.untrackPeerCommand(p)
}

// untrackPeerCommand stops tracking a forwarded command.
func (k *Proposals) untrackPeerCommand(p *Proposal) {
	if p.state == proposalQueued {
		k.onForwardedDequeued(p)
	}
	p.state = proposalAnswered
	delete(k.fromPeers, p.id)
}

func (k *Proposals) sendOutcome(to paxos.NodeID, id frame.ID, f frame.Outcome) {
	k.peers.Send(to, wire.Bulk, frame.AppendForwardResult(k.peers.Buffer(), k.peers.Tag(), id, f))
}

// OnForwardResult handles the leader's report that a forwarded command failed, and queues the
// command for another attempt. The report is conclusive only if the command was sent once. If it
// was resent, an earlier copy may have been chosen (B-22).
func (k *Proposals) OnForwardResult(now paxos.Time, from paxos.NodeID, f *frame.Frame) {
	p := k.inFlight[f.ID]
	if p == nil || p.state != proposalForwarded || p.leader != from {
		return
	}
	k.releaseForwardWindow(p)
	if f.Outcome == frame.Busy {
		k.noteMissedDeadline(p)
		// If the command was resent, the first copy may still succeed.
		if !p.inDoubt {
			k.finish(p, nil, errOverloaded)
		}
		return
	}
	p.inDoubt = p.inDoubt || f.Outcome == frame.Unknown
	k.requeue(p, now+base.TimeoutPeriod)
}
