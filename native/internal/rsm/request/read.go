package request

import (
	"fmt"
	"math"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/apply"
	"github.com/synodlab/synod/native/internal/rsm/base"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/peer"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/wire"
)

// maxForwardedReads bounds the questions of peers that wait for a round.
const maxForwardedReads = 4096

// Read is a read on its way to an answer, or a peer's question which slot its reads must wait for.
type Read struct {
	request
	number uint64     // of the round here, or of the question to the leader
	index  paxos.Slot // must be executed here before the read may be answered
	then   func()     // runs in the apply job, in place of an answer to the waiter
	ended  bool
	err    error // of a read of this node itself, once it has ended
}

// NewRead returns a read that Clients.AdmitRead has counted. If it is confirmed and then is not
// nil, the apply job calls then, and w is not answered.
func NewRead(w Waiter, then func()) *Read {
	return &Read{request: request{waiter: w}, then: then}
}

// Reads looks after the reads of this node's clients until they may be answered, and after what
// peers ask this node as their leader. A read moves from list to list, and back to the first when
// the leader fails it: it changes nothing, so it may always be asked again.
type Reads struct {
	replica *recording.Replica
	peers   *peer.Peers
	clients *Clients
	machine *apply.Queue

	process uint64     // drawn at the start: an answer to an earlier process is not taken for one
	number  uint64     // of the last question to a leader
	pause   paxos.Time // before which no leader is asked

	waiting    []*Read // no leader was asked yet
	confirming []*Read // wait for a round of the own replica; those of peers, too
	asked      []*Read // wait for the leader's answer, in the order of their numbers
	confirmed  []*Read // wait for their index to be executed here

	forwarded int // reads of peers
	gather    gather
}

// NewReads returns the reads of a node.
func NewReads(p *peer.Peers, clients *Clients, machine *apply.Queue) *Reads {
	return &Reads{replica: p.Replica, peers: p, clients: clients, machine: machine,
		process: p.Turn.Random.Uint64()}
}

// Busy reports whether any read of this node has no answer yet.
func (k *Reads) Busy() bool {
	return len(k.waiting)+len(k.confirming)-k.forwarded+len(k.asked)+len(k.confirmed) > 0
}

// Add queues new reads.
func (k *Reads) Add(all []*Read) {
	for _, r := range all {
		r.deadline = k.peers.Turn.Now + paxos.Time(base.LeaderWait)
	}
	k.waiting = append(k.waiting, all...)
}

// addOwn queues a read of this node itself, which has no deadline.
func (k *Reads) addOwn() *Read {
	r := &Read{request: request{deadline: math.MaxInt64}}
	k.waiting = append(k.waiting, r)
	return r
}

// Gathering reports whether reads are held back to form a batch, and until when.
func (k *Reads) Gathering() (bool, paxos.Time) { return k.gather.waits, k.gather.dueAt() }

// Released reports whether the round that held back some reads has ended.
func (k *Reads) Released() bool { return k.gather.waits && !k.underWay() }

// Give asks for all that wait together: the own replica, or the leader.
func (k *Reads) Give(now paxos.Time) {
	r := k.replica
	switch {
	case k.gather.holds(now, len(k.waiting), k.underWay()):
	case len(k.waiting) == 0 || !r.IsOpen():
	case r.Role() == paxos.Leader:
		if round, refusal := r.Read(now); refusal == paxos.Taken {
			k.confirming = k.moveWaiting(k.confirming, now, round)
		}
	case r.Leader() != paxos.NoNode && r.Leader() != r.Node() && now >= k.pause:
		k.number++
		id := frame.ID{Client: k.process, Seq: k.number}
		k.peers.Send(r.Leader(), wire.Bulk, frame.AppendReadIndex(k.peers.Buf[:0], k.peers.Tag, id))
		k.asked = k.moveWaiting(k.asked, now, k.number)
	}
}

// underWay reports whether reads wait for a leader's word.
func (k *Reads) underWay() bool { return len(k.confirming)+len(k.asked) > 0 }

// WaitsFor reports whether a round of the own replica would confirm a read.
func (k *Reads) WaitsFor(round uint64) bool {
	return len(k.confirming) > 0 && k.confirming[0].number <= round
}

// end tells a client of this node that it may read now, or why not.
func (k *Reads) end(r *Read, err error) {
	r.ended, r.err = true, err
	switch {
	case r.waiter == nil:
	case r.then != nil && err == nil:
		// The read counts as pending while it is queued, which bounds the queue.
		k.machine.Call(r.then, k.peers.Config.Dialect.Quick != nil, k.clients.DismissRead)
	default:
		k.clients.DismissRead()
		k.clients.answer(r.waiter, nil, err)
	}
}

// moveWaiting appends the waiting reads to list, under a number.
func (k *Reads) moveWaiting(list []*Read, now paxos.Time, number uint64) []*Read {
	for _, r := range k.waiting {
		r.number = number
		r.sent(now)
	}
	list = append(list, k.waiting...)
	clear(k.waiting)
	k.waiting, k.gather.sentAt = k.waiting[:0], now
	return list
}

// OnRounds hears of rounds that ended.
func (k *Reads) OnRounds(ended []paxos.Confirmed) {
	for i := range ended {
		c := &ended[i] // its Until is Never: Config.core asks for no lease
		k.confirming = k.finish(k.confirming, c.Round, c.Index, c.Refusal == paxos.Taken)
	}
}

// finish takes the reads up to a number out of list: a later round, or a later question, serves an
// earlier read as well. They wait for index to be executed, or for a leader again.
func (k *Reads) finish(list []*Read, to uint64, index paxos.Slot,
	taken bool) []*Read {
	return slices.DeleteFunc(list, func(r *Read) bool {
		switch {
		case r.number > to:
			return false
		case r.fromPeer():
			k.forwarded--
			k.tellIndex(r.from, r.id, index, taken)
		case taken:
			r.index = index
			k.confirmed = append(k.confirmed, r)
		default:
			k.waiting = append(k.waiting, r)
		}
		return true
	})
}

// OnExecuted answers the reads whose index is executed here.
func (k *Reads) OnExecuted(to paxos.Slot) {
	k.confirmed = slices.DeleteFunc(k.confirmed, func(r *Read) bool {
		if r.index <= to {
			k.end(r, nil)
			return true
		}
		return false
	})
}

// OnReadIndex takes in a peer's question.
func (k *Reads) OnReadIndex(now paxos.Time, from paxos.NodeID, f *frame.Frame) {
	if k.replica.Role() == paxos.Leader && k.forwarded < maxForwardedReads {
		if round, refusal := k.replica.Read(now); refusal == paxos.Taken {
			r := &Read{number: round}
			r.id, r.from = f.ID, from
			r.deadline = paxos.Never // the replica ends each round, confirmed or not
			k.confirming = append(k.confirming, r)
			k.forwarded++
			return
		}
	}
	k.tellIndex(from, f.ID, 0, false)
}

func (k *Reads) tellIndex(to paxos.NodeID, id frame.ID, index paxos.Slot, taken bool) {
	f := frame.AppendReadIndexResult(k.peers.Buf[:0], k.peers.Tag, id, index, taken)
	k.peers.Send(to, wire.Bulk, f)
}

// OnReadIndexResult takes in a leader's answer. It may have ceased to lead since: what it confirmed
// stays true.
func (k *Reads) OnReadIndexResult(now paxos.Time, f *frame.Frame) {
	if f.ID.Client != k.process || f.ID.Seq > k.number {
		k.peers.Counters.Drop(base.DropSender)
		return
	}
	if !f.Taken { // asked again at once, it would refuse again
		k.pause = now + base.TimeoutPeriod
	}
	k.asked = k.finish(k.asked, f.ID.Seq, f.Index, f.Taken)
}

// CheckTimeouts asks again for what was lost on the way, and ends what is overdue.
func (k *Reads) CheckTimeouts(now paxos.Time) {
	// Reads are in the order in which they were asked for: if one is silent for too long, so are
	// those before it.
	lost := uint64(0)
	for _, r := range k.asked {
		if r.silent(now, paxos.Time(base.ResendAfter)) {
			lost = r.number
		}
	}
	k.asked = k.finish(k.asked, lost, 0, false)
	noLeader := func(*Read) error {
		return fmt.Errorf("%w within %v", base.ErrNoLeader, base.LeaderWait)
	}
	k.waiting = k.expire(k.waiting, now, noLeader)
	k.confirming = k.expire(k.confirming, now, noLeader)
	k.asked = k.expire(k.asked, now, noLeader)
	k.confirmed = k.expire(k.confirmed, now, func(r *Read) error {
		return fmt.Errorf("%w: it executed slot %d, the read needs %d", base.ErrBehind,
			k.machine.Applied, r.index)
	})
}

// expire ends the reads of list that are overdue.
func (k *Reads) expire(list []*Read, now paxos.Time,
	why func(*Read) error) []*Read {
	return slices.DeleteFunc(list, func(r *Read) bool {
		if !r.overdue(now) {
			return false
		}
		k.end(r, why(r))
		return true
	})
}

// Stop ends all reads when the node stops.
func (k *Reads) Stop() {
	for _, list := range [...][]*Read{k.waiting, k.confirming, k.asked, k.confirmed} {
		for _, r := range list {
			if !r.fromPeer() {
				k.end(r, base.ErrStopped)
			}
		}
	}
}
