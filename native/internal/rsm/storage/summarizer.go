package storage

import (
	"bytes"
	"math"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

// summarizeEvery is the time between two writes of the summary while the log grows. It bounds the
// loss that can go unnoticed after a crash, which the manual gives as one second.
const summarizeEvery = paxos.Time(500 * time.Millisecond)

// Summarizer keeps the facts about the durable part of the log, and writes them to the log's
// summary. It has a job of its own, so no record waits for it. Only durable records count, because
// a power failure may tear the others, and that must not look like damage.
type Summarizer struct {
	// Recorded is the last record that the summary on disk describes.
	Recorded paxos.LSN

	s           *Storage
	facts       logFacts
	format      []byte           // the last Format record, which identifies the disk
	waiting     []waitingSummary // the records that are not durable yet
	begun       bool             // this process writes to the directory
	nextWriteAt paxos.Time       // the next write waits until then
	failed      bool             // the last write failed, and that was logged

	job base.Job
	// The remaining fields belong to the background job while it runs.
	summary     disk.Summary
	reader      *disk.Reader
	err, damage error
}

type waitingSummary struct {
	paxos.Record        // without its entries
	format       []byte // the encoded record, if it is a Format record
}

// attach connects the journal's summarizer to the rest of an open directory, and returns it.
func (k *Summarizer) attach(s *Storage) *Summarizer {
	k.s, k.reader = s, s.Log.NewReader()
	k.job = base.Job{Kind: base.DiskJob, Work: k.write, Done: k.finishJob}
	return k
}

// begin takes over the facts that the survey has established, and writes them. That adds a summary
// to a directory of an earlier release. It blocks until the write has ended.
func (k *Summarizer) begin(v *Survey, process uint64) {
	k.facts, k.format, k.begun = v.known, v.format, true
	k.facts.process = process
	k.writeNow()
}

// add queues a record that was handed to the journal. encoded is its encoding.
func (k *Summarizer) add(rec *paxos.Record, encoded []byte) {
	w := waitingSummary{Record: *rec}
	if w.Entries = nil; rec.Kind == paxos.Format {
		w.format = bytes.Clone(encoded)
	}
	k.waiting = append(k.waiting, w)
}

// noteDurable adds the records up to lsn to the facts.
func (k *Summarizer) noteDurable(lsn paxos.LSN) {
	n := 0
	for ; n < len(k.waiting) && k.waiting[n].LSN <= lsn; n++ {
		w := &k.waiting[n]
		// The promise and the identity change rarely, and get their second copies at once.
		if w.format != nil {
			k.format, k.nextWriteAt = w.format, 0
		} else if w.Ballot > k.facts.promised {
			k.nextWriteAt = 0
		}
		k.facts.addRecord(&w.Record)
	}
	k.waiting = k.waiting[:copy(k.waiting, k.waiting[n:])]
}

// trailer encodes the facts into buf, for the trailer of the next batch.
func (k *Summarizer) trailer(buf []byte) disk.Summary {
	return disk.Summary{LSN: uint64(k.facts.lsn), Data: k.facts.appendTo(buf[:0], trailerRuns)}
}

// DueAt returns when the summary must be written next.
func (k *Summarizer) DueAt() paxos.Time {
	if k.job.Running() || k.facts.lsn == k.Recorded && !k.failed {
		return paxos.Never
	}
	return k.nextWriteAt
}

func (k *Summarizer) startIfDue() {
	if k.s.turn.Now >= k.DueAt() {
		k.prepare()
		k.s.turn.Start(&k.job)
	}
}

func (k *Summarizer) prepare() {
	k.nextWriteAt = k.s.turn.Now + summarizeEvery
	k.summary = k.encode(k.s.cfg)
}

func (k *Summarizer) encode(c *base.Config) disk.Summary {
	return disk.Summary{LSN: uint64(k.facts.lsn),
		Data: appendHeader(k.facts.appendTo(nil, math.MaxInt), c, 0, k.format)}
}

// write runs in the background. It also reads the newest record back. A node whose log file was
// removed or replaced would otherwise keep writing to a file that no restart can find.
func (k *Summarizer) write() {
	k.err = k.s.Log.WriteSummary(k.summary)
	_, k.damage = k.reader.Read(k.summary.LSN)
}

func (k *Summarizer) finishJob() error {
	k.s.Repair.noteRecord(k.summary.LSN, k.damage)
	k.noteResult()
	return nil
}

// writeNow writes the summary on the caller's goroutine, while the event loop is not running.
func (k *Summarizer) writeNow() {
	k.prepare()
	k.err = k.s.Log.WriteSummary(k.summary)
	k.noteResult()
}

// noteResult handles the result of a write. A failure does not stop the node, whose log is intact.
func (k *Summarizer) noteResult() {
	if k.err == nil {
		k.Recorded = paxos.LSN(k.summary.LSN)
	} else if !k.failed {
		k.s.cfg.Logger.Warn("the summary of the log cannot be written; until it is, damage to the "+
			"newest records may go unnoticed", "dir", k.s.cfg.Dir, "err", k.err)
	}
	k.failed = k.err != nil
}

// close writes the summary once more, so that any loss is detected after a clean stop.
func (k *Summarizer) close() {
	if k.begun && k.DueAt() != paxos.Never {
		k.writeNow()
	}
}
