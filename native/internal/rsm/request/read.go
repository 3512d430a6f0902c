package request

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/apply"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/peer"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/wire"
)

// maxForwardedReads limits how many read index requests from peers may wait for this node to
// confirm its leadership.
const maxForwardedReads = 4096

// Read is a pending linearizable read, or a peer's pending request for the read index.
type Read struct {
	request
	number   uint64     // the local confirmation round, or the number of the request to the leader
	index    paxos.Slot // the slot that must be executed before the read is answered
	callback func()     // if not nil, it runs instead of answering the waiter
	ended    bool
	err      error // the result, once the read has ended

	// firstSent is the number of the first request that was sent to a leader after the read
	// arrived, or 0. The reply to that request or to any later one confirms the read, however late
	// it comes.
	firstSent uint64
	// vouched is the first ballot for which one of those requests has vouched, or 0.
	vouched paxos.Ballot
	// leaderDeadline is the time from which an unconfirmed read fails if no leader is known.
	leaderDeadline paxos.Time
}

// NewRead returns a read that Clients.AdmitRead has counted. If the callback then is not nil, it is
// called with exclusive access to the state machine once the read is confirmed. In that case, w is
// answered only on failure.
func NewRead(w Waiter, then func()) *Read {
	return &Read{request: request{waiter: w}, callback: then}
}

// Reads tracks the reads of this node's clients until they can be answered and, on the leader, the
// read index requests of peers. A read moves through the lists below, and returns to the first list
// if the leader fails to confirm it. Reads have no side effects, so retrying is always safe.
type Reads struct {
	cfg      *base.Config
	turn     *base.Turn
	replica  *recording.Replica
	counters *base.Counters
	peers    *peer.Peers
	pairs    *peer.Pairs
	clients  *Clients
	machine  *apply.Queue

	process     uint64     // random, so that replies to an earlier process are ignored
	lastRequest uint64     // the number of the last request to a leader
	pausedUntil paxos.Time // no request is sent to a leader before this time

	waiting    []*Read // no leader was asked yet
	confirming []*Read // waiting for a local confirmation round; includes peers' reads
	requested  []*Read // waiting for the leader's reply, ordered by number
	confirmed  []*Read // waiting for their read index to be executed

	forwarded int // reads of peers
	batcher   batcher
}

// NewReads returns a Reads with no pending reads.
func NewReads(c base.Context, p *peer.Peers, pairs *peer.Pairs, clients *Clients,
	machine *apply.Queue) *Reads {
	return &Reads{cfg: c.Config, turn: c.Turn, replica: c.Replica, counters: c.Counters, peers: p,
		pairs: pairs, clients: clients, machine: machine, process: c.Turn.Random.Uint64()}
}

// Busy reports whether any read of this node has no answer yet.
func (k *Reads) Busy() bool {
	return len(k.waiting)+len(k.confirming)-k.forwarded+len(k.requested)+len(k.confirmed) > 0
}

// Add queues new reads. While a leader is known, a read waits until its caller's deadline. If the
// caller has none, it waits as long as a command does.
func (k *Reads) Add(all []*Read) {
	turn, wait := k.turn, paxos.Time(k.cfg.LeaderWait())
	for _, r := range all {
		r.leaderDeadline, r.deadline = turn.Now+wait, turn.Now+2*wait
		if w, ok := r.waiter.(DeadlineWaiter); ok {
			if _, known := w.Deadline(); known {
				r.deadline = paxos.Never // the waiter is gone at its deadline
			}
		}
	}
	k.waiting = append(k.waiting, all...)
}

// addInternal queues an internal read, which has no deadline.
func (k *Reads) addInternal() *Read {
	r := &Read{request: request{deadline: paxos.Never}, leaderDeadline: paxos.Never}
	k.waiting = append(k.waiting, r)
	return r
}

// Batching reports whether reads are held back to form a batch, and until when.
func (k *Reads) Batching() (bool, paxos.Time) { return k.batcher.holding, k.batcher.dueAt() }

// Released reports whether reads that were held back for batching can now be sent, because the
// previous batch has finished.
func (k *Reads) Released() bool { return k.batcher.holding && !k.inFlight() }

// Dispatch asks for one leadership confirmation that covers all waiting reads. A leader starts a
// confirmation round in its replica, and a follower asks the leader for the read index.
func (k *Reads) Dispatch(now paxos.Time) {
	r := k.replica
	switch {
	case k.batcher.shouldWait(now, len(k.waiting), k.inFlight()):
	case len(k.waiting) == 0 || !r.IsOpen():
	case r.Role() == paxos.Leader:
		if round, refusal := r.Read(now); refusal == paxos.Taken {
			k.confirming = k.moveWaiting(k.confirming, now, round)
		}
	case r.Leader() != paxos.NoNode && r.Leader() != r.Node() && now >= k.pausedUntil:
		k.requestIndex(now, r.Leader())
	}
}

// requestIndex sends the leader one request for the read index of all waiting reads.
func (k *Reads) requestIndex(now paxos.Time, leader paxos.NodeID) {
	k.lastRequest++
	p, id, vouched := k.peers, frame.ID{Client: k.process, Seq: k.lastRequest}, paxos.Ballot(0)
	if k.pairs.Allows(leader) {
		vouched = k.replica.Vouch()
	}
	if vouched == 0 {
		p.Send(leader, wire.Bulk, frame.AppendReadIndex(p.Buffer(), p.Tag(), id))
	} else {
		p.Send(leader, wire.Bulk, frame.AppendVouchedRead(p.Buffer(), p.Tag(), id, vouched))
	}
	for _, r := range k.waiting {
		r.firstSent, r.vouched = cmp.Or(r.firstSent, k.lastRequest), cmp.Or(r.vouched, vouched)
	}
	k.requested = k.moveWaiting(k.requested, now, k.lastRequest)
}

// inFlight reports whether any read is waiting for the leader's confirmation.
func (k *Reads) inFlight() bool { return len(k.confirming)+len(k.requested) > 0 }

// WaitsFor reports whether any read is waiting for the given confirmation round.
func (k *Reads) WaitsFor(round uint64) bool {
	return len(k.confirming) > 0 && k.confirming[0].number <= round
}

// complete completes a local read. If err is nil, the client may now read the state.
func (k *Reads) complete(r *Read, err error) {
	r.ended, r.err = true, err
	switch {
	case r.waiter == nil:
	case r.callback != nil && err == nil:
		// The read counts as pending while it is queued, which bounds the queue.
		k.machine.Call(r.callback, k.machine.Quick(), k.clients.ReleaseRead)
	default:
		k.clients.ReleaseRead()
		k.clients.answer(r.waiter, nil, err)
	}
}

// moveWaiting assigns a round or request number to the waiting reads, and moves them to list.
func (k *Reads) moveWaiting(list []*Read, now paxos.Time, number uint64) []*Read {
	for _, r := range k.waiting {
		r.number = number
		r.markSent(now)
	}
	list = append(list, k.waiting...)
	clear(k.waiting)
	k.waiting, k.batcher.sentAt = k.waiting[:0], now
	return list
}

// OnRounds handles the confirmation rounds that have ended.
func (k *Reads) OnRounds(ended []paxos.Confirmed) {
	for i := range ended {
		c := &ended[i] // ignore c.Until, because leader leases are never enabled
		k.confirming = k.finishUpTo(k.confirming, c.Round, c.Index, c.Refusal == paxos.Taken)
	}
}

// finishUpTo removes from list the reads whose number is at most to. A confirmation also covers all
// earlier reads. If taken is true, the reads are confirmed, and next wait for slot index to be
// executed. Otherwise they are retried.
func (k *Reads) finishUpTo(list []*Read, to uint64, index paxos.Slot,
	taken bool) []*Read {
	return slices.DeleteFunc(list, func(r *Read) bool {
		switch {
		case r.number > to:
			return false
		case r.fromPeer():
			k.forwarded--
			k.sendIndex(r.from, r.id, index, taken)
		case taken:
			r.index = index
			k.confirmed = append(k.confirmed, r)
		default:
			k.waiting = append(k.waiting, r)
		}
		return true
	})
}

// OnExecuted answers the reads whose read index has been executed, and retries those whose
// index may never be.
func (k *Reads) OnExecuted(to paxos.Slot) {
	k.confirmed = slices.DeleteFunc(k.confirmed, func(r *Read) bool {
		switch {
		case r.index <= to:
			k.complete(r, nil)
		case r.vouched != 0 && r.vouched != k.replica.Ballot() && r.index > k.replica.Prefix():
			// The index may not be chosen, and the new leader may never fill its slot.
			r.firstSent, r.vouched = 0, 0
			k.waiting = append(k.waiting, r)
		default:
			return false
		}
		return true
	})
}

// OnReadIndex handles a peer's request for the read index.
func (k *Reads) OnReadIndex(now paxos.Time, from paxos.NodeID, life paxos.Life, f *frame.Frame) {
	if f.Kind == frame.VouchedRead && k.pairs.Allows(from) {
		if index, ok := k.replica.ReadFor(from, life, f.Ballot); ok {
			k.sendIndex(from, f.ID, index, true)
			return
		}
	}
	if k.replica.Role() == paxos.Leader && k.forwarded < maxForwardedReads {
		if round, refusal := k.replica.Read(now); refusal == paxos.Taken {
			r := &Read{number: round, leaderDeadline: paxos.Never}
			r.id, r.from = f.ID, from
			r.deadline = paxos.Never // the replica ends each round, confirmed or not
			k.confirming = append(k.confirming, r)
			k.forwarded++
			return
		}
	}
	k.sendIndex(from, f.ID, 0, false)
}

func (k *Reads) sendIndex(to paxos.NodeID, id frame.ID, index paxos.Slot, taken bool) {
	f := frame.AppendReadIndexResult(k.peers.Buffer(), k.peers.Tag(), id, index, taken)
	k.peers.Send(to, wire.Bulk, f)
}

// OnReadIndexResult handles a leader's reply to a read index request. A confirmed index stays valid
// even if the sender is no longer the leader.
func (k *Reads) OnReadIndexResult(now paxos.Time, f *frame.Frame) {
	if f.ID.Client != k.process || f.ID.Seq > k.lastRequest {
		k.counters.Drop(base.DropSender)
		return
	}
	if !f.Confirmed { // an immediate retry would be refused again
		k.pausedUntil = now + base.TimeoutPeriod
		k.requested = k.finishUpTo(k.requested, f.ID.Seq, 0, false)
		return
	}
	confirm := func(r *Read) bool {
		if r.firstSent == 0 || r.firstSent > f.ID.Seq {
			return false // the leader's check may have begun before the read arrived
		}
		r.index = f.Index
		k.confirmed = append(k.confirmed, r)
		return true
	}
	k.requested = slices.DeleteFunc(k.requested, confirm)
	k.waiting = slices.DeleteFunc(k.waiting, confirm) // these were about to be sent again
}

// CheckTimeouts retries reads whose request or reply was lost, and fails overdue reads.
func (k *Reads) CheckTimeouts(now paxos.Time) {
	// The reads are in the order in which they were sent. If one has timed out, so have all earlier
	// ones.
	lost := uint64(0)
	for _, r := range k.requested {
		if r.unansweredFor(now, paxos.Time(base.ResendAfter)) {
			lost = r.number
		}
	}
	k.requested = k.finishUpTo(k.requested, lost, 0, false)
	leaderless := k.replica.LiveLeader() == paxos.NoNode
	unconfirmed := func(r *Read) bool {
		if !r.overdue(now) && (!leaderless || now < r.leaderDeadline) {
			return false
		}
		k.complete(r, fmt.Errorf("%w within %v", base.ErrNoLeader, k.cfg.LeaderWait()))
		return true
	}
	k.waiting = slices.DeleteFunc(k.waiting, unconfirmed)
	k.confirming = slices.DeleteFunc(k.confirming, unconfirmed)
	k.requested = slices.DeleteFunc(k.requested, unconfirmed)
	k.confirmed = slices.DeleteFunc(k.confirmed, func(r *Read) bool {
		if !r.overdue(now) {
			return false
		}
		k.complete(r, fmt.Errorf("%w: it has executed slot %d, but the read needs slot %d",
			base.ErrBehind, k.machine.Applied, r.index))
		return true
	})
}

// Stop ends all reads when the node stops.
func (k *Reads) Stop() {
	for _, list := range [...][]*Read{k.waiting, k.confirming, k.requested, k.confirmed} {
		for _, r := range list {
			if !r.fromPeer() {
				k.complete(r, base.ErrStopped)
			}
		}
	}
}
