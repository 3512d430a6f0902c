package node

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/frame"
)

const (
	// leaderWait bounds how long a request waits for a leader: less than the 5 s after which
	// etcd's tools give up, so that they hear why.
	leaderWait = 4 * time.Second
	// resendAfter is the silence after which a request is sent to the same leader again.
	resendAfter = time.Second
	// timeoutPeriod is how often requests are looked after, if there are any.
	timeoutPeriod = 20 * paxos.Time(time.Millisecond)
)

// request is what waits for an answer: a command, a read, or a change of the members. A client of
// this node asked for it, or a peer that takes this node for the leader. The loop owns it, but for
// answer and abandoned.
//
// Whatever it is, its way is the same: it waits until a leader is known; the own replica takes it
// if this node leads, else it is sent to the leader; it is sent again if nothing comes back, and it
// is answered at its deadline at the latest.
type request[A any] struct {
	id       frame.ID     // by which the nodes know it
	from     paxos.NodeID // the peer that sent it here; 0: a client of this node
	leader   paxos.NodeID // that it was given to last
	sentAt   paxos.Time   // when the leader was asked last
	deadline paxos.Time

	answer    chan A // of one; nil if a peer waits, or a Waiter
	waiter    Waiter
	abandoned atomic.Bool // the client has gone
}

// wait returns the answer, or what ended ctx before there was one.
func (r *request[A]) wait(ctx context.Context) (answer A, err error) {
	select {
	case answer = <-r.answer:
		return answer, nil
	case <-ctx.Done():
		r.abandoned.Store(true)
	}
	select { // both may have been ready, and select chooses by chance: an answer is worth more
	case answer = <-r.answer:
		return answer, nil
	default:
		return answer, ctx.Err()
	}
}

// fromPeer reports whether a peer waits for the answer, not a client of this node.
func (r *request[A]) fromPeer() bool { return r.from != 0 }

// overdue reports whether it is too late for an answer, or nobody waits for it.
func (r *request[A]) overdue(now paxos.Time) bool {
	return now >= r.deadline || r.gone()
}

// gone reports whether nobody waits for the answer.
func (r *request[A]) gone() bool { return r.abandoned.Load() || r.waiter != nil && r.waiter.Gone() }

// sent notes that the leader was asked, for the first time or again.
func (r *request[A]) sent(now paxos.Time) { r.sentAt = now }

// silent reports whether the leader let so much time pass.
func (r *request[A]) silent(now, patience paxos.Time) bool { return now-r.sentAt >= patience }
