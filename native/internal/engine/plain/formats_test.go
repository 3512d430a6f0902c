package plain

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// The files were written after the same two entries. They must never be written again.
func TestGoldenFilesOfSnapshotFormat2StayReadable(t *testing.T) {
	run := func(m *Machine, slot paxos.Slot, seq uint64, data string) {
		m.Apply(slot, &paxos.Entry{Kind: paxos.Value, Client: 7, Seq: seq, Data: []byte(data)},
			false)
	}
	m := attach(t, diskTextMachine{})
	run(m, 1, 1, "\x01\x02\x00")
	run(m, 2, 2, "\x00hello")
	stored := func(name string, current []byte) []byte {
		b := testenv.ReadFile(t, "testdata/"+name)
		require.Equal(t, b, current, name)
		return b
	}
	snapshot := stored("snapshot-2", contentOf(t, m.Export(2)))
	checkpoint := stored("checkpoint-2", contentOf(t, m.Freeze(2)))
	file := diskTextMachine{textMachine: textMachine{state: "hello2"},
		bookmark: stored("bookmark-1", m.storedBookmark)}

	restored, resumed := attach(t, diskTextMachine{}), attach(t, file)
	require.NoError(t, restored.restoreSnapshot(2, new(base.Image), bytes.NewReader(snapshot)))
	require.NoError(t, resumed.restoreSnapshot(2, new(base.Image), bytes.NewReader(checkpoint)))
	for _, next := range []*Machine{restored, resumed} {
		require.Equal(t, m.metadata, next.metadata)
		run(next, 3, 2, "\x00hello") // a second copy has no effect
		run(next, 4, 3, "\x00 world")
		require.Equal(t, "hello2 world2", next.userMachine.(*diskTextMachine).state)
	}
}
