package storage

import (
	"bytes"
	"math"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// logSummaryInterval is the time between two writes of the summary while the log grows. It bounds
// the loss that can go unnoticed after a crash, which the manual gives as one second.
const logSummaryInterval = paxos.Time(500 * time.Millisecond)

// Summarizer keeps the facts about the durable part of the log, and writes them to the log's
// summary. It has a job of its own, so no record waits for it. Only durable records count, because
// a power failure may tear the others, and that must not look like damage.
type Summarizer struct {
	// Recorded is the last record that the summary on disk describes.
	Recorded paxos.LSN

	storage         *Storage
	summary         logSummary
	identityRecord  []byte           // the last Format record, which identifies the disk
	unsyncedRecords []unsyncedRecord // the records that are not durable yet
	writingEnabled  bool             // this process writes to the directory
	nextWriteAt     paxos.Time       // the next write waits until then
	lastWriteFailed bool             // the last write failed, and that was logged

	writeJob base.Job
	// The remaining fields belong to the background job while it runs.
	encodedSummary   disk.Summary
	logReader        *disk.Reader
	err, readBackErr error
}

type unsyncedRecord struct {
	paxos.Record           // without its entries
	encodedIdentity []byte // the encoded record, if it is a Format record
}

// attachStorage connects the journal's summarizer to the rest of an open directory, and returns it.
func (sm *Summarizer) attachStorage(s *Storage) *Summarizer {
	sm.storage = s
	sm.logReader = s.Log.NewReader()
	sm.writeJob = base.Job{
		Kind: base.DiskJob,
		Work: sm.writeSummaryFile,
		Done: sm.onSummaryFileWritten,
	}
	return sm
}

// writeInitialLogSummary takes over the facts that the survey has established, and writes them.
// That adds a summary to a directory of an earlier release. It blocks until the write has ended.
func (sm *Summarizer) writeInitialLogSummary(v *Survey, process uint64) {
	sm.summary = v.expectedLog
	sm.identityRecord = v.identityRecord
	sm.writingEnabled = true
	sm.summary.writerProcess = process
	sm.writeLogSummaryNow()
}

// queueUnsyncedRecord queues a record that was handed to the journal. encoded is its encoding.
func (sm *Summarizer) queueUnsyncedRecord(rec *paxos.Record, encoded []byte) {
	w := unsyncedRecord{Record: *rec}
	w.Entries = nil
	if rec.Kind == paxos.Format {
		w.encodedIdentity = bytes.Clone(encoded)
	}
	sm.unsyncedRecords = append(sm.unsyncedRecords, w)
}

// summarizeDurableRecords adds the records up to lsn to the facts.
func (sm *Summarizer) summarizeDurableRecords(lsn paxos.LSN) {
	n := 0
	for ; n < len(sm.unsyncedRecords) && sm.unsyncedRecords[n].LSN <= lsn; n++ {
		w := &sm.unsyncedRecords[n]
		// The promise and the identity change rarely, and get their second copies at once.
		if w.encodedIdentity != nil {
			sm.identityRecord = w.encodedIdentity
			sm.nextWriteAt = 0
		} else if w.Ballot > sm.summary.promised {
			sm.nextWriteAt = 0
		}
		sm.summary.addRecord(&w.Record)
	}

	left := copy(sm.unsyncedRecords, sm.unsyncedRecords[n:])
	sm.unsyncedRecords = sm.unsyncedRecords[:left]
}

// Chosen returns the last slot that the durable records show to be chosen.
func (sm *Summarizer) Chosen() paxos.Slot { return sm.summary.chosenUpTo }

// DueAt returns when the summary must be written next.
func (sm *Summarizer) DueAt() paxos.Time {
	upToDate := sm.summary.lastLSN == sm.Recorded && !sm.lastWriteFailed
	if sm.writeJob.Running() || upToDate || sm.storage.lacksDirectory() {
		return paxos.Never
	}
	return sm.nextWriteAt
}

func (sm *Summarizer) startSummaryWriteIfDue() {
	if sm.storage.loopTurn.Now >= sm.DueAt() {
		sm.prepareSummaryWrite()
		sm.storage.loopTurn.Start(&sm.writeJob)
	}
}

func (sm *Summarizer) prepareSummaryWrite() {
	sm.nextWriteAt = sm.storage.loopTurn.Now + logSummaryInterval
	sm.encodedSummary = sm.encodeSummary(sm.storage.cfg)
}

func (sm *Summarizer) encodeSummary(c *base.Config) disk.Summary {
	return disk.Summary{
		LSN:  uint64(sm.summary.lastLSN),
		Data: appendSegmentHeader(sm.summary.appendTo(nil, math.MaxInt), c, 0, sm.identityRecord),
	}
}

// writeSummaryFile runs in the background. It also reads the newest record back. A node whose log
// file was removed or replaced would otherwise keep writing to a file that no restart can find.
func (sm *Summarizer) writeSummaryFile() {
	sm.err = sm.storage.Log.WriteSummary(sm.encodedSummary)
	_, sm.readBackErr = sm.logReader.Read(sm.encodedSummary.LSN)
}

func (sm *Summarizer) onSummaryFileWritten() error {
	sm.storage.Repair.onLogRecordVerified(sm.encodedSummary.LSN, sm.readBackErr)
	sm.handleSummaryWriteResult()
	return nil
}

// writeLogSummaryNow writes the summary on the caller's goroutine, while the event loop is not
// running.
func (sm *Summarizer) writeLogSummaryNow() {
	sm.prepareSummaryWrite()
	sm.err = sm.storage.Log.WriteSummary(sm.encodedSummary)
	sm.handleSummaryWriteResult()
}

// handleSummaryWriteResult handles the result of a write. A failure does not stop the node, whose
// log is intact.
func (sm *Summarizer) handleSummaryWriteResult() {
	if sm.err == nil {
		sm.Recorded = paxos.LSN(sm.encodedSummary.LSN)
	} else if !sm.lastWriteFailed {
		sm.storage.cfg.Logger.Warn(
			"the summary of the log cannot be written; until it is, damage to the newest records may go unnoticed",
			"dir", sm.storage.cfg.Dir, "err", sm.err)
	}
	sm.lastWriteFailed = sm.err != nil
}

// close writes the summary once more, so that any loss is detected after a clean stop.
func (sm *Summarizer) close() {
	if sm.writingEnabled && sm.DueAt() != paxos.Never {
		sm.writeLogSummaryNow()
	}
}
