package plain

import (
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

// diskMachine has the methods that rsm.DiskMachine adds to a machine.
type diskMachine interface {
	Commit(bookmark []byte) error
	Sync() (bookmark []byte, err error)
}

// A batch ends when it reaches either limit, because a transaction usually lives in memory.
const maxBatchCommands, maxBatchBytes = 4096, 8 << 20

// batch counts the commands that a machine on disk has applied but not committed.
type batch struct{ commands, bytes int }

// A position says how far the user's data has got. Only the user's commands advance it, so other
// entries cause no writes to a machine on disk.
type position struct {
	slot    paxos.Slot
	hash    uint64 // state.hash after that slot
	digest  uint64 // covers the results of all commands since the version left 0
	version uint16 // in effect in that slot
}

const positionBytes = 26

func (p position) appendTo(b []byte) []byte {
	b = le.AppendUint64(le.AppendUint64(b, uint64(p.slot)), p.hash)
	return le.AppendUint16(le.AppendUint64(b, p.digest), p.version)
}

func decodePosition(b []byte) position {
	return position{paxos.Slot(le.Uint64(b)), le.Uint64(b[8:]), le.Uint64(b[16:]),
		le.Uint16(b[24:])}
}

// A bookmark is stored with the data of a machine on disk. It names the data directory and not the
// group, so a peer's bookmark in a half-restored snapshot is never taken for this node's.
type bookmark struct {
	owner paxos.DiskID
	pos   position
}

const (
	bookmarkFormat = 1
	bookmarkBytes  = 1 + 16 + positionBytes + 4
	// restoringSlot is the slot in the bookmark of a machine whose data is being replaced.
	restoringSlot = paxos.Forever
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (k bookmark) encode() []byte {
	b := append(make([]byte, 0, bookmarkBytes), bookmarkFormat)
	b = k.pos.appendTo(append(b, k.owner[:]...))
	return le.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func parseBookmark(b []byte) (k bookmark, valid bool) {
	const end = bookmarkBytes - 4
	if len(b) != bookmarkBytes || b[0] != bookmarkFormat ||
		le.Uint32(b[end:]) != crc32.Checksum(b[:end], castagnoli) {
		return k, false
	}
	return bookmark{paxos.DiskID(b[1:]), decodePosition(b[17:])}, true
}

// OnDisk implements base.DiskMachine.
func (m *Machine) OnDisk() bool { return m.disk != nil }

// Attach implements base.DiskMachine.
func (m *Machine) Attach(owner paxos.DiskID) (h base.DiskContents, err error) {
	b, err := m.disk.Sync()
	if err != nil {
		return h, fmt.Errorf("rsm: reading the machine's bookmark: %w", err)
	}
	m.owner, m.state, m.stored = owner, state{}, nil
	switch k, valid := parseBookmark(b); {
	case len(b) == 0:
		h.Empty = true
	case !valid:
		h.Unusable = errors.New("the machine's bookmark is damaged, or a newer release wrote it")
	case k.owner != owner:
		h.Unusable = errors.New("the machine's data belongs to another data directory: that of " +
			"another group or node, or one that has been emptied")
	case k.pos.slot == restoringSlot:
		h.Restoring = true
	case k.pos.version > m.supported:
		return h, m.TooOld(k.pos.version, m.supported, "the machine's data")
	default:
		m.state.pos, m.stored, h.Slot = k.pos, k.encode(), k.pos.slot
	}
	m.announceVersion()
	return h, nil
}

// noteApplied adds a command to the batch, and ends the batch if it is full.
func (m *Machine) noteApplied(size int) {
	b := &m.batch
	b.commands, b.bytes = b.commands+1, b.bytes+size
	if b.commands >= maxBatchCommands || b.bytes >= maxBatchBytes {
		m.commitBookmark(m.state.pos)
	}
}

// Commit implements base.DiskMachine.
func (m *Machine) Commit() error {
	if m.batch.commands > 0 {
		m.commitBookmark(m.state.pos)
	}
	return m.failure
}

// commitBookmark ends the batch with a bookmark for the given position. Like sync, it leaves its
// error in m.failure.
func (m *Machine) commitBookmark(at position) {
	if m.failure != nil {
		return
	}
	m.batch, m.stored = batch{}, bookmark{m.owner, at}.encode()
	if err := m.disk.Commit(m.stored); err != nil {
		m.failure = fmt.Errorf("rsm: the machine could not commit the commands up to slot %d: %w",
			m.state.pos.slot, err)
	}
}

// sync makes the machine durable, and checks that it holds the last bookmark. The log must not be
// trimmed on the word of a machine that has lost a commit.
func (m *Machine) sync() {
	if m.failure != nil {
		return
	}
	if b, err := m.disk.Sync(); err != nil {
		m.failure = fmt.Errorf("rsm: the machine could not sync slot %d: %w", m.state.pos.slot, err)
	} else if string(b) != string(m.stored) {
		m.failure = errors.New("rsm: the machine's Sync did not return the bookmark of its last " +
			"Commit")
	}
}

// commitDurably commits a bookmark and waits for the disk, if the machine has one.
func (m *Machine) commitDurably(at position) error {
	if m.disk != nil {
		m.commitBookmark(at)
		m.sync()
	}
	return m.failure
}

// ExpectVotesAfter announces that the entries after a slot are only a survivor's votes. If the
// machine's data contradicts them, the data counts, because it came from chosen entries. The
// remaining votes are then dropped, since they might repeat a command that the data holds.
func (m *Machine) ExpectVotesAfter(chosen paxos.Slot) { m.chosen = chosen }

// checkHistory fails the machine if its data ends in the given slot, but came from other commands
// than those that the hash covers.
func (m *Machine) checkHistory(slot paxos.Slot, hash uint64) {
	if at := m.state.pos; m.disk != nil && m.failure == nil && slot == at.slot && hash != at.hash {
		if m.superseded = slot > m.chosen; m.superseded {
			return
		}
		m.failure = fmt.Errorf("rsm: the machine has applied other commands up to slot %d than "+
			"the log holds, so one of them came from an old copy: move both away, and replace "+
			"this node", slot)
	}
}
