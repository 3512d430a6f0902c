package sim

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/memfs"
)

// This file is the oracle for disk damage. It decides what a damaged node may forget, when it must
// recover, and when an operator may replace its disk. It uses only the records that the replica
// wrote and the bytes that the damage changed, and never asks the node what it has lost.

// detectionDelay is the age at which the loss of a record must always be detected.
const detectionDelay = time.Second

// A journal lists the records that a node has written to its current disk.
type journal struct {
	writes        []write
	durable       int           // the number of writes that the replica knows to be durable
	detectable    int           // the number of writes whose loss must always be detected
	writableSince time.Duration // the time since which the node has been able to write to its disk
}

// A write is a log record without its entries.
type write struct {
	paxos.Record
	durableAt time.Duration // when it became durable
}

func (j *journal) add(records []paxos.Record) {
	for _, r := range records {
		r.Entries = nil
		j.writes = append(j.writes, write{Record: r})
	}
}

func (j *journal) persist(lsn paxos.LSN, now time.Duration) {
	for ; j.durable < len(j.writes) && j.writes[j.durable].LSN <= lsn; j.durable++ {
		j.writes[j.durable].durableAt = now
	}
}

// markDetectable notes that the node is still running.
func (j *journal) markDetectable(now time.Duration) {
	for j.detectable < j.durable &&
		max(j.writes[j.detectable].durableAt, j.writableSince)+detectionDelay <= now {
		j.detectable++
	}
}

// stallUntil notes that the node cannot write to its disk until the given time.
func (j *journal) stallUntil(until time.Duration) { j.writableSince = max(j.writableSince, until) }

// A loss is the oracle's verdict on the damage to one disk.
type loss struct {
	*contents
	disk        *memfs.Disk // a copy of the disk right after the damage
	at          time.Duration
	lostEntries []lostEntry

	// hiddenFrom is the first record whose loss the node may fail to detect, or 0 if it must detect
	// the whole loss.
	hiddenFrom paxos.LSN
	// replaceable means that the node may have lost its identity or both copies of its promise.
	replaceable bool
}

// assessDamage returns the loss that damage would cause on a machine, without damaging it.
func (w *World) assessDamage(m *Machine, damage ...Damage) *loss {
	l := &loss{disk: m.disk.Copy(), at: w.now}
	for _, d := range damage {
		w.applyDamage(d, m, l.disk)
	}
	l.contents = w.compareDisks(m.disk, l.disk)
	l.lostEntries = l.contents.lostEntries()
	summaries := 0
	for _, d := range damage {
		if slices.Contains(summaryFiles, d.File) {
			summaries++
		}
	}
	l.replaceable = summaries == len(summaryFiles) && l.logDamaged
	if !slices.ContainsFunc(l.records, func(r record) bool { return r.lost }) {
		return l
	}

	last, j := l.records[len(l.records)-1], &m.journal
	exposed := last.LSN + 1 // the loss of this record or a later one can be hidden
	if j.detectable > 0 {
		exposed = j.writes[j.detectable-1].LSN + 1
	} else if len(j.writes) > 0 {
		exposed = 1
	}
	switch {
	case l.replaceable: // only an intact later batch shows that a record is missing
		exposed = 1
		for _, r := range l.records {
			if !r.lost {
				exposed = r.batch
			}
		}
	case m.process == nil && !m.torn && len(damage) == summaries+1 && damage[0].oneBlock():
		exposed = max(exposed, last.batch)
	}
	if i := slices.IndexFunc(l.records, func(r record) bool {
		return r.lost && r.LSN >= exposed
	}); i >= 0 {
		l.hiddenFrom = l.records[i].LSN
	}
	if l.hiddenFrom != 0 && m.torn { // the node may not know which slots the records were for
		l.lostEntries = append(l.lostEntries, lostEntry{slot: paxos.Forever})
	}
	return l
}

// inflictDamage damages a machine's disk. The page cache hides the damage if it can.
func (w *World) inflictDamage(m *Machine, l *loss, damage ...Damage) {
	for _, d := range damage {
		w.logEvent(m.ID, "suffers the damage "+d.String())
		w.applyDamage(d, m, m.disk)
	}
	w.logf("oracle: snapshot %d, chosen prefix %d, needs (slot, ballot) %v, hidden from record %d",
		l.snapshot, l.prefix, l.lostEntries, l.hiddenFrom)
	m.loss, m.damaged = l, true
}

// mustRecover reports whether the given machines must serve without an operator, and without the
// other machines. They must if the voters that have lost nothing are a majority. They also must if
// every lost entry is readable on a peer and some candidate can win an election.
func (w *World) mustRecover(machines []*Machine) bool {
	var needs []lostEntry
	var holders []*contents
	unharmed := 0
	for _, m := range machines {
		switch {
		case m.loss != nil && m.loss.replaceable:
			return false
		case m.loss != nil && len(m.loss.lostEntries) > 0:
			needs = append(needs, m.loss.lostEntries...)
		case m.isVoter():
			unharmed++
		}
	}
	if len(needs) == 0 || !w.hasFault(membershipChange) && 2*unharmed > len(w.activeMachines()) {
		return true
	}
	for _, m := range machines {
		switch {
		case !m.isVoter():
		case m.loss != nil:
			holders = append(holders, m.loss.contents)
		default:
			holders = append(holders, w.compareDisks(m.disk, m.disk))
		}
	}
	return !slices.ContainsFunc(needs, func(n lostEntry) bool {
		return !slices.ContainsFunc(holders, func(c *contents) bool { return c.canSupply(n) })
	}) && slices.ContainsFunc(machines, func(m *Machine) bool {
		return w.canWinElection(m, machines, holders)
	})
}

// canWinElection reports whether a candidate gets enough reports on each undecided slot. It can use
// a copy of an entry in place of its own lost vote, but not in place of a peer's, because a promise
// does not give the ballot of a lost vote.
func (w *World) canWinElection(candidate *Machine, machines []*Machine, holders []*contents) bool {
	var decided paxos.Slot
	for _, c := range holders {
		decided = max(decided, c.prefix, c.snapshot)
	}
	voters, lostBy := len(w.activeMachines()), map[paxos.Slot]int{}
	for _, m := range machines {
		if m == candidate || m.loss == nil {
			continue
		}
		for _, n := range m.loss.lostEntries {
			if lostBy[n.slot]++; n.slot > decided && 2*(len(machines)-lostBy[n.slot]) < voters {
				return false
			}
		}
	}
	return true
}

// isVoter reports whether the machine votes and is certain to remain a voter.
func (m *Machine) isVoter() bool { return m.votes && m.removals == 0 && !m.wiped }

// checkDurability checks that a replica that has just started remembers every promise and vote that
// was durable. A vote counts as remembered if its slot is chosen, or if the node knows that it has
// lost the vote. If the node has forgotten only records whose loss it could not detect, the run
// ends.
func (w *World) checkDurability(m *Machine, r *paxos.Replica, replayed []paxos.Record) {
	if m.restored {
		return
	}
	known := map[paxos.Slot]paxos.Ballot{}
	for _, rec := range replayed {
		for s := max(rec.Span.Lo, r.Prefix()+1); s < rec.Span.Hi; s++ {
			if known[s] = max(known[s], rec.Ballot); rec.Kind == paxos.Chosen {
				known[s] = paxos.Certain
			}
		}
	}
	j := &m.journal
	j.writes = j.writes[:j.durable]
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
		if forgotten != "" && !w.excuseLoss(m, x.LSN) {
			w.Fail("forgotten "+forgotten, "node %d has forgotten the %s in record %d (ballot %v, "+
				"slots %v)", m.ID, forgotten, x.LSN, x.Ballot, x.Span)
		}
	}
}

// excuseLoss reports whether a machine may have lost the given record without noticing. If so, it
// ends the run, because the guarantees no longer hold.
func (w *World) excuseLoss(m *Machine, lsn paxos.LSN) bool {
	if m.loss == nil || m.loss.hiddenFrom == 0 || lsn < m.loss.hiddenFrom {
		return false
	}
	w.logEvent(m.ID, "has lost records that it could not know about")
	w.ended = true
	return true
}

// watchRepair notices when a process begins or ends a repair.
func (w *World) watchRepair(p *Process) {
	if p.dead || p.Engine.Repairing() == p.repairing {
		return
	}
	m := p.machine
	switch p.repairing = !p.repairing; {
	case !p.repairing:
		m.repairedAt = w.now
	case !m.damaged:
		w.Fail("damage report", "node %d reports damage on a disk that should be intact", m.ID)
	default:
		w.crashDuringRepair(p)
	}
}

// remedyPattern matches the remedies that the manual offers for damage that a node cannot repair.
var remedyPattern = regexp.MustCompile("synod member replace|synod recover|synod restore")

// checkRefusal checks a damaged node that does not serve. It must tell the operator what to do, and
// must have kept its log and snapshots.
func (w *World) checkRefusal(m *Machine) {
	text := ""
	if p := w.runningProcess(m.ID); p != nil {
		text = strings.Join(p.Engine.Status().Troubles, "; ")
	} else if m.refusal != nil {
		text = m.refusal.Error()
	}
	if !remedyPattern.MatchString(text) {
		w.Fail("advice", "node %d does not serve, and does not say what to do: %q", m.ID, text)
	}
	for _, name := range m.loss.disk.Names() {
		kept := m.loss.disk.Stored(name)
		if isLog(name) { // the node may append to the log
			end := blockBytes
			for _, r := range m.loss.records {
				if r.file == name {
					end = r.hi
				}
			}
			kept = kept[:min(end, len(kept))]
		} else if !isSnapshot(name) {
			continue
		}
		if !bytes.HasPrefix(m.disk.Stored(name), kept) &&
			!bytes.HasPrefix(m.disk.Stored("damaged-"+name), kept) {
			w.Fail("deleted file", "node %d cannot repair its damage, but has deleted or "+
				"overwritten %s", m.ID, name)
		}
	}
}
