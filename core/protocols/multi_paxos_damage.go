package protocols

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// By default, a server starts from a damaged disk as a real node does. It can
// still tell its identity, its promise, and the slots and ballots of each damaged record, but the
// entries in those records are gone. It fetches the chosen ones from its peers before it starts,
// and reports the others to the replica as lost votes. Unless repair=memory is set, it then replaces the
// damaged records by a snapshot. Otherwise each restart finds the same loss again.

// A damagedLog is the part of a damaged log that has not been replayed yet.
type damagedLog struct {
	config       paxos.Config
	header       paxos.Record // the newest Format record, with the log's last LSN and the promise
	chosenPrefix paxos.Slot   // the server may not start before it has the entries up to here
	slots        map[paxos.Slot]loggedSlot

	// The replica must also cope with a driver that knows less, and replays its log in order. Such
	// a driver passes on an earlier vote before it reports that the latest one is lost, and may
	// know of a promise only through a lost vote.
	earlierVotes      map[paxos.Slot]loggedSlot
	highestLostBallot paxos.Ballot
}

// A loggedSlot is the last entry that the log mentions for a slot.
type loggedSlot struct {
	ballot paxos.Ballot // 0 if the server learned the entry without voting
	entry  paxos.Entry  // its Kind is 0 if the entry is lost
}

// Salvages implements sim.Salvager.
func (m *multiPaxosServer) Salvages() bool { return m.startsDespiteDamage }

// bootFromDamagedDisk works out what the disk has lost, and replays as much as it can.
func (m *multiPaxosServer) bootFromDamagedDisk(config *paxos.Config, d *sim.Disk, now paxos.Time,
	out *sim.Out) {
	out.Note(sim.Alarm, m.runConfig.Log.Names.Of("its disk holds a damaged record"))
	l := &damagedLog{
		config:       *config,
		slots:        map[paxos.Slot]loggedSlot{},
		earlierVotes: map[paxos.Slot]loggedSlot{},
	}
	m.damagedLog = l

	var from paxos.LSN
	var snapshotSlot paxos.Slot
	if b := d.Undamaged().Field(diskFieldSnapshot); b != nil {
		header, n := m.decodeRecordCopy(b)
		snapshot, _ := m.decodeRecordCopy(b[n:])
		l.header = header
		from = header.LSN
		snapshotSlot = snapshot.Chosen
	}

	damaged := map[sim.LSN]bool{}
	for at, b := range d.Records {
		damaged[at] = b == nil
	}
	for at, b := range d.Undamaged().Records {
		if rec, _ := m.decodeRecordCopy(b); rec.LSN > from {
			l.addRecord(&rec, damaged[at])
			mark, _ := rec.Mark()
			snapshotSlot = max(snapshotSlot, mark)
			m.walRecords = append(m.walRecords, walRecordLocation{at, rec.LSN, rec.Span.Hi})
		}
	}

	// Below a snapshot, the log may hold votes that were never chosen (B-34).
	maps.DeleteFunc(l.slots, func(s paxos.Slot, _ loggedSlot) bool { return s <= snapshotSlot })
	m.replayRecord(&l.header, out)
	if b := d.Field(diskFieldSnapshot); b != nil {
		_, n := m.decodeRecordCopy(b)
		m.replaySnapshot(b[n:], out)
	}

	// If a snapshot is ahead of the log, the replica must know, so that it records the snapshot.
	l.header.Chosen = l.chosenPrefix
	l.chosenPrefix = max(l.chosenPrefix, snapshotSlot)
	m.continueDamagedReplay(now, out)
}

// decodeRecordCopy decodes the record at the start of b into new memory, and returns its size.
func (m *multiPaxosServer) decodeRecordCopy(b []byte) (rec paxos.Record, size int) {
	size = must(paxos.DecodeRecord(bytes.Clone(b), &rec, m.decodedEntries[:]))
	rec.Entries = slices.Clone(rec.Entries)
	return rec, size
}

// addRecord notes the next record of the log.
func (l *damagedLog) addRecord(rec *paxos.Record, damaged bool) {
	l.header.LSN = rec.LSN
	l.chosenPrefix = max(l.chosenPrefix, rec.Chosen)
	if damaged && rec.Kind == paxos.Accepted {
		l.highestLostBallot = rec.Ballot
	} else {
		l.header.Ballot = max(l.header.Ballot, rec.Ballot)
	}

	if rec.Kind == paxos.Format {
		l.header.Kind = rec.Kind
		l.header.Entries = rec.Entries
		return
	}

	for i, e := range rec.Entries {
		s := rec.Span.Lo + paxos.Slot(i)
		delete(l.earlierVotes, s)
		if damaged {
			if old := l.slots[s]; old.entry.Kind != 0 && len(old.entry.Data) <= len(e.Data) {
				l.earlierVotes[s] = old // a larger entry might not fit beside the later votes
			}
			e = paxos.Entry{}
		}
		l.slots[s] = (loggedSlot{rec.Ballot, e})
		if rec.Kind == paxos.Chosen {
			l.chosenPrefix = max(l.chosenPrefix, s)
		}
	}
}

// continueDamagedReplay replays the chosen entries up to the first one that is lost, and asks the
// peers for that entry. If none is lost, it replays the votes and starts the replica.
func (m *multiPaxosServer) continueDamagedReplay(now paxos.Time, out *sim.Out) {
	l := m.damagedLog
	for s := m.replica.Prefix() + 1; s <= l.chosenPrefix; s++ {
		if l.slots[s].entry.Kind == 0 {
			m.fetchLostEntries(out)
			return
		}
		m.replaySlot(paxos.Chosen, s, loggedSlot{entry: l.slots[s].entry}, out)
	}
	m.replayVotesOfDamagedLog(out)
	m.damagedLog = nil
	m.startReplica(&l.config, now)
	if m.repairsDisk {
		m.beginRepair(l, out)
	}
}

// A diskRepair is the progress of replacing a damaged log.
type diskRepair struct {
	newSegment   sim.LSN    // the position of the first record after the damaged log
	lastSlot     paxos.Slot // the highest slot in the damaged log
	savedFetched bool       // whether a snapshot holds the entries that the server has fetched
}

// beginRepair starts a new segment of the log, so that all earlier records can be dropped.
func (m *multiPaxosServer) beginRepair(l *damagedLog, out *sim.Out) {
	var header paxos.Record
	m.replica.Header(&header)
	m.encodeBuf = paxos.AppendRecord(m.encodeBuf[:0], &header)
	m.repair = &diskRepair{newSegment: out.Write(sim.Stream, m.encodeBuf), lastSlot: l.lastSlot()}
	m.walRecords = append(m.walRecords, walRecordLocation{m.repair.newSegment, header.LSN, 0})
	m.noteRestoredPrefix(out)
}

// noteRestoredPrefix traces the chosen prefix, because no-ops from a snapshot leave no other event.
func (m *multiPaxosServer) noteRestoredPrefix(out *sim.Out) {
	out.Fact(trace.Fact{Kind: trace.LogRestored, Amount: int64(m.replica.Prefix())})
}

func (l *damagedLog) lastSlot() paxos.Slot {
	last := l.chosenPrefix
	for s := range l.slots {
		last = max(last, s)
	}
	return last
}

// continueRepair stores the fetched entries in a snapshot, and drops the damaged log once all of
// its slots are chosen.
func (m *multiPaxosServer) continueRepair(out *sim.Out) {
	switch r := m.repair; {
	case r == nil:
	case m.replica.AppliedTo() < r.lastSlot:
		// The damaged records must stay, because only they show that a vote was lost (B-61).
		r.savedFetched = r.savedFetched || m.writeSnapshot(0, out)
	case m.writeSnapshot(r.newSegment, out):
		m.repair = nil
		m.noteRestoredPrefix(out)
		out.Fact(trace.Fact{Kind: trace.DiskRepaired})
	}
}

// replayVotesOfDamagedLog replays the undecided slots.
func (m *multiPaxosServer) replayVotesOfDamagedLog(out *sim.Out) {
	l := m.damagedLog
	var lost []paxos.Slot
	votes := map[paxos.Slot]loggedSlot{}
	for _, s := range slices.SortedStableFunc(maps.Keys(l.slots), cmp.Compare) {
		switch {
		case s <= m.replica.Prefix():
		case l.slots[s].entry.Kind != 0:
			votes[s] = l.slots[s]
		case m.hidesLostVotes: // the slot then looks empty (B-61)
		default:
			lost = append(lost, s)
			if l.earlierVotes[s].ballot != 0 {
				votes[s] = l.earlierVotes[s]
			}
		}
	}

	if !slices.ContainsFunc(lost,
		func(s paxos.Slot) bool { return l.slots[s].ballot == l.highestLostBallot }) {
		l.header.Ballot = max(l.header.Ballot, l.highestLostBallot)
	}
	m.replayRecord(&l.header, out)

	for _, s := range slices.SortedStableFunc(maps.Keys(votes), func(s, t paxos.Slot) int {
		return cmp.Or(cmp.Compare(votes[s].ballot, votes[t].ballot), cmp.Compare(s, t))
	}) {
		m.replaySlot(paxos.Accepted, s, votes[s], out)
	}

	// The contract leaves the order of the lost votes open within a ballot, so vary it.
	if sim.Own(m.runConfig.Seed, m.self, 0, uint64(l.header.LSN))%2 == 0 {
		slices.Reverse(lost)
	}
	slices.SortStableFunc(lost,
		func(s, t paxos.Slot) int { return cmp.Compare(l.slots[s].ballot, l.slots[t].ballot) })
	for _, s := range lost {
		m.replaySlot(paxos.Unreadable, s, l.slots[s], out)
		out.Fact(trace.Fact{Kind: trace.VoteLost, Amount: int64(s)})
	}
}

func (m *multiPaxosServer) replaySlot(kind paxos.Kind, s paxos.Slot, x loggedSlot, out *sim.Out) {
	rec := paxos.Record{Kind: kind, Ballot: x.ballot, Span: paxos.Span{Lo: s, Hi: s + 1}}
	if x.entry.Kind != 0 {
		rec.Entries = []paxos.Entry{x.entry}
	}
	m.replayRecord(&rec, out)
}

// fetchLostEntries asks all peers for the next chosen entries that were accepted at one ballot. A
// peer that has voted at that ballot can supply them even if it does not know that they are chosen.
func (m *multiPaxosServer) fetchLostEntries(out *sim.Out) {
	l := m.damagedLog
	end := m.replica.Prefix() + 1
	ballot := l.slots[end].ballot
	for end <= l.chosenPrefix && l.slots[end].ballot == ballot {
		end++
	}
	peers := (m.possibleMembers &^ m.witnesses).Without(l.config.Node)
	for n := peers.Next(0); n != paxos.NoNode; n = peers.Next(n + 1) {
		fetch := m.replica.FetchMessage(n, end, ballot)
		m.send(out, &fetch)
	}
	wait := sim.Micros(m.electionTimeout / 1000)
	out.Set(timerElection, sim.Range{Lo: wait, Hi: wait})
}

// stepWhileFetchingLostEntries handles an input before the replica has started.
func (m *multiPaxosServer) stepWhileFetchingLostEntries(in *sim.Input, now paxos.Time,
	out *sim.Out) (refusal string) {
	prefix := m.replica.Prefix()
	switch in.Kind {
	case sim.Fired:
		m.fetchLostEntries(out)
	case sim.Deliver:
		m.replayFetched(in.Message, out)
	case sim.Durable:
	default:
		return "the node is fetching the entries that its disk has lost"
	}
	if m.replica.Prefix() > prefix {
		m.continueDamagedReplay(now, out)
	}
	return ""
}

// replayFetched replays the snapshot or the chosen entries in a peer's message, if it has any.
func (m *multiPaxosServer) replayFetched(s *sim.Message, out *sim.Out) {
	if s.Kind == msgReplicaSnapshot && paxos.Slot(s.Seq) > m.replica.Prefix() {
		m.replaySnapshot(s.Body, out)
	}
	if s.Kind != msgReplicaChosen {
		return
	}
	var msg paxos.Message
	if _, err := paxos.DecodeMessage(s.Body, &msg, m.decodedEntries[:]); err != nil {
		return
	}
	for i, e := range msg.Entries {
		// These entries are not logged, so later records must not call any further slot chosen.
		slot := msg.Span.Lo + paxos.Slot(i)
		if slot == m.replica.Prefix()+1 && slot <= m.damagedLog.chosenPrefix {
			m.replaySlot(paxos.Chosen, slot, loggedSlot{entry: e}, out)
		}
	}
}
