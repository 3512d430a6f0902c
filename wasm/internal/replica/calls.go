//go:build wasip1

package replica

import (
	"bytes"
	"errors"
	"unsafe"

	"github.com/synodlab/synod/core/paxos"
)

const nanosPerMilli = 1_000_000

func millisToNanos(ms float64) paxos.Time { return paxos.Time(ms * nanosPerMilli) }

// decodeDiskIDs decodes one disk ID per node from b, and returns the IDs and the remaining bytes.
func decodeDiskIDs(b []byte) (disks [paxos.MaxNodes]paxos.DiskID, rest []byte) {
	for i := range disks {
		b = b[copy(disks[i][:], b):]
	}
	return disks, b
}

// replicaOpen creates a replica. The input is the disk IDs of the initial voters, then this
// node's disk ID, then the cluster's name.
//
//go:wasmexport replicaOpen
func replicaOpen(id, n, node, contacts, window, entryBytes, seed uint32,
	election float64) unsafe.Pointer {
	return withReplica(id, func(*replica) error {
		// Do not change these limits. They are fixed when a cluster is created, so existing logs
		// would fail to open.
		batch := max(int(entryBytes), 64<<10)
		limits := paxos.Limits{
			Window:       int(window),
			EntryBytes:   int(entryBytes),
			WindowBytes:  8 * batch,
			BatchEntries: min(int(window), 64),
			BatchBytes:   batch,
		}

		c := paxos.Config{
			Node:     paxos.NodeID(node),
			Contacts: paxos.NodeSet(contacts),
			Seed:     uint64(seed),
			Election: millisToNanos(election),
		}
		founders, rest := decodeDiskIDs(inputBuffer[:n])
		name := rest[copy(c.Disk[:], rest):]
		c.Genesis = paxos.Genesis{Name: string(name), Founders: founders, Limits: limits}
		if founders[node] == c.Disk {
			// Only an initial voter's disk votes from the start. Others are learners (B-11).
			c.Life = 1
		}

		r := &replica{
			decodedEntries: make([]paxos.Entry, limits.BatchEntries),
			windowSlots:    paxos.Slot(window),
		}
		replicasByID[id] = r
		return r.Reopen(&c)
	})
}

var errTrailingBytes = errors.New("the message or record has trailing bytes")

// decodeInputRecord decodes the input, which must be exactly one record.
func (r *replica) decodeInputRecord(n uint32) (rec paxos.Record, err error) {
	used, err := paxos.DecodeRecord(inputBuffer[:n], &rec, r.decodedEntries)
	if err == nil && used != int(n) {
		err = errTrailingBytes
	}
	return rec, err
}

// replicaReplay replays the log record in the input. The result is the highest slot in that record.
//
//go:wasmexport replicaReplay
func replicaReplay(id, n uint32) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		rec, err := r.decodeInputRecord(n)
		if err == nil {
			err = r.Replay(&rec)
		}
		if err != nil {
			return err
		}
		addReturnValueToCallResult(nil, lastSlotInRecord(&rec))
		return nil
	})
}

//go:wasmexport replicaStart
func replicaStart(id uint32) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		r.Start(0)
		return nil
	})
}

//go:wasmexport replicaTick
func replicaTick(id uint32, now float64) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		r.Tick(millisToNanos(now))
		return nil
	})
}

// replicaStep passes the message in the input to the replica. The result has one item if the
// message should be delivered again after a drain, and is empty otherwise.
//
//go:wasmexport replicaStep
func replicaStep(id, n uint32, now float64) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		cluster := r.Cluster()
		b, ours := bytes.CutPrefix(inputBuffer[:n], cluster[:])
		if !ours {
			return errors.New(
				"the message is not from this cluster; name, founders, window and entryBytes must be the same on all nodes")
		}
		var m paxos.Message
		switch used, err := paxos.DecodeMessage(b, &m, r.decodedEntries); {
		case err != nil:
			return err
		case used != len(b):
			return errTrailingBytes
		case m.To != r.Node():
			return errors.New("the message is for another node")
		}
		if r.Receive(millisToNanos(now), &m) {
			addReturnValueToCallResult(nil)
		}
		return nil
	})
}

//go:wasmexport replicaPersisted
func replicaMarkDurable(id uint32, lsn float64) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		r.Persisted(paxos.LSN(lsn))
		return nil
	})
}

// addRequestOutcome sets the result to number, such as a slot or a read round, if the
// replica accepted the request. Otherwise the result is the reason for the refusal, as text.
func addRequestOutcome[N ~uint64](number N, refusal paxos.Refusal) {
	if refusal == paxos.Taken {
		addReturnValueToCallResult(nil, uint64(number))
	} else {
		addReturnValueToCallResult([]byte(refusal.String()))
	}
}

//go:wasmexport replicaPropose
func replicaPropose(id, n uint32, client, seq float64) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		addRequestOutcome(r.Propose(&paxos.Entry{
			Kind:   paxos.Value,
			Client: uint64(client),
			Seq:    uint64(seq),
			Data:   inputBuffer[:n],
		}))
		return nil
	})
}

//go:wasmexport replicaRead
func replicaRead(id uint32, now float64) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		addRequestOutcome(r.Read(millisToNanos(now)))
		return nil
	})
}

// replicaReconfigure proposes a new set of voters. The input is their disk IDs.
//
//go:wasmexport replicaReconfigure
func replicaReconfigure(id, n, era uint32) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		disks, _ := decodeDiskIDs(inputBuffer[:n])
		var voters []paxos.Member
		for node, disk := range disks {
			if disk != (paxos.DiskID{}) {
				voters = append(voters, r.Voter(paxos.NodeID(node), disk))
			}
		}
		members, err := paxos.Majority(voters...)
		if err != nil {
			return err
		}
		addRequestOutcome(r.Reconfigure(paxos.Era(era), &members))
		return nil
	})
}

// replicaTransfer makes a leader step down, and tells the node to to campaign. The result is that
// node, or the reason for the refusal.
//
//go:wasmexport replicaTransfer
func replicaTransfer(id, to uint32) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		addRequestOutcome(uint64(to), r.Transfer(paxos.NodeID(to)))
		return nil
	})
}

// replicaStatus reports the replica's status. The result's data is the disk IDs of the voters in
// the newest configuration. Its numbers are the role, the leader, the slot up to which all entries
// are chosen, the configuration's number, and whether this node votes.
//
//go:wasmexport replicaStatus
func replicaStatus(id uint32) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		newest := r.Era()
		scratchBuffer = scratchBuffer[:0]
		for node := range paxos.NodeID(paxos.MaxNodes) {
			disk := newest.Members.Disk(node)
			scratchBuffer = append(scratchBuffer, disk[:]...)
		}
		addReturnValueToCallResult(scratchBuffer, uint64(r.Role()), uint64(r.Leader()),
			uint64(r.Prefix()), uint64(newest.Era), boolToNumber(r.Votes()))
		return nil
	})
}

// replicaBuildCatchUp builds a catch-up message for a peer. The input is consecutive chosen
// entries, encoded as in resultKindChosenEntry and concatenated. The result is one message with as
// many of them as fit in a batch.
//
//go:wasmexport replicaSupply
func replicaBuildCatchUp(id, n, to, incarnation uint32, first float64) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		s := paxos.Supply{
			To:   paxos.NodeID(to),
			Life: paxos.Life(incarnation),
			Span: paxos.Span{Lo: paxos.Slot(first), Hi: r.Prefix() + 1},
		}

		var entries []paxos.Entry
		var m paxos.Message
		for b := inputBuffer[:n]; len(b) > 0; {
			var rec paxos.Record
			used, err := paxos.DecodeRecord(b, &rec, r.decodedEntries)
			// The peer trusts these entries, so an entry from the wrong slot would make the logs
			// diverge.
			if err != nil || rec.Kind != paxos.Chosen || len(rec.Entries) != 1 ||
				rec.Span.Lo != s.Span.Lo+paxos.Slot(len(entries)) {
				return errors.New("the bytes are not the chosen entry of the requested slot")
			}

			b = b[used:]
			entries = append(entries, rec.Entries[0])
			if !r.Supplied(&s, entries, &m) {
				break // the batch is full, and m still holds the previous entries
			}
		}

		if len(m.Entries) > 0 {
			r.addMessageToCallResult(&m)
		}
		return nil
	})
}

// replicaCheckpoint creates a checkpoint. The result is the Snapshot record and its slot.
//
//go:wasmexport replicaCheckpoint
func replicaCheckpoint(id uint32) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		var rec paxos.Record
		if !r.Checkpoint(&rec) {
			return errors.New("nothing is chosen yet")
		}
		addReturnValueToCallResult(paxos.AppendRecord(nil, &rec), uint64(rec.Chosen))
		return nil
	})
}

// replicaLogHeader stores a header record in the result. A header restates the node's promised
// ballot, so that a truncated log may start there.
//
//go:wasmexport replicaHeader
func replicaLogHeader(id uint32) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		var rec paxos.Record
		r.Header(&rec)
		addRecordToCallResult(&rec)
		return nil
	})
}

//go:wasmexport replicaSnapshotted
func replicaSnapshotSaved(id uint32, slot float64) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		r.Snapshotted(paxos.Slot(slot))
		return nil
	})
}

// replicaSnapshotInstalled reports to the replica that the snapshot whose checkpoint is in the
// input has been installed. The result is the checkpoint's slot.
//
//go:wasmexport replicaInstall
func replicaSnapshotInstalled(id, n uint32) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		rec, err := r.decodeInputRecord(n)
		if err == nil {
			err = r.Installed(&rec)
		}
		if err != nil {
			return err
		}
		addReturnValueToCallResult(nil, uint64(rec.Chosen))
		return nil
	})
}
