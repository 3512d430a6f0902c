package protocols

import (
	"encoding/binary"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/core/sim"
)

// diskFieldSnapshot is the disk field that holds a server's newest snapshot.
const diskFieldSnapshot = 0

// storedSnapshot is the newest snapshot of a server. On disk it has three parts: a log header
// record, the Snapshot record of core/paxos, and the state of the machine. The state is stored as
// the list of executed commands with their slots, so that a restart also recovers the client
// sessions (B-35). Only the header differs between servers.
type storedSnapshot struct {
	lastSlot         paxos.Slot // the last slot that it covers
	bytes            []byte     // without the header
	receivedBytes    []byte     // snapshot received from a peer that is not durable yet
	receivedBytesLSN sim.LSN    // disk position of receivedBytes
}

// snapshotIfDue writes a snapshot if it is time for one.
func (m *multiPaxosServer) snapshotIfDue(out *sim.Out) {
	if m.slotsPerSnapshot != 0 && m.replica.AppliedTo() >= m.snapshot.lastSlot+m.slotsPerSnapshot {
		m.writeSnapshot(0, out)
	}
}

// writeSnapshot writes a snapshot, and reports whether that was possible. It drops the part of the
// log that the snapshot covers, which must include every record before the position dropBefore.
func (m *multiPaxosServer) writeSnapshot(dropBefore sim.LSN, out *sim.Out) bool {
	at := m.replica.AppliedTo()
	var rec paxos.Record
	if m.snapshot.receivedBytes != nil || !m.replica.Checkpoint(&rec) {
		return false
	}
	m.snapshot.lastSlot = at
	m.snapshot.bytes = m.encodeExecutedCommands(paxos.AppendRecord(m.snapshot.bytes[:0], &rec))
	// Find the first record to keep. A record that holds any slot after the snapshot must stay,
	// even if it also holds earlier slots, and so must all later records (B-34).
	keep := 0
	for keep < len(m.walRecords)-1 &&
		(m.walRecords[keep].endSlot <= at+1 || m.walRecords[keep].diskPosition < dropBefore) {
		keep++
	}
	m.storeSnapshot(out, m.snapshot.bytes, keep)
	m.replica.Snapshotted(at)
	m.replica.Trim()
	m.chosenEntries = append(m.chosenEntries[:0], m.chosenEntries[at-m.snapshotSlot:]...)
	m.snapshotSlot = at
	return true
}

// storeSnapshot writes a snapshot, and drops the first keep log records once it is durable. Those
// records may hold state that belongs to no slot, in particular the promised ballot. A header in
// front of the snapshot preserves that state (B-05).
func (m *multiPaxosServer) storeSnapshot(out *sim.Out, snapshot []byte, keep int) sim.LSN {
	var header paxos.Record
	m.replica.Header(&header)
	header.LSN = m.walRecords[keep].lsn - 1
	m.encodeBuf = append(paxos.AppendRecord(m.encodeBuf[:0], &header), snapshot...)
	lsn := out.Write(diskFieldSnapshot, m.encodeBuf)
	out.Trim(m.walRecords[keep].diskPosition)
	m.walRecords = append(m.walRecords[:0], m.walRecords[keep:]...)
	return lsn
}

// encodeExecutedCommands appends the executed commands in order: slot, length, text.
func (m *multiPaxosServer) encodeExecutedCommands(dst []byte) []byte {
	for _, v := range m.runConfig.Log.Histories.Append(nil, m.history) {
		text := m.runConfig.Log.Names.Bytes(v)
		dst = binary.LittleEndian.AppendUint64(dst, uint64(m.resultByCommand[v].slot))
		dst = binary.LittleEndian.AppendUint32(dst, uint32(len(text)))
		dst = append(dst, text...)
	}
	return dst
}

// replaySnapshotCommands executes the commands of a snapshot that this server has not executed.
func (m *multiPaxosServer) replaySnapshotCommands(b []byte, out *sim.Out) {
	for len(b) > 12 {
		slot := binary.LittleEndian.Uint64(b)
		size := binary.LittleEndian.Uint32(b[8:])
		v := m.runConfig.Log.Names.OfBytes(b[12 : 12+size])
		b = b[12+size:]
		if m.hasExecuted(v) {
			continue
		}
		out.Chosen(int64(slot), v)
		m.commandExecutor.execute(out, v, int64(slot))
		m.replyIfClientWaits(v, out)
	}
}

// loadSnapshot restores the snapshot b from disk, if there is one. It returns the LSN of the last
// log record that the snapshot covers.
func (m *multiPaxosServer) loadSnapshot(b []byte, out *sim.Out) paxos.LSN {
	if b == nil {
		return 0
	}
	var header paxos.Record
	n := must(paxos.DecodeRecord(b, &header, m.decodedEntries[:1]))
	m.replayRecord(&header, out)
	m.replaySnapshot(b[n:], out)
	return header.LSN
}

// replaySnapshot restores a snapshot without its header, before the replica has started.
func (m *multiPaxosServer) replaySnapshot(b []byte, out *sim.Out) {
	var rec paxos.Record
	size := must(paxos.DecodeRecord(b, &rec, m.decodedEntries[:1]))
	m.replaySnapshotCommands(b[size:], out)
	m.replayRecord(&rec, out)
	m.snapshot = storedSnapshot{lastSlot: rec.Chosen, bytes: append([]byte(nil), b...)}
	m.chosenEntries = m.chosenEntries[:0]
	m.snapshotSlot = rec.Chosen
}

// sendSnapshot sends the newest snapshot.
func (m *multiPaxosServer) sendSnapshot(to sim.Node, out *sim.Out) {
	s := sim.NewMessage(msgReplicaSnapshot)
	s.Seq = int64(m.snapshot.lastSlot)
	s.Body = m.snapshot.bytes
	out.Send(to, s)
}

// onSnapshot writes the snapshot of a peer to the disk. It is installed when it is durable.
func (m *multiPaxosServer) onSnapshot(b []byte, out *sim.Out) {
	var rec paxos.Record
	if _, err := paxos.DecodeRecord(b, &rec, m.decodedEntries[:1]); err != nil ||
		rec.Kind != paxos.Snapshot || rec.Chosen <= m.replica.Prefix() ||
		m.snapshot.receivedBytes != nil || len(m.walRecords) == 0 {
		return
	}
	m.snapshot.receivedBytes = append([]byte(nil), b...)
	m.snapshot.receivedBytesLSN = m.storeSnapshot(out, b, 0)
}

// installReceivedSnapshot installs a peer's snapshot that has become durable.
func (m *multiPaxosServer) installReceivedSnapshot(to sim.LSN, now paxos.Time, out *sim.Out) {
	b := m.snapshot.receivedBytes
	if b == nil || to < m.snapshot.receivedBytesLSN {
		return
	}
	m.drainOutput(now, out)

	var rec paxos.Record
	n := must(paxos.DecodeRecord(b, &rec, m.decodedEntries[:1]))
	m.snapshot.receivedBytes = nil
	m.snapshot.lastSlot = rec.Chosen
	m.snapshot.bytes = b

	outdated := rec.Chosen <= m.replica.Prefix()
	if err := m.replica.Installed(&rec); err != nil {
		panic("protocols: cannot install a snapshot that this run wrote: " + err.Error())
	}
	// The log advanced past the snapshot while the snapshot was being written. The replica has
	// ignored the snapshot, and the state machine must too, or it would return to an older state
	// (B-37).
	if outdated {
		return
	}

	m.chosenEntries = m.chosenEntries[:0]
	m.snapshotSlot = rec.Chosen
	// Drop the slots that were waiting to be executed, because the snapshot includes them.
	m.applyBacklog = m.applyBacklog[:0]
	out.Stop(timerSlowApply)
	m.replaySnapshotCommands(b[n:], out)
}
