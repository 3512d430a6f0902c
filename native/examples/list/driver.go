package main

import (
	"encoding/json"
	"os"
	"sync"
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// This file is the driver, which connects the replica to the disk, the network and the state
// machine. The replica does no I/O itself: after every input, processReplicaOutput carries out
// the work that the replica requests.

// replicaLimits must be the same on all nodes, and must never change once the cluster exists.
var replicaLimits = paxos.Limits{
	Window:       64,
	EntryBytes:   1024,
	WindowBytes:  1 << 16,
	BatchEntries: 16,
	BatchBytes:   1 << 14,
}

// listStateMachine is the replicated state machine. Each client sends one command at a time and
// numbers its commands from 1, which lets the machine detect duplicates.
type listStateMachine struct {
	Lines [][]byte
	Last  map[uint64]uint64 // the last executed sequence number of each client
}

var (
	// mu guards the replica and the state below. A Replica is not safe for concurrent use.
	mu             sync.Mutex
	replica        *paxos.Replica
	replicaConfig  *paxos.Config
	settledConfig  paxos.Era // the newest configuration that no longer needs the earlier voters
	logFileName    string
	replicatedList = listStateMachine{Last: map[uint64]uint64{}}
	waitersBySlot  = map[paxos.Slot]chan paxos.Outcome{} // clients that await the outcome of a slot
	startTime      = time.Now()
)

func now() paxos.Time { return paxos.Time(time.Since(startTime)) }

// decodeRecord decodes a log record. For a snapshot record, it also decodes the state machine that
// is stored after the record.
func decodeRecord(b []byte) (rec paxos.Record, m listStateMachine, err error) {
	n, err := paxos.DecodeRecord(b, &rec, make([]paxos.Entry, replicaLimits.BatchEntries))
	if err == nil && rec.Kind == paxos.Snapshot {
		err = json.Unmarshal(b[n:], &m)
	}
	return rec, m, err
}

// startReplica opens the replica, replays the log to restore its state, and starts it.
func startReplica(c *paxos.Config, records [][]byte) {
	var err error
	replicaConfig = c
	replica, err = paxos.Open(c)
	exitOnError(err)
	for _, b := range records {
		rec, m, err := decodeRecord(b)
		exitOnError(err)
		exitOnError(replica.Replay(&rec))
		if rec.Kind == paxos.Snapshot {
			replicatedList = m
		}
		applyChosen(replica.Drain())
	}
	replica.Start(now())
	processReplicaOutput()
}

// handleMessage passes a message from a peer to the replica.
func handleMessage(m *paxos.Message) {
	if replica.Receive(now(), m) { // the window was full, and draining may make space
		processReplicaOutput()
		replica.Receive(now(), m)
	}
	processReplicaOutput()
}

// processReplicaOutput carries out the replica's output until none is left. It sends messages,
// executes chosen entries, notifies waiting clients and writes records to the log.
func processReplicaOutput() {
	for more := true; more; {
		out := replica.Drain() // valid only until the next Drain, so copy any data that you keep
		for _, m := range out.Send {
			sendToPeer(m.To, "message", paxos.AppendMessage(nil, &m))
		}

		applyChosen(out)
		settledConfig = out.Settled
		for _, f := range out.Fates {
			if client, ok := waitersBySlot[f.Slot]; ok {
				client <- f.Outcome
				delete(waitersBySlot, f.Slot)
			}
		}

		for _, s := range out.Supply {
			sendToPeer(s.To, "snapshot", encodeSnapshot())
		}

		// After a sync, the next Drain returns the messages that had to wait for the disk.
		more = out.More || out.Sync
		if out.Sync {
			var records [][]byte
			for _, rec := range out.Write {
				records = append(records, paxos.AppendRecord(nil, &rec))
			}
			writeRecords(logFileName, os.O_APPEND, records...)
			replica.Persisted(out.Write[len(out.Write)-1].LSN)
		}
	}
}

// applyChosen applies the newly chosen entries to the state machine.
func applyChosen(out *paxos.Output) {
	for k, e := range out.Chosen {
		// Skip entries of other kinds, which are internal to the protocol. Also skip duplicates,
		// because a command that a client retried may be chosen twice.
		if e.Kind == paxos.Value && e.Seq > replicatedList.Last[e.Client] {
			replicatedList.Lines = append(replicatedList.Lines, append([]byte(nil), e.Data...))
			replicatedList.Last[e.Client] = e.Seq
		}
		replica.Applied(out.First + paxos.Slot(k))
	}
}
