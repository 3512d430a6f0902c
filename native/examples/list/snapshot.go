package main

import (
	"encoding/json"
	"net/http"

	"github.com/synodlab/synod/core/paxos"
)

// A snapshot consists of the record that Checkpoint makes, followed by the machine.

func init() {
	http.HandleFunc("POST /cut", func(http.ResponseWriter, *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		cut()
	})
	receive("snapshot", install)
}

// snapshot is nil as long as nothing is executed.
func snapshot() []byte {
	var rec paxos.Record
	if !replica.Checkpoint(&rec) {
		return nil
	}
	m, err := json.Marshal(state)
	check(err)
	return append(paxos.AppendRecord(nil, &rec), m...)
}

// cut puts a header and a snapshot in place of the log's beginning.
func cut() {
	snap, at := snapshot(), replica.AppliedTo()
	if snap == nil {
		return
	}
	var header paxos.Record
	replica.Header(&header) // repeats the promise, whose own record may go (B-05)
	header.LSN = 0
	old := read(logName)
	kept := old[1:]
	for ; len(kept) > 0; kept = kept[1:] {
		rec, _, err := decode(kept[0])
		check(err)
		if rec.Span.Hi > at+1 {
			break // a vote for a later slot, which no snapshot has (B-34)
		}
		header.LSN = max(header.LSN, rec.LSN) // Replay takes only later records behind it
	}
	replace(logName, append([][]byte{old[0], paxos.AppendRecord(nil, &header), snap}, kept...))
	replica.Snapshotted(at)
}

func install(b []byte) error {
	rec, m, err := decode(b)
	if err != nil || rec.Chosen <= replica.Prefix() { // a late one must not set the machine back
		return err
	}
	if err := replica.Installed(&rec); err != nil {
		return err
	}
	state = m
	cut() // durable before the next Drain lets anything leave that counts on it
	drain()
	return nil
}
