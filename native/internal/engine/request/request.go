// Package request tracks all pending requests: commands, reads, membership changes and leadership
// transfers. It batches them, forwards them to the leader, retries them, and fails them at their
// deadlines.
//
// Only the event loop may use this package's types, unless a comment says otherwise.
package request

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/frame"
)

// request is the common part of commands, reads and changes. It comes from a client of this node,
// from the node itself, or from a peer that believes this node to be the leader.
//
// Every request takes the same path. It waits until a leader is known. It then goes to the local
// core if this node is the leader, and is forwarded otherwise. It is resent if no answer
// arrives, and is answered by its deadline at the latest.
type request struct {
	id       frame.ID     // identifies the request across nodes
	from     paxos.NodeID // the peer that sent it here, or 0
	leader   paxos.NodeID // the node that it was last given to
	sentAt   paxos.Time   // when the leader was last asked
	deadline paxos.Time
	waiter   Waiter // nil unless a client of this node waits
}

// fromPeer reports whether a peer waits for the answer.
func (r *request) fromPeer() bool { return r.from != 0 }

// overdue reports whether the deadline has passed or the client has stopped waiting.
func (r *request) overdue(now paxos.Time) bool { return now >= r.deadline || r.clientGone() }

// clientGone reports whether the client has stopped waiting.
func (r *request) clientGone() bool { return r.waiter != nil && r.waiter.Gone() }

// markSent records when the request was sent or resent to the leader.
func (r *request) markSent(now paxos.Time) { r.sentAt = now }

// unansweredFor reports whether the request has gone without an answer for at least the duration
// timeout.
func (r *request) unansweredFor(now, timeout paxos.Time) bool { return now-r.sentAt >= timeout }
