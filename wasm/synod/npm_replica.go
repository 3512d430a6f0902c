//go:build wasip1 && npm

package main

import (
	"bytes"

	"github.com/synodlab/synod/core/paxos"
)

// replica is this instance's only Paxos replica. It is driven by wasm/npm/src/replica.ts, which
// validates numeric arguments and always calls replicaOpen first. Numbers wider than 32 bits are
// passed as float64, and times are in milliseconds. Each export returns 1 and leaves items in the
// result (see npm_item.go), or returns 0 and leaves an error.
var replica struct {
	*paxos.Replica
	limits paxos.Limits
	arena  []paxos.Entry // holds the entries of the message or record being decoded
}

const millisecond = 1_000_000

func nanoseconds(ms float64) paxos.Time { return paxos.Time(ms * millisecond) }

// disksOf decodes one disk ID per node from b, and returns the IDs and the remaining bytes.
func disksOf(b []byte) (disks [paxos.MaxNodes]paxos.DiskID, rest []byte) {
	for i := range disks {
		b = b[copy(disks[i][:], b):]
	}
	return disks, b
}

// replicaOpen creates the replica. The input is the disk IDs of the initial voters, then this
// node's disk ID, then the cluster's name.
//
//go:wasmexport replicaOpen
func replicaOpen(n, node, contacts, window, entryBytes, seed uint32, election float64) uint32 {
	// Do not change these limits. They are fixed when a cluster is created, so existing logs would
	// fail to open.
	batch := max(int(entryBytes), 64<<10)
	replica.limits = paxos.Limits{Window: int(window), EntryBytes: int(entryBytes),
		WindowBytes: 8 * batch, BatchEntries: min(int(window), 64), BatchBytes: batch}
	c := paxos.Config{Node: paxos.NodeID(node), Contacts: paxos.NodeSet(contacts),
		Seed: uint64(seed), Election: nanoseconds(election), Rules: 1}
	founders, rest := disksOf(session.in[:n])
	name := rest[copy(c.Disk[:], rest):]
	c.Genesis = paxos.Genesis{Name: string(name), Founders: founders, Limits: replica.limits}
	if founders[node] == c.Disk {
		c.Life = 1 // only an initial voter's disk votes from the start; others are learners (B-11)
	}
	var err error
	if replica.Replica, err = paxos.Open(&c); err != nil {
		return fail(err)
	}
	replica.arena = make([]paxos.Entry, replica.limits.BatchEntries)
	return noItems()
}

const errTrailing = missing("the message or record has trailing bytes")

// inputRecord decodes the input, which must be exactly one record.
func inputRecord(n uint32) (rec paxos.Record, err error) {
	used, err := paxos.DecodeRecord(session.in[:n], &rec, replica.arena)
	if err == nil && used != int(n) {
		err = errTrailing
	}
	return rec, err
}

// replicaReplay replays the log record in the input. The result is the highest slot in that record.
//
//go:wasmexport replicaReplay
func replicaReplay(n uint32) uint32 {
	rec, err := inputRecord(n)
	if err == nil {
		err = replica.Replay(&rec)
	}
	if err != nil {
		return fail(err)
	}
	return answer(nil, lastSlot(&rec))
}

//go:wasmexport replicaStart
func replicaStart() uint32 {
	replica.Start(0)
	return noItems()
}

//go:wasmexport replicaTick
func replicaTick(now float64) uint32 {
	replica.Tick(nanoseconds(now))
	return noItems()
}

// replicaStep passes the message in the input to the replica. The result has one item if the
// message should be delivered again after a drain, and is empty otherwise.
//
//go:wasmexport replicaStep
func replicaStep(n uint32, now float64) uint32 {
	cluster := replica.Cluster()
	b, ours := bytes.CutPrefix(session.in[:n], cluster[:])
	if !ours {
		return fail(missing("the message is not from this cluster; " +
			"name, founders, window and entryBytes must be the same on all nodes"))
	}
	var m paxos.Message
	switch used, err := paxos.DecodeMessage(b, &m, replica.arena); {
	case err != nil:
		return fail(err)
	case used != len(b):
		return fail(errTrailing)
	case m.To != replica.Node():
		return fail(missing("the message is for another node"))
	}
	if replica.Receive(nanoseconds(now), &m) {
		return answer(nil)
	}
	return noItems()
}

//go:wasmexport replicaPersisted
func replicaPersisted(lsn float64) uint32 {
	replica.Persisted(paxos.LSN(lsn))
	return noItems()
}

// offered sets the result to number, which is a slot or a read round, if the replica accepted the
// request. Otherwise the result is the reason for the refusal, as text.
func offered[N ~uint64](number N, refusal paxos.Refusal) uint32 {
	if refusal == paxos.Taken {
		return answer(nil, uint64(number))
	}
	return answer([]byte(refusal.String()))
}

//go:wasmexport replicaPropose
func replicaPropose(n uint32, client, seq float64) uint32 {
	return offered(replica.Propose(&paxos.Entry{Kind: paxos.Value, Client: uint64(client),
		Seq: uint64(seq), Data: session.in[:n]}))
}

//go:wasmexport replicaRead
func replicaRead(now float64) uint32 { return offered(replica.Read(nanoseconds(now))) }

// replicaReconfigure proposes a new set of voters. The input is their disk IDs.
//
//go:wasmexport replicaReconfigure
func replicaReconfigure(n, era uint32) uint32 {
	disks, _ := disksOf(session.in[:n])
	var voters []paxos.Member
	for node, disk := range disks {
		if disk != (paxos.DiskID{}) {
			voters = append(voters, replica.Voter(paxos.NodeID(node), disk))
		}
	}
	members, err := paxos.Majority(voters...)
	if err != nil {
		return fail(err)
	}
	return offered(replica.Reconfigure(paxos.Era(era), &members))
}

// replicaStatus reports the replica's status. The result's data is the disk IDs of the voters in
// the newest configuration. Its numbers are the role, the leader, the slot up to which all entries
// are chosen, the configuration's number, and whether this node votes.
//
//go:wasmexport replicaStatus
func replicaStatus() uint32 {
	newest := replica.Era()
	var disks []byte
	for node := range paxos.NodeID(paxos.MaxNodes) {
		disk := newest.Members.Disk(node)
		disks = append(disks, disk[:]...)
	}
	return answer(disks, uint64(replica.Role()), uint64(replica.Leader()),
		uint64(replica.Prefix()), uint64(newest.Era), bit(replica.Votes()))
}

// replicaSupply builds a catch-up message for a peer. The input is consecutive chosen entries,
// encoded as in itemChosen and concatenated. The result is one message with as many of them as fit
// in a batch.
//
//go:wasmexport replicaSupply
func replicaSupply(n, to, life uint32, first float64) uint32 {
	s := paxos.Supply{To: paxos.NodeID(to), Life: paxos.Life(life),
		Span: paxos.Span{Lo: paxos.Slot(first), Hi: replica.Prefix() + 1}}
	var entries []paxos.Entry
	var m paxos.Message
	for b := session.in[:n]; len(b) > 0; {
		var rec paxos.Record
		used, err := paxos.DecodeRecord(b, &rec, replica.arena)
		// The peer trusts these entries, so an entry from the wrong slot would make the logs
		// diverge.
		if err != nil || rec.Kind != paxos.Chosen || len(rec.Entries) != 1 ||
			rec.Span.Lo != s.Span.Lo+paxos.Slot(len(entries)) {
			return fail(missing("the bytes are not the chosen entry of the requested slot"))
		}
		b, entries = b[used:], append(entries, rec.Entries[0])
		if !replica.Supplied(&s, entries, &m) {
			break // the batch is full, and m still holds the previous entries
		}
	}
	noItems()
	if len(m.Entries) > 0 {
		addMessage(&m)
	}
	return 1
}

// replicaCheckpoint creates a checkpoint. The result is the Snapshot record and its slot.
//
//go:wasmexport replicaCheckpoint
func replicaCheckpoint() uint32 {
	var rec paxos.Record
	if !replica.Checkpoint(&rec) {
		return fail(missing("nothing is chosen yet"))
	}
	return answer(paxos.AppendRecord(nil, &rec), uint64(rec.Chosen))
}

// replicaHeader stores a header record in the result. A header restates the node's promised ballot,
// so that a truncated log may start there.
//
//go:wasmexport replicaHeader
func replicaHeader() uint32 {
	var rec paxos.Record
	replica.Header(&rec)
	noItems()
	addRecord(&rec)
	return 1
}

//go:wasmexport replicaSnapshotted
func replicaSnapshotted(slot float64) uint32 {
	replica.Snapshotted(paxos.Slot(slot))
	return noItems()
}

// replicaInstall reports to the replica that the snapshot whose checkpoint is in the input has been
// installed. The result is the checkpoint's slot.
//
//go:wasmexport replicaInstall
func replicaInstall(n uint32) uint32 {
	rec, err := inputRecord(n)
	if err == nil {
		err = replica.Installed(&rec)
	}
	if err != nil {
		return fail(err)
	}
	return answer(nil, uint64(rec.Chosen))
}
