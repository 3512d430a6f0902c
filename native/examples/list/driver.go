package main

import (
	"encoding/json"
	"os"
	"sync"
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// This file is the driver, which connects the replica to the disk, the network and the state
// machine. The replica does no I/O itself: after every input, the driver calls drain to carry out
// the work that the replica requests.

// limits must be the same on all nodes, and must never change once the cluster exists.
var limits = paxos.Limits{
	Window: 64, EntryBytes: 1024, WindowBytes: 1 << 16, BatchEntries: 16, BatchBytes: 1 << 14}

// machine is the replicated state machine. Each client sends one command at a time and numbers its
// commands from 1, which lets the machine detect duplicates.
type machine struct {
	Lines [][]byte
	Last  map[uint64]uint64 // the last executed sequence number of each client
}

var (
	// mu guards replica, settled, state and waiting. A Replica is not safe for concurrent use.
	mu      sync.Mutex
	replica *paxos.Replica
	settled paxos.Era // the newest configuration that no longer needs the earlier voters
	logName string
	state   = machine{Last: map[uint64]uint64{}}
	waiting = map[paxos.Slot]chan paxos.Outcome{} // clients that await the outcome of a slot
	began   = time.Now()
)

func now() paxos.Time { return paxos.Time(time.Since(began)) }

// decode decodes a log record. For a snapshot record, it also decodes the state machine that is
// stored after the record.
func decode(b []byte) (rec paxos.Record, m machine, err error) {
	n, err := paxos.DecodeRecord(b, &rec, make([]paxos.Entry, limits.BatchEntries))
	if err == nil && rec.Kind == paxos.Snapshot {
		err = json.Unmarshal(b[n:], &m)
	}
	return rec, m, err
}

// start opens the replica, replays the log to restore its state, and starts it.
func start(c *paxos.Config, records [][]byte) {
	var err error
	replica, err = paxos.Open(c)
	check(err)
	for _, b := range records {
		rec, m, err := decode(b)
		check(err)
		check(replica.Replay(&rec))
		if rec.Kind == paxos.Snapshot {
			state = m
		}
		execute(replica.Drain())
	}
	replica.Start(now())
	drain()
}

// step passes a message from a peer to the replica.
func step(m *paxos.Message) {
	if replica.Receive(now(), m) { // the window was full, and draining may make space
		drain()
		replica.Receive(now(), m)
	}
	drain()
}

// drain carries out the replica's output until none is left. It sends messages, executes chosen
// entries, notifies waiting clients and writes records to the log.
func drain() {
	for more := true; more; {
		out := replica.Drain() // valid only until the next Drain, so copy any data that you keep
		for _, m := range out.Send {
			send(m.To, "message", paxos.AppendMessage(nil, &m))
		}
		execute(out)
		settled = out.Settled
		for _, f := range out.Fates {
			if client, ok := waiting[f.Slot]; ok {
				client <- f.Outcome
				delete(waiting, f.Slot)
			}
		}
		for _, s := range out.Supply {
			send(s.To, "snapshot", snapshot())
		}
		// After a sync, the next Drain returns the messages that had to wait for the disk.
		more = out.More || out.Sync
		if out.Sync {
			var records [][]byte
			for _, rec := range out.Write {
				records = append(records, paxos.AppendRecord(nil, &rec))
			}
			write(logName, os.O_APPEND, records...)
			replica.Persisted(out.Write[len(out.Write)-1].LSN)
		}
	}
}

// execute applies the newly chosen entries to the state machine.
func execute(out *paxos.Output) {
	for k, e := range out.Chosen {
		// Skip entries of other kinds, which are internal to the protocol. Also skip duplicates,
		// because a command that a client retried may be chosen twice.
		if e.Kind == paxos.Value && e.Seq > state.Last[e.Client] {
			state.Lines = append(state.Lines, append([]byte(nil), e.Data...))
			state.Last[e.Client] = e.Seq
		}
		replica.Applied(out.First + paxos.Slot(k))
	}
}
