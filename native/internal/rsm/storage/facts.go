package storage

import (
	"encoding/binary"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
)

// logFacts describe the log up to some record. They hold everything that a node must remember
// except the entries themselves, and are stored away from the log as the data of a disk.Summary.
// After damage, they tell the node exactly what it has lost.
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
//	n                 the number of steps
//	n × slot, ballot  a step: its distance from the previous step, and the ballot from there on
//
// The summary file's facts continue with a [Header]. A trailer has no header, and only the last few
// steps.
type logFacts struct {
	lsn             paxos.LSN
	promised        paxos.Ballot
	maxSlot, chosen paxos.Slot
	floor           paxos.Slot // the log has no record left for any slot up to this one
	// ballots holds the ballot of the last record for each slot, which is paxos.Certain for an
	// entry that arrived as chosen. A ballot has one entry per slot, so it identifies the entry.
	ballots ballots
	omitted paxos.Slot
	process uint64
}

// inSnapshot takes the place of a ballot for a slot that came in a peer's snapshot. The log may
// hold a vote for such a slot that was never chosen (B-34), so it is higher than any real ballot.
const inSnapshot = paxos.Certain - 1

const (
	factsVersion = 1
	trailerRuns  = 16
)

// addRecord adds the next record of the log, whose entries may have been left out.
func (f *logFacts) addRecord(rec *paxos.Record) {
	f.lsn, f.promised = rec.LSN, max(f.promised, rec.Ballot)
	installed, _ := rec.Mark()
	f.install(installed)
	f.chosen = max(f.chosen, rec.Chosen)
	if !f.ballots.addRecord(rec) {
		return
	}
	if f.maxSlot = max(f.maxSlot, rec.Span.Hi-1); rec.Kind == paxos.Chosen {
		f.chosen = max(f.chosen, rec.Span.Hi-1)
	}
}

// install notes that a snapshot has supplied the undecided slots up to s.
func (f *logFacts) install(s paxos.Slot) {
	if s > f.chosen {
		f.ballots.set(paxos.Span{Lo: f.chosen + 1, Hi: s + 1}, inSnapshot)
		f.chosen = s
	}
}

// release notes that segments have been removed, whose highest slot was top. The slots more than a
// window below top were chosen before those segments ended, so no later record holds them.
func (f *logFacts) release(top, window paxos.Slot) { f.raiseFloor(top - min(top, window)) }

func (f *logFacts) raiseFloor(s paxos.Slot) {
	if s > f.floor {
		f.floor, f.chosen = s, max(f.chosen, s)
		f.ballots.set(paxos.Span{Lo: 1, Hi: s + 1}, 0)
	}
}

// merge adds other facts about the same log. Each fact only grows as the log does, so it does not
// matter which of the two are newer.
func (f *logFacts) merge(other *logFacts) {
	f.promised, f.maxSlot = max(f.promised, other.promised), max(f.maxSlot, other.maxSlot)
	f.chosen, f.ballots = max(f.chosen, other.chosen), maxBallots(f.ballots, other.ballots)
	f.raiseFloor(other.floor)
}

// appendTo encodes the facts with at most the given number of steps.
func (f *logFacts) appendTo(dst []byte, maxSteps int) []byte {
	steps, omitted := f.ballots, paxos.Slot(0)
	if len(steps) > maxSteps {
		steps = steps[len(steps)-maxSteps:]
		omitted = steps[0].from - 1
	}
	for _, n := range [...]uint64{factsVersion, uint64(f.promised), uint64(f.maxSlot),
		uint64(f.chosen), uint64(f.floor), uint64(omitted), f.process, uint64(len(steps))} {
		dst = binary.AppendUvarint(dst, n)
	}
	previous := paxos.Slot(0)
	for _, s := range steps {
		dst = binary.AppendUvarint(dst, uint64(s.from-previous))
		dst, previous = binary.AppendUvarint(dst, uint64(s.ballot)), s.from
	}
	return dst
}

// parseFacts decodes a summary, and returns the bytes that follow the facts. If there is no summary
// or it has another version, the result is the zero value, which describes an empty log.
func parseFacts(s disk.Summary) (f logFacts, rest []byte) {
	rest, valid := s.Data, true
	next := func() uint64 {
		n, size := binary.Uvarint(rest)
		rest, valid = rest[max(size, 0):], valid && size > 0
		return n
	}
	if next() != factsVersion {
		return logFacts{}, nil
	}
	f.lsn, f.promised = paxos.LSN(s.LSN), paxos.Ballot(next())
	for _, slot := range [...]*paxos.Slot{&f.maxSlot, &f.chosen, &f.floor, &f.omitted} {
		*slot = paxos.Slot(next())
	}
	f.process = next()
	for n, previous := next(), paxos.Slot(0); n > 0 && valid; n-- {
		from := previous + paxos.Slot(next())
		f.ballots = append(f.ballots, ballotRun{from, paxos.Ballot(next())})
		valid, previous = valid && from > previous, from
	}
	if !valid || f.ballots.at(paxos.Forever) != 0 {
		return logFacts{}, nil
	}
	return f, rest
}
