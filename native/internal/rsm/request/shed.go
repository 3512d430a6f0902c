package request

import (
	"fmt"
	"slices"
	"sort"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
)

// This file decides which commands an overloaded node refuses. See "Overload" in the comment of
// package engine.

var errOverloaded = fmt.Errorf("%w: this one could not have finished in time, and was not executed",
	base.ErrBusy)

// loadSheddingState holds the measurements with which Proposals limits and refuses commands.
type loadSheddingState struct {
	ballot      paxos.Ballot // the latest one
	leaderSince paxos.Time   // since when its leader has been known

	predictor         latencyPredictor
	dispatchLatency   latencyEstimator
	abandonedCommands []abandonedCommand // in the order of their sequence numbers
	shedStrictlyUntil paxos.Time         // when the last refusal is forgotten

	// A leader uses these fields.
	proposeWindow     congestionWindow
	lastProposedSlot  paxos.Slot // of the last command that it proposed
	maxUnappliedSlots paxos.Slot // how many slots may be unexecuted

	// A follower uses these fields.
	forwardWindow                         congestionWindow
	lastDeliveredBulkSeq                  uint64 // of the last bulk command that has ended
	lastBulkExecution, lastSmallExecution laneProgress
	// A forwarded command with the timeout missedTimeout last ran out of time at deadlineMissedAt.
	deadlineMissedAt, missedTimeout paxos.Time
}

// updateLoadSheddingState takes note of chosen commands and of a change of leader.
func (k *Proposals) updateLoadSheddingState(now paxos.Time) {
	ballot := k.replica.Ballot()
	k.proposeWindow.noteCommandsFinished(now, ballot, uint64(k.replica.Prefix()))
	k.forwardWindow.noteCommandsFinished(now, ballot, k.lastDeliveredBulkSeq)
	// A wait for a leader says nothing about the load, and older slots may never be chosen.
	if k.ballot != ballot || k.replica.LiveLeader() == paxos.NoNode {
		k.ballot, k.leaderSince, k.lastProposedSlot = ballot, now, 0
		k.predictor = latencyPredictor{pendingWork: k.predictor.pendingWork}
		k.dispatchLatency = latencyEstimator{}
	}
}

// A commandLoadSample is the share of one command in the forecast.
type commandLoadSample struct {
	arrivedAt       paxos.Time
	dispatchedAt    paxos.Time // when it was proposed or first forwarded
	costBytes       int        // 0 if the forecast does not count the command
	wasFirstInQueue bool       // no other command of this node was ahead of it
}

// An abandonedCommand is in flight, but its client has given up. It still delays later
// commands, and under a heavy overload such commands are the only ones that show the latency.
type abandonedCommand struct {
	seq uint64
	commandLoadSample
}

// sheddable reports whether a command may be refused because of overload.
func (p *Proposal) sheddable() bool {
	return !p.urgent && !p.inDoubt && (p.waiter != nil || p.fromPeer())
}

// responseDeadline returns the time after which the answer to a command is useless.
func (k *Proposals) responseDeadline(p *Proposal) paxos.Time {
	if p.fromPeer() {
		return p.deadline
	}
	if p.answerDueAt == 0 {
		p.answerDueAt = p.arrivedAt + 2*k.noLeaderTimeout
		if left, known := k.clientTimeLeft(p); known {
			p.answerDueAt = k.loopTurn.Now + paxos.Time(left)
		}
	}
	return p.answerDueAt
}

// clientHasTimeLeft reports whether a command's client has a deadline that is still ahead. Such a
// command outlasts the node's own time limits, but only while there is a leader.
func (k *Proposals) clientHasTimeLeft(p *Proposal) bool {
	left, _ := k.clientTimeLeft(p)
	return left > 0 && !p.clientGone() && k.replica.LiveLeader() != paxos.NoNode
}

// admit reports whether a new command of a client is likely to finish in time, and if so adds it to
// the forecast.
func (k *Proposals) admit(now paxos.Time, p *Proposal) bool {
	if p.arrivedAt = now; !p.sheddable() {
		return true
	}
	f, work := &k.predictor, commandOverheadBytes+len(p.command)
	// A lone command is always admitted, because only a measurement can end the overload.
	if !f.isUncongested(now) && f.pendingWork > 0 && k.Busy() &&
		k.replica.LiveLeader() != paxos.NoNode {
		// A leader notices sooner than the forecast that the round trip has become longer.
		f.baseLatency = max(f.baseLatency, min(k.proposeWindow.minLatency, f.minLatency))
		// Leave a margin for errors, since a late command wastes its work.
		timeout := k.responseDeadline(p) - now
		limit := timeout - max(timeout-f.baseLatency, 0)/3
		if f.wouldExceedLimit(now, f.pendingWork+work, limit, timeout) {
			k.shedStrictlyUntil = max(k.shedStrictlyUntil, now+timeout)
			return false
		}
	}
	p.costBytes, p.wasFirstInQueue = work, f.pendingWork == 0
	f.addPendingWork(now, work)
	return true
}

// mayPropose reports whether the links, the disks and the state machine are ready for another
// command. Until then it stays in the queue, where it can still be overtaken or refused.
func (k *Proposals) mayPropose(now paxos.Time, p *Proposal) bool {
	s := &k.proposeWindow
	if !s.hasRoomFor(len(p.command)) ||
		k.lastProposedSlot >= k.applyQueue.Applied+k.maxUnappliedSlots {
		return false
	}
	return !s.mayBeCongested() || !s.wouldExceedLatency(now,
		min(paxos.Time(k.cfg.Election)/3, (k.responseDeadline(p)-p.arrivedAt)/6))
}

// mayForward is like mayPropose, for a follower. Its commands may spend most of their time in the
// leader's queue, because they would otherwise lose against the leader's own clients.
func (k *Proposals) mayForward(now paxos.Time, p *Proposal, leader paxos.NodeID) bool {
	s := &k.forwardWindow
	if !s.hasRoomFor(len(p.command)) || k.peers.Congested(leader) {
		return false
	}
	return !s.mayBeCongested() ||
		!s.wouldExceedLatency(now, (k.responseDeadline(p)-p.arrivedAt)*2/3)
}

// requiredTimeBudget returns the time that a command must have left when it leaves the queue, or 0
// if that is unknown.
func (k *Proposals) requiredTimeBudget(now paxos.Time) paxos.Time {
	takes := k.dispatchLatency.estimate(now)
	// At the end of a burst, no other command would gain from a refusal, so take the chance.
	ending := len(k.queue) <= k.dispatchLatency.commandsPerRoundTrip() && now >= k.shedStrictlyUntil
	if takes == 0 || ending {
		return takes / 3
	}
	return takes + takes/4 + base.TimeoutPeriod
}

// shedIfDeadlineTooClose refuses a queued command that can no longer finish in time, and reports
// whether it did. The argument needs is the result of requiredTimeBudget.
func (k *Proposals) shedIfDeadlineTooClose(now paxos.Time, p *Proposal, needs paxos.Time) bool {
	if !p.waitedInQueue || !p.sheddable() {
		return false
	}
	// A follower that forwards every command too late sees none executed, and so never measures the
	// time that they need. After a miss, it therefore forwards only commands with time to spare.
	if now < k.deadlineMissedAt+k.missedTimeout && k.replica.LiveLeader() != k.cfg.Node {
		needs = max(needs, min(k.missedTimeout, k.responseDeadline(p)-p.arrivedAt)*2/3)
	}
	if needs == 0 {
		return false
	}
	if p.fromPeer() {
		needs += k.proposeWindow.minLatency // the round trip between the follower and this node
	}
	if now+needs < k.responseDeadline(p) {
		return false
	}
	k.shedStrictlyUntil = max(k.shedStrictlyUntil, now+k.responseDeadline(p)-p.arrivedAt)
	switch {
	case !p.fromPeer():
		k.finish(p, nil, errOverloaded)
	case k.peers.Latest().Has(p.from):
		k.sendOutcome(p.from, p.id, frame.Busy)
		k.untrackPeerCommand(p)
	default:
		// An older follower would answer a refusal by sending the command again. Let it expire.
		p.notBefore = paxos.Never
		return false
	}
	return true
}

// recordExecution records that a command of this node was executed.
func (k *Proposals) recordExecution(t *commandLoadSample) {
	if now := k.loopTurn.Now; t.costBytes != 0 && t.arrivedAt > k.leaderSince {
		if k.predictor.baseLatency == 0 {
			// The first command may have met a queue already. A round trip is shorter than this.
			k.predictor.baseLatency = paxos.Time(k.cfg.Election) / 2
		}
		k.predictor.recordLatency(now, now-t.arrivedAt, t.costBytes)
		k.predictor.updateBaseLatency(now-t.arrivedAt, t.wasFirstInQueue)
		k.dispatchLatency.observe(now, t.dispatchedAt, now-t.dispatchedAt)
	}
}

// noteMissedDeadline records that a forwarded command has run out of time.
func (k *Proposals) noteMissedDeadline(p *Proposal) {
	now, timeout := k.loopTurn.Now, k.responseDeadline(p)-p.arrivedAt
	// The follower is to blame only if the command has waited in its queue for long.
	if p.dispatchedAt-p.arrivedAt > timeout/4 && now+timeout > k.deadlineMissedAt+k.missedTimeout {
		k.deadlineMissedAt, k.missedTimeout = now, timeout
	}
}

// keepAbandonedInForecast keeps a command in the forecast although it is about to end.
func (k *Proposals) keepAbandonedInForecast(p *Proposal) {
	if p.state == proposalForwarded {
		k.noteMissedDeadline(p)
	}
	if p.costBytes != 0 && len(k.abandonedCommands) < base.PendingCommands {
		at := sort.Search(len(k.abandonedCommands), func(i int) bool {
			return k.abandonedCommands[i].seq > p.id.Seq
		})
		k.abandonedCommands = slices.Insert(k.abandonedCommands, at,
			abandonedCommand{p.id.Seq, p.commandLoadSample})
		p.costBytes = 0
	}
}

// dropAbandonedUpTo handles the execution of a command of this node. Earlier commands that were
// abandoned have most likely been dropped.
func (k *Proposals) dropAbandonedUpTo(seq uint64) {
	for len(k.abandonedCommands) > 0 && k.abandonedCommands[0].seq <= seq {
		if a := &k.abandonedCommands[0]; a.seq == seq {
			k.recordExecution(&a.commandLoadSample)
		}
		k.dropOldestAbandoned()
	}
}

// dropOldestAbandoned removes the oldest abandoned command from the forecast.
func (k *Proposals) dropOldestAbandoned() {
	k.predictor.removePendingWork(k.loopTurn.Now, k.abandonedCommands[0].costBytes)
	k.abandonedCommands = k.abandonedCommands[1:]
}
