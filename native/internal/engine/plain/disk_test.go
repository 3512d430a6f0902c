package plain

import (
	"bytes"
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// diskTextMachine is a text on disk that records the version of each command.
type diskTextMachine struct {
	textMachine
	bookmark      []byte
	activeVersion int
}

func (m *diskTextMachine) Apply(slot uint64, command []byte) []byte {
	return m.textMachine.Apply(slot, fmt.Append(command, m.activeVersion))
}

func (m *diskTextMachine) Commit(b []byte) error        { m.bookmark = b; return nil }
func (m *diskTextMachine) Sync() ([]byte, error)        { return m.bookmark, nil }
func (m *diskTextMachine) Version() int                 { return 2 }
func (m *diskTextMachine) VersionOf([]byte) (int, bool) { return 0, true }
func (m *diskTextMachine) UseVersion(v int)             { m.activeVersion = v }

func attach(t *testing.T, file diskTextMachine) *Machine {
	m := New(&file)
	h, err := m.Attach(paxos.DiskID{1})
	require.NoError(t, err)
	require.NoError(t, h.Unusable)
	return m
}

func contentOf(t *testing.T, view io.WriterTo) []byte {
	var b bytes.Buffer
	_, err := view.WriteTo(&b)
	require.NoError(t, err)
	return b.Bytes()
}

func TestStateMachineResumesFromAnyCheckpointOlderThanItsData(t *testing.T) {
	value := func(seq uint64, data string) paxos.Entry {
		return paxos.Entry{Kind: paxos.Value, Client: 7, Seq: seq, Data: []byte(data)}
	}
	log := []paxos.Entry{{}, value(1, "\x00a"), value(2, "\x01\x01\x00"), value(3, "\x00b"),
		value(1, "\x00a"), {Kind: paxos.Noop}, value(4, "\x00c"), value(5, "\x01\x02\x00"),
		value(6, "\x00d"), value(4, "\x00c"), value(7, "\x00e")}
	end := paxos.Slot(len(log))
	results, checkpoints := make([]base.Result, end), make([][]byte, end)
	files, first := make([]diskTextMachine, end), attach(t, diskTextMachine{})
	for s := paxos.Slot(1); s < end; s++ {
		results[s] = first.Apply(s, &log[s], true)
		checkpoints[s] = contentOf(t, first.Freeze(s))
		files[s] = *first.userMachine.(*diskTextMachine)
	}
	for from := paxos.Slot(1); from < end; from++ {
		for held := from; held < end; held++ {
			// A peer restores a snapshot that was taken while the data was ahead of the log.
			m, peer := attach(t, files[held]), attach(t, diskTextMachine{})
			require.NoError(t, m.restoreSnapshot(from, new(base.Image), bytes.NewReader(checkpoints[from])))
			require.NoError(t, peer.restoreSnapshot(from, new(base.Image),
				bytes.NewReader(contentOf(t, m.Export(from)))))
			for _, m := range []*Machine{m, peer} {
				for s := from + 1; s < end; s++ {
					got, want := m.Apply(s, &log[s], true), results[s]
					if s <= held && want.Response != nil {
						want.Response, want.Digest, want.Err = nil, 0, errResultLost
					}
					if s < held && got.Unhashed {
						want.Hash, want.Unhashed = got.Hash, true
					}
					require.Equal(t, want, got, "checkpoint %d, data %d, slot %d", from, held, s)
				}
				require.NoError(t, m.Commit())
				require.Equal(t, "a0b1c1d2e2", m.userMachine.(*diskTextMachine).state)
			}
		}
	}
}

func TestStateMachineFailsIfItsDataContradictsTheLog(t *testing.T) {
	m := attach(t, diskTextMachine{})
	apply(m, 7, 1, []byte("\x00a"))
	require.NoError(t, m.Commit())
	m = attach(t, *m.userMachine.(*diskTextMachine))
	require.ErrorIs(t, apply(m, 8, 1, []byte("\x00b")).Err, base.ErrUnknownOutcome)
	require.ErrorContains(t, m.Commit(), "other commands up to slot 1")
}

func TestRecoveryPrefersAppliedDataOverConflictingUnchosenEntries(t *testing.T) {
	m := attach(t, diskTextMachine{})
	apply(m, 7, 1, []byte("\x00a"))
	require.NoError(t, m.Commit())
	m = attach(t, *m.userMachine.(*diskTextMachine))
	m.ExpectVotesAfter(0)
	m.Apply(1, &paxos.Entry{Kind: paxos.Value, Client: 8, Seq: 1, Data: []byte("\x00b")}, false)
	m.Apply(2, &paxos.Entry{Kind: paxos.Value, Client: 7, Seq: 1, Data: []byte("\x00a")}, false)
	require.NoError(t, m.Commit())
	require.Equal(t, "a0", m.userMachine.(*diskTextMachine).state)
}

func TestCheckpointFailsIfTheStateMachineLostACommit(t *testing.T) {
	m := attach(t, diskTextMachine{})
	apply(m, 7, 1, []byte("\x00a"))
	require.NoError(t, m.Commit())
	m.userMachine.(*diskTextMachine).bookmark = nil
	_, err := m.Freeze(1).WriteTo(io.Discard)
	require.ErrorContains(t, err, "did not return the bookmark")
}

type panickingMachine struct{ textMachine }

func (panickingMachine) Apply(uint64, []byte) []byte { panic("bad command") }

func TestPanicInApplyNamesItsSlot(t *testing.T) {
	require.PanicsWithError(t, "rsm: Apply panicked in slot 1: bad command", func() {
		apply(New(new(panickingMachine)), 7, 1, []byte{entryUserCommand})
	})
}

func FuzzBookmarkIsRefusedOrWrittenBackUnchanged(f *testing.F) {
	f.Add(appliedBookmark{paxos.DiskID{1}, appliedPosition{2, 3, 4, 5}}.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if k, valid := parseAppliedBookmark(b); valid {
			require.Equal(t, b, k.encode())
		}
	})
}
