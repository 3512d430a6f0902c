package main

import (
	"encoding/json"
	"os"
	"sync"
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// The driver: start replays the log, step passes in a message, and drain does what the replica
// asks.

// limits must be the same on all nodes, and can never change.
var limits = paxos.Limits{
	Window: 64, EntryBytes: 1024, WindowBytes: 1 << 16, BatchEntries: 16, BatchBytes: 1 << 14}

// machine is what is replicated. A client sends one command at a time, and numbers them from 1.
type machine struct {
	Lines [][]byte
	Last  map[uint64]uint64 // by client
}

var (
	mu      sync.Mutex // a replica belongs to one goroutine at a time
	replica *paxos.Replica
	logName string
	state   = machine{Last: map[uint64]uint64{}}
	waiting = map[paxos.Slot]chan paxos.Outcome{}
	began   = time.Now()
)

func now() paxos.Time { return paxos.Time(time.Since(began)) }

// decode reads a record, and the machine that follows the record of a snapshot.
func decode(b []byte) (rec paxos.Record, m machine, err error) {
	n, err := paxos.DecodeRecord(b, &rec, make([]paxos.Entry, limits.BatchEntries))
	if err == nil && rec.Kind == paxos.Snapshot {
		err = json.Unmarshal(b[n:], &m)
	}
	return rec, m, err
}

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

func step(m *paxos.Message) {
	dropped := replica.Counter(paxos.DropWindow)
	replica.Step(now(), m)
	if replica.Counter(paxos.DropWindow) != dropped {
		// The window is full, perhaps of what this very message showed to be chosen. A drain
		// makes room, and any message may arrive twice. The leader repeats it only after a beat.
		drain()
		replica.Step(now(), m)
	}
	drain()
}

func drain() {
	for more := true; more; {
		out := replica.Drain() // lent until the next Drain: what is kept is copied
		for _, m := range out.Send {
			send(m.To, "message", paxos.AppendMessage(nil, &m))
		}
		execute(out)
		for _, f := range out.Fates {
			if client, ok := waiting[f.Slot]; ok {
				client <- f.Outcome
				delete(waiting, f.Slot)
			}
		}
		for _, s := range out.Supply {
			send(s.To, "snapshot", snapshot())
		}
		more = out.More || out.Sync // answers that wait for the disk leave with the next Drain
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

func execute(out *paxos.Output) {
	for k, e := range out.Chosen {
		// Other kinds are the replica's own. A command that was sent twice may be chosen twice.
		if e.Kind == paxos.Value && e.Seq > state.Last[e.Client] {
			state.Lines = append(state.Lines, append([]byte(nil), e.Data...))
			state.Last[e.Client] = e.Seq
		}
		replica.Applied(out.First + paxos.Slot(k))
	}
}
