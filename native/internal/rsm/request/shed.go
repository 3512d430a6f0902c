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

// loadControl holds the measurements with which Proposals limits and refuses commands.
type loadControl struct {
	ballot      paxos.Ballot // the latest one
	leaderSince paxos.Time   // since when its leader has been known

	forecast    forecast
	latency     latencyEstimator
	abandoned   []abandonedCommand // in the order of their sequence numbers
	strictUntil paxos.Time         // when the last refusal is forgotten

	// A leader uses these fields.
	slowStart slowStart
	lastSlot  paxos.Slot // of the last command that it proposed
	backlog   paxos.Slot // how many slots may be unexecuted

	// A follower uses these fields.
	forwarding           slowStart
	deliveredSeq         uint64 // the sequence number of the last bulky command that has ended
	lastBulky, lastSmall progress
	// A forwarded command with the timeout missedTimeout last ran out of time at missedAt.
	missedAt, missedTimeout paxos.Time
}

// trackProgress takes note of chosen commands and of a change of leader.
func (k *Proposals) trackProgress(now paxos.Time) {
	ballot := k.replica.Ballot()
	k.slowStart.noteFinished(now, ballot, uint64(k.replica.Prefix()))
	k.forwarding.noteFinished(now, ballot, k.deliveredSeq)
	// A wait for a leader says nothing about the load, and older slots may never be chosen.
	if k.ballot != ballot || k.replica.LiveLeader() == paxos.NoNode {
		k.ballot, k.leaderSince, k.lastSlot = ballot, now, 0
		k.forecast, k.latency = forecast{work: k.forecast.work}, latencyEstimator{}
	}
}

// A workShare is the share of one command in the forecast.
type workShare struct {
	arrivedAt    paxos.Time
	dispatchedAt paxos.Time // when it was proposed or first forwarded
	work         int        // 0 if the forecast does not count the command
	alone        bool       // no other command of this node was ahead of it
}

// An abandonedCommand command is in flight, but its client has given up. It still delays later
// commands, and under a heavy overload such commands are the only ones that show the latency.
type abandonedCommand struct {
	seq uint64
	workShare
}

// sheddable reports whether a command may be refused because of overload.
func (p *Proposal) sheddable() bool {
	return !p.urgent && !p.inDoubt && (p.waiter != nil || p.fromPeer())
}

// dueAt returns the time after which the answer to a command is useless.
func (k *Proposals) dueAt(p *Proposal) paxos.Time {
	if p.fromPeer() {
		return p.deadline
	}
	if p.due == 0 {
		p.due = p.arrivedAt + 2*k.leaderWait
		if left, known := k.clientTimeLeft(p); known {
			p.due = k.turn.Now + paxos.Time(left)
		}
	}
	return p.due
}

// beforeDeadline reports whether a command's client has a deadline that is still ahead. Such a
// command outlasts the node's own time limits, but only while there is a leader.
func (k *Proposals) beforeDeadline(p *Proposal) bool {
	left, _ := k.clientTimeLeft(p)
	return left > 0 && !p.clientGone() && k.replica.LiveLeader() != paxos.NoNode
}

// admit reports whether a new command of a client is likely to finish in time, and if so adds it to
// the forecast.
func (k *Proposals) admit(now paxos.Time, p *Proposal) bool {
	if p.arrivedAt = now; !p.sheddable() {
		return true
	}
	f, work := &k.forecast, commandWork+len(p.command)
	// A lone command is always admitted, because only a measurement can end the overload.
	if !f.uncongested(now) && f.work > 0 && k.Busy() && k.replica.LiveLeader() != paxos.NoNode {
		// A leader notices sooner than the forecast that the round trip has become longer.
		f.baseLatency = max(f.baseLatency, min(k.slowStart.minLatency, f.minLatency))
		// Leave a margin for errors, since a late command wastes its work.
		timeout := k.dueAt(p) - now
		if f.exceeds(now, f.work+work, timeout-max(timeout-f.baseLatency, 0)/3, timeout) {
			k.strictUntil = max(k.strictUntil, now+timeout)
			return false
		}
	}
	p.work, p.alone = work, f.work == 0
	f.addWork(now, work)
	return true
}

// mayPropose reports whether the links, the disks and the state machine are ready for another
// command. Until then it stays in the queue, where it can still be overtaken or refused.
func (k *Proposals) mayPropose(now paxos.Time, p *Proposal) bool {
	s := &k.slowStart
	if !s.admits(len(p.command)) || k.lastSlot >= k.machine.Applied+k.backlog {
		return false
	}
	return !s.isQueueing() ||
		!s.wouldExceed(now, min(paxos.Time(k.cfg.Election)/3, (k.dueAt(p)-p.arrivedAt)/6))
}

// mayForward is like mayPropose, for a follower. Its commands may spend most of their time in the
// leader's queue, because they would otherwise lose against the leader's own clients.
func (k *Proposals) mayForward(now paxos.Time, p *Proposal, leader paxos.NodeID) bool {
	s := &k.forwarding
	if !s.admits(len(p.command)) || k.peers.Congested(leader) {
		return false
	}
	return !s.isQueueing() || !s.wouldExceed(now, (k.dueAt(p)-p.arrivedAt)*2/3)
}

// timeNeeded returns the time that a command must have left when it leaves the queue, or 0 if that
// is unknown.
func (k *Proposals) timeNeeded(now paxos.Time) paxos.Time {
	takes := k.latency.estimate(now)
	// At the end of a burst, no other command would gain from a refusal, so take the chance.
	ending := len(k.queue) <= k.latency.commands() && now >= k.strictUntil
	if takes == 0 || ending {
		return takes / 3
	}
	return takes + takes/4 + base.TimeoutPeriod
}

// shed refuses a queued command that can no longer finish in time, and reports whether it did. The
// argument needs is the result of timeNeeded.
func (k *Proposals) shed(now paxos.Time, p *Proposal, needs paxos.Time) bool {
	if !p.blocked || !p.sheddable() {
		return false
	}
	// A follower that forwards every command too late sees none executed, and so never measures the
	// time that they need. After a miss, it therefore forwards only commands with time to spare.
	if now < k.missedAt+k.missedTimeout && k.replica.LiveLeader() != k.cfg.Node {
		needs = max(needs, min(k.missedTimeout, k.dueAt(p)-p.arrivedAt)*2/3)
	}
	if needs == 0 {
		return false
	}
	if p.fromPeer() {
		needs += k.slowStart.minLatency // the round trip between the follower and this node
	}
	if now+needs < k.dueAt(p) {
		return false
	}
	k.strictUntil = max(k.strictUntil, now+k.dueAt(p)-p.arrivedAt)
	switch {
	case !p.fromPeer():
		k.finish(p, nil, errOverloaded)
	case k.peers.Latest().Has(p.from):
		k.sendOutcome(p.from, p.id, frame.Busy)
		k.untrack(p)
	default:
		// An older follower would answer a refusal by sending the command again. Let it expire.
		p.notBefore = paxos.Never
		return false
	}
	return true
}

// recordExecution records that a command of this node was executed.
func (k *Proposals) recordExecution(t *workShare) {
	if now := k.turn.Now; t.work != 0 && t.arrivedAt > k.leaderSince {
		if k.forecast.baseLatency == 0 {
			// The first command may have met a queue already. A round trip is shorter than this.
			k.forecast.baseLatency = paxos.Time(k.cfg.Election) / 2
		}
		k.forecast.recordLatency(now, now-t.arrivedAt, t.work)
		k.forecast.updateBaseLatency(now-t.arrivedAt, t.alone)
		k.latency.observe(now, t.dispatchedAt, now-t.dispatchedAt)
	}
}

// noteMiss records that a forwarded command has run out of time.
func (k *Proposals) noteMiss(p *Proposal) {
	now, timeout := k.turn.Now, k.dueAt(p)-p.arrivedAt
	// The follower is to blame only if the command has waited in its queue for long.
	if p.dispatchedAt-p.arrivedAt > timeout/4 && now+timeout > k.missedAt+k.missedTimeout {
		k.missedAt, k.missedTimeout = now, timeout
	}
}

// abandon keeps a command in the forecast although it is about to end.
func (k *Proposals) abandon(p *Proposal) {
	if p.state == stateForwarded {
		k.noteMiss(p)
	}
	if p.work != 0 && len(k.abandoned) < base.PendingCommands {
		at := sort.Search(len(k.abandoned), func(i int) bool {
			return k.abandoned[i].seq > p.id.Seq
		})
		k.abandoned = slices.Insert(k.abandoned, at, abandonedCommand{p.id.Seq, p.workShare})
		p.work = 0
	}
}

// passAbandoned handles the execution of a command of this node. Earlier commands that were
// abandoned have most likely been dropped.
func (k *Proposals) passAbandoned(seq uint64) {
	for len(k.abandoned) > 0 && k.abandoned[0].seq <= seq {
		if a := &k.abandoned[0]; a.seq == seq {
			k.recordExecution(&a.workShare)
		}
		k.dropAbandoned()
	}
}

// dropAbandoned removes the oldest abandoned command from the forecast.
func (k *Proposals) dropAbandoned() {
	k.forecast.removeWork(k.turn.Now, k.abandoned[0].work)
	k.abandoned = k.abandoned[1:]
}
