package paxos

import "math/bits"

// MaxNodes is the maximum number of nodes in a cluster. Every NodeID is less than MaxNodes.
const MaxNodes = 16

// A NodeID is the permanent ID of a node, and is less than MaxNodes. A new disk may reuse an ID
// only with a higher incarnation ([Life]).
type NodeID uint8

// NoNode is the NodeID that means no node.
const NoNode NodeID = 255

// A Life is the incarnation number of a node. It counts the disks that have been used under one
// NodeID, starting at 1. A node whose disk was wiped rejoins with a new incarnation, and the votes
// of one incarnation never count for another (B-11).
type Life uint16

// A Member identifies a voter: a node together with one particular disk.
type Member struct {
	Node NodeID
	Life Life
	Disk DiskID // may be zero if no other disk can ever have this incarnation
}

// A NodeSet is a set of NodeIDs below MaxNodes. The zero value is empty.
type NodeSet uint16

// Has reports whether n is in the set.
func (s NodeSet) Has(n NodeID) bool { return n < MaxNodes && s&(1<<n) != 0 }

// With returns the set with n added.
func (s NodeSet) With(n NodeID) NodeSet { return s | 1<<n }

// Without returns the set with n removed.
func (s NodeSet) Without(n NodeID) NodeSet { return s &^ (1 << n) }

// Len returns the number of nodes in the set.
func (s NodeSet) Len() int { return bits.OnesCount16(uint16(s)) }

// first returns the lowest node of a non-empty set, and withoutFirst returns the set without that
// node. Together they are the fastest way to iterate over a set:
//
//	for ; s != 0; s = s.withoutFirst() { n := s.first() }
func (s NodeSet) first() NodeID {
	return NodeID(bits.TrailingZeros16(uint16(s))) % MaxNodes
}
func (s NodeSet) withoutFirst() NodeSet { return s & (s - 1) }

// Next returns the lowest node in the set that is at least n, or NoNode. To iterate over a set,
// write:
//
//	for n := s.Next(0); n != NoNode; n = s.Next(n + 1)
func (s NodeSet) Next(n NodeID) NodeID {
	if n >= MaxNodes {
		return NoNode
	}
	rest := uint16(s) >> n
	if rest == 0 {
		return NoNode
	}
	return n + NodeID(bits.TrailingZeros16(rest))
}
