package node

import (
	"context"
	"fmt"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/frame"
	"github.com/synodlab/synod/native/internal/rsm/recording"
	"github.com/synodlab/synod/native/wire"
)

const (
	// pendingReads bounds the reads of one node that have no answer yet.
	pendingReads = 4096
	// maxForwardedReads bounds the questions of peers that wait for a round.
	maxForwardedReads = 4096
)

// readRequest is a read on its way to an answer, or a peer's question which slot its reads must
// wait for.
type readRequest struct {
	request[error]
	number uint64     // of the round here, or of the question to the leader
	index  paxos.Slot // to be executed here before the read may be answered
}

func newRead(deadline paxos.Time) *readRequest {
	r := new(readRequest)
	r.answer, r.deadline = make(chan error, 1), deadline
	return r
}

// Read answers a read-only command from a state that holds everything that was answered anywhere
// before Read was called. It costs no slot of the log: the leader confirms that it still leads, and
// says which slot this node must have executed. The caller owns the response, command is borrowed.
// Read returns when ctx is done at the latest, with ctx.Err(). Its errors are those of Do but for
// ErrUnknownOutcome, and ErrBehind: nothing was changed in any case.
func (n *Node) Read(ctx context.Context, command []byte) ([]byte, error) {
	defer n.reading.Add(-1)
	if n.reading.Add(1) > pendingReads {
		return nil, ErrBusy
	}
	r := newRead(n.clock.now() + paxos.Time(leaderWait))
	if err := n.await(ctx); err != nil {
		return nil, err
	}
	if !n.inbox.put(func(b *batch) { b.reads = append(b.reads, r) }) {
		return nil, ErrStopped
	}
	refused, err := r.wait(ctx)
	if err != nil {
		return nil, err
	}
	if refused != nil {
		return nil, refused
	}
	return n.ReadLocal(command)
}

// reads looks after the reads of this node's clients until they may be answered, and after what
// peers ask this node as their leader. A read moves from list to list, and back to the first when
// the leader fails it: it changes nothing, so it may always be asked again.
type reads struct {
	replica *recording.Replica
	peers   *peers

	process uint64     // drawn at the start: an answer to an earlier process is not taken for one
	number  uint64     // of the last question to a leader
	pause   paxos.Time // before which no leader is asked

	waiting    []*readRequest // no leader was asked yet
	confirming []*readRequest // wait for a round of the own replica; those of peers, too
	asked      []*readRequest // wait for the leader's answer, in the order of their numbers
	confirmed  []*readRequest // wait for their index to be executed here

	forwarded int // reads of peers
	gather    gather
	answers   *answers // for waiters, when the turn is over
}

func newReads(p *peers) *reads { return &reads{replica: p.replica, peers: p, process: random()} }

func (k *reads) busy() bool {
	return len(k.waiting)+len(k.confirming)-k.forwarded+len(k.asked)+len(k.confirmed) > 0
}

func (k *reads) add(all []*readRequest) { k.waiting = append(k.waiting, all...) }

// give asks for all that wait together: the own replica, or the leader.
func (k *reads) give(now paxos.Time) {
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
		k.peers.send(r.Leader(), wire.Bulk, frame.AppendReadIndex(k.peers.buf[:0], k.peers.tag, id))
		k.asked = k.moveWaiting(k.asked, now, k.number)
	}
}

// underWay reports whether reads wait for a leader's word.
func (k *reads) underWay() bool { return len(k.confirming)+len(k.asked) > 0 }

// waitsFor reports whether a round of the own replica would confirm a read.
func (k *reads) waitsFor(round uint64) bool {
	return len(k.confirming) > 0 && k.confirming[0].number <= round
}

// end tells a client of this node that it may read now, or why not.
func (k *reads) end(r *readRequest, err error) {
	if r.waiter == nil {
		r.answer <- err
		return
	}
	k.answers = k.answers.with(r.waiter, commandResult{err: err})
}

// moveWaiting appends the waiting reads to list, under a number.
func (k *reads) moveWaiting(list []*readRequest, now paxos.Time, number uint64) []*readRequest {
	for _, r := range k.waiting {
		r.number = number
		r.sent(now)
	}
	list = append(list, k.waiting...)
	clear(k.waiting)
	k.waiting, k.gather.sentAt = k.waiting[:0], now
	return list
}

// onRounds hears of rounds that ended.
func (k *reads) onRounds(ended []paxos.Confirmed) {
	for i := range ended {
		c := &ended[i] // its Until is Never: Config.core asks for no lease
		k.confirming = k.finish(k.confirming, c.Round, c.Index, c.Refusal == paxos.Taken)
	}
}

// finish takes the reads up to a number out of list: a later round, or a later question, serves an
// earlier read as well. They wait for index to be executed, or for a leader again.
func (k *reads) finish(list []*readRequest, to uint64, index paxos.Slot,
	taken bool) []*readRequest {
	return slices.DeleteFunc(list, func(r *readRequest) bool {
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

// onExecuted answers the reads whose index is executed here.
func (k *reads) onExecuted(to paxos.Slot) {
	k.confirmed = slices.DeleteFunc(k.confirmed, func(r *readRequest) bool {
		if r.index <= to {
			k.end(r, nil)
			return true
		}
		return false
	})
}

// onReadIndex takes in a peer's question.
func (k *reads) onReadIndex(now paxos.Time, from paxos.NodeID, f *frame.Frame) {
	if k.replica.Role() == paxos.Leader && k.forwarded < maxForwardedReads {
		if round, refusal := k.replica.Read(now); refusal == paxos.Taken {
			r := &readRequest{number: round}
			r.id, r.from = f.ID, from
			r.deadline = paxos.Never // the replica ends each round, confirmed or not
			k.confirming = append(k.confirming, r)
			k.forwarded++
			return
		}
	}
	k.tellIndex(from, f.ID, 0, false)
}

func (k *reads) tellIndex(to paxos.NodeID, id frame.ID, index paxos.Slot, taken bool) {
	f := frame.AppendReadIndexResult(k.peers.buf[:0], k.peers.tag, id, index, taken)
	k.peers.send(to, wire.Bulk, f)
}

// onReadIndexResult takes in a leader's answer. It may have ceased to lead since: what it confirmed
// stays true.
func (k *reads) onReadIndexResult(now paxos.Time, f *frame.Frame) {
	if f.ID.Client != k.process || f.ID.Seq > k.number {
		k.peers.metrics.dropped(dropSender)
		return
	}
	if !f.Taken { // asked again at once, it would refuse again
		k.pause = now + timeoutPeriod
	}
	k.asked = k.finish(k.asked, f.ID.Seq, f.Index, f.Taken)
}

// checkTimeouts asks again for what was lost on the way, and ends what is overdue.
func (k *reads) checkTimeouts(now paxos.Time) {
	// Reads are in the order in which they were asked for: if one is silent for too long, so are
	// those before it.
	lost := uint64(0)
	for _, r := range k.asked {
		if r.silent(now, paxos.Time(resendAfter)) {
			lost = r.number
		}
	}
	k.asked = k.finish(k.asked, lost, 0, false)
	noLeader := func(*readRequest) error {
		return fmt.Errorf("%w within %v", ErrNoLeader, leaderWait)
	}
	k.waiting = k.expire(k.waiting, now, noLeader)
	k.confirming = k.expire(k.confirming, now, noLeader)
	k.asked = k.expire(k.asked, now, noLeader)
	k.confirmed = k.expire(k.confirmed, now, func(r *readRequest) error {
		return fmt.Errorf("%w: it executed slot %d, the read needs %d", ErrBehind,
			k.replica.AppliedTo(), r.index)
	})
}

// expire ends the reads of list that are overdue.
func (k *reads) expire(list []*readRequest, now paxos.Time,
	why func(*readRequest) error) []*readRequest {
	return slices.DeleteFunc(list, func(r *readRequest) bool {
		if !r.overdue(now) {
			return false
		}
		k.end(r, why(r))
		return true
	})
}

// stop ends all reads when the node stops.
func (k *reads) stop() {
	for _, list := range [...][]*readRequest{k.waiting, k.confirming, k.asked, k.confirmed} {
		for _, r := range list {
			if !r.fromPeer() {
				k.end(r, ErrStopped)
			}
		}
	}
}
