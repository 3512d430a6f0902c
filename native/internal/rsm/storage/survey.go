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
	known    logFacts // what the log is known to have held
	readable logFacts // the part of that which its readable records show
	slots    Slots    // the last readable record of each slot
	ballots  ballots  // the ballots of those records
	format   []byte   // the Format record with the highest incarnation, or nil before bootstrap
	window   paxos.Slot
	gaps     []gap
	// removedTop is the highest slot in the segments that were removed, and logged is the chosen
	// prefix that the records have stated.
	removedTop, logged paxos.Slot

	// Reconfigured is true if a readable record holds a membership change.
	Reconfigured bool

	log   *disk.Reader
	rec   paxos.Record // read last; its entries point into the reader's buffer
	arena []paxos.Entry
}

// maxBatchEntries is the number of entries in the largest record that a log can hold.
const maxBatchEntries = disk.DefaultBatchBytes / paxos.EntryHeaderBytes

// survey reads the whole log. It returns a *disk.CorruptError if the node's identity or promise is
// lost.
func (s *Storage) survey() (*Survey, error) {
	v := &Survey{log: s.Log.NewReader()}
	file, _ := s.Log.Summaries()
	recorded, header := parseFacts(file)
	if h, err := ParseHeader(header, s.cfg.Codec.Format().Magic); err == nil {
		v.noteFormat(h.Format)
	}
	history, _ := readHistory(s.Log) // without the file, assume that an older release wrote the log
	installs, err := s.newInstallFinder(&history, recorded.lsn)
	if err == nil {
		err = v.read(s, installs)
	}
	if err != nil {
		return nil, err
	}
	// Only a directory that has never joined a cluster may lack its identity.
	if v.format == nil && (v.readable.lsn > 0 || len(v.gaps) > 0 || v.removedTop > 0 ||
		len(installs.snapshots) > 0) {
		return nil, cmp.Or[error](s.Log.Skipped(), &disk.CorruptError{
			File: s.Log.Segments()[0].Name,
			What: "the first record, which identifies the node, is lost"})
	}

	_, trailer := s.Log.Summaries()
	trailing, _ := parseFacts(trailer)
	sources := []*logFacts{&recorded, &trailing}
	v.known.merge(&v.readable)
	v.known.lsn = paxos.LSN(s.Log.Status().Durable)
	for _, f := range sources {
		v.known.merge(f)
		v.limitTo(f, history.endOf(f.process))
	}
	// An up-to-date summary limits what an unreadable end of the log can hide to the last second.
	if header == nil || len(history.Writers) > 0 && !history.Summarized {
		if err := v.checkEnd(s.Log, &history); err != nil {
			return nil, err
		}
	}
	if err := v.accountForGaps(sources); err != nil {
		return nil, err
	}
	// Segments are removed only after a snapshot has covered them, which no record may say yet.
	v.logged = v.known.chosen
	v.known.install(v.removedTop)
	return v, nil
}

// read collects the facts about the readable records, and lists the gaps between them.
func (v *Survey) read(s *Storage, installs *installFinder) error {
	r, bounded := &v.readable, 0 // bounded counts the gaps that a record has followed
	onHeader := func(at disk.Segment) error {
		h, err := ParseHeader(at.Head, s.cfg.Codec.Format().Magic)
		r.maxSlot, r.promised = max(r.maxSlot, h.Top), max(r.promised, v.noteFormat(h.Format))
		if at.First == s.Log.First() {
			v.removedTop = max(v.removedTop, h.Top)
			r.release(h.Top, v.window)
		}
		for i := range v.gaps {
			g := &v.gaps[i]
			g.maxSlot, g.promiseKnown = min(g.maxSlot, h.Top), true
		}
		return err
	}
	onGap := func(g disk.Gap) error {
		v.gaps = append(v.gaps, gap{Gap: g, chosenBefore: r.chosen, maxSlot: paxos.Forever})
		return nil
	}
	return s.Log.ReplayWithGaps(onHeader, onGap, func(lsn uint64, b []byte) error {
		rec, err := v.decode(lsn, b)
		if err != nil {
			return fmt.Errorf("node: record %d of %s: %w", lsn, s.cfg.Dir, err)
		}
		if rec.Kind == paxos.Format {
			v.noteFormat(b)
		}
		installs.check(r, rec)
		r.addRecord(rec)
		v.slots.Add(rec)
		v.ballots.addRecord(rec)
		for i := range rec.Entries {
			v.Reconfigured = v.Reconfigured ||
				rec.Kind != paxos.Format && rec.Entries[i].Kind == paxos.Configure
		}
		// A record never holds a slot that is more than a window above the chosen prefix.
		for ; bounded < len(v.gaps) && v.window != 0; bounded++ {
			v.gaps[bounded].maxSlot = min(v.gaps[bounded].maxSlot, r.chosen+v.window)
		}
		// Ballots never decrease in a log, so a later vote or promise implies a lost promise.
		for i := len(v.gaps) - 1; rec.Ballot != 0 && i >= 0 && !v.gaps[i].promiseKnown; i-- {
			v.gaps[i].promiseKnown = true
		}
		v.rec.LSN = 0 // its entries point into a buffer that is about to be reused
		return nil
	})
}

// decode decodes a record of the log into v.rec.
func (v *Survey) decode(lsn uint64, b []byte) (*paxos.Record, error) {
	if most := len(b) / paxos.EntryHeaderBytes; len(v.arena) < most {
		v.arena = make([]paxos.Entry, min(2*most, maxBatchEntries))
	}
	n, err := paxos.DecodeRecord(b, &v.rec, v.arena)
	if err == nil && (n != len(b) || uint64(v.rec.LSN) != lsn) {
		err = errors.New("its length or sequence number does not match its position in the log")
	}
	if err != nil {
		v.rec.LSN = 0
	}
	return &v.rec, err
}

// noteFormat keeps an encoded Format record unless one with a higher incarnation is known. It
// returns the promise that the record holds.
func (v *Survey) noteFormat(b []byte) paxos.Ballot {
	id, err := parseIdentity(b)
	if err != nil {
		return 0
	}
	if kept, _ := parseIdentity(v.format); id.life >= kept.life {
		v.format, v.window = append(v.format[:0], b...), paxos.Slot(id.genesis.Limits.Window)
	}
	return id.record.Ballot
}

// hasLatestRecord reports whether the last readable record for slot s is the last that the log had
// for it.
func (v *Survey) hasLatestRecord(s paxos.Slot) bool {
	b := v.ballots.at(s)
	return s > v.known.floor && b != 0 && b >= v.known.ballots.at(s)
}

// HasChosen reports whether the log holds the chosen entry of slot s.
func (v *Survey) HasChosen(s paxos.Slot) bool { return s <= v.known.chosen && v.hasLatestRecord(s) }

// HasVote reports whether the log holds the entry that was accepted in slot s at ballot b.
func (v *Survey) HasVote(s paxos.Slot, b paxos.Ballot) bool {
	return b != 0 && v.ballots.at(s) == b
}

// ChosenVote returns the ballot at which this node accepted the chosen entry of slot s, or
// paxos.Certain if it did not accept that entry or the ballot is unknown.
func (v *Survey) ChosenVote(s paxos.Slot) paxos.Ballot {
	if b := v.known.ballots.at(s); b != 0 && b != inSnapshot {
		return b
	}
	return paxos.Certain
}

// snapshotFor returns the slot of the snapshot that holds slot s in place of the log, or 0 if the
// log should hold it.
func (v *Survey) snapshotFor(s paxos.Slot) paxos.Slot {
	switch m := v.known.ballots; {
	case s <= v.known.floor, s <= v.removedTop && v.ballots.at(s) == 0:
		return max(v.known.floor, v.removedTop)
	case m.at(s) == inSnapshot:
		return m[m.indexAfter(s)].from - 1
	}
	return 0
}

// LastMissing returns the highest chosen slot whose entry the log does not hold, or 0.
func (v *Survey) LastMissing() paxos.Slot {
	s := v.known.chosen
	for v.HasChosen(s) {
		s--
	}
	return s
}

// Entry reads the last readable entry of slot s, which must have one. The entry's data is valid
// until the next call. Entry fails if the record was damaged after the survey.
func (v *Survey) Entry(s paxos.Slot) (paxos.Entry, error) {
	if lsn := v.slots.Of(s); v.rec.LSN != lsn {
		v.rec.LSN = 0
		b, err := v.log.Read(uint64(lsn))
		if err == nil {
			_, err = v.decode(uint64(lsn), b)
		}
		if err != nil {
			return paxos.Entry{}, err
		}
	}
	return v.rec.Entries[s-v.rec.Span.Lo], nil
}

// damageAt returns the damage that has cost the entry of slot s, or nil if no gap can have held it.
func (v *Survey) damageAt(s paxos.Slot) error {
	for _, g := range slices.Backward(v.gaps) {
		if g.chosenBefore < s && s <= g.maxSlot {
			return g.Err
		}
	}
	return nil
}
