//go:build wasip1

package replica

import (
	"bytes"
	"errors"
	"unsafe"

	"github.com/synodlab/synod/core/paxos"
)

const millisecond = 1_000_000

func nanoseconds(ms float64) paxos.Time { return paxos.Time(ms * millisecond) }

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
		limits := paxos.Limits{Window: int(window), EntryBytes: int(entryBytes),
			WindowBytes: 8 * batch, BatchEntries: min(int(window), 64), BatchBytes: batch}
		c := paxos.Config{Node: paxos.NodeID(node), Contacts: paxos.NodeSet(contacts),
			Seed: uint64(seed), Election: nanoseconds(election), Rules: 1}
		founders, rest := decodeDiskIDs(input[:n])
		name := rest[copy(c.Disk[:], rest):]
		c.Genesis = paxos.Genesis{Name: string(name), Founders: founders, Limits: limits}
		if founders[node] == c.Disk {
			// Only an initial voter's disk votes from the start. Others are learners (B-11).
			c.Life = 1
		}
		r := &replica{arena: make([]paxos.Entry, limits.BatchEntries), window: paxos.Slot(window)}
		replicas[id] = r
		return r.Reopen(&c)
	})
}

var errTrailingBytes = errors.New("the message or record has trailing bytes")

// inputRecord decodes the input, which must be exactly one record.
func (r *replica) inputRecord(n uint32) (rec paxos.Record, err error) {
	used, err := paxos.DecodeRecord(input[:n], &rec, r.arena)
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
		rec, err := r.inputRecord(n)
		if err == nil {
			err = r.Replay(&rec)
		}
		if err != nil {
			return err
		}
		addAnswer(nil, lastSlot(&rec))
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
		r.Tick(nanoseconds(now))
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
		b, ours := bytes.CutPrefix(input[:n], cluster[:])
		if !ours {
			return errors.New("the message is not from this cluster; " +
				"name, founders, window and entryBytes must be the same on all nodes")
		}
		var m paxos.Message
		switch used, err := paxos.DecodeMessage(b, &m, r.arena); {
		case err != nil:
			return err
		case used != len(b):
			return errTrailingBytes
		case m.To != r.Node():
			return errors.New("the message is for another node")
		}
		if r.Receive(nanoseconds(now), &m) {
			addAnswer(nil)
		}
		return nil
	})
}

//go:wasmexport replicaPersisted
func replicaPersisted(id uint32, lsn float64) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		r.Persisted(paxos.LSN(lsn))
		return nil
	})
}

// answerIfAccepted sets the result to number, which is a slot or a read round, if the replica
// accepted the request. Otherwise the result is the reason for the refusal, as text.
func answerIfAccepted[N ~uint64](number N, refusal paxos.Refusal) {
	if refusal == paxos.Taken {
		addAnswer(nil, uint64(number))
	} else {
		addAnswer([]byte(refusal.String()))
	}
}

//go:wasmexport replicaPropose
func replicaPropose(id, n uint32, client, seq float64) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		answerIfAccepted(r.Propose(&paxos.Entry{Kind: paxos.Value, Client: uint64(client),
			Seq: uint64(seq), Data: input[:n]}))
		return nil
	})
}

//go:wasmexport replicaRead
func replicaRead(id uint32, now float64) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		answerIfAccepted(r.Read(nanoseconds(now)))
		return nil
	})
}

// replicaReconfigure proposes a new set of voters. The input is their disk IDs.
//
//go:wasmexport replicaReconfigure
func replicaReconfigure(id, n, era uint32) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		disks, _ := decodeDiskIDs(input[:n])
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
		answerIfAccepted(r.Reconfigure(paxos.Era(era), &members))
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
		itemBuffer = itemBuffer[:0]
		for node := range paxos.NodeID(paxos.MaxNodes) {
			disk := newest.Members.Disk(node)
			itemBuffer = append(itemBuffer, disk[:]...)
		}
		addAnswer(itemBuffer, uint64(r.Role()), uint64(r.Leader()),
			uint64(r.Prefix()), uint64(newest.Era), boolToNumber(r.Votes()))
		return nil
	})
}

// replicaSupply builds a catch-up message for a peer. The input is consecutive chosen entries,
// encoded as in itemChosen and concatenated. The result is one message with as many of them as fit
// in a batch.
//
//go:wasmexport replicaSupply
func replicaSupply(id, n, to, incarnation uint32, first float64) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		s := paxos.Supply{To: paxos.NodeID(to), Life: paxos.Life(incarnation),
			Span: paxos.Span{Lo: paxos.Slot(first), Hi: r.Prefix() + 1}}
		var entries []paxos.Entry
		var m paxos.Message
		for b := input[:n]; len(b) > 0; {
			var rec paxos.Record
			used, err := paxos.DecodeRecord(b, &rec, r.arena)
			// The peer trusts these entries, so an entry from the wrong slot would make the logs
			// diverge.
			if err != nil || rec.Kind != paxos.Chosen || len(rec.Entries) != 1 ||
				rec.Span.Lo != s.Span.Lo+paxos.Slot(len(entries)) {
				return errors.New("the bytes are not the chosen entry of the requested slot")
			}
			b, entries = b[used:], append(entries, rec.Entries[0])
			if !r.Supplied(&s, entries, &m) {
				break // the batch is full, and m still holds the previous entries
			}
		}
		if len(m.Entries) > 0 {
			r.addMessage(&m)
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
		addAnswer(paxos.AppendRecord(nil, &rec), uint64(rec.Chosen))
		return nil
	})
}

// replicaHeader stores a header record in the result. A header restates the node's promised ballot,
// so that a truncated log may start there.
//
//go:wasmexport replicaHeader
func replicaHeader(id uint32) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		var rec paxos.Record
		r.Header(&rec)
		addRecord(&rec)
		return nil
	})
}

//go:wasmexport replicaSnapshotted
func replicaSnapshotted(id uint32, slot float64) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		r.Snapshotted(paxos.Slot(slot))
		return nil
	})
}

// replicaInstall reports to the replica that the snapshot whose checkpoint is in the input has been
// installed. The result is the checkpoint's slot.
//
//go:wasmexport replicaInstall
func replicaInstall(id, n uint32) unsafe.Pointer {
	return withReplica(id, func(r *replica) error {
		rec, err := r.inputRecord(n)
		if err == nil {
			err = r.Installed(&rec)
		}
		if err != nil {
			return err
		}
		addAnswer(nil, uint64(rec.Chosen))
		return nil
	})
}
