package storage

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
)

// A trailerWriter keeps the log's trailer up to date during one write of the journal. The log
// splits a write into several batches if it fills a batch or a segment, and each trailer must
// describe all earlier batches. Otherwise a node that lost a record there would not know its
// ballot, and could not take a peer's vote in its place.
//
// It works on a copy of the summarizer's facts, because the write runs in the background.
type trailerWriter struct {
	summary      logSummary
	laterRecords []unsyncedRecord // those that were not durable when the write began
	numDescribed int              // how many of laterRecords the summary includes
	encoded      []byte
}

// prepare copies the facts for the next write. Only the event loop may call it.
func (t *trailerWriter) prepare(sm *Summarizer) {
	ballots := append(t.summary.ballots[:0], sm.summary.ballots...)
	t.summary = sm.summary
	t.summary.ballots = ballots
	t.laterRecords = append(t.laterRecords[:0], sm.unsyncedRecords...)
	t.numDescribed = 0
}

// set gives the facts to the log, for the trailer of its next batch.
func (t *trailerWriter) set(log *disk.Log) {
	t.encoded = t.summary.appendTo(t.encoded[:0], maxTrailerBallotRuns)
	log.SetTrailer(disk.Summary{LSN: uint64(t.summary.lastLSN), Data: t.encoded})
}

// update adds any records that the log has made durable since the write began.
func (t *trailerWriter) update(log *disk.Log) {
	durable := paxos.LSN(log.Status().Durable)
	before := t.numDescribed
	for t.numDescribed < len(t.laterRecords) && t.laterRecords[t.numDescribed].LSN <= durable {
		t.summary.addRecord(&t.laterRecords[t.numDescribed].Record)
		t.numDescribed++
	}
	if t.numDescribed > before {
		t.set(log)
	}
}
