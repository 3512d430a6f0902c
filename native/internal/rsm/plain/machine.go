// Package plain turns a user's state machine into a base.Machine. It adds the table of client
// sessions, the feature level and the plans for members, and keeps them in its snapshots.
//
// # Formats
//
// Integers are little-endian. The first byte of an entry is its kind:
//
//	0  a command of the user's machine, which follows
//	1  raise the feature level to the number that follows (2)
//	2  replace the memo if it is unchanged: length of the old one (4), the old one, the new one
//
// The machine's part of a snapshot is:
//
//	offset  bytes
//	0       1      version of this format: 1
//	1       2      feature level
//	3       8      hash of the identities of all executed commands
//	11      8      highest client id that was evicted
//	19      8      number of commands that the session table has seen
//	27      4      length m of the memo
//	31      2      number n of sessions
//	33      m      memo
//	33+m    …      n sessions: client id (8), highest sequence number (8), number of the command
//	               that used it last (8), a bit for each of the last 8,192 sequence numbers
//	…       …      whatever the user's machine wrote, up to the end
package plain

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/base"
)

// UserMachine has the same methods as rsm.Machine, which this package cannot import.
type UserMachine interface {
	Apply(slot uint64, command []byte) (result []byte)
	Snapshot() io.WriterTo
	Restore(io.Reader) error
}

// The kinds of entries.
const (
	userCommand = iota
	raiseLevel
	setMemo
)

var le = binary.LittleEndian

// Dialect describes the entries and files of a plain machine to the engine.
func Dialect() base.Dialect {
	return base.Dialect{
		Magic:  "synodsm1",
		Digest: fmt.Sprintf("rsm{Sessions:%d Window:%d}", maxSessions, window),
		Load:   load,
		RaiseLevel: func(level uint16) []byte {
			return le.AppendUint16([]byte{raiseLevel}, level)
		},
		SetMemo: func(old, new []byte) []byte {
			return append(append(le.AppendUint32([]byte{setMemo}, uint32(len(old))), old...),
				new...)
		},
		MemoWasSet: func(response []byte) (bool, error) { return len(response) > 0, nil },
		Held:       func(entry []byte) bool { return len(entry) > 0 && entry[0] == setMemo },
		Describe:   func([]byte) string { return "command" },
		Noop:       le.AppendUint16([]byte{raiseLevel}, 0),
	}
}

// Machine implements base.Machine.
type Machine struct {
	user  UserMachine
	state state

	// commandBytes is the total size of the applied commands. It is used to estimate the size of
	// the next snapshot. The state is assumed to grow by at most the size of the commands that are
	// applied to it.
	commandBytes int64
	measured     atomic.Pointer[measured]
}

// state is the replicated state that this package keeps in addition to the user's machine.
type state struct {
	level    uint16
	hash     uint64
	memo     string
	sessions sessions
}

// measured holds the size of a snapshot, and the value of Machine.commandBytes when it was taken.
type measured struct{ size, commandBytes int64 }

// New wraps a user's state machine, which must be in its initial state.
func New(user UserMachine) *Machine {
	m := &Machine{user: user}
	m.measured.Store(new(measured))
	return m
}

// errResultLost is the answer to a second copy of a command. A client sees it only if this node
// never executed the first copy, because it installed a snapshot that includes it.
var errResultLost = fmt.Errorf("%w: this node caught up from a snapshot, which does not keep "+
	"results", base.ErrUnknownOutcome)

var errForgotten = fmt.Errorf("%w: the cluster no longer remembers whether it was executed",
	base.ErrUnknownOutcome)

// Apply implements base.Machine.
func (m *Machine) Apply(slot paxos.Slot, e *paxos.Entry, wanted bool) (r base.Result) {
	s := &m.state
	if e.Kind == paxos.Value {
		switch s.sessions.use(e.Client, e.Seq) {
		case forgotten:
			r.Forgotten, r.Err = true, errForgotten
		case repeated:
			r.Err = errResultLost
		case fresh:
			// Nodes compare this hash, and so notice if they have not executed the same commands.
			const prime = 0x100000001b3
			s.hash = ((s.hash^e.Client)*prime ^ e.Seq) * prime
			if response := m.execute(slot, e.Data); wanted {
				r.Response = bytes.Clone(response) // the user's machine may reuse its buffer
			}
		}
	}
	r.Hash, r.Level = s.hash, s.level
	return r
}

// execute executes an entry. An entry that cannot be decoded has no effect on any node.
func (m *Machine) execute(slot paxos.Slot, entry []byte) (response []byte) {
	if len(entry) == 0 {
		return nil
	}
	switch s, kind, body := &m.state, entry[0], entry[1:]; {
	case kind == userCommand:
		m.commandBytes += int64(len(body))
		// Copy the command, because the engine reuses the entry's memory and the user's machine may
		// keep the command.
		return m.user.Apply(uint64(slot), bytes.Clone(body))
	case kind == raiseLevel && len(body) == 2:
		s.level = max(s.level, le.Uint16(body))
	case kind == setMemo && len(body) >= 4 && int64(le.Uint32(body)) == int64(len(s.memo)):
		if memo, unchanged := bytes.CutPrefix(body[4:], []byte(s.memo)); unchanged &&
			len(memo) <= base.MaxMemoBytes {
			s.memo = string(memo)
			return []byte{1}
		}
	}
	return nil
}

// Freeze implements base.Machine.
func (m *Machine) Freeze(paxos.Slot) io.WriterTo {
	commandBytes := m.commandBytes
	return frozen{m.state.appendTo(nil), m.user.Snapshot(), func(size int64) {
		m.measured.Store(&measured{size, commandBytes})
	}}
}

// Adopt implements base.Machine.
func (m *Machine) Adopt(slot paxos.Slot, image *base.Image) error {
	r, err := image.Open()
	if err != nil {
		return err
	}
	if m.state, err = readState(r); err == nil {
		err = m.user.Restore(r)
	}
	if err = errors.Join(err, r.Close()); err != nil {
		return fmt.Errorf("rsm: restoring the snapshot of slot %d: %w", slot, err)
	}
	m.measured.Store(&measured{image.State.(int64), m.commandBytes})
	return nil
}

// Summary implements base.Machine.
func (m *Machine) Summary() base.Summary {
	last := m.measured.Load()
	return base.Summary{Hash: m.state.hash, Level: m.state.level, Memo: m.state.memo,
		SnapshotBytes: last.size + max(m.commandBytes-last.commandBytes, 0)}
}

// Tend implements base.Machine. A user's machine never proposes commands of its own.
func (m *Machine) Tend(base.View) ([][]byte, paxos.Time) { return nil, paxos.Never }

// BeginBatch implements base.Machine. The state is never used concurrently, so it needs no lock.
func (m *Machine) BeginBatch() {}

// EndBatch implements base.Machine.
func (m *Machine) EndBatch() {}

// Trim implements base.Machine.
func (m *Machine) Trim() {}
