// Package plain turns a user's state machine into a base.Machine. It adds the table of client
// sessions, the version in effect, the digest of results and the plans for members, and keeps them
// in its snapshots.
//
// A machine on disk may hold slots beyond the snapshot from which a node starts. Their entries
// still pass through the session table, but do not reach the user's machine. Their results are
// lost, and their digest comes from the machine's bookmark.
//
// # Formats
//
// Integers are little-endian. The first byte of an entry is its kind:
//
//	0  a command of the user's machine, which follows
//	1  raise the version in effect to the number that follows (2)
//	2  replace the memo if it is unchanged: length of the old one (4), the old one, the new one
//	3  begin the transfer of a state, which the slot of this entry identifies
//	4  add to that state: the slot that identifies the transfer (8), a piece of the user's snapshot
//	5  replace the user's data with that state: the slot that identifies the transfer (8)
//
// A command or a rise of the version ends a transfer, whose further entries then have no effect.
//
// The machine's part of a snapshot is:
//
//	offset  bytes
//	0       1      version of this format: 1, 2 or 3
//	1       2      version in effect
//	3       8      hash of the identities of all executed commands
//	11      8      highest client id that was evicted
//	19      8      number of commands that the session table has seen
//	27      4      length m of the memo
//	31      2      number n of sessions
//	33      m      memo
//	33+m    …      n sessions: client id (8), highest sequence number (8), number of the command
//	               that used it last (8), a bit for each of the last 8,192 sequence numbers
//	…       27     from format 2 on: 1 if the user's data follows or 0 in a checkpoint (1), and
//	               the position of that data
//	…       …      in format 3 only: the slot that identifies the transfer in progress (8), the
//	               length of its pieces so far (4), and those pieces
//	…       …      whatever the user's machine wrote, up to the end
//
// A position is the slot of the last command (8), the hash of identities after it (8), the digest
// of results (8) and the version (2). Its slot may be higher than the snapshot's. Format 1 is
// written whenever the snapshot's slot implies the position, and format 3 only during a transfer.
//
// A bookmark is its format, which is 1 (1), the ID of the data directory (16), a position, and a
// CRC-32C of those (4). During a Restore, its slot is paxos.Forever.
package plain

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"sync/atomic"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// UserMachine has the same methods as rsm.Machine, which this package cannot import.
type UserMachine interface {
	Apply(slot uint64, command []byte) (result []byte)
	Snapshot() io.WriterTo
	Restore(io.Reader) error
}

// The kinds of entries.
const (
	entryUserCommand = iota
	entryRaiseVersion
	entrySetMembershipMemo
	entryBeginState
	entryStatePiece
	entryAcceptState
)

var le = binary.LittleEndian

// Machine implements base.DiskMachine.
type Machine struct {
	Codec

	userMachine UserMachine
	metadata    replicatedMetadata
	appliedSlot paxos.Slot // the last slot that metadata covers

	versionedMachine versionedStateMachine // nil if the user's machine has no versions
	maxVersion       uint16
	activeVersion    atomic.Int32 // replicatedMetadata.featureLevel, for other goroutines

	diskMachine    onDiskStateMachine // nil if the user's machine is in memory
	ownerDiskID    paxos.DiskID
	storedBookmark []byte // the machine's bookmark; nil if it has no usable one
	uncommitted    uncommittedBatch
	noteRestore    func(running bool) error // see OnRestore
	fatalErr       error                    // once set, the user's machine is not called again

	knownChosenUpTo paxos.Slot // see ExpectVotesAfter
	votesSuperseded bool       // the machine's data shows that those votes were not chosen

	// appliedCommandBytes is the total size of the applied commands. It is used to estimate the
	// size of the next snapshot. The state is assumed to grow by at most the size of the commands
	// that are applied to it.
	appliedCommandBytes int64
	lastSnapshotSize    atomic.Pointer[snapshotSizeSample]

	origin      atomic.Uint64 // see Origin
	initialUpTo atomic.Uint64 // see InitialUpTo

	loss        atomic.Pointer[base.RestoreLoss] // see RestoreLoss
	unproven    atomic.Bool                      // the opposite of MustRoundTrip
	rebuilt     bool                             // see base.Summary
	ownTransfer paxos.Slot                       // the last transfer of this process's state
}

// replicatedMetadata is the replicated state that this package keeps in addition to the user's
// machine.
type replicatedMetadata struct {
	featureLevel   uint16
	commandHash    uint64
	membershipMemo string
	sessions       sessionTable
	incoming       incomingState

	applied       appliedPosition // of the user's data; zero in a snapshot of format 1
	omitsUserData bool            // this is the head of a snapshot without the user's data
}

// snapshotSizeSample holds the size of a snapshot, and the value of Machine.appliedCommandBytes
// when it was taken.
type snapshotSizeSample struct{ size, commandBytes int64 }

// New wraps a user's state machine, which must be in its initial state unless it is on disk. With
// a nil machine, the result replays only this package's state, at any version, and cannot be
// frozen.
func New(user UserMachine) *Machine {
	m := &Machine{
		userMachine:     user,
		knownChosenUpTo: paxos.Forever,
		noteRestore:     func(bool) error { return nil },
	}
	m.lastSnapshotSize.Store(new(snapshotSizeSample))
	m.diskMachine, _ = user.(onDiskStateMachine)
	m.versionedMachine, _ = user.(versionedStateMachine)
	if m.versionedMachine != nil {
		m.maxVersion = uint16(m.versionedMachine.Version())
	} else if user == nil {
		m.maxVersion = math.MaxUint16
	}
	m.activateMachineVersion()
	return m
}

// errResultLost is the answer to a second copy of a command. A client sees it only if this node
// never executed the first copy, because it installed a snapshot that includes it.
var errResultLost = fmt.Errorf("%w: this node caught up from a snapshot, which does not keep results",
	base.ErrUnknownOutcome)

var errSessionEvicted = fmt.Errorf("%w: the cluster no longer remembers whether it was executed",
	base.ErrUnknownOutcome)

// fnvPrime is the multiplier of the FNV hash.
const fnvPrime = 0x100000001b3

// Apply implements base.Machine.
func (m *Machine) Apply(slot paxos.Slot, e *paxos.Entry, wanted bool) (r base.Result) {
	s := &m.metadata
	if e.Kind == paxos.Value && !m.votesSuperseded {
		switch s.sessions.markExecuted(e.Client, e.Seq) {
		case seqEvicted:
			r.Forgotten = true
			r.Err = errSessionEvicted
		case seqDuplicate:
			r.Err = errResultLost
		case seqNew:
			// Nodes compare this hash, and so notice if they have not executed the same commands.
			s.commandHash = ((s.commandHash^e.Client)*fnvPrime ^ e.Seq) * fnvPrime
			if len(e.Data) > 0 && e.Data[0] == entryUserCommand {
				r = m.applyCommand(slot, e.Data[1:], wanted)
			} else {
				r = m.applyInternalEntry(slot, e.Data)
			}
		}
	}

	m.appliedSlot = slot
	r.Level = s.featureLevel
	if s.applied.slot == 0 {
		m.initialUpTo.Store(uint64(slot))
	}
	m.checkDataMatchesLog(slot, s.commandHash)
	r.Hash, r.Unhashed = m.stateHash()
	return r
}

// stateHash returns the hash that nodes compare. It is unknown while the digest covers later slots.
func (m *Machine) stateHash() (hash uint64, unknown bool) {
	at := &m.metadata.applied
	return m.metadata.commandHash ^ at.resultDigest, at.resultDigest != 0 && at.slot > m.appliedSlot
}

// applyCommand passes a command to the user's machine, unless that already holds its slot.
func (m *Machine) applyCommand(slot paxos.Slot, command []byte, wanted bool) (r base.Result) {
	s := &m.metadata
	s.incoming = incomingState{} // that state lacks this command
	if slot <= s.applied.slot || m.fatalErr != nil || m.userMachine == nil {
		return base.Result{Err: errResultLost}
	}
	response := m.callApply(slot, command)
	if wanted {
		r.Response = bytes.Clone(response) // the user's machine may reuse its buffer
	}
	r.Digest = max(crc32.Checksum(response, castagnoli), 1)
	s.applied = appliedPosition{slot, s.commandHash, s.applied.resultDigest, s.featureLevel}
	// At version 0, the hash leaves out the results. Stored hashes and running peers rely on that.
	if s.featureLevel > 0 {
		s.applied.resultDigest = (s.applied.resultDigest ^ uint64(r.Digest)) * fnvPrime
	}
	if m.diskMachine != nil {
		m.noteApplied(len(command))
	} else {
		m.appliedCommandBytes += int64(len(command))
	}
	return r
}

// callApply calls the user's Apply, and adds the slot to a panic. It also turns runtime.Goexit into
// a panic, because the node would otherwise hang without a word.
func (m *Machine) callApply(slot paxos.Slot, command []byte) []byte {
	returned := false
	defer func() {
		if returned {
			return
		}
		cause := recover()
		if cause == nil {
			cause = "it called runtime.Goexit, as t.Fatal does"
		}
		m.fatalErr = fmt.Errorf("rsm: Apply panicked in slot %d: %v", slot, cause)
		panic(m.fatalErr)
	}()
	// Copy the command, because the engine reuses the entry's memory and the user's machine may
	// keep the command.
	response := m.userMachine.Apply(uint64(slot), bytes.Clone(command))
	returned = true
	return response
}

// applyInternalEntry executes one of this package's own entries. An entry that cannot be decoded
// has no effect on any node.
func (m *Machine) applyInternalEntry(slot paxos.Slot, entry []byte) (r base.Result) {
	if len(entry) == 0 {
		return r
	}
	switch s, kind, body := &m.metadata, entry[0], entry[1:]; {
	case kind == entryRaiseVersion && len(body) == 2 && le.Uint16(body) > s.featureLevel:
		s.featureLevel = le.Uint16(body)
		s.incoming = incomingState{} // that state has the format of the old version
		m.activateMachineVersion()
	case kind == entrySetMembershipMemo && len(body) >= 4 &&
		int64(le.Uint32(body)) == int64(len(s.membershipMemo)):
		if memo, unchanged := bytes.CutPrefix(body[4:], []byte(s.membershipMemo)); unchanged &&
			len(memo) <= base.MaxMemoBytes {
			s.membershipMemo = string(memo)
			r.Response = []byte{1}
		}
	case kind >= entryBeginState && kind <= entryAcceptState:
		return m.applyStateEntry(slot, kind, body)
	}
	return r
}

// Summary implements base.Machine.
func (m *Machine) Summary() base.Summary {
	s := &m.metadata
	last := m.lastSnapshotSize.Load()
	out := base.Summary{
		Level:         s.featureLevel,
		Memo:          s.membershipMemo,
		Rebuilt:       m.rebuilt,
		SnapshotBytes: last.size + max(m.appliedCommandBytes-last.commandBytes, 0),
	}
	if m.diskMachine != nil { // only a checkpoint is needed to trim the log
		out.SnapshotBytes = int64(snapshotHeaderBytes + len(s.membershipMemo) +
			len(s.sessions.list)*encodedSessionBytes)
		// A log that is short beside the data would make a brief absence cost a whole transfer.
		out.Bytes = last.size
	}
	out.Hash, out.Unhashed = m.stateHash()
	return out
}

// Tick implements base.Machine. A user's machine never proposes commands of its own.
func (m *Machine) Tick(base.View) ([][]byte, paxos.Time) { return nil, paxos.Never }

// BeginBatch implements base.Machine. The state is never used concurrently, so it needs no lock.
func (m *Machine) BeginBatch() {}

// EndBatch implements base.Machine.
func (m *Machine) EndBatch() {}

// Trim implements base.Machine.
func (m *Machine) Trim() {}
