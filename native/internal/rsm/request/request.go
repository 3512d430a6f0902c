// Package request looks after everything that waits for an answer: commands, reads, changes of the
// members, and transfers of the leadership. It batches them, forwards them to the leader, sends
// them again, and ends them at their deadlines.
//
// Everything here belongs to the loop, unless its comment says otherwise.
package request

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/frame"
)

// request is the common part of commands, reads and changes. It comes from a client of this node,
// from the node itself, or from a peer that takes this node for the leader.
//
// Every request takes the same path. It waits until a leader is known. The own replica takes it if
// this node leads, and otherwise it is sent to the leader. It is sent again if no answer comes, and
// it is answered at its deadline at the latest.
type request struct {
	id       frame.ID     // by which the nodes know it
	from     paxos.NodeID // the peer that sent it here, or 0
	leader   paxos.NodeID // the node that it was last given to
	sentAt   paxos.Time   // when the leader was last asked
	deadline paxos.Time
	waiter   Waiter // nil unless a client of this node waits
}

// fromPeer reports whether a peer waits for the answer.
func (r *request) fromPeer() bool { return r.from != 0 }

// overdue reports whether it is too late for an answer, or nobody waits for it.
func (r *request) overdue(now paxos.Time) bool { return now >= r.deadline || r.gone() }

// gone reports whether the client has stopped waiting.
func (r *request) gone() bool { return r.waiter != nil && r.waiter.Gone() }

// sent notes that the leader was asked, for the first time or again.
func (r *request) sent(now paxos.Time) { r.sentAt = now }

// silent reports whether the leader has not answered for as long as patience.
func (r *request) silent(now, patience paxos.Time) bool { return now-r.sentAt >= patience }
