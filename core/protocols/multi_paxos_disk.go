package protocols

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// walRecordLocation holds the disk position of a log record and the end of its slot range.
type walRecordLocation struct {
	diskPosition sim.LSN    // position on the simulated disk
	lsn          paxos.LSN  // the record's number in core/paxos
	endSlot      paxos.Slot // first slot after those in the record
}

// unsyncedVote is a promise or vote that will be added to the trace once its record is durable.
type unsyncedVote struct {
	lsn    paxos.LSN
	ballot paxos.Ballot
	slot   paxos.Slot
	value  sim.Value // 0: a promise
}

// writeRecord writes a record to disk, and remembers its promise or votes until it is durable.
func (m *multiPaxosServer) writeRecord(out *sim.Out, rec *paxos.Record) {
	m.encodeBuf = paxos.AppendRecord(m.encodeBuf[:0], rec)
	at := out.Write(sim.Stream, m.encodeBuf)
	m.walRecords = append(m.walRecords, walRecordLocation{at, rec.LSN, rec.Span.Hi})
	m.unsyncedRecords = append(m.unsyncedRecords, walRecordLocation{at, rec.LSN, rec.Span.Hi})
	switch rec.Kind {
	case paxos.Promised:
		m.unsyncedVotes = append(m.unsyncedVotes,
			unsyncedVote{lsn: rec.LSN, ballot: rec.Ballot})
	case paxos.Accepted:
		for i := range rec.Entries {
			m.noteMemberChangeVote(rec.Span.Lo+paxos.Slot(i), rec.Ballot, &rec.Entries[i])
			m.unsyncedVotes = append(m.unsyncedVotes, unsyncedVote{
				lsn:    rec.LSN,
				ballot: rec.Ballot,
				slot:   rec.Span.Lo + paxos.Slot(i),
				value:  m.entryValue(&rec.Entries[i]),
			})
		}
	}
}

// onDurable notifies the replica and the trace that all records up to disk position to are durable.
func (m *multiPaxosServer) onDurable(to sim.LSN, now paxos.Time, out *sim.Out) {
	n := 0
	for n < len(m.unsyncedRecords) && m.unsyncedRecords[n].diskPosition <= to {
		n++
	}
	if n > 0 {
		lsn := m.unsyncedRecords[n-1].lsn
		m.invariantChecker.Persisted(m.diskIDs[m.self], lsn)
		m.replica.Persisted(lsn)
		if m.observer != nil {
			m.observer.Persisted(m.diskIDs[m.self], now, lsn)
		}
		m.traceDurableVotes(lsn, out)
		m.unsyncedRecords = append(m.unsyncedRecords[:0], m.unsyncedRecords[n:]...)
	}
}

// traceDurableVotes adds to the trace the promises and votes that have become durable. They are not
// traced earlier because a crash could still undo them (B-01).
func (m *multiPaxosServer) traceDurableVotes(to paxos.LSN, out *sim.Out) {
	n := 0
	for n < len(m.unsyncedVotes) && m.unsyncedVotes[n].lsn <= to {
		v := &m.unsyncedVotes[n]
		if v.value == 0 {
			out.Promise(m.ballotNumbering.toNumber(v.ballot), sim.NoNumber)
		} else {
			out.Accept(m.ballotNumbering.toNumber(v.ballot), int64(v.slot), v.value)
		}
		n++
	}
	m.unsyncedVotes = append(m.unsyncedVotes[:0], m.unsyncedVotes[n:]...)
}
