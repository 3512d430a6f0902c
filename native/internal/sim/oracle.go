package sim

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/sim/memfs"
)

// This file is the oracle for disk damage. It decides what a damaged node may forget, when it must
// recover, and when an operator may replace its disk. It uses only the records that the replica
// wrote and the bytes that the damage changed, and never asks the node what it has lost.

// lostRecordDetectableAge is the age at which the loss of a record must always be detected.
const lostRecordDetectableAge = time.Second

// A diskWriteHistory lists the records that a node has written to its current disk.
type diskWriteHistory struct {
	writes              []writtenRecord
	durableCount        int // the number of writes that the replica knows to be durable
	lossDetectableCount int // the number of writes whose loss must always be detected
	diskWritableSince   time.Duration
}

// A writtenRecord is a log record without its entries.
type writtenRecord struct {
	paxos.Record
	durableAt time.Duration // when it became durable
}

func (h *diskWriteHistory) add(records []paxos.Record) {
	for _, r := range records {
		r.Entries = nil
		h.writes = append(h.writes, writtenRecord{Record: r})
	}
}

func (h *diskWriteHistory) markDurable(lsn paxos.LSN, now time.Duration) {
	for ; h.durableCount < len(h.writes) && h.writes[h.durableCount].LSN <= lsn; h.durableCount++ {
		h.writes[h.durableCount].durableAt = now
	}
}

// advanceLossDetectableCount notes that the node is still running.
func (h *diskWriteHistory) advanceLossDetectableCount(now time.Duration) {
	for h.lossDetectableCount < h.durableCount &&
		now >= lostRecordDetectableAge+
			max(h.writes[h.lossDetectableCount].durableAt, h.diskWritableSince) {
		h.lossDetectableCount++
	}
}

// deferLossDetectionUntil notes that the node cannot write to its disk until the given time.
func (h *diskWriteHistory) deferLossDetectionUntil(until time.Duration) {
	h.diskWritableSince = max(h.diskWritableSince, until)
}

// A damageAssessment is the oracle's verdict on the damage to one disk.
type damageAssessment struct {
	*dataDirContents
	damagedDisk *memfs.Disk // a copy of the disk right after the damage
	damagedAt   time.Duration
	lostEntries []lostEntry

	// firstUndetectableLSN is the first record whose loss the node may fail to detect, or 0 if it
	// must detect the whole loss.
	firstUndetectableLSN paxos.LSN
	// mayReplaceDisk means that the node may have lost its identity or both copies of its promise.
	mayReplaceDisk bool
	// deletedLogWriter is the process, if any, whose current log file was deleted while it ran.
	deletedLogWriter *Process
}

// assessDamage returns the loss that damage would cause on a machine, without damaging it.
func (w *World) assessDamage(m *Machine, damage ...Damage) *damageAssessment {
	l := &damageAssessment{damagedDisk: m.disk.Copy(), damagedAt: w.now}
	for _, d := range damage {
		if d.Kind == foreignFile && isSnapshotFile(d.File) {
			d.Kind = missingFile // it is intact, but of no use
		}
		w.applyDamage(d, m, l.damagedDisk)
		if (d.Kind == missingFile || d.isMisplaced()) && d.File == newestFile(m.disk, isLogFile) {
			l.deletedLogWriter = m.process
		}
	}
	l.dataDirContents = w.contentsAfterDamage(m.disk, l.damagedDisk)
	l.lostEntries = l.dataDirContents.lostEntries()
	// The log lacks the initial state of a user's machine, so some node must keep a snapshot.
	if _, isUsers := w.stateMachineCodec.(base.UserMachine); isUsers &&
		l.intactSnapshotSlot == 0 && l.preDamageSnapshotSlot != 0 {
		l.lostEntries = append(l.lostEntries, lostEntry{})
	}
	summaries := 0
	for _, d := range damage {
		if slices.Contains(logSummaryFiles, d.File) {
			summaries++
		}
	}
	l.mayReplaceDisk = summaries == len(logSummaryFiles) && (l.logDamaged || l.hidesLogEnd(damage))
	if !slices.ContainsFunc(l.logRecords, func(r storedLogRecord) bool { return r.lost }) {
		return l
	}

	last := l.logRecords[len(l.logRecords)-1]
	j := &m.diskWrites
	exposed := last.LSN + 1 // the loss of this record or a later one can be hidden
	if j.lossDetectableCount > 0 {
		exposed = j.writes[j.lossDetectableCount-1].LSN + 1
	} else if len(j.writes) > 0 {
		exposed = 1
	}
	switch {
	case l.mayReplaceDisk: // only an intact later batch shows that a record is missing
		exposed = 1
		for _, r := range l.logRecords {
			if !r.lost {
				exposed = r.batchFirstLSN
			}
		}
	case m.process == nil && !m.hasTornWrite && len(damage) == summaries+1 &&
		damage[0].affectsOneBlock():
		exposed = max(exposed, last.batchFirstLSN)
	}
	if i := slices.IndexFunc(l.logRecords, func(r storedLogRecord) bool {
		return r.lost && r.LSN >= exposed
	}); i >= 0 {
		l.firstUndetectableLSN = l.logRecords[i].LSN
	}
	// The node may not know which slots the records were for.
	if l.firstUndetectableLSN != 0 && m.hasTornWrite {
		l.lostEntries = append(l.lostEntries, lostEntry{slot: paxos.Forever})
	}
	return l
}

// hidesLogEnd reports whether an unreadable block covers the place at which the next record would
// begin. No record is lost then, but without a summary the node cannot know that.
func (a *damageAssessment) hidesLogEnd(damage []Damage) bool {
	file := newestFile(a.damagedDisk, isLogFile)
	end := diskBlockBytes
	for _, r := range a.logRecords {
		if r.file == file {
			end = r.endOffset
		}
	}
	return slices.ContainsFunc(damage, func(d Damage) bool {
		block := d.At &^ (diskBlockBytes - 1)
		return d.Kind == unreadableBlock && d.File == file &&
			block < end+recordFrameBytes && end < block+diskBlockBytes
	})
}

// countDeletedLogWritesAsLost extends the verdict when a process dies before it has noticed that
// its log file was deleted. The records that it has written since are lost too, and the loss of
// those from the last second may go undetected.
func (p *Process) countDeletedLogWritesAsLost() {
	m := p.machine
	l := m.unrepairedDamage
	j := &m.diskWrites
	if l == nil || l.deletedLogWriter != p || p.repairingDisk || m.repairedAt > l.damagedAt {
		return
	}
	for _, x := range j.writes[j.lossDetectableCount:j.durableCount] {
		if l.firstUndetectableLSN == 0 && x.durableAt > l.damagedAt {
			l.firstUndetectableLSN = x.LSN
		}
	}
}

// inflictDamage damages a machine's disk. The page cache hides the damage if it can.
func (w *World) inflictDamage(m *Machine, l *damageAssessment, damage ...Damage) {
	for _, d := range damage {
		w.logEvent(m.ID, "suffers the damage "+d.String())
		w.applyDamage(d, m, m.disk)
	}
	w.logf("oracle: snapshot %d, chosen prefix %d, needs (slot, ballot) %v, hidden from record %d",
		l.intactSnapshotSlot, l.chosenPrefix, l.lostEntries, l.firstUndetectableLSN)
	m.unrepairedDamage = l
	m.diskEverDamaged = true
}

// shouldRecoverWithoutOperator reports whether the given machines must serve without an operator,
// and without the other machines. They must if the voters that have lost nothing are a majority.
// They also must if every lost entry is readable on a peer and some candidate can win an election.
func (w *World) shouldRecoverWithoutOperator(machines []*Machine) bool {
	var needs []lostEntry
	var holders []*dataDirContents
	unharmed := 0
	for _, m := range machines {
		switch {
		case m.unrepairedDamage != nil && (m.unrepairedDamage.mayReplaceDisk || m.hasLostOnlyVote()):
			return false
		case m.unrepairedDamage != nil && len(m.unrepairedDamage.lostEntries) > 0:
			needs = append(needs, m.unrepairedDamage.lostEntries...)
		case m.isVoter():
			unharmed++
		}
	}

	if len(needs) == 0 ||
		(!w.faultEnabled(membershipChangeFault) && 2*unharmed > len(w.nonRetiredMachines())) {
		return true
	}

	for _, m := range machines {
		switch {
		case !m.isVoter():
		case m.unrepairedDamage != nil:
			holders = append(holders, m.unrepairedDamage.dataDirContents)
		default:
			holders = append(holders, w.contentsAfterDamage(m.disk, m.disk))
		}
	}

	return !slices.ContainsFunc(needs, func(n lostEntry) bool {
		return !slices.ContainsFunc(holders, func(c *dataDirContents) bool {
			return c.canSupplyEntry(n)
		})
	}) && slices.ContainsFunc(machines, func(m *Machine) bool {
		return w.canWinElection(m, machines, holders)
	})
}

// noteVoters notes whether a machine's replica knows of no other voter, now or in a later slot.
func (m *Machine) noteVoters(r *paxos.Replica) {
	current := r.Members()
	newest := r.Era().Members
	if (current.Voters() | newest.Voters()).Without(m.ID) == 0 {
		m.onlyVoterUpTo = r.Prefix() + 1
	}
}

// hasLostOnlyVote reports whether damage has taken a vote that a node cast as the only voter, and
// that no intact record shows to be chosen. No quorum can then say what was in that slot, even if
// the lost entry has admitted a second voter.
func (m *Machine) hasLostOnlyVote() bool {
	d := m.unrepairedDamage
	decided := max(d.chosenPrefix, d.intactSnapshotSlot)
	return decided < m.onlyVoterUpTo && slices.ContainsFunc(d.lostEntries, func(e lostEntry) bool {
		return e.ballot != 0 && e.slot > decided
	})
}

// canWinElection reports whether a candidate gets enough reports on each undecided slot. It can use
// a copy of an entry in place of its own lost vote, but not in place of a peer's, because a promise
// does not give the ballot of a lost vote.
func (w *World) canWinElection(candidate *Machine, machines []*Machine,
	holders []*dataDirContents) bool {
	var decided paxos.Slot
	for _, c := range holders {
		decided = max(decided, c.chosenPrefix, c.intactSnapshotSlot)
	}
	voters := len(w.nonRetiredMachines())
	lostBy := map[paxos.Slot]int{}
	for _, m := range machines {
		if m == candidate || m.unrepairedDamage == nil {
			continue
		}
		for _, n := range m.unrepairedDamage.lostEntries {
			lostBy[n.slot]++
			if n.slot > decided && 2*(len(machines)-lostBy[n.slot]) < voters {
				return false
			}
		}
	}
	return true
}

// isVoter reports whether the machine votes and is certain to remain a voter.
func (m *Machine) isVoter() bool { return m.wasVoter && m.removalRequestCount == 0 && !m.diskWiped }

// checkDurability checks that a replica that has just started remembers every promise and vote that
// was durable. A vote counts as remembered if its slot is chosen, or if the node knows that it has
// lost the vote. If the node has forgotten only records whose loss it could not detect, the run
// ends.
func (w *World) checkDurability(m *Machine, r *paxos.Replica, replayed []paxos.Record) {
	if m.diskRolledBack {
		return
	}

	known := map[paxos.Slot]paxos.Ballot{}
	for _, rec := range replayed {
		for s := max(rec.Span.Lo, r.Prefix()+1); s < rec.Span.Hi; s++ {
			known[s] = max(known[s], rec.Ballot)
			if rec.Kind == paxos.Chosen {
				known[s] = paxos.Certain
			}
		}
	}

	j := &m.diskWrites
	j.writes = j.writes[:j.durableCount]
	for _, x := range j.writes {
		forgotten := ""
		for s := max(x.Span.Lo, r.Prefix()+1); x.Kind == paxos.Accepted && s < x.Span.Hi; s++ {
			if known[s] < x.Ballot {
				forgotten = "vote"
			}
		}
		if r.Promised() < x.Ballot {
			forgotten = "promise"
		}

		if forgotten != "" && !w.endRunIfDataLossUndetectable(m, x.LSN) {
			w.Fail("forgotten "+forgotten, "node %d has forgotten the %s in record %d (ballot %v, slots %v)",
				m.ID, forgotten, x.LSN, x.Ballot, x.Span)
		}
	}
}

// endRunIfDataLossUndetectable reports whether a machine may have lost the given record without
// noticing. If so, it ends the run, because the guarantees no longer hold.
func (w *World) endRunIfDataLossUndetectable(m *Machine, lsn paxos.LSN) bool {
	if m.unrepairedDamage == nil || m.unrepairedDamage.firstUndetectableLSN == 0 ||
		lsn < m.unrepairedDamage.firstUndetectableLSN {
		return false
	}
	w.logEvent(m.ID, "has lost records that it could not know about")
	w.runEnded = true
	return true
}

// trackRepairState notices when a process begins or ends a repair.
func (w *World) trackRepairState(p *Process) {
	if p.dead || p.Engine.Repairing() == p.repairingDisk {
		return
	}
	m := p.machine
	p.noteReadErrors()
	p.repairingDisk = !p.repairingDisk
	switch {
	case !p.repairingDisk:
		m.repairedAt = w.now
	case p.stopping && p.metDiskError(): // a repair writes the last snapshot of a failed log
	case !m.diskEverDamaged:
		w.Fail("damage report", "node %d reports damage on a disk that should be intact", m.ID)
	default:
		w.crashDuringRepair(p)
	}
}

// checkUnrepairableNode checks a damaged node that does not serve. It must advise a rescue that
// works, and must have kept its log and snapshots.
func (w *World) checkUnrepairableNode(m *Machine) {
	if text := w.adviceOf(m); !strings.Contains(text, rescueAdvice) {
		w.Fail("advice", "node %d does not serve, and does not say what to do: %q", m.ID, text)
	}
	w.checkRescue(m)

	for _, name := range m.unrepairedDamage.damagedDisk.Names() {
		kept := m.unrepairedDamage.damagedDisk.Stored(name)
		if isLogFile(name) { // the node may append to the log
			end := diskBlockBytes
			for _, r := range m.unrepairedDamage.logRecords {
				if r.file == name {
					end = r.endOffset
				}
			}
			kept = kept[:min(end, len(kept))]
		} else if !isSnapshotFile(name) {
			continue
		}

		if !slices.ContainsFunc([]string{"", "damaged-", "foreign-"}, func(prefix string) bool {
			return bytes.HasPrefix(m.disk.Stored(prefix+name), kept)
		}) {
			w.Fail("deleted file", "node %d cannot repair its damage, but has deleted or overwritten %s",
				m.ID, name)
		}
	}
}
