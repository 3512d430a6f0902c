package paxos_test

import (
	"crypto/rand"
	"fmt"

	"github.com/synodlab/synod/core/paxos"
)

// This example runs three replicas in one loop, without disks or sockets. It shows the basic steps
// of a driver.
func Example() {
	genesis := paxos.Genesis{Name: "example", Limits: paxos.Limits{
		Window: 64, EntryBytes: 64, WindowBytes: 4096, BatchEntries: 16, BatchBytes: 1024}}
	for i := range 3 {
		// A disk gets a random ID when its log is created. This example has no log, so each run
		// needs new IDs. With its old ID, a node could vote again without remembering its promises.
		rand.Read(genesis.Founders[i][:])
	}
	var nodes [3]*paxos.Replica
	for i := range nodes {
		var err error
		nodes[i], err = paxos.Open(&paxos.Config{Genesis: genesis, Node: paxos.NodeID(i), Life: 1,
			Disk: genesis.Founders[i], Seed: uint64(i), Rules: 2})
		if err != nil {
			panic(err)
		}
		nodes[i].Start(0) // a real driver first calls Replay for each record in its log
	}
	proposed := false
	for now, executed := paxos.Time(0), 0; executed < 3; now += 10_000_000 {
		for i, r := range nodes {
			r.Tick(now)
			if r.Role() == paxos.Leader && !proposed {
				_, refusal := r.Propose(&paxos.Entry{Kind: paxos.Value, Client: 1, Seq: 1,
					Data: []byte("hello")})
				proposed = refusal == paxos.Taken
			}
			out := r.Drain()
			for k := range out.Send { // messages may be lost, delayed or duplicated
				nodes[out.Send[k].To].Step(now, &out.Send[k])
			}
			for _, rec := range out.Write { // a real driver appends and syncs the record first
				r.Persisted(rec.LSN)
			}
			for k, e := range out.Chosen {
				fmt.Printf("node %d slot %d: %s\n", i, int(out.First)+k, e.Data)
				r.Applied(out.First + paxos.Slot(k))
				executed++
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
