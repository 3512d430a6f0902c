package main

import (
	"encoding/json"
	"net/http"

	"github.com/synodlab/synod/core/paxos"
)

// This file takes and installs snapshots. A snapshot consists of the record from
// replica.Checkpoint, followed by the state machine in JSON.

func init() {
	http.HandleFunc("POST /cut", func(http.ResponseWriter, *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		compactLog()
	})
	registerPeerHandler("snapshot", installSnapshot)
}

// encodeSnapshot encodes the current state. It returns nil if no entry has been executed yet.
func encodeSnapshot() []byte {
	var rec paxos.Record
	if !replica.Checkpoint(&rec) {
		return nil
	}
	m, err := json.Marshal(replicatedList)
	exitOnError(err)
	return append(paxos.AppendRecord(nil, &rec), m...)
}

// compactLog compacts the log. It replaces the records at the start of the log with a header and a
// snapshot.
func compactLog() {
	snap := encodeSnapshot()
	at := replica.AppliedTo()
	if snap == nil {
		return
	}

	var header paxos.Record
	// The header repeats the replica's promise, because the original promise record may be
	// discarded below (scenario B-05).
	replica.Header(&header)
	header.LSN = 0

	old := readRecords(logFileName)
	kept := old[1:]
	for ; len(kept) > 0; kept = kept[1:] {
		rec, _, err := decodeRecord(kept[0])
		exitOnError(err)
		if rec.Span.Hi > at+1 {
			break // keep this vote, since the snapshot does not cover its slots (scenario B-34)
		}
		// The header takes the LSN of the last discarded record, because Replay requires the
		// records after the header to have higher LSNs.
		header.LSN = max(header.LSN, rec.LSN)
	}

	replaceLogFile(logFileName,
		append([][]byte{old[0], paxos.AppendRecord(nil, &header), snap}, kept...))
	replica.Snapshotted(at)
}

// installSnapshot replaces the state machine with a snapshot from a peer.
func installSnapshot(b []byte) error {
	rec, m, err := decodeRecord(b)
	if err != nil || rec.Chosen <= replica.Prefix() { // ignore an outdated snapshot
		return err
	}
	if err := replica.Installed(&rec); err != nil {
		return err
	}
	replicatedList = m
	compactLog() // make the snapshot durable before sending any message that depends on it
	processReplicaOutput()
	return nil
}
