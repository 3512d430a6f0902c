package base

import "sync/atomic"

// A DropReason says why the event loop dropped a frame from a peer or could not send one. Dropping
// a frame is harmless, because every important frame is retransmitted. The core counts its own
// drops separately.
type DropReason int

// The reasons for dropping a frame.
const (
	DropGarbage DropReason = iota // the frame cannot be decoded or is invalid
	DropEarly                     // this node does not know its cluster yet
	DropCluster                   // the frame belongs to another cluster
	DropSender                    // the frame's sender does not match the handshake
	DropUnsent                    // too large for the send queue, or the receiver is not a peer
	DropReasons
)

// String returns the value of the metric label "reason".
func (r DropReason) String() string {
	return [DropReasons]string{"garbage", "early", "cluster", "sender", "unsent"}[r]
}

// Counters holds the counters that several components share. It is safe for concurrent use.
type Counters struct {
	Dropped  [DropReasons]atomic.Uint64
	Refusals Refusals
	Failed   atomic.Uint64 // commands of this node's clients that ended in an error
}

// Drop counts a dropped frame.
func (c *Counters) Drop(why DropReason) { c.Dropped[why].Add(1) }
