package base

import "sync/atomic"

// A DropReason says why the loop dropped a peer's frame or could not send one. Dropping does no
// harm, because everything that matters is sent again. The replica counts its own drops.
type DropReason int

// The reasons.
const (
	DropGarbage DropReason = iota // it cannot be decoded, or no node may send it
	DropEarly                     // it needs a cluster, and this node does not know one yet
	DropCluster                   // it belongs to another cluster
	DropSender                    // it names another node or life than the handshake did
	DropUnsent                    // it is too large for its lane, or its receiver is no peer
	DropReasons
)

// String returns the value of the metric label "reason".
func (r DropReason) String() string {
	return [DropReasons]string{"garbage", "early", "cluster", "sender", "unsent"}[r]
}

// Counters are the numbers that several parts add to. Any goroutine may use them.
type Counters struct {
	Dropped [DropReasons]atomic.Uint64
	Failed  atomic.Uint64 // commands of this node's clients that ended in an error
}

// Drop counts a dropped frame.
func (c *Counters) Drop(why DropReason) { c.Dropped[why].Add(1) }
