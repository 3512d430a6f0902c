// Package peer holds what a node knows about the other nodes: where they are, which of them may
// connect, how a cluster is founded or joined, what the links carry, the witness, the feature
// level, and whether all copies of the state agree.
//
// Everything belongs to the loop, except for the Roster, which connections ask in their handshakes.
package peer
