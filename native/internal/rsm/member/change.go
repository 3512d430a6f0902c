// Package member works out who votes next: what a change of the members leads to, and what speaks
// against it. It asks the replica and decides nothing; the replica proposes the result as a command
// like any other.
package member

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// An Op is what a Change does. Frames hold its number.
type Op uint8

// The operations.
const (
	Add     Op = 1 + iota // makes a connected node a voter, when it has caught up
	Promote               // makes it a voter, if it has caught up
	Replace               // makes the connected disk of a voter vote in place of its other one
	Remove                // takes a node out of the cluster
	Lead                  // makes a voter the leader
	ops
)

func (o Op) String() string {
	if o == 0 || o >= ops {
		return "?"
	}
	return [...]string{"", "add", "promote", "replace", "remove", "lead"}[o]
}

// Change is a change of the members, or of their leader.
type Change struct {
	Op   Op
	Node paxos.NodeID
	Base paxos.Era // that must be the newest; 0: any
	// Prepare and Accept are the sizes of the new quorums; 0 for both are majorities.
	Prepare, Accept int
	Wait            time.Duration // for the node to catch up, or to lead
	// Address, with Add, is announced as the node's first. It is not sent to the leader.
	Address string
}

// Valid reports whether the operation exists, and the node can.
func (c *Change) Valid() bool {
	return c.Op != 0 && c.Op < ops && c.Node != 0 && c.Node < paxos.MaxNodes
}
