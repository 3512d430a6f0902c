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
//	process           the process that wrote the facts, as listed in datafile.Writers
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
func (ls *logSummary) addRecord(rec *paxos.Record) {
	ls.lastLSN = rec.LSN
	ls.promised = max(ls.promised, rec.Ballot)
	installed, _ := rec.Mark()
	ls.noteSnapshotInstall(installed)
	ls.chosenUpTo = max(ls.chosenUpTo, rec.Chosen)

	if !ls.ballots.addRecord(rec) {
		return
	}
	ls.maxSlot = max(ls.maxSlot, rec.Span.Hi-1)
	if rec.Kind == paxos.Chosen {
		ls.chosenUpTo = max(ls.chosenUpTo, rec.Span.Hi-1)
	}
}

// noteSnapshotInstall notes that a snapshot has supplied the undecided slots up to s.
func (ls *logSummary) noteSnapshotInstall(s paxos.Slot) {
	if s > ls.chosenUpTo {
		ls.ballots.set(paxos.Span{Lo: ls.chosenUpTo + 1, Hi: s + 1}, installedSnapshotBallot)
		ls.chosenUpTo = s
	}
}

// noteSegmentsRemoved notes that segments have been removed, whose highest slot was top. The slots
// more than a window below top were chosen before those segments ended, so no later record holds
// them.
func (ls *logSummary) noteSegmentsRemoved(top, window paxos.Slot) {
	ls.truncateUpTo(top - min(top, window))
}

func (ls *logSummary) truncateUpTo(s paxos.Slot) {
	if s > ls.truncatedUpTo {
		ls.truncatedUpTo = s
		ls.chosenUpTo = max(ls.chosenUpTo, s)
		ls.ballots.set(paxos.Span{Lo: 1, Hi: s + 1}, 0)
	}
}

// merge adds other facts about the same log. Each fact only grows as the log does, so it does not
// matter which of the two are newer.
func (ls *logSummary) merge(other *logSummary) {
	ls.promised = max(ls.promised, other.promised)
	ls.maxSlot = max(ls.maxSlot, other.maxSlot)
	ls.chosenUpTo = max(ls.chosenUpTo, other.chosenUpTo)
	ls.ballots = maxBallotPerSlot(ls.ballots, other.ballots)
	ls.truncateUpTo(other.truncatedUpTo)
}

// appendTo encodes the facts with at most the given number of runs.
func (ls *logSummary) appendTo(dst []byte, maxRuns int) []byte {
	runs := ls.ballots
	omitted := paxos.Slot(0)
	if len(runs) > maxRuns {
		runs = runs[len(runs)-maxRuns:]
		omitted = runs[0].firstSlot - 1
	}

	for _, n := range [...]uint64{
		logSummaryVersion,
		uint64(ls.promised),
		uint64(ls.maxSlot),
		uint64(ls.chosenUpTo),
		uint64(ls.truncatedUpTo),
		uint64(omitted),
		ls.writerProcess,
		uint64(len(runs)),
	} {
		dst = binary.AppendUvarint(dst, n)
	}

	previous := paxos.Slot(0)
	for _, s := range runs {
		dst = binary.AppendUvarint(dst, uint64(s.firstSlot-previous))
		dst = binary.AppendUvarint(dst, uint64(s.ballot))
		previous = s.firstSlot
	}
	return dst
}

// parseLogSummary decodes a summary, and returns the bytes that follow the facts. If there is no
// summary or it has another version, the result is the zero value, which describes an empty log.
func parseLogSummary(s disk.Summary) (f logSummary, rest []byte) {
	rest = s.Data
	valid := true
	next := func() uint64 {
		n, size := binary.Uvarint(rest)
		rest = rest[max(size, 0):]
		valid = valid && size > 0
		return n
	}

	if next() != logSummaryVersion {
		return logSummary{}, nil
	}

	f.lastLSN = paxos.LSN(s.LSN)
	f.promised = paxos.Ballot(next())
	f.maxSlot = paxos.Slot(next())
	f.chosenUpTo = paxos.Slot(next())
	f.truncatedUpTo = paxos.Slot(next())
	f.ballotsOmittedUpTo = paxos.Slot(next())
	f.writerProcess = next()

	previous := paxos.Slot(0)
	for n := next(); n > 0 && valid; n-- {
		from := previous + paxos.Slot(next())
		ballot := paxos.Ballot(next())
		f.ballots = append(f.ballots, ballotSlotRange{from, ballot})
		valid = valid && from > previous
		previous = from
	}

	if !valid || f.ballots.at(paxos.Forever) != 0 {
		return logSummary{}, nil
	}
	return f, rest
}
