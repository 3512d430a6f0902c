package request

import (
	"cmp"
	"fmt"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
)

// This file decides what happens to a command until it is proposed or forwarded. The command waits
// in the fairQueue, leaves it when it is next and the congestionWindow has room, and is refused if
// the queue is too large or its deadline is too near.

const (
	// maxQueuedClientBytes limits the waiting commands of this node's clients, maxQueuedPeerBytes
	// those of each peer, and maxQueuedUrgentBytes the urgent ones.
	maxQueuedClientBytes = 256 << 20
	maxQueuedPeerBytes   = 32 << 20
	maxQueuedUrgentBytes = 8 << 20
	// maxForwardedBytes limits a follower's commands in flight to fit the leader's queue.
	maxForwardedBytes = maxQueuedPeerBytes / 2
	// urgentSequenceNumbers is the part of the session window that is kept for urgent commands.
	urgentSequenceNumbers = 256
	// scanTimePerCommand spaces out the scans of a long queue, so that they take little CPU time.
	scanTimePerCommand = 4 * paxos.Time(time.Microsecond)
)

var (
	errTooLate = fmt.Errorf("%w: this one could not have finished in time, and was not executed",
		base.ErrBusy)
	errQueueFull = fmt.Errorf("%w: they take too much memory, so this one was not executed",
		base.ErrBusy)
)

// admissionState is the part of Proposals that this file maintains.
type admissionState struct {
	queue       fairQueue
	arrivals    uint64     // the number of commands from this node's clients so far
	blockedAt   paxos.Time // when a command last had to wait although there was a leader
	nextScanAt  paxos.Time // when the deadlines of the queued commands are checked next
	window      congestionWindow
	work        workLimit
	latency     latencyEstimator
	shedUntil   paxos.Time   // until then, the node counts as overloaded
	ballot      paxos.Ballot // the latest one
	leaderSince paxos.Time   // since when its leader has been known
	leaderSeen  paxos.Time   // when a leader was last known

	lastProposedSlot paxos.Slot // at a leader, the slot of the last command that it proposed
}

// Add queues new commands of this node's clients.
func (k *Proposals) Add(all []*Proposal) {
	now := k.loopTurn.Now
	for _, p := range all {
		k.arrivals++
		sender := p.sender()
		p.number, p.arrivedAt, p.deadline = k.arrivals, now, now+k.noLeaderTimeout
		p.work = paxos.Time(sender.Work)
		if _, blocks := p.waiter.(*Call); blocks && sender.Connection != nil {
			p.callerBytes = base.BlockedCallBytes(len(p.command))
		}
		if sender.Patience != 0 {
			p.patience = paxos.Time(sender.Patience) + 2*p.work
		}
		p.dueAt = now + 2*k.noLeaderTimeout
		if left, known := k.clientTimeLeft(p); known {
			p.dueAt, p.hasDeadline = now+paxos.Time(left), true
		}
		p.urgent = k.cfg.Codec.IsUrgent(p.command)
		switch {
		case p.urgent && k.queue.urgent.bytes > maxQueuedUrgentBytes:
			k.refuse(p, base.RefusedForMemory)
		case p.urgent || p.waiter == nil:
			k.queue.addAhead(p)
		default:
			k.noteTimeout(p)
			k.queue.addFromClient(p, sender.Connection)
		}
	}
	k.refuseHeaviestClients()
}

// refuseHeaviestClients refuses the newest commands of the connections that have the most bytes
// waiting, until the queue is within its limit. A single command may have any size.
func (k *Proposals) refuseHeaviestClients() {
	limit := int(min(cmp.Or(k.clients.MemoryBytes/4, maxQueuedClientBytes), maxQueuedClientBytes))
	for q := &k.queue; q.clientBytes > limit && q.count > 1; {
		// Finding the heaviest client takes time, so stay with it for several commands.
		l := q.heaviestClient()
		for until := l.bytes * 7 / 8; l.bytes > until && q.clientBytes > limit && q.count > 1; {
			k.refuse(l.last, base.RefusedForMemory)
		}
	}
}

// admitFromPeer queues a forwarded command. It reports false if the peer has too many waiting.
func (k *Proposals) admitFromPeer(p *Proposal) bool {
	switch {
	case p.urgent && k.queue.urgentWithID.bytes <= maxQueuedUrgentBytes:
		k.queue.addAhead(p)
	case !p.urgent && k.queue.peers[p.from].bytes <= maxQueuedPeerBytes:
		k.noteTimeout(p)
		k.queue.addFromPeer(p)
	default:
		return false
	}
	return true
}

// Dispatch proposes or forwards as many queued commands as the cluster can finish soon.
func (k *Proposals) Dispatch(now paxos.Time) {
	if k.batcher.shouldWait(now, k.queue.count, k.batchInFlight()) || !k.replica.IsOpen() {
		return
	}
	leader := k.observeLeader(now)
	if k.queue.count == 0 || leader == paxos.NoNode {
		return
	}
	needs := k.requiredTime(now)
	backlog := k.machineBacklog(now, leader)
	// These limits apply to each node separately, so they must not hold up the commands of peers.
	ready := func(p *Proposal) bool {
		return k.hasSequenceNumberFor(p) && (!p.line.isClient || k.work.allows(now, p.work))
	}
	for p := k.queue.next(ready); p != nil; p = k.queue.next(ready) {
		if !k.endIfHopeless(now, p, needs) &&
			!(k.hasRoomFor(now, p, leader, backlog) && k.dispatchOne(now, p)) {
			break
		}
	}
	if k.queue.count > 0 {
		k.blockedAt = now
	}
}

// observeLeader takes note of finished commands and of a change of leader. It returns the node
// that can be given commands, or paxos.NoNode.
func (k *Proposals) observeLeader(now paxos.Time) paxos.NodeID {
	ballot, leader := k.replica.Ballot(), k.replica.LiveLeader()
	finished := k.lastExecuted.commandSeq
	if k.replica.Role() == paxos.Leader {
		leader, finished = k.cfg.Node, uint64(k.replica.Prefix())
	} else if leader == k.cfg.Node {
		leader = paxos.NoNode
	}
	// Commands of an older ballot may never finish.
	if k.ballot != ballot {
		k.window = congestionWindow{target: k.window.target}
		k.work, k.lastProposedSlot = workLimit{}, 0
	}
	// A wait for a leader says nothing about the load.
	if k.ballot != ballot || leader == paxos.NoNode {
		k.ballot, k.leaderSince, k.latency = ballot, now, latencyEstimator{}
	}
	if leader != paxos.NoNode {
		k.leaderSeen = now
		sentAt, ok := k.window.noteCommandsFinished(now, finished, k.peers.LongestRoundTrip())
		// If every command is too late, only the abandoned ones show how long a follower needs.
		if ok && leader != k.cfg.Node && sentAt >= k.leaderSince {
			k.latency.observe(now, sentAt, now-sentAt)
		}
	}
	return leader
}

// hasSequenceNumberFor reports whether a command has or can get a sequence number. The session
// table remembers only a process's most recent commands, so no command may get a number too far
// ahead of one that might still be sent again.
func (k *Proposals) hasSequenceNumberFor(p *Proposal) bool {
	window := uint64(base.PendingCommands)
	if !p.urgent {
		window -= urgentSequenceNumbers
	}
	for ; p.id.Client == 0 && k.lastSeq-k.answeredSeq >= window; k.answeredSeq++ {
		if k.inFlight[k.answeredSeq+1] != nil {
			return false
		}
	}
	return true
}

// hasRoomFor reports whether the links, the disks and the state machine are ready for a command.
// Until then it stays in the queue, where it can still be overtaken or refused. The machine can
// keep up with backlog unexecuted commands.
func (k *Proposals) hasRoomFor(now paxos.Time, p *Proposal, leader paxos.NodeID, backlog int) bool {
	leads, w := leader == k.cfg.Node, &k.window
	switch {
	case leads && (k.applyQueue.Full() || k.storage.Journal.Overloaded()):
		return false
	case p.urgent:
		return true
	case leads && k.lastProposedSlot >= k.applyQueue.Applied+paxos.Slot(backlog),
		!leads && (w.inFlightCommands >= backlog || w.inFlightBytes >= maxForwardedBytes ||
			k.peers.Congested(leader)):
		return false
	}
	return w.hasRoomFor(now, len(p.command), k.peers.LongestRoundTrip())
}

// machineBacklog returns how many unexecuted commands keep the state machine busy.
func (k *Proposals) machineBacklog(now paxos.Time, leader paxos.NodeID) int {
	choosing := k.window.baseLatency
	if leader != k.cfg.Node {
		// A follower's own measurements would grow with the backlog that they allow.
		choosing = 2*k.peers.LongestRoundTrip() + k.window.target/3
	} else if choosing == 0 {
		choosing = k.peers.LongestRoundTrip()
	}
	return k.applyQueue.Speed.Backlog(now, choosing)
}

// noteTimeout keeps the window so short that a new command can pass it well within its timeout.
func (k *Proposals) noteTimeout(p *Proposal) {
	target := min(paxos.Time(k.cfg.Election)/3, max((p.dueAt-p.arrivedAt)/6, shortLatency))
	if k.replica.LiveLeader() != k.cfg.Node {
		// The command passes through the leader's window as well. With a shorter target, this node
		// would have no command waiting at the leader when its turn comes.
		target *= 2
	}
	k.window.noteTarget(p.arrivedAt, target)
}

// requiredTime returns the time that a command must have left when it leaves the queue, or 0 if
// that is unknown.
func (k *Proposals) requiredTime(now paxos.Time) paxos.Time {
	takes, slowest := k.latency.estimate(now)
	switch {
	case takes != 0 && now < k.shedUntil:
		// Other commands will use the capacity, so take no chances.
		return slowest + slowest/2 + base.TimeoutPeriod
	case takes == 0 || k.queue.count <= k.latency.commandsPerRoundTrip():
		return takes / 3 // at the end of a burst, no other command would gain from a refusal
	}
	return takes + takes/4 + base.TimeoutPeriod
}

// scanQueue ends the queued commands that cannot succeed, without waiting for their turns. A
// refusal is useful only if it arrives before the deadline.
func (k *Proposals) scanQueue(now paxos.Time) {
	k.queue.resume()
	if k.queue.count == 0 || now < k.nextScanAt {
		return
	}
	pause := paxos.Time(k.queue.count) * scanTimePerCommand
	k.nextScanAt = now + pause
	needs := k.requiredTime(now)
	for p := range k.queue.all() {
		notice := min(pause+2*base.TimeoutPeriod, (p.dueAt-p.arrivedAt)/4)
		k.endIfHopeless(now, p, max(needs, notice))
	}
}

// endIfHopeless ends a queued command that cannot succeed, and reports whether it did. The
// argument needs is the time that the command must have left.
func (k *Proposals) endIfHopeless(now paxos.Time, p *Proposal, needs paxos.Time) bool {
	return k.expire(now, p) || k.refuseIfLowOnSpace(p) || k.refuseIfTooLate(now, p, needs)
}

// expire fails a command that has been queued for too long or whose client is gone, and reports
// whether it did.
func (k *Proposals) expire(now paxos.Time, p *Proposal) bool {
	if p.boundToBallot {
		stillLeads := k.replica.Role() == paxos.Leader && k.replica.Ballot() == p.ballot
		if stillLeads && (!p.fromPeer() || now < p.dueAt) {
			return false
		}
		k.fail(p, base.ErrNoLeader)
		return true
	}
	why, wait, deadline := base.ErrNoLeader, k.noLeaderTimeout, p.deadline
	if k.replica.LiveLeader() != paxos.NoNode {
		// There is a leader, but it cannot take more commands yet. On a slow link that can take
		// long, so wait longer.
		why, wait = base.ErrBusy, 2*k.noLeaderTimeout
	} else {
		deadline = max(deadline, k.leaderSeen+wait)
		if p.inDoubt {
			wait = 2 * k.noLeaderTimeout // an early "unknown outcome" would not help the client
		}
	}
	if k.clientWaits(now, p, deadline+wait-k.noLeaderTimeout) {
		return false
	}
	refusedAsBusy := why == base.ErrBusy && !p.inDoubt
	if refusedAsBusy && p.waiter != nil && !p.clientGone() {
		k.counters.Refusals.Add(now, base.RefusedForDeadline, p.sender(), p.cost())
	}
	k.fail(p, fmt.Errorf("%w: not proposed within %v", why,
		time.Duration(now-p.arrivedAt).Round(time.Millisecond)))
	return true
}

// clientWaits reports whether a command's client should keep waiting, given the node's own time
// limit. A client with a later deadline outlasts that limit, but only while there is a leader.
func (k *Proposals) clientWaits(now paxos.Time, p *Proposal, limit paxos.Time) bool {
	stalled := now - max(p.arrivedAt, k.lastExecuted.executedAt)
	if (p.patience != 0 && stalled >= p.patience) || p.clientGone() {
		return false
	}
	hasTimeLeft := p.hasDeadline && now < p.dueAt
	return now < limit || (hasTimeLeft && k.replica.LiveLeader() != paxos.NoNode)
}

// strandedByDisk reports whether no command of this node can get an answer, because the node cannot
// write its log. A leader with peers goes on, because their progress is what makes it hand over.
func (k *Proposals) strandedByDisk() bool {
	return k.storage.Unwritable() != nil &&
		(!k.replica.IsOpen() || k.replica.Role() != paxos.Leader || k.storage.HasOnlyCopy())
}

// refuseIfLowOnSpace fails a queued command for lack of disk space, and reports whether it did. It
// never fails a command that an earlier leader may have received, because that command may still
// take effect.
func (k *Proposals) refuseIfLowOnSpace(p *Proposal) bool {
	space := k.storage.Space
	switch {
	case p.inDoubt:
		return false
	case k.strandedByDisk():
		k.fail(p, base.ErrUnwritable)
		return true
	case space.Full() && !space.RefusesWrites() && k.replica.Role() != paxos.Leader:
		// The other nodes would choose the command, but this node could not store and execute it to
		// get the result.
		k.fail(p, base.ErrDiskFull)
		return true
	case !space.RefusesWrites():
		return false
	}
	limiter, ok := k.cfg.Codec.(base.SpaceLimiter)
	if !ok {
		return false
	}
	response := limiter.RefuseForSpace(p.command)
	if response != nil {
		k.finish(p, response, nil)
	}
	return response != nil
}

// refuseIfTooLate refuses a queued command that has less than the time needs left, and reports
// whether it did. Connections take turns, so this happens to the heaviest ones first.
func (k *Proposals) refuseIfTooLate(now paxos.Time, p *Proposal, needs paxos.Time) bool {
	// A command that has waited for no other is always tried, because only a measurement can show
	// that an overload has ended.
	exempt := p.urgent || p.inDoubt || (p.waiter == nil && !p.fromPeer())
	if p.arrivedAt > k.blockedAt || k.replica.LiveLeader() == paxos.NoNode || exempt {
		return false
	}
	if p.fromPeer() {
		needs += k.window.baseLatency // the round trip between the follower and this node
	}
	if now+needs < p.dueAt {
		return false
	}
	k.shedUntil = max(k.shedUntil, now+min(needs, p.dueAt-p.arrivedAt))
	switch {
	case !p.fromPeer():
		k.refuse(p, base.RefusedForDeadline)
	case k.peers.Latest().Has(p.from):
		k.sendOutcome(p.from, p.id, frame.Busy)
		k.untrackPeerCommand(p)
	default:
		// An older follower would send a refused command again at once, so let it time out.
		k.untrackPeerCommand(p)
	}
	return true
}

// refuse answers a command of this node's client with ErrBusy, and records that for the operator.
func (k *Proposals) refuse(p *Proposal, why base.RefusalReason) {
	k.counters.Refusals.Add(k.loopTurn.Now, why, p.sender(), p.cost())
	if why == base.RefusedForMemory {
		k.finish(p, nil, errQueueFull)
	} else {
		k.finish(p, nil, errTooLate)
	}
}

// noteLatency records that a command takes at least until the given time, from its dispatch.
func (k *Proposals) noteLatency(p *Proposal, until paxos.Time) {
	if !p.urgent && p.dispatchedAt >= k.leaderSince {
		k.latency.observe(k.loopTurn.Now, p.dispatchedAt, until-p.dispatchedAt)
	}
}
