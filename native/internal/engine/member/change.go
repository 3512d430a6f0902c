// Package member computes the configuration that results from a membership change, and checks
// whether the change can be made. It only reads the core's state; the caller proposes the new
// configuration through the log. The package also defines membership plans and removals.
package member

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// An Op is the operation that a Change performs. Its numeric value is part of the wire format.
type Op uint8

// The operations.
const (
	Add     Op = 1 + iota // makes a connected node a voter, waiting for it to catch up
	Promote               // like Add, but fails if the node has not caught up
	Replace               // moves a voter's vote to its newly connected disk
	Remove                // takes a node out of the cluster
	Lead                  // makes a voter the leader
	numChangeOps
)

func (o Op) String() string {
	if o == 0 || o >= numChangeOps {
		return "?"
	}
	return [...]string{"", "add", "promote", "replace", "remove", "lead"}[o]
}

// Change is a membership change or a leadership transfer.
type Change struct {
	Op   Op
	Node paxos.NodeID
	Base paxos.Era // if not 0, the newest configuration must have this number
	// Prepare and Accept are the sizes of the new quorums. If both are 0, majorities are used.
	Prepare, Accept int
	Wait            time.Duration // how long to wait for the node to catch up or become leader
	// Address, which only Add uses, is announced to the cluster before the node is added. It is not
	// part of the frame sent to the leader.
	Address string
}

// Valid reports whether the operation and the node number are in range.
func (c *Change) Valid() bool {
	return c.Op != 0 && c.Op < numChangeOps && c.Node != 0 && c.Node < paxos.MaxNodes
}
