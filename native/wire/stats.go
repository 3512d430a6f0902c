package wire

import (
	"sync/atomic"
	"time"
)

// PeerStats counts the outgoing traffic to one peer.
type PeerStats struct {
	Connects uint64 // successful handshakes
	Frames   uint64 // frames taken from the queue for sending
	Messages uint64 // messages in those frames
	Bytes    uint64 // total size of those frames
	LostFull uint64 // messages dropped because a send queue was full
	LostDown uint64 // messages dropped because the peer was down
}

// PeerStatus describes the outgoing connections to one peer.
type PeerStatus struct {
	Node  uint8
	URL   string
	Up    bool          // heartbeats and election messages can reach the peer
	Data  bool          // all other messages can reach it too
	Hello Hello         // the peer's handshake; valid while Up
	RTT   time.Duration // round-trip time of the last ping; 0 before the first
	Why   string        // why Up or Data is false, or why the peer was last down
	// Refused is set if the peer is down because one end refused the other. Redialing will not
	// help, so an operator must intervene.
	Refused bool
	Stats   PeerStats
}

// Backlog describes the data waiting to be sent to one peer.
type Backlog struct {
	Bytes     int     // bytes queued but not yet handed to the kernel
	PerSecond float64 // recent throughput of the link while busy, in bytes per second; 0 if unknown
}

// Stats counts events on all connections since the start.
type Stats struct {
	Accepted uint64 // inbound connections that passed the handshake
	Refused  uint64 // handshakes that this node refused
	Rejected uint64 // handshakes that the other end refused
	Garbage  uint64 // connections closed because a frame could not be read
	Full     uint64 // connections turned away because there were too many
	Frames   uint64 // frames received
	Messages uint64 // messages in those frames
	Bytes    uint64 // total size of those frames
}

// connCounters holds the live, atomically updated values of Stats.
type connCounters struct {
	accepted, refusedLocally, refusedByPeer         atomic.Uint64
	invalidFrames, overConnLimit                    atomic.Uint64
	framesReceived, messagesReceived, bytesReceived atomic.Uint64
}

func (c *connCounters) stats() Stats {
	return Stats{
		Accepted: c.accepted.Load(),
		Refused:  c.refusedLocally.Load(),
		Rejected: c.refusedByPeer.Load(),
		Garbage:  c.invalidFrames.Load(),
		Full:     c.overConnLimit.Load(),
		Frames:   c.framesReceived.Load(),
		Messages: c.messagesReceived.Load(),
		Bytes:    c.bytesReceived.Load(),
	}
}
