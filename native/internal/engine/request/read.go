package request

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/apply"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/engine/recording"
	"github.com/synodlab/synod/native/wire"
)

// maxForwardedReads limits how many read index requests from peers may wait for this node to
// confirm its leadership.
const maxForwardedReads = 4096

// Read is a pending linearizable read, or a peer's pending request for the read index.
type Read struct {
	request
	batchNumber uint64     // of the local confirmation round, or of the request to the leader
	index       paxos.Slot // the slot that must be executed before the read is answered
	callback    func()     // if not nil, it runs instead of answering the waiter
	fromClient  bool       // it is neither a peer's nor a probe
	ended       bool
	err         error // the result, once the read has ended

	// firstIndexRequestSeq is the number of the first request that was sent to a leader after the
	// read arrived, or 0. The reply to that request or to any later one confirms the read, however
	// late it comes.
	firstIndexRequestSeq uint64
	// vouchedBallot is the first ballot for which one of those requests has vouched, or 0.
	vouchedBallot paxos.Ballot
	// noLeaderDeadline is the time from which an unconfirmed read fails if no leader is known.
	noLeaderDeadline paxos.Time
}

// NewRead returns a read that Clients.AdmitRead has counted. If the callback then is not nil, it is
// called with exclusive access to the state machine once the read is confirmed. In that case, w is
// answered only on failure.
func NewRead(w Waiter, then func()) *Read {
	return &Read{request: request{waiter: w}, callback: then, fromClient: true}
}

// NewProbe is like NewRead, for a read that only checks this node's health.
func NewProbe(w Waiter, then func()) *Read {
	return &Read{request: request{waiter: w}, callback: then}
}

// Reads tracks the reads of this node's clients until they can be answered and, on the leader, the
// read index requests of peers. A read moves through the lists below, and returns to the first list
// if the leader fails to confirm it. Reads have no side effects, so retrying is always safe.
type Reads struct {
	cfg         *base.Config
	loopTurn    *base.Turn
	core        *recording.Core
	counters    *base.Counters
	peers       *peer.Peers
	quorumPairs *peer.Pairs
	clients     *Clients
	applyQueue  *apply.Queue

	processID       uint64       // random, so that replies to an earlier process are ignored
	lastRequestSeq  uint64       // the number of the last request to a leader
	pausedUntil     paxos.Time   // no request is sent to a leader before this time
	askedBallot     paxos.Ballot // the leader's ballot at the last request
	unreliableUntil paxos.Time   // the leader may be unable to answer the requests sent before then

	queued         []*Read // no leader was asked yet
	awaitingQuorum []*Read // waiting for a local confirmation round; includes peers' reads
	awaitingLeader []*Read // waiting for the leader's reply, ordered by number
	awaitingApply  []*Read // waiting for their read index to be executed

	numFromPeers   int // reads of peers
	numFromClients int
	batcher        batcher
}

// NewReads returns a Reads with no pending reads.
func NewReads(c base.Context, p *peer.Peers, pairs *peer.Pairs, clients *Clients,
	machine *apply.Queue) *Reads {
	return &Reads{
		cfg:         c.Config,
		loopTurn:    c.Turn,
		core:        c.Core,
		counters:    c.Counters,
		peers:       p,
		quorumPairs: pairs,
		clients:     clients,
		applyQueue:  machine,
		processID:   c.Turn.Random.Uint64(),
	}
}

// Busy reports whether any read of this node has no answer yet.
func (rs *Reads) Busy() bool {
	all := len(rs.queued) + len(rs.awaitingQuorum) + len(rs.awaitingLeader) + len(rs.awaitingApply)
	return all > rs.numFromPeers
}

// ClientsWait is like Busy, but ignores probes and the reads of the node itself.
func (rs *Reads) ClientsWait() bool { return rs.numFromClients > 0 }

// Add queues new reads. While a leader is known, a read waits until its caller's deadline. If the
// caller has none, it waits as long as a command does.
func (rs *Reads) Add(all []*Read) {
	turn := rs.loopTurn
	wait := paxos.Time(rs.cfg.LeaderWait())
	for _, r := range all {
		if r.fromClient {
			rs.numFromClients++
		}

		r.noLeaderDeadline = turn.Now + wait
		r.deadline = turn.Now + 2*wait
		if w, ok := r.waiter.(DeadlineWaiter); ok {
			if _, known := w.Deadline(); known {
				r.deadline = paxos.Never // the waiter is gone at its deadline
			}
		}
	}
	rs.queued = append(rs.queued, all...)
}

// enqueueWithoutDeadline queues an internal read, which has no deadline.
func (rs *Reads) enqueueWithoutDeadline() *Read {
	r := &Read{request: request{deadline: paxos.Never}, noLeaderDeadline: paxos.Never}
	rs.queued = append(rs.queued, r)
	return r
}

// Batching reports whether reads are held back to form a batch, and until when.
func (rs *Reads) Batching() (bool, paxos.Time) { return rs.batcher.holding, rs.batcher.dueAt() }

// Released reports whether reads that were held back for batching can now be sent, because the
// previous batch has finished.
func (rs *Reads) Released() bool { return rs.batcher.holding && !rs.inFlight() }

// Dispatch asks for one leadership confirmation that covers all waiting reads. A leader starts a
// confirmation round in its core, and a follower asks the leader for the read index.
func (rs *Reads) Dispatch(now paxos.Time) {
	r := rs.core
	// A former leader may never answer, so ask its successor without waiting for a timeout.
	if len(rs.awaitingLeader) > 0 && r.Ballot() != rs.askedBallot {
		rs.awaitingLeader = rs.resolveBatchesUpTo(rs.awaitingLeader, rs.lastRequestSeq, 0, false)
	}
	switch {
	case rs.batcher.shouldWait(now, len(rs.queued), rs.inFlight()):
	case len(rs.queued) == 0 || !r.IsOpen():
	case r.Role() == paxos.Leader:
		if round, refusal := r.Read(now); refusal == paxos.Taken {
			rs.awaitingQuorum = rs.batchQueuedInto(rs.awaitingQuorum, now, round)
		}
	case r.Leader() != paxos.NoNode && r.Leader() != r.Node() && now >= rs.pausedUntil:
		rs.requestIndex(now, r.Leader())
	}
}

// OnReconnect notes a new connection with a peer. If that is the leader, Dispatch asks it again,
// because a request or its reply may have been lost with the old connection.
func (rs *Reads) OnReconnect(peer paxos.NodeID) {
	if peer == rs.askedBallot.Node() {
		rs.askedBallot = 0
	}
	// The leader answers on the connection that it dials, and finishes that handshake last.
	if rs.core.LiveLeader() == peer {
		rs.unreliableUntil = rs.loopTurn.Now + base.TimeoutPeriod
	}
}

// requestIndex sends the leader one request for the read index of all waiting reads.
func (rs *Reads) requestIndex(now paxos.Time, leader paxos.NodeID) {
	rs.lastRequestSeq++
	rs.askedBallot = rs.core.Ballot()
	p := rs.peers
	vouched := paxos.Ballot(0)
	id := frame.ID{Client: rs.processID, Seq: rs.lastRequestSeq}
	if rs.quorumPairs.Allows(leader) {
		vouched = rs.core.Vouch()
	}
	if vouched == 0 {
		p.Send(leader, wire.Bulk, frame.AppendReadIndex(p.Buffer(), p.Tag(), id))
	} else {
		p.Send(leader, wire.Bulk, frame.AppendVouchedRead(p.Buffer(), p.Tag(), id, vouched))
	}
	for _, r := range rs.queued {
		r.firstIndexRequestSeq = cmp.Or(r.firstIndexRequestSeq, rs.lastRequestSeq)
		r.vouchedBallot = cmp.Or(r.vouchedBallot, vouched)
	}
	rs.awaitingLeader = rs.batchQueuedInto(rs.awaitingLeader, now, rs.lastRequestSeq)
}

// inFlight reports whether any read is waiting for the leader's confirmation.
func (rs *Reads) inFlight() bool { return len(rs.awaitingQuorum)+len(rs.awaitingLeader) > 0 }

// WaitsFor reports whether any read is waiting for the given confirmation round.
func (rs *Reads) WaitsFor(round uint64) bool {
	return len(rs.awaitingQuorum) > 0 && rs.awaitingQuorum[0].batchNumber <= round
}

// complete completes a local read. If err is nil, the client may now read the state.
func (rs *Reads) complete(r *Read, err error) {
	r.ended = true
	r.err = err
	if r.fromClient {
		rs.numFromClients--
	}

	switch {
	case r.waiter == nil:
	case r.callback != nil && err == nil:
		// The read counts as pending while it is queued, which bounds the queue.
		rs.applyQueue.Call(r.callback, rs.applyQueue.Quick(), rs.clients.ReleaseRead)
	default:
		rs.clients.ReleaseRead()
		rs.clients.queueAnswer(r.waiter, nil, err)
	}
}

// batchQueuedInto assigns a round or request number to the waiting reads, and moves them to list.
func (rs *Reads) batchQueuedInto(list []*Read, now paxos.Time, number uint64) []*Read {
	for _, r := range rs.queued {
		r.batchNumber = number
		r.markSent(now)
	}
	list = append(list, rs.queued...)
	clear(rs.queued)
	rs.queued = rs.queued[:0]
	rs.batcher.lastSentAt = now
	return list
}

// OnRounds handles the confirmation rounds that have ended.
func (rs *Reads) OnRounds(ended []paxos.Confirmed) {
	for i := range ended {
		c := &ended[i] // ignore c.Until, because leader leases are never enabled
		rs.awaitingQuorum = rs.resolveBatchesUpTo(rs.awaitingQuorum, c.Round, c.Index,
			c.Refusal == paxos.Taken)
	}
}

// resolveBatchesUpTo removes from list the reads whose number is at most to. A confirmation also
// covers all earlier reads. If taken is true, the reads are confirmed, and next wait for slot index
// to be executed. Otherwise they are retried.
func (rs *Reads) resolveBatchesUpTo(list []*Read, to uint64, index paxos.Slot,
	taken bool) []*Read {
	return slices.DeleteFunc(list, func(r *Read) bool {
		switch {
		case r.batchNumber > to:
			return false
		case r.fromPeer():
			rs.numFromPeers--
			rs.sendReadIndexResult(r.from, r.id, index, taken)
		case taken:
			r.index = index
			rs.awaitingApply = append(rs.awaitingApply, r)
		default:
			rs.queued = append(rs.queued, r)
		}
		return true
	})
}

// OnExecuted answers the reads whose read index has been executed, and retries those whose
// index may never be.
//
// It must not be inlined into the event loop. The compiler would then forget that slices.DeleteFunc
// does not keep the closure, and allocate one on every iteration (https://go.dev/issue/79592).
//
//go:noinline
func (rs *Reads) OnExecuted(to paxos.Slot) {
	rs.awaitingApply = slices.DeleteFunc(rs.awaitingApply, func(r *Read) bool {
		switch {
		case r.index <= to:
			rs.complete(r, nil)
		case r.vouchedBallot != 0 && r.vouchedBallot != rs.core.Ballot() &&
			r.index > rs.core.Prefix():
			// The index may not be chosen, and the new leader may never fill its slot.
			r.firstIndexRequestSeq = 0
			r.vouchedBallot = 0
			rs.queued = append(rs.queued, r)
		default:
			return false
		}
		return true
	})
}

// OnReadIndex handles a peer's request for the read index.
func (rs *Reads) OnReadIndex(now paxos.Time, from paxos.NodeID, life paxos.Life, f *frame.Frame) {
	if f.Kind == frame.VouchedRead && rs.quorumPairs.Allows(from) {
		if index, ok := rs.core.ReadFor(from, life, f.Ballot); ok {
			rs.sendReadIndexResult(from, f.ID, index, true)
			return
		}
	}
	if rs.core.Role() == paxos.Leader && rs.numFromPeers < maxForwardedReads {
		if round, refusal := rs.core.Read(now); refusal == paxos.Taken {
			r := &Read{batchNumber: round, noLeaderDeadline: paxos.Never}
			r.id = f.ID
			r.from = from
			r.deadline = paxos.Never // the core ends each round, confirmed or not
			rs.awaitingQuorum = append(rs.awaitingQuorum, r)
			rs.numFromPeers++
			return
		}
	}
	rs.sendReadIndexResult(from, f.ID, 0, false)
}

func (rs *Reads) sendReadIndexResult(to paxos.NodeID, id frame.ID, index paxos.Slot, taken bool) {
	f := frame.AppendReadIndexResult(rs.peers.Buffer(), rs.peers.Tag(), id, index, taken)
	rs.peers.Send(to, wire.Bulk, f)
}

// OnReadIndexResult handles a leader's reply to a read index request. A confirmed index stays valid
// even if the sender is no longer the leader.
func (rs *Reads) OnReadIndexResult(now paxos.Time, f *frame.Frame) {
	if f.ID.Client != rs.processID || f.ID.Seq > rs.lastRequestSeq {
		rs.counters.Drop(base.DropSender)
		return
	}
	if !f.Confirmed { // an immediate retry would be refused again
		rs.pausedUntil = now + base.TimeoutPeriod
		rs.awaitingLeader = rs.resolveBatchesUpTo(rs.awaitingLeader, f.ID.Seq, 0, false)
		return
	}
	confirm := func(r *Read) bool {
		if r.firstIndexRequestSeq == 0 || r.firstIndexRequestSeq > f.ID.Seq {
			return false // the leader's check may have begun before the read arrived
		}
		r.index = f.Index
		rs.awaitingApply = append(rs.awaitingApply, r)
		return true
	}
	rs.awaitingLeader = slices.DeleteFunc(rs.awaitingLeader, confirm)
	rs.queued = slices.DeleteFunc(rs.queued, confirm) // these were about to be sent again
}

// CheckTimeouts retries reads whose request or reply was lost, and fails overdue reads. Like
// OnExecuted, it would allocate its closures if it were inlined.
//
//go:noinline
func (rs *Reads) CheckTimeouts(now paxos.Time) {
	// The reads are in the order in which they were sent. If one has timed out, so have all earlier
	// ones.
	lost := uint64(0)
	for _, r := range rs.awaitingLeader {
		mayBeLost := r.sentAt < rs.unreliableUntil && now >= rs.unreliableUntil
		if mayBeLost || r.unansweredFor(now, paxos.Time(base.ResendAfter)) {
			lost = r.batchNumber
		}
	}
	rs.awaitingLeader = rs.resolveBatchesUpTo(rs.awaitingLeader, lost, 0, false)

	leaderless := rs.core.LiveLeader() == paxos.NoNode
	unconfirmed := func(r *Read) bool {
		if !r.overdue(now) && (!leaderless || now < r.noLeaderDeadline) {
			return false
		}
		rs.complete(r, fmt.Errorf("%w within %v", base.ErrNoLeader, rs.cfg.LeaderWait()))
		return true
	}
	rs.queued = slices.DeleteFunc(rs.queued, unconfirmed)
	rs.awaitingQuorum = slices.DeleteFunc(rs.awaitingQuorum, unconfirmed)
	rs.awaitingLeader = slices.DeleteFunc(rs.awaitingLeader, unconfirmed)

	rs.awaitingApply = slices.DeleteFunc(rs.awaitingApply, func(r *Read) bool {
		if !r.overdue(now) {
			return false
		}
		rs.complete(r, fmt.Errorf("%w: it has executed slot %d, but the read needs slot %d",
			base.ErrBehind, rs.applyQueue.Applied, r.index))
		return true
	})
}

// Stop ends all reads when the node stops.
func (rs *Reads) Stop() {
	lists := [...][]*Read{rs.queued, rs.awaitingQuorum, rs.awaitingLeader, rs.awaitingApply}
	for _, list := range lists {
		for _, r := range list {
			if !r.fromPeer() {
				rs.complete(r, base.ErrStopped)
			}
		}
	}
}
