package plain

import (
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// onDiskStateMachine has the methods that rsm.DiskMachine adds to a machine.
type onDiskStateMachine interface {
	Commit(bookmark []byte) error
	Sync() (bookmark []byte, err error)
}

// A batch ends when it reaches either limit, because a transaction usually lives in memory.
const maxBatchCommands, maxBatchBytes = 4096, 8 << 20

// uncommittedBatch counts the commands that a machine on disk has applied but not committed.
type uncommittedBatch struct{ commands, bytes int }

// An appliedPosition says how far the user's data has got. Only the user's commands advance it, so
// other entries cause no writes to a machine on disk.
type appliedPosition struct {
	slot           paxos.Slot
	commandHash    uint64 // replicatedMetadata.commandHash after that slot
	resultDigest   uint64 // covers the results of all commands since the version left 0
	machineVersion uint16 // in effect in that slot
}

const appliedPositionBytes = 26

func (p appliedPosition) appendTo(b []byte) []byte {
	b = le.AppendUint64(le.AppendUint64(b, uint64(p.slot)), p.commandHash)
	return le.AppendUint16(le.AppendUint64(b, p.resultDigest), p.machineVersion)
}

func decodeAppliedPosition(b []byte) appliedPosition {
	return appliedPosition{
		paxos.Slot(le.Uint64(b)),
		le.Uint64(b[8:]),
		le.Uint64(b[16:]),
		le.Uint16(b[24:]),
	}
}

// An appliedBookmark is stored with the data of a machine on disk. It names the data directory and
// not the group, so a peer's bookmark in a half-restored snapshot is never taken for this node's.
type appliedBookmark struct {
	ownerDiskID paxos.DiskID
	applied     appliedPosition
}

const (
	bookmarkFormatVersion = 1
	encodedBookmarkBytes  = 1 + 16 + appliedPositionBytes + 4
	// restoreInProgressSlot is the slot in the bookmark of a machine whose data is being replaced.
	restoreInProgressSlot = paxos.Forever
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (a appliedBookmark) encode() []byte {
	b := append(make([]byte, 0, encodedBookmarkBytes), bookmarkFormatVersion)
	b = a.applied.appendTo(append(b, a.ownerDiskID[:]...))
	return le.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func parseAppliedBookmark(b []byte) (k appliedBookmark, valid bool) {
	const end = encodedBookmarkBytes - 4
	if len(b) != encodedBookmarkBytes || b[0] != bookmarkFormatVersion ||
		le.Uint32(b[end:]) != crc32.Checksum(b[:end], castagnoli) {
		return k, false
	}
	return appliedBookmark{paxos.DiskID(b[1:]), decodeAppliedPosition(b[17:])}, true
}

// OnDisk implements base.DiskMachine.
func (m *Machine) OnDisk() bool { return m.diskMachine != nil }

// InMemory implements base.DiskMachine.
func (m *Machine) InMemory() bool { return m.diskMachine == nil && m.userMachine != nil }

// OnRestore implements base.DiskMachine.
func (m *Machine) OnRestore(f func(running bool) error) { m.noteRestore = f }

// Attach implements base.DiskMachine.
func (m *Machine) Attach(owner paxos.DiskID) (h base.DiskContents, err error) {
	b, err := m.diskMachine.Sync()
	if err != nil {
		return h, fmt.Errorf("rsm: reading the machine's bookmark: %w", err)
	}

	m.ownerDiskID = owner
	m.metadata = replicatedMetadata{}
	m.storedBookmark = nil
	switch k, valid := parseAppliedBookmark(b); {
	case len(b) == 0:
		h.Empty = true
	case !valid:
		h.Unusable = errors.New("the machine's bookmark is damaged, or a newer release wrote it")
	case k.ownerDiskID != owner:
		h.Unusable = errors.New(
			"the machine's data belongs to another data directory: that of another group or node, or one that has been emptied")
	case k.applied.slot == restoreInProgressSlot:
		h.Restoring = true
	case k.applied.machineVersion > m.maxVersion:
		return h, m.TooOld(k.applied.machineVersion, m.maxVersion, "the machine's data")
	default:
		m.metadata.applied, m.storedBookmark, h.Slot = k.applied, k.encode(), k.applied.slot
	}

	m.activateMachineVersion()
	return h, nil
}

// noteApplied adds a command to the batch, and ends the batch if it is full.
func (m *Machine) noteApplied(size int) {
	b := &m.uncommitted
	b.commands++
	b.bytes += size
	if b.commands >= maxBatchCommands || b.bytes >= maxBatchBytes {
		m.commitBatch(m.metadata.applied)
	}
}

// Commit implements base.DiskMachine.
func (m *Machine) Commit() error {
	if m.uncommitted.commands > 0 {
		m.commitBatch(m.metadata.applied)
	}
	return m.fatalErr
}

// commitBatch ends the batch with a bookmark for the given position. Like syncToDisk, it leaves its
// error in m.fatalErr.
func (m *Machine) commitBatch(at appliedPosition) {
	if m.fatalErr != nil {
		return
	}
	m.uncommitted, m.storedBookmark =
		uncommittedBatch{}, appliedBookmark{m.ownerDiskID, at}.encode()
	if err := m.diskMachine.Commit(m.storedBookmark); err != nil {
		m.fatalErr = fmt.Errorf("rsm: the machine could not commit the commands up to slot %d: %w",
			m.metadata.applied.slot, err)
	}
}

// syncToDisk makes the machine durable, and checks that it holds the last bookmark. The log must
// not be trimmed on the word of a machine that has lost a commit.
func (m *Machine) syncToDisk() {
	if m.fatalErr != nil {
		return
	}
	if b, err := m.diskMachine.Sync(); err != nil {
		m.fatalErr = fmt.Errorf("rsm: the machine could not sync slot %d: %w",
			m.metadata.applied.slot, err)
	} else if string(b) != string(m.storedBookmark) {
		m.fatalErr = errors.New("rsm: the machine's Sync did not return the bookmark of its last Commit")
	}
}

// commitDurably commits a bookmark and waits for the disk, if the machine has one.
func (m *Machine) commitDurably(at appliedPosition) error {
	if m.diskMachine != nil {
		m.commitBatch(at)
		m.syncToDisk()
	}
	return m.fatalErr
}

// ExpectVotesAfter announces that the entries after a slot are only a survivor's votes. If the
// machine's data contradicts them, the data counts, because it came from chosen entries. The
// remaining votes are then dropped, since they might repeat a command that the data holds.
func (m *Machine) ExpectVotesAfter(chosen paxos.Slot) { m.knownChosenUpTo = chosen }

// checkDataMatchesLog fails the machine if its data ends in the given slot, but came from other
// commands than those that the hash covers.
func (m *Machine) checkDataMatchesLog(slot paxos.Slot, hash uint64) {
	at := m.metadata.applied
	contradictsBookmark := slot == at.slot && hash != at.commandHash
	if m.diskMachine != nil && m.fatalErr == nil && contradictsBookmark {
		m.votesSuperseded = slot > m.knownChosenUpTo
		if m.votesSuperseded {
			return
		}
		m.fatalErr = fmt.Errorf(
			"rsm: the machine has applied other commands up to slot %d than the log holds, so one of them came from an old copy. "+
				"If a majority of the group is running, move the machine's files and the data directory away, start with Config.Join and all nodes in Config.Peers, and run `synod member replace NODE`. "+
				"In a group of one, put the current copy back, or keep only the machine's data: delete its bookmark, and open it with an empty directory, whose slots start over",
			slot)
	}
}
