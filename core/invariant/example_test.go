package invariant_test

import (
	"crypto/rand"
	"fmt"
	"slices"

	"github.com/synodlab/synod/core/invariant"
	"github.com/synodlab/synod/core/paxos"
)

// This example tests a driver. Its nodes first truncate their logs and restart, which is safe. One
// then loses its log but keeps its disk ID, which the Checker reports before any data is lost.
func Example() {
	c := newTestCluster()
	c.run(300)
	for _, n := range c.nodes {
		n.truncate()
		n.start()
	}
	c.run(300)
	fmt.Printf("violation: %q\n", c.checker.Violation())

	c.nodes[0].log = nil
	c.nodes[0].snapshot = nil
	c.nodes[0].start()
	fmt.Println("violation:", c.checker.Violation())
	// Output:
	// violation: ""
	// violation: node 0 has forgotten a promise after a restart (invariant "durable")
}

type testCluster struct {
	nodes   [3]*node
	checker *invariant.Checker
	now     paxos.Time
}

// A node is a driver without a state machine, so its snapshots hold only the replica's record.
type node struct {
	*testCluster
	config   paxos.Config
	replica  *paxos.Replica
	log      [][]byte
	snapshot []byte // the stored snapshot
	offered  []byte // a snapshot from a peer
}

func newTestCluster() *testCluster {
	genesis := paxos.Genesis{Name: "example", Limits: paxos.Limits{
		Window: 64, EntryBytes: 64, WindowBytes: 4096, BatchEntries: 16, BatchBytes: 1024}}
	c := new(testCluster)
	for i := range c.nodes {
		config := paxos.Config{Node: paxos.NodeID(i), Seed: uint64(i)}
		rand.Read(config.Disk[:])
		genesis.Founders[i] = config.Disk
		c.nodes[i] = &node{testCluster: c, config: config}
	}
	c.checker = invariant.New(&genesis)
	for _, n := range c.nodes {
		n.config.Genesis = genesis
		n.start()
	}
	return c
}

// run lets the leader propose a command in each round.
func (c *testCluster) run(rounds int) {
	for range rounds {
		c.now += 10_000_000
		for _, n := range c.nodes {
			n.replica.Tick(c.now)
			n.replica.Propose(&paxos.Entry{Kind: paxos.Value, Client: 1, Seq: uint64(c.now)})
			n.drain()
			n.install()
		}
	}
}

func (n *node) start() {
	var err error
	n.replica, err = paxos.Open(&n.config)
	check(err)
	records := n.log
	if n.snapshot != nil { // it is replayed after the log's first record
		records = slices.Concat(n.log[:1], [][]byte{n.snapshot}, n.log[1:])
	}
	for _, b := range records {
		rec := n.decode(b)
		n.checker.Replayed(n.config.Disk, rec)
		check(n.replica.Replay(rec))
		n.drain()
	}
	n.replica.Start(n.now)
	n.checker.Started(n.config.Disk, n.replica)
}

func (n *node) drain() {
	out := n.replica.Drain()
	n.checker.Drained(n.config.Disk, n.replica, out)
	for _, m := range out.Send {
		n.checker.Received(n.config.Disk, &m)
		n.nodes[m.To].replica.Step(n.now, &m)
	}
	for _, rec := range out.Write {
		n.log = append(n.log, paxos.AppendRecord(nil, &rec))
		n.checker.Persisted(n.config.Disk, rec.LSN)
		n.replica.Persisted(rec.LSN)
	}
	for k := range out.Chosen {
		n.replica.Applied(out.First + paxos.Slot(k))
	}
	for _, supply := range out.Supply {
		var snapshot paxos.Record
		if n.replica.Checkpoint(&snapshot) {
			n.nodes[supply.To].offered = paxos.AppendRecord(nil, &snapshot)
		}
	}
}

// install installs a peer's snapshot, which may be delayed or repeated. All nodes here belong to
// one cluster. A real driver first compares the sender's cluster ID with its own.
func (n *node) install() {
	offered := n.offered
	n.offered = nil
	if offered == nil || n.replica.Durable() == 0 {
		return
	}
	rec := n.decode(offered)
	if rec.Chosen <= n.replica.Prefix() {
		return
	}

	n.snapshot = offered // a real driver syncs it here
	n.drain()
	if rec.Chosen <= n.replica.Prefix() { // the replica has caught up in the meantime
		return
	}

	check(n.replica.Installed(rec)) // a real driver now loads the snapshot's state
	n.drain()
}

// truncate stores a snapshot, and replaces the beginning of the log with a header.
func (n *node) truncate() {
	var snapshot, header paxos.Record
	if !n.replica.Checkpoint(&snapshot) {
		return
	}
	n.snapshot = paxos.AppendRecord(nil, &snapshot)

	n.replica.Header(&header)
	header.LSN = 0
	kept := n.log
	for ; len(kept) > 0; kept = kept[1:] {
		rec := n.decode(kept[0])
		if rec.Span.Hi > snapshot.Span.Hi {
			break
		}
		header.LSN = max(header.LSN, rec.LSN)
	}
	n.log = slices.Concat([][]byte{paxos.AppendRecord(nil, &header)}, kept)
	n.replica.Snapshotted(snapshot.Chosen)
}

func (n *node) decode(b []byte) *paxos.Record {
	rec := new(paxos.Record)
	_, err := paxos.DecodeRecord(b, rec, make([]paxos.Entry, n.config.Genesis.Limits.BatchEntries))
	check(err)
	return rec
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
