package storage

import (
	"encoding/binary"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
)

// logSummary holds the facts about the log up to some record. They are everything that a node must
// remember except the entries themselves, and are stored away from the log as the data of a
// disk.Summary. After damage, they tell the node exactly what it has lost.
//
// The format is a sequence of unsigned varints:
//
//	1                 the version of this format
//	promised          the highest ballot in any record
//	top               the highest slot in any record
//	chosen            the chosen prefix
//	floor             the log has no record left for any slot up to this one
//	omitted           the ballots of the slots up to this one are left out
//	process           the process that wrote the facts, as listed in WritersFile
//	n                 the number of runs
//	n × slot, ballot  a run: its distance from the previous run, and the ballot from there on
//
// The summary file's facts continue with a [Header]. A trailer has no header, and only the last few
// runs.
type logSummary struct {
	lastLSN             paxos.LSN
	promised            paxos.Ballot
	maxSlot, chosenUpTo paxos.Slot
	truncatedUpTo       paxos.Slot // the log has no record left for any slot up to this one
	// ballots holds the ballot of the last record for each slot, which is paxos.Certain for an
	// entry that arrived as chosen. A ballot has one entry per slot, so it identifies the entry.
	ballots            ballotsBySlot
	ballotsOmittedUpTo paxos.Slot
	writerProcess      uint64
}

// installedSnapshotBallot takes the place of a ballot for a slot that came in a peer's snapshot.
// The log may hold a vote for such a slot that was never chosen (B-34), so it is higher than any
// real ballot.
const installedSnapshotBallot = paxos.Certain - 1

const (
	logSummaryVersion    = 1
	maxTrailerBallotRuns = 16
)

// addRecord adds the next record of the log, whose entries may have been left out.
func (f *logSummary) addRecord(rec *paxos.Record) {
	f.lastLSN, f.promised = rec.LSN, max(f.promised, rec.Ballot)
	installed, _ := rec.Mark()
	f.noteSnapshotInstall(installed)
	f.chosenUpTo = max(f.chosenUpTo, rec.Chosen)
	if !f.ballots.addRecord(rec) {
		return
	}
	f.maxSlot = max(f.maxSlot, rec.Span.Hi-1)
	if rec.Kind == paxos.Chosen {
		f.chosenUpTo = max(f.chosenUpTo, rec.Span.Hi-1)
	}
}

// noteSnapshotInstall notes that a snapshot has supplied the undecided slots up to s.
func (f *logSummary) noteSnapshotInstall(s paxos.Slot) {
	if s > f.chosenUpTo {
		f.ballots.set(paxos.Span{Lo: f.chosenUpTo + 1, Hi: s + 1}, installedSnapshotBallot)
		f.chosenUpTo = s
	}
}

// noteSegmentsRemoved notes that segments have been removed, whose highest slot was top. The slots
// more than a window below top were chosen before those segments ended, so no later record holds
// them.
func (f *logSummary) noteSegmentsRemoved(top, window paxos.Slot) {
	f.truncateUpTo(top - min(top, window))
}

func (f *logSummary) truncateUpTo(s paxos.Slot) {
	if s > f.truncatedUpTo {
		f.truncatedUpTo, f.chosenUpTo = s, max(f.chosenUpTo, s)
		f.ballots.set(paxos.Span{Lo: 1, Hi: s + 1}, 0)
	}
}

// merge adds other facts about the same log. Each fact only grows as the log does, so it does not
// matter which of the two are newer.
func (f *logSummary) merge(other *logSummary) {
	f.promised, f.maxSlot = max(f.promised, other.promised), max(f.maxSlot, other.maxSlot)
	f.chosenUpTo = max(f.chosenUpTo, other.chosenUpTo)
	f.ballots = maxBallotPerSlot(f.ballots, other.ballots)
	f.truncateUpTo(other.truncatedUpTo)
}

// appendTo encodes the facts with at most the given number of runs.
func (f *logSummary) appendTo(dst []byte, maxRuns int) []byte {
	runs, omitted := f.ballots, paxos.Slot(0)
	if len(runs) > maxRuns {
		runs = runs[len(runs)-maxRuns:]
		omitted = runs[0].firstSlot - 1
	}
	for _, n := range [...]uint64{logSummaryVersion, uint64(f.promised), uint64(f.maxSlot),
		uint64(f.chosenUpTo), uint64(f.truncatedUpTo), uint64(omitted), f.writerProcess,
		uint64(len(runs))} {
		dst = binary.AppendUvarint(dst, n)
	}
	previous := paxos.Slot(0)
	for _, s := range runs {
		dst = binary.AppendUvarint(dst, uint64(s.firstSlot-previous))
		dst, previous = binary.AppendUvarint(dst, uint64(s.ballot)), s.firstSlot
	}
	return dst
}

// parseLogSummary decodes a summary, and returns the bytes that follow the facts. If there is no
// summary or it has another version, the result is the zero value, which describes an empty log.
func parseLogSummary(s disk.Summary) (f logSummary, rest []byte) {
	rest, valid := s.Data, true
	next := func() uint64 {
		n, size := binary.Uvarint(rest)
		rest, valid = rest[max(size, 0):], valid && size > 0
		return n
	}
	if next() != logSummaryVersion {
		return logSummary{}, nil
	}
	f.lastLSN, f.promised = paxos.LSN(s.LSN), paxos.Ballot(next())
	for _, slot := range [...]*paxos.Slot{&f.maxSlot, &f.chosenUpTo, &f.truncatedUpTo,
		&f.ballotsOmittedUpTo} {
		*slot = paxos.Slot(next())
	}
	f.writerProcess = next()
	for n, previous := next(), paxos.Slot(0); n > 0 && valid; n-- {
		from := previous + paxos.Slot(next())
		f.ballots = append(f.ballots, ballotSlotRange{from, paxos.Ballot(next())})
		valid, previous = valid && from > previous, from
	}
	if !valid || f.ballots.at(paxos.Forever) != 0 {
		return logSummary{}, nil
	}
	return f, rest
}
