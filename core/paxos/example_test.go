package paxos_test

import (
	"crypto/rand"
	"fmt"

	"github.com/synodlab/synod/core/paxos"
)

// This example runs three replicas in one loop, without files or sockets. It shows the basic steps
// of a driver. Each client numbers its commands from 1, and sends one at a time.
func Example() {
	type disk struct {
		id  paxos.DiskID // stored with the log, so that losing the log also loses the ID
		log [][]byte
	}
	genesis := paxos.Genesis{Name: "example", Limits: paxos.Limits{
		Window: 64, EntryBytes: 64, WindowBytes: 4096, BatchEntries: 16, BatchBytes: 1024}}
	var disks [3]disk
	for i := range disks {
		rand.Read(disks[i].id[:])         // whenever a log is created
		genesis.Founders[i] = disks[i].id // only when the cluster is created
	}
	var nodes [3]*paxos.Replica
	for i := range nodes {
		config := paxos.Config{Genesis: genesis, Node: paxos.NodeID(i), Disk: disks[i].id,
			Seed: uint64(i)}
		var err error
		if nodes[i], err = paxos.Open(&config); err != nil {
			panic(err)
		}
		nodes[i].Start(0) // after a restart, first call Replay for each record in the log
	}
	lastSeq := [3]map[uint64]uint64{{}, {}, {}} // by node and client
	for now, executed := paxos.Time(0), 0; executed < 3; now += 10_000_000 {
		for i, r := range nodes {
			r.Tick(now)
			if r.Role() == paxos.Leader && executed == 0 { // the client retries
				r.Propose(&paxos.Entry{Kind: paxos.Value, Client: 1, Seq: 1, Data: []byte("hello")})
			}
			out := r.Drain()
			for k := range out.Send { // messages may be lost, delayed or duplicated
				nodes[out.Send[k].To].Step(now, &out.Send[k])
			}
			for _, rec := range out.Write {
				disks[i].log = append(disks[i].log, paxos.AppendRecord(nil, &rec))
				r.Persisted(rec.LSN) // sync a real disk first
			}
			for k, e := range out.Chosen {
				// Skip no-ops, configurations and repeated commands.
				if e.Kind == paxos.Value && e.Seq > lastSeq[i][e.Client] {
					lastSeq[i][e.Client] = e.Seq
					fmt.Printf("node %d slot %d: %s\n", i, int(out.First)+k, e.Data)
					executed++
				}
				r.Applied(out.First + paxos.Slot(k))
			}
		}
	}
	// Unordered output:
	// node 0 slot 1: hello
	// node 1 slot 1: hello
	// node 2 slot 1: hello
}

// This example uses the Paxos roles directly to choose a single value. The second proposer wants a
// different value, but finds the first one's value and proposes that instead.
func Example_oneValue() {
	members, _ := paxos.Founders(3)
	var acceptors [3]*paxos.Acceptor
	for i := range acceptors {
		acceptors[i], _ = paxos.NewAcceptor(paxos.NodeID(i), 1, paxos.OneSlot(8))
	}
	propose := func(node paxos.NodeID, round uint64, mine string, reachable ...paxos.NodeID) {
		p, _ := paxos.NewProposer(node, 1, members, paxos.OneSlot(8))
		p.Begin(paxos.NewBallot(round, 1, node), 0)
		var ask, answer paxos.Message
		for _, n := range reachable {
			p.Prepare(n, &ask)
			// a real acceptor replies once its promise is durable
			if acceptors[n].Prepare(&ask, &answer) {
				p.Promise(&answer)
			}
		}
		value := paxos.Entry{Kind: paxos.Value, Client: uint64(node) + 1, Data: []byte(mine)}
		var found paxos.Entry
		if p.Adopted(1, &found) != 0 {
			value = found
		}
		for _, n := range reachable {
			p.Accept(n, 1, []paxos.Entry{value}, &ask)
			if acceptors[n].Accept(&ask, &answer) && p.Accepted(&answer).Len() > 0 {
				fmt.Printf("node %d wanted %s; chosen: %s\n", node, mine, value.Data)
			}
		}
	}
	propose(0, 1, "red", 0, 1)
	propose(2, 2, "blue", 1, 2)
	// Output:
	// node 0 wanted red; chosen: red
	// node 2 wanted blue; chosen: red
}
