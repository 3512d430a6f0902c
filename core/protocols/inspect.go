package protocols

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
	"github.com/synodlab/synod/core/trace"
)

// The methods in this file report the state that a picture of the cluster needs and the trace
// lacks. It cannot be added to the trace, because shared links contain the trace's hash. None of
// this affects a run. Package wasm/synod/internal/scene declares and documents the interfaces.

// replicaDisplayState is the part of a replica's output that is kept only for display.
type replicaDisplayState struct {
	leaseUntil             paxos.Time // end of its own lease, as of the last confirmed read
	leaseGrantedUntil      paxos.Time
	leaseGrantedTo         sim.Node
	displayedMemberChanges []memberChangeInStateTable
}

// memberChangeInStateTable is a change of members that the state table shows as the nth no-op in a
// text.
type memberChangeInStateTable struct {
	logText           sim.Value
	logTextMatchIndex int
	slot              paxos.Slot
	ballot            paxos.Ballot
	chosen            bool
}

// noteMemberChangeVote adds an accepted entry to the log's list if it is a change of members.
func (m *multiPaxosServer) noteMemberChangeVote(slot paxos.Slot, b paxos.Ballot, e *paxos.Entry) {
	const eraBytes = 4 // the entry begins with the number of the configuration that it replaces
	if e.Kind != paxos.Configure || len(e.Data) < eraBytes {
		return
	}
	members, err := paxos.DecodeMembers(e.Data[eraBytes:])
	if err != nil {
		return
	}

	change := trace.MemberChange{
		Slot:    int64(slot),
		Ballot:  m.ballotNumbering.toNumber(b),
		Base:    int64(binary.LittleEndian.Uint32(e.Data)),
		Members: uint64(members.Voters()),
	}
	if log := m.runConfig.Log; !slices.Contains(log.MemberChanges, change) {
		log.MemberChanges = append(log.MemberChanges, change)
	}
}

// noteLeasesForDisplay notes the leases that the replica's current output grants or relies on.
func (m *multiPaxosServer) noteLeasesForDisplay(now paxos.Time) {
	if m.leaseDuration == 0 {
		return
	}
	o := &m.displayState
	for i := range m.output.Send {
		if msg := &m.output.Send[i]; msg.Kind == paxos.ReadOK {
			o.leaseGrantedTo = sim.Node(msg.To)
			o.leaseGrantedUntil = now + m.leaseDuration
		}
	}
	for _, c := range m.output.Reads {
		if c.Refusal == paxos.Taken && c.Until != paxos.Never {
			o.leaseUntil = c.Until
		}
	}
	// A lease ends with the leadership and with the configuration that granted it.
	if m.replica.Role() != paxos.Leader || m.replica.Era().Era != m.tracedConfigNumber {
		o.leaseUntil = 0
	}
}

// entriesInMessage implements Protocol.Batch.
func entriesInMessage(m *sim.Message) (batch trace.Entries, hasMore bool) {
	switch m.Kind {
	case msgReplicaPromise, msgReplicaAccept, msgReplicaAccepted, msgReplicaChosen:
	default:
		return batch, false
	}

	// This runs for every message of a drawn run, and most have at most one entry.
	room := max(len(m.Body)-paxos.MessageHeaderBytes, 0) / paxos.EntryHeaderBytes
	entries := make([]paxos.Entry, min(room, maxBatchEntries))
	var msg paxos.Message
	if _, err := paxos.DecodeMessage(m.Body, &msg, entries); err != nil {
		return batch, false // a forged message has no body
	}

	for i := range msg.Entries {
		batch.Names = append(batch.Names, entryName(&msg.Entries[i]))
	}
	if msg.Kind != paxos.Promise {
		batch.LastSlot = int64(msg.Span.Hi) - 1
		return batch, msg.Span.Len() > 1
	}

	// An acceptor reports no votes for the slots that it knows to be chosen. The candidate must
	// fetch those first.
	if msg.Span.Len() == 0 {
		batch.ChosenPrefix = int64(msg.Chosen)
	}
	batch.Chosen = msg.VBallot == paxos.Certain
	return batch, len(batch.Names) > 1 || batch.Chosen || batch.ChosenPrefix > 0
}

// memberChangeName names a change of members wherever the trace's hash does not depend on it.
const memberChangeName = "members"

func entryName(e *paxos.Entry) string {
	switch e.Kind {
	case paxos.Value:
		text, _, _ := bytes.Cut(e.Data, []byte{0}) // any padding follows a zero; see entryData
		return string(text)
	case paxos.Configure:
		return memberChangeName
	}
	return "no-op"
}

func (m *multiPaxosServer) Election() (promised int64, campaigning bool) {
	return m.ballotNumbering.toNumber(m.replica.Promised()), m.replica.Role() == paxos.Candidate
}

func (m *multiPaxosServer) Lease() (holder sim.Node, until, length sim.Micros) {
	holder = m.displayState.leaseGrantedTo
	end := m.displayState.leaseGrantedUntil
	if m.displayState.leaseUntil != 0 {
		holder = m.self
		end = m.displayState.leaseUntil
	}
	return holder, sim.Micros(end / 1000), sim.Micros(m.leaseDuration / 1000)
}

func (m *multiPaxosServer) Entries(yield func(slot, ballot int64, v sim.Value, chosen bool)) int64 {
	prefix := m.replica.Prefix()
	if m.damagedLog != nil {
		m.entriesOfDamagedLog(yield)
		return int64(prefix)
	}
	end := prefix
	for _, r := range m.walRecords {
		if r.endSlot != paxos.Forever {
			end = max(end, r.endSlot)
		}
	}
	for s := prefix + 1; s < end; s++ {
		var e paxos.Entry
		if b := m.replica.Accepted(s, &e); b != 0 {
			yield(int64(s), m.ballotNumbering.toNumber(b), m.entryValue(&e), b == paxos.Certain)
		}
	}
	return int64(prefix)
}

// entriesOfDamagedLog lists the slots that a server has not replayed while it fetches lost entries.
func (m *multiPaxosServer) entriesOfDamagedLog(
	yield func(slot, ballot int64, v sim.Value, chosen bool),
) {
	l := m.damagedLog
	end := l.lastSlot()
	for s := m.replica.Prefix() + 1; s <= end; s++ {
		switch x, logged := l.slots[s]; {
		case x.entry.Kind != 0:
			yield(int64(s), m.ballotNumbering.toNumber(x.ballot), m.entryValue(&x.entry),
				s <= l.chosenPrefix)
		case s <= l.chosenPrefix || (logged && !m.hidesLostVotes):
			yield(int64(s), sim.NoNumber, 0, s <= l.chosenPrefix)
		}
	}
}

func (m *multiPaxosServer) RequestedMembers() uint64 {
	if m.pendingMemberChange.kind == 0 {
		return 0
	}
	return uint64(m.wantedMembers())
}

func (m *multiPaxosServer) TakeMentions(
	yield func(text sim.Value, nth int, slot, ballot int64, chosen bool),
) {
	for _, x := range m.displayState.displayedMemberChanges {
		yield(x.logText, x.logTextMatchIndex, int64(x.slot), m.ballotNumbering.toNumber(x.ballot),
			x.chosen)
	}
	m.displayState.displayedMemberChanges = nil
}

func (s *textbookLogServer) Election() (promised int64, campaigning bool) {
	return s.promisedBallot,
		s.ballot != sim.NoNumber && s.ballot == s.highestSeenBallot && !s.phase1Done
}

func (s *textbookLogServer) Lease() (holder sim.Node, until, length sim.Micros) {
	switch {
	case !s.usesLeases():
		return sim.NoNode, 0, 0
	case s.leaseUntil != 0:
		return s.self, s.leaseUntil, leaseDuration
	case s.leaseGrantedTo == s.self: // its own grant is no lease until a majority has confirmed
		return sim.NoNode, 0, leaseDuration
	}
	return s.leaseGrantedTo, s.leaseGrantedUntil, leaseDuration
}

func (s *textbookLogServer) Entries(
	yield func(slot, ballot int64, v sim.Value, chosen bool),
) int64 {
	for i, l := range s.log {
		if l.value != 0 {
			yield(int64(i+1), l.ballot, l.value, l.chosen)
		}
	}
	return 0
}

func (t *textbookPaxosNode) Stored(d *sim.Disk) (used, promised, accepted int64, v sim.Value) {
	base := singleDecreeNode{singleDecreeSettings: t.singleDecreeSettings}
	restarted := textbookPaxosNode{singleDecreeNode: base, paxosRules: t.paxosRules}
	restarted.restoreAcceptor(d)
	used = sim.NoNumber
	if b := d.Field(diskFieldUsedBallot); b != nil {
		used = int64(getUint64(b))
	}
	a := &restarted.acceptor
	// A vote implies a promise, but do not suggest that promises as such are written.
	if !t.durableFields[durableFieldPromised] {
		a.promisedBallot = sim.NoNumber
	}
	return used, a.promisedBallot, a.acceptedBallot, a.acceptedValue
}

func (p *paxosNode) Stored(d *sim.Disk) (used, promised, accepted int64, v sim.Value) {
	var last paxos.Ballot
	if b := d.Field(diskFieldUsedBallot); b != nil {
		last = paxos.Ballot(getUint64(b))
	}
	promise := p.readDiskRecord(d, diskFieldPromised)
	vote := p.readDiskRecord(d, diskFieldAccepted)
	if len(vote.Entries) > 0 {
		v = p.runConfig.Log.Names.OfBytes(vote.Entries[0].Data)
	}
	number := p.ballotNumbering.toNumber
	return number(last), number(max(promise.Ballot, vote.Ballot)), number(vote.Ballot), v
}
