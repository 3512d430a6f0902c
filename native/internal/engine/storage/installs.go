package storage

import (
	"slices"

	"github.com/synodlab/synod/core/paxos"
)

// legacyInstallDetector infers where releases 0.1 and 0.2 may have installed a peer's snapshot. The
// log can hold votes that were never chosen for the slots of such a snapshot. Later releases record
// each installation, but these logs only show that more slots became chosen.
type legacyInstallDetector struct {
	node          paxos.NodeID
	writerHistory *logWritersFile
	summarizedLSN paxos.LSN // the summary lists the installations up to this record
	snapshotSlots []uint64  // the slots of all snapshot files, oldest first
	// ballotAtRestart is the promised ballot at the last restart. After the restart, this node
	// cannot have been the leader at that ballot or a lower one.
	ballotAtRestart paxos.Ballot
}

func (s *Storage) newLegacyInstallDetector(h *logWritersFile,
	recorded paxos.LSN) (*legacyInstallDetector, error) {
	snapshots, err := s.Log.Snapshots().List()
	slices.Reverse(snapshots)
	return &legacyInstallDetector{
		node:          s.cfg.Node,
		writerHistory: h,
		summarizedLSN: recorded,
		snapshotSlots: snapshots,
	}, err
}

// inferSnapshotInstall notes an installation in f if the record rec, which follows the records that
// f describes, may declare slots chosen that came in a snapshot.
func (d *legacyInstallDetector) inferSnapshotInstall(f *logSummary, rec *paxos.Record) {
	if from := d.writerHistory.MarkedFrom; from != 0 && uint64(rec.LSN) >= from {
		return
	}

	precedesRecord := func(w logWriterJSON) bool { return w.After+1 == uint64(rec.LSN) }
	if slices.ContainsFunc(d.writerHistory.Writers, precedesRecord) {
		d.ballotAtRestart = f.promised
	}

	if _, isMark := rec.Mark(); isMark || rec.LSN <= d.summarizedLSN {
		return
	}

	for s := f.chosenUpTo + 1; s <= rec.Chosen; s = max(s, f.chosenUpTo) + 1 {
		b := f.ballots.at(s)
		i, _ := slices.BinarySearch(d.snapshotSlots, uint64(s))
		switch {
		case rec.Span.Has(s), b == paxos.Certain:
			// The entry is safe. Either it is in this record, which is newer than any snapshot
			// installation, or it was already known to be chosen.
		case rec.Kind == paxos.Accepted && b == rec.Ballot:
			// The entry is safe, because the node still follows the leader that proposed it. Only a
			// later leader could have chosen a different one.
		case i < len(d.snapshotSlots):
			// Any snapshot that covers the slot may have come from a peer, or replaced one that
			// did.
			f.noteSnapshotInstall(min(paxos.Slot(d.snapshotSlots[i]), rec.Chosen))
		case b == 0, b.Node() == d.node && b <= d.ballotAtRestart:
			// The log has no entry, or this node proposed the entry as leader and then restarted.
			// It must have learned of the slot through a snapshot, which is now missing.
			f.noteSnapshotInstall(rec.Chosen)
		}
	}
}
