package main

import (
	"io"
	"log"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// entriesPerCompaction is the number of applied entries after which a log is compacted.
const entriesPerCompaction = 4096

// etcdCluster drives go.etcd.io/raft as efficiently as its API allows. It uses a RawNode with
// MemoryStorage, and calls Ready and Advance in one goroutine. Messages are passed by value without
// encoding and are stepped immediately. All commands share one payload that is never copied. In
// each call of step, a node handles a single Ready, after all its messages have been
// stepped.
type etcdCluster struct {
	nodes         []etcdNode
	payload       []byte
	proposalBatch []pb.Entry
	messageCount  uint64
}

type etcdNode struct {
	raft            *raft.RawNode
	log             *raft.MemoryStorage
	appliedCommands uint64 // the number of commands applied
	appliedIndex    uint64 // the index of the last applied entry
	compactedIndex  uint64 // index up to which the log was compacted
}

func newEtcdCluster(size int) *etcdCluster {
	c := &etcdCluster{
		nodes:         make([]etcdNode, size),
		payload:       make([]byte, payloadBytes),
		proposalBatch: make([]pb.Entry, commandsInFlight),
	}

	var voters []uint64
	for i := range c.nodes {
		voters = append(voters, uint64(i+1))
	}
	for i := range c.nodes {
		c.nodes[i] = newEtcdNode(uint64(i+1), voters)
	}

	must(c.nodes[0].raft.Campaign())
	for turns := 0; c.nodes[0].raft.BasicStatus().RaftState != raft.StateLeader; turns++ {
		if turns > maxIdleSteps {
			panic("etcd raft elected no leader")
		}
		c.step()
	}

	for range 4 { // replicate the new leader's empty entry to all nodes
		c.step()
	}
	c.messageCount = 0
	return c
}

func newEtcdNode(id uint64, voters []uint64) etcdNode {
	storage := raft.NewMemoryStorage()
	must(storage.ApplySnapshot(pb.Snapshot{Metadata: pb.SnapshotMetadata{
		ConfState: pb.ConfState{Voters: voters},
		Index:     1,
		Term:      1,
	}}))
	node, err := raft.NewRawNode(&raft.Config{
		ID:              id,
		ElectionTick:    10,
		HeartbeatTick:   1,
		Storage:         storage,
		Applied:         1,
		MaxSizePerMsg:   1 << 20,
		MaxInflightMsgs: 1024,
		Logger:          &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	})
	must(err)
	return etcdNode{raft: node, log: storage, appliedIndex: 1, compactedIndex: 1}
}

func (c *etcdCluster) propose(commands int) {
	for range commands {
		must(c.nodes[0].raft.Propose(c.payload))
	}
}

func (c *etcdCluster) proposeBatch(commands int) {
	batch := c.proposalBatch[:commands]
	for i := range batch {
		batch[i] = pb.Entry{Data: c.payload}
	}
	must(c.nodes[0].raft.Step(pb.Message{Type: pb.MsgProp, From: 1, Entries: batch}))
}

func (c *etcdCluster) step() {
	for i := range c.nodes {
		if n := &c.nodes[i]; n.raft.HasReady() {
			c.handleReady(n)
		}
	}
	c.compact()
}

// handleReady handles a node's Ready, in the order that the raft documentation requires.
func (c *etcdCluster) handleReady(n *etcdNode) {
	ready := n.raft.Ready()
	if !raft.IsEmptyHardState(ready.HardState) {
		must(n.log.SetHardState(ready.HardState))
	}
	must(n.log.Append(ready.Entries))
	for i := range ready.Messages {
		m := &ready.Messages[i]
		must(c.nodes[m.To-1].raft.Step(*m))
	}
	c.messageCount += uint64(len(ready.Messages))
	for _, e := range ready.CommittedEntries {
		n.appliedIndex = e.Index
		if len(e.Data) > 0 {
			n.appliedCommands++
		}
	}
	n.raft.Advance(ready)
}

// compact compacts the logs up to the last index that every node has applied.
func (c *etcdCluster) compact() {
	low := c.nodes[0].appliedIndex
	for i := range c.nodes {
		low = min(low, c.nodes[i].appliedIndex)
	}
	for i := range c.nodes {
		if n := &c.nodes[i]; low-n.compactedIndex >= entriesPerCompaction {
			must(n.log.Compact(low))
			n.compactedIndex = low
		}
	}
}

func (c *etcdCluster) leaderApplied() uint64 { return c.nodes[0].appliedCommands }

func (c *etcdCluster) appliedByAll() uint64 {
	low := c.nodes[0].appliedCommands
	for i := range c.nodes {
		low = min(low, c.nodes[i].appliedCommands)
	}
	return low
}

func (c *etcdCluster) messagesSent() uint64 { return c.messageCount }

func must(err error) {
	if err != nil {
		panic(err)
	}
}
