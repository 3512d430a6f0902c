package main

import (
	"encoding/json"
	"net/http"
	"slices"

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

// installSnapshot replaces the state machine with a snapshot from a peer. registerPeerHandler has
// checked that the peer belongs to this cluster.
func installSnapshot(b []byte) error {
	rec, m, err := decodeRecord(b)
	if err != nil {
		return err
	}
	// A delayed or repeated snapshot would take the list back to an older state, and the replica
	// would not return the later commands again (scenario B-37).
	if rec.Chosen <= replica.Prefix() {
		return nil
	}
	if err := checkSnapshot(&rec); err != nil {
		return err
	}

	// This driver drains the replica after every input, and takes no input while it writes. A
	// driver that writes in the background must drain it after the write, and compare again.
	storeSnapshot(b)
	exitOnError(replica.Installed(&rec))
	replicatedList = m
	processReplicaOutput()
	compactLog()
	return nil
}

// checkSnapshot tries a snapshot's record on a spare replica. If the node stored an invalid one, it
// could not start again.
func checkSnapshot(rec *paxos.Record) error {
	spare, err := paxos.Open(replicaConfig)
	exitOnError(err)
	return spare.Installed(rec)
}

// storeSnapshot durably replaces the snapshot in the log file, and keeps all other records. The
// snapshot follows the disk ID and the first record, because Replay needs it there.
func storeSnapshot(snap []byte) {
	old := readRecords(logFileName)
	rest := slices.DeleteFunc(old[2:], func(b []byte) bool {
		rec, _, err := decodeRecord(b)
		exitOnError(err)
		return rec.Kind == paxos.Snapshot
	})
	replaceLogFile(logFileName, slices.Concat(old[:2], [][]byte{snap}, rest))
}
