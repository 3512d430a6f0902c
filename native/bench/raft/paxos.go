package main

import (
	"fmt"

	"github.com/synodlab/synod/core/paxos"
)

// virtualTimePerStep is how far the virtual clock advances each time the nodes process their
// pending input. It is large enough that a measurement includes some heartbeats, as it would on a
// real node.
const virtualTimePerStep paxos.Time = 1000

// maxSlotsInFlight is the maximum number of slots in flight. It is large enough that no load ever
// fills it.
const maxSlotsInFlight = 4 * commandsInFlight

// paxosCluster drives core/paxos with the same loop and shortcuts as etcdCluster: it uses one
// goroutine, passes messages without encoding, and treats writes as immediately durable.
type paxosCluster struct {
	nodes         []paxosNode
	now           paxos.Time
	payload       []byte
	proposalBatch []paxos.Entry
	commandSeq    uint64
	messageCount  uint64
}

type paxosNode struct {
	replica         *paxos.Replica
	wakeAt          paxos.Time
	hasPendingWork  bool   // the replica has new input or unfinished work
	appliedCommands uint64 // the number of commands applied
}

func newPaxosCluster(size int) *paxosCluster {
	genesis := paxos.Genesis{
		Name: "bench",
		Limits: paxos.Limits{
			Window:       maxSlotsInFlight,
			EntryBytes:   payloadBytes,
			WindowBytes:  2 * maxSlotsInFlight * payloadBytes,
			BatchEntries: commandsInFlight,
			BatchBytes:   commandsInFlight * payloadBytes,
		},
	}
	for i := range size {
		genesis.Founders[i] = paxos.DiskID{byte(i + 1)}
	}

	c := &paxosCluster{
		nodes:         make([]paxosNode, size),
		payload:       make([]byte, payloadBytes),
		proposalBatch: make([]paxos.Entry, commandsInFlight),
	}
	for i := range c.nodes {
		replica, err := paxos.Open(&paxos.Config{
			Genesis: genesis,
			Node:    paxos.NodeID(i),
			Life:    1,
			Disk:    genesis.Founders[i],
			Seed:    uint64(i),
		})
		must(err)
		replica.Start(c.now)
		c.nodes[i] = paxosNode{replica: replica, hasPendingWork: true}
	}

	c.elect()
	return c
}

// elect runs the cluster, advancing the clock by one millisecond at a time, until every node has
// node 0 as its leader.
func (c *paxosCluster) elect() {
	for range 100 * maxIdleSteps {
		c.now += 1e6
		c.step()
		if c.isLeaderElected() {
			c.messageCount = 0
			return
		}
		c.nodes[0].replica.Campaign()
		c.nodes[0].hasPendingWork = true
	}
	panic("core/paxos does not elect node 0")
}

func (c *paxosCluster) isLeaderElected() bool {
	for i := range c.nodes {
		if c.nodes[i].replica.Leader() != 0 {
			return false
		}
	}
	return true
}

func (c *paxosCluster) propose(commands int) {
	leader := &c.nodes[0]
	entry := paxos.Entry{Kind: paxos.Value, Client: 1, Data: c.payload}
	for range commands {
		c.commandSeq++
		entry.Seq = c.commandSeq
		if _, refused := leader.replica.Propose(&entry); refused != paxos.Taken {
			panic(fmt.Sprintf("command %d refused: %v", c.commandSeq, refused))
		}
	}
	leader.hasPendingWork = true
}

func (c *paxosCluster) proposeBatch(commands int) {
	batch := c.proposalBatch[:commands]
	for i := range batch {
		c.commandSeq++
		batch[i] = paxos.Entry{Kind: paxos.Value, Client: 1, Seq: c.commandSeq, Data: c.payload}
	}
	leader := &c.nodes[0]
	if _, n, refused := leader.replica.ProposeAll(batch); n < commands {
		panic(fmt.Sprintf("command %d of a batch refused: %v", n, refused))
	}
	leader.hasPendingWork = true
}

func (c *paxosCluster) step() {
	c.now += virtualTimePerStep
	nodes := c.nodes
	for i := range nodes {
		n := &nodes[i]
		if c.now >= n.wakeAt {
			n.replica.Tick(c.now)
			n.hasPendingWork = true
		}
		if n.hasPendingWork {
			c.handleOutput(n)
		}
	}
}

// handleOutput fetches a node's output with Drain (the counterpart of Raft's Ready) and handles it,
// until the node has sent a message or has no work left. Each message is passed to the receiver's
// Step immediately, but the replies are sent only when this is called for the receiver.
func (c *paxosCluster) handleOutput(n *paxosNode) {
	for {
		out := n.replica.Drain()
		n.wakeAt = out.WakeAt
		send := out.Send
		for i := range send {
			to := &c.nodes[send[i].To]
			to.hasPendingWork = true
			to.replica.Step(c.now, &send[i])
		}
		c.messageCount += uint64(len(send))
		if len(out.Chosen) > 0 {
			n.apply(out)
		}
		if out.Sync {
			n.replica.Persisted(n.replica.Written())
		} else if !out.More {
			n.hasPendingWork = false
			return
		}
		if len(send) > 0 {
			return
		}
	}
}

func (n *paxosNode) apply(out *paxos.Output) {
	chosen := out.Chosen
	for i := range chosen {
		if chosen[i].Kind == paxos.Value {
			n.appliedCommands++
		}
	}
	n.replica.Applied(out.First + paxos.Slot(len(chosen)) - 1)
}

func (c *paxosCluster) leaderApplied() uint64 { return c.nodes[0].appliedCommands }

func (c *paxosCluster) appliedByAll() uint64 {
	low := c.nodes[0].appliedCommands
	for i := range c.nodes {
		low = min(low, c.nodes[i].appliedCommands)
	}
	return low
}

func (c *paxosCluster) messagesSent() uint64 { return c.messageCount }
