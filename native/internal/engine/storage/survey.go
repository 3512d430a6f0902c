package storage

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/disk"
)

// A Survey decides which records of a log count. Starting a node, repairing it and inspecting its
// directory all rely on that one decision.
//
// It compares two sets of facts: those about the records that are readable, and those that the log
// is known to have had. The entry of a slot counts if its last readable record has the ballot that
// the slot is known to have had. Otherwise the entry is lost. Which file held it, and what happened
// to that file, makes no difference.
type Survey struct {
	expectedLog     logSummary    // what the log is known to have held
	readableLog     logSummary    // the part of that which its readable records show
	slotIndex       Slots         // the last readable record of each slot
	readableBallots ballotsBySlot // the ballots of those records
	identityRecord  []byte        // the Format record of the last incarnation, if any
	windowSlots     paxos.Slot
	lostRanges      []logGap
	// maxRemovedSlot is the highest slot in the segments that were removed, and loggedChosenUpTo is
	// the chosen prefix that the records have stated.
	maxRemovedSlot, loggedChosenUpTo paxos.Slot

	// Reconfigured is true if a readable record holds a membership change.
	Reconfigured bool

	logReader  *disk.Reader
	lastRecord paxos.Record // read last; its entries point into the reader's buffer
	entryBuf   []paxos.Entry
}

// maxBatchEntries is the number of entries in the largest record that a log can hold.
const maxBatchEntries = disk.DefaultBatchBytes / paxos.EntryHeaderBytes

// surveyLogForDamage reads the whole log. It returns a *disk.CorruptError if the node's identity or
// promise is lost.
func (s *Storage) surveyLogForDamage() (*Survey, error) {
	v := &Survey{logReader: s.Log.NewReader()}
	file, _ := s.Log.Summaries()
	recorded, header := parseLogSummary(file)
	if h, err := ParseHeader(header, s.cfg.Codec.Format().Magic); err == nil {
		v.keepNewestDiskIdentity(h.Format)
	}

	// Without the file, assume that an older release wrote the log.
	history, _ := readLogWritersFile(s.Log)
	s.summaryIsNewer = recorded.writerProcess != 0 && len(history.Writers) > 0 &&
		history.indexOfWriter(recorded.writerProcess) < 0

	installs, err := s.newLegacyInstallDetector(&history, recorded.lastLSN)
	if err == nil {
		installs.snapshotSlots = slices.DeleteFunc(installs.snapshotSlots, func(n uint64) bool {
			return s.IsForeign(paxos.Slot(n))
		})
		err = v.scanLogRecords(s, installs)
	}
	if errors.Is(err, s.Log.Status().LostEnd) { // all readable records have been scanned
		err = s.tolerateInRescue(err)
	}
	if err != nil {
		return nil, err
	}

	// Only a directory that has never joined a cluster may lack its identity.
	hasJoined := v.readableLog.lastLSN > 0 || len(v.lostRanges) > 0 ||
		v.maxRemovedSlot > 0 || len(installs.snapshotSlots) > 0
	if v.identityRecord == nil && hasJoined {
		err := s.tolerateInRescue(cmp.Or[error](s.Log.Skipped(), &disk.CorruptError{
			File: s.Log.Segments()[0].Name,
			What: "the first record, which identifies the node, is lost",
		}))
		if err == nil {
			err = s.inventIdentity(v)
		}
		if err != nil {
			return nil, err
		}
	}

	_, trailer := s.Log.Summaries()
	trailing, _ := parseLogSummary(trailer)
	sources := []*logSummary{&recorded, &trailing}
	v.expectedLog.merge(&v.readableLog)
	v.expectedLog.lastLSN = paxos.LSN(s.Log.Status().Durable)
	for _, f := range sources {
		v.expectedLog.merge(f)
		v.clampLogSummaryLSN(f, history.lastKeptLSNOfWriter(f.writerProcess))
	}

	// An up-to-date summary limits what an unreadable end of the log can hide to the last second.
	if header == nil || (len(history.Writers) > 0 && !history.Summarized) {
		if err := s.tolerateInRescue(v.checkForLostLogTail(s.Log, &history)); err != nil {
			return nil, err
		}
	}

	err = v.assumeLogGapsHeldVotes(sources)
	if err != nil && s.tolerateInRescue(err) == nil {
		for i := range v.lostRanges {
			v.lostRanges[i].laterPromiseKnown = true // a new cluster has no use for the promise
		}
		err = v.assumeLogGapsHeldVotes(sources)
	}
	if err != nil {
		return nil, err
	}

	// Segments are removed only after a snapshot has covered them, which no record may say yet.
	v.loggedChosenUpTo = v.expectedLog.chosenUpTo
	v.expectedLog.noteSnapshotInstall(v.maxRemovedSlot)
	return v, nil
}

// scanLogRecords collects the facts about the readable records, and lists the gaps between them.
func (sv *Survey) scanLogRecords(s *Storage, installs *legacyInstallDetector) error {
	r := &sv.readableLog
	bounded := 0 // bounded counts the gaps that a record has followed

	onHeader := func(at disk.Segment) error {
		h, err := ParseHeader(at.Head, s.cfg.Codec.Format().Magic)
		r.maxSlot = max(r.maxSlot, h.Top)
		r.promised = max(r.promised, sv.keepNewestDiskIdentity(h.Format))
		if at.First == s.Log.First() {
			sv.maxRemovedSlot = max(sv.maxRemovedSlot, h.Top)
			r.noteSegmentsRemoved(h.Top, sv.windowSlots)
		}
		for i := range sv.lostRanges {
			g := &sv.lostRanges[i]
			g.maxSlot = min(g.maxSlot, h.Top)
			g.laterPromiseKnown = true
		}
		return err
	}

	onGap := func(g disk.Gap) error {
		sv.lostRanges = append(sv.lostRanges,
			logGap{Gap: g, priorChosenPrefix: r.chosenUpTo, maxSlot: paxos.Forever})
		return nil
	}

	return s.Log.ReplayWithGaps(onHeader, onGap, func(lsn uint64, b []byte) error {
		rec, err := sv.decodeLogRecord(lsn, b)
		if err != nil {
			return fmt.Errorf("node: record %d of %s: %w", lsn, s.cfg.Dir, err)
		}
		if rec.Kind == paxos.Format {
			sv.keepNewestDiskIdentity(b)
		}

		installs.inferSnapshotInstall(r, rec)
		r.addRecord(rec)
		sv.slotIndex.Add(rec)
		sv.readableBallots.addRecord(rec)
		for i := range rec.Entries {
			if rec.Kind != paxos.Format && rec.Entries[i].Kind == paxos.Configure {
				sv.Reconfigured = true
			}
		}

		// A record never holds a slot that is more than a window above the chosen prefix.
		for ; bounded < len(sv.lostRanges) && sv.windowSlots != 0; bounded++ {
			g := &sv.lostRanges[bounded]
			g.maxSlot = min(g.maxSlot, r.chosenUpTo+sv.windowSlots)
		}

		// Ballots never decrease in a log, so a later vote or promise implies a lost promise.
		gaps := sv.lostRanges
		for i := len(gaps) - 1; rec.Ballot != 0 && i >= 0 && !gaps[i].laterPromiseKnown; i-- {
			gaps[i].laterPromiseKnown = true
		}
		sv.lastRecord.LSN = 0 // its entries point into a buffer that is about to be reused
		return nil
	})
}

// decodeLogRecord decodes a record of the log into sv.lastRecord.
func (sv *Survey) decodeLogRecord(lsn uint64, b []byte) (*paxos.Record, error) {
	if most := len(b) / paxos.EntryHeaderBytes; len(sv.entryBuf) < most {
		sv.entryBuf = make([]paxos.Entry, min(2*most, maxBatchEntries))
	}

	n, err := paxos.DecodeRecord(b, &sv.lastRecord, sv.entryBuf)
	if err == nil && (n != len(b) || uint64(sv.lastRecord.LSN) != lsn) {
		err = errors.New("its length or sequence number does not match its position in the log")
	}
	if err != nil {
		sv.lastRecord.LSN = 0
	}
	return &sv.lastRecord, err
}

// keepNewestDiskIdentity keeps an encoded Format record unless one with a higher incarnation is
// known. It returns the promise that the record holds.
func (sv *Survey) keepNewestDiskIdentity(b []byte) paxos.Ballot {
	id, err := parseDiskIdentity(b)
	if err != nil {
		return 0
	}

	if kept, _ := parseDiskIdentity(sv.identityRecord); id.incarnation >= kept.incarnation {
		sv.identityRecord = append(sv.identityRecord[:0], b...)
		sv.windowSlots = paxos.Slot(id.genesis.Limits.Window)
	}
	return id.record.Ballot
}

// isLatestRecordReadable reports whether the last readable record for slot s is the last that the
// log had for it.
func (sv *Survey) isLatestRecordReadable(s paxos.Slot) bool {
	b := sv.readableBallots.at(s)
	return s > sv.expectedLog.truncatedUpTo && b != 0 && b >= sv.expectedLog.ballots.at(s)
}

// HasChosen reports whether the log holds the chosen entry of slot s.
func (sv *Survey) HasChosen(s paxos.Slot) bool {
	return s <= sv.expectedLog.chosenUpTo && sv.isLatestRecordReadable(s)
}

// HasVote reports whether the log holds the entry that was accepted in slot s at ballot b.
func (sv *Survey) HasVote(s paxos.Slot, b paxos.Ballot) bool {
	return b != 0 && sv.readableBallots.at(s) == b
}

// ChosenVote returns the ballot at which this node accepted the chosen entry of slot s, or
// paxos.Certain if it did not accept that entry or the ballot is unknown.
func (sv *Survey) ChosenVote(s paxos.Slot) paxos.Ballot {
	// A peer takes the ballot as proof that its own vote is chosen.
	if s > sv.expectedLog.chosenUpTo {
		return paxos.Certain
	}
	if b := sv.expectedLog.ballots.at(s); b != 0 && b != installedSnapshotBallot {
		return b
	}
	return paxos.Certain
}

// snapshotCoveringSlot returns the slot of the snapshot that holds slot s in place of the log, or 0
// if the log should hold it.
func (sv *Survey) snapshotCoveringSlot(s paxos.Slot) paxos.Slot {
	m := sv.expectedLog.ballots
	switch {
	case s <= sv.expectedLog.truncatedUpTo,
		s <= sv.maxRemovedSlot && sv.readableBallots.at(s) == 0:
		return max(sv.expectedLog.truncatedUpTo, sv.maxRemovedSlot)
	case m.at(s) == installedSnapshotBallot:
		return m[m.indexOfRangeAfterSlot(s)].firstSlot - 1
	}
	return 0
}

// LastMissing returns the highest chosen slot whose entry the log does not hold, or 0.
func (sv *Survey) LastMissing() paxos.Slot {
	s := sv.expectedLog.chosenUpTo
	for sv.HasChosen(s) {
		s--
	}
	return s
}

// Entry reads the last readable entry of slot s, which must have one. The entry's data is valid
// until the next call. Entry fails if the record was damaged after the survey.
func (sv *Survey) Entry(s paxos.Slot) (paxos.Entry, error) {
	if lsn := sv.slotIndex.Of(s); sv.lastRecord.LSN != lsn {
		sv.lastRecord.LSN = 0
		b, err := sv.logReader.Read(uint64(lsn))
		if err == nil {
			_, err = sv.decodeLogRecord(uint64(lsn), b)
		}
		if err != nil {
			return paxos.Entry{}, err
		}
	}
	return sv.lastRecord.Entries[s-sv.lastRecord.Span.Lo], nil
}

// logDamageAtSlot returns the damage that has cost the entry of slot s, or nil if no gap can have
// held it.
func (sv *Survey) logDamageAtSlot(s paxos.Slot) error {
	for _, g := range slices.Backward(sv.lostRanges) {
		if g.priorChosenPrefix < s && s <= g.maxSlot {
			return g.Err
		}
	}
	return nil
}
