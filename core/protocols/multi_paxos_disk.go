package protocols

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// streamRecord holds the disk position of a log record and the end of its slot range.
type streamRecord struct {
	position sim.LSN    // position on the simulated disk
	lsn      paxos.LSN  // the record's number in core/paxos
	slotsEnd paxos.Slot // first slot after those in the record
}

// unreportedVote is a promise or vote that will be added to the trace once its record is durable.
type unreportedVote struct {
	lsn    paxos.LSN
	ballot paxos.Ballot
	slot   paxos.Slot
	value  sim.Value // 0: a promise
}

// write writes a record to disk, and remembers its promise or votes until it is durable.
func (m *replicaServer) write(out *sim.Out, rec *paxos.Record) {
	m.buffer = paxos.AppendRecord(m.buffer[:0], rec)
	at := out.Write(sim.Stream, m.buffer)
	m.records = append(m.records, streamRecord{at, rec.LSN, rec.Span.Hi})
	m.unsynced = append(m.unsynced, streamRecord{at, rec.LSN, rec.Span.Hi})
	switch rec.Kind {
	case paxos.Promised:
		m.unreportedVotes = append(m.unreportedVotes,
			unreportedVote{lsn: rec.LSN, ballot: rec.Ballot})
	case paxos.Accepted:
		for i := range rec.Entries {
			m.observed.noteVote(rec.Span.Lo+paxos.Slot(i), rec.Ballot, &rec.Entries[i])
			m.unreportedVotes = append(m.unreportedVotes, unreportedVote{lsn: rec.LSN,
				ballot: rec.Ballot, slot: rec.Span.Lo + paxos.Slot(i),
				value: m.entryValue(&rec.Entries[i])})
		}
	}
}

// onDurable notifies the replica and the trace that all records up to disk position to are durable.
func (m *replicaServer) onDurable(to sim.LSN, now paxos.Time, out *sim.Out) {
	n := 0
	for n < len(m.unsynced) && m.unsynced[n].position <= to {
		n++
	}
	if n > 0 {
		lsn := m.unsynced[n-1].lsn
		m.invariants.Persisted(m.diskIDs[m.self], lsn)
		m.replica.Persisted(lsn)
		if m.observer != nil {
			m.observer.Persisted(m.diskIDs[m.self], now, lsn)
		}
		m.traceDurable(lsn, out)
		m.unsynced = append(m.unsynced[:0], m.unsynced[n:]...)
	}
}

// traceDurable adds to the trace the promises and votes that have become durable. They are not
// traced earlier because a crash could still undo them (B-01).
func (m *replicaServer) traceDurable(to paxos.LSN, out *sim.Out) {
	n := 0
	for n < len(m.unreportedVotes) && m.unreportedVotes[n].lsn <= to {
		v := &m.unreportedVotes[n]
		if v.value == 0 {
			out.Promise(m.numbers.number(v.ballot), sim.NoNumber)
		} else {
			out.Accept(m.numbers.number(v.ballot), int64(v.slot), v.value)
		}
		n++
	}
	m.unreportedVotes = append(m.unreportedVotes[:0], m.unreportedVotes[n:]...)
}
