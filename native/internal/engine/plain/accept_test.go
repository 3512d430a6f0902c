package plain

import (
	"bytes"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// The entries of a transfer that begins in slot 2.
const (
	beginState  = "\x03"
	statePiece  = "\x04\x02\x00\x00\x00\x00\x00\x00\x00"
	acceptState = "\x05\x02\x00\x00\x00\x00\x00\x00\x00"
)

func applyAll(m *Machine, entries ...string) (last base.Result) {
	for _, entry := range entries {
		last = apply(m, 7, uint64(m.appliedSlot+1), []byte(entry))
	}
	return last
}

// The file must never be written again.
func TestSnapshotDuringATransferKeepsItsPieces(t *testing.T) {
	m := New(new(textMachine))
	applyAll(m, "\x00old", beginState, statePiece+"ne")
	stored := testenv.ReadFile(t, "testdata/snapshot-3")
	require.Equal(t, stored, snapshotOf(t, m))

	restored := New(new(textMachine))
	require.NoError(t, restored.restoreSnapshot(3, new(base.Image), bytes.NewReader(stored)))
	for _, m := range []*Machine{m, restored} {
		require.True(t, applyAll(m, statePiece+"w", acceptState).Accepted)
		require.Equal(t, "new", m.userMachine.(*textMachine).state)
	}
	require.Equal(t, m.Summary().Hash, restored.Summary().Hash)
}

func TestCommandOrAnotherTransferEndsATransfer(t *testing.T) {
	for between, want := range map[string]string{"\x00er": "older", beginState: "old"} {
		m := New(new(textMachine))
		result := applyAll(m, "\x00old", beginState, statePiece+"new", between, acceptState)
		require.False(t, result.Accepted)
		require.Empty(t, result.Response)
		require.Equal(t, want, m.userMachine.(*textMachine).state)
	}
}

type forgetfulMachine struct{ textMachine }

func (*forgetfulMachine) Restore(io.Reader) error { return nil }

func TestLossFromASnapshotOfAnEarlierReleaseIsOnlyReported(t *testing.T) {
	m := New(new(textMachine))
	applyAll(m, "\x00"+`{"a":1}`)
	for _, mustRoundTrip := range []bool{false, true} {
		restored, image := New(new(forgetfulMachine)), &base.Image{MustRoundTrip: mustRoundTrip}
		require.NoError(t, restored.restoreSnapshot(1, image, bytes.NewReader(snapshotOf(t, m))))
		require.Equal(t, mustRoundTrip, restored.RestoreLoss().Refuses)
	}
}

func TestSnapshotsMustRoundTripOnlyOnceRestoreHasPassedTheCheck(t *testing.T) {
	m := New(new(textMachine))
	require.True(t, m.MustRoundTrip())
	initial := snapshotOf(t, m)
	applyAll(m, "\x00"+`{"a":1}`)
	for name, c := range map[string]struct {
		user     UserMachine
		snapshot []byte
		want     bool
	}{
		"no loss":       {new(textMachine), snapshotOf(t, m), true},
		"loss":          {new(forgetfulMachine), snapshotOf(t, m), false},
		"initial state": {new(forgetfulMachine), initial, false},
	} {
		restored := New(c.user)
		require.NoError(t, restored.restoreSnapshot(1, new(base.Image), bytes.NewReader(c.snapshot)))
		require.Equal(t, c.want, restored.MustRoundTrip(), name)
	}
}
