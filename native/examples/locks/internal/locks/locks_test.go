package locks

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/rsm/rsmtest"
	"github.com/synodlab/synod/wasm/durable"
)

// workload returns a random command. Some are malformed, and some are not valid UTF-8.
func workload(r *rand.Rand) []byte {
	if r.IntN(10) == 0 {
		return []byte("nonsense")
	}
	verb := Verbs[r.IntN(len(Verbs))]
	owner := []string{"alice", "bob", "\xff"}[r.IntN(3)]
	return Command(verb, fmt.Sprint("door ", r.IntN(5)), owner)
}

func TestLockTableReplicasStayIdentical(t *testing.T) {
	// The simulation compares every field, and so finds one that the snapshot omits.
	rsmtest.Run(t, New, workload)
}

func TestEqualTablesGiveEqualSnapshots(t *testing.T) {
	require.NoError(t, durable.CheckSnapshots(New, workload))
}

func TestSnapshotInTheFirstFormatIsRestored(t *testing.T) {
	snapshot, err := os.ReadFile("testdata/snapshot-1.gob")
	require.NoError(t, err)
	table := New()
	table.Apply(1, Command("lock", "stale", "carol"))
	require.NoError(t, table.Restore(bytes.NewReader(snapshot)))
	want := map[string]holder{"printer": {"alice", 3}, "\xff\n": {"bob", 7}}
	require.Equal(t, want, table.holders)
}

func FuzzAnyNameSurvivesASnapshot(f *testing.F) {
	f.Add("a \"b\"\r\n\xff", "")
	f.Fuzz(func(t *testing.T, name, owner string) {
		table, restored := New(), New()
		_ = restored.Restore(bytes.NewBufferString(header + name)) // It must not panic.
		table.Apply(1, Command("lock", name, owner))
		require.NoError(t, restored.Restore(table.Snapshot().(*bytes.Buffer)))
		require.Equal(t, map[string]holder{name: {owner, 1}}, restored.holders)
	})
}

func TestOnlyTheHolderCanUnlock(t *testing.T) {
	l := New()
	for slot, step := range [][2]string{
		{`unlock "a" "bob"`, "free"},
		{`lock "a" "alice"`, "held by alice with token 1"},
		{`lock "a" "bob"`, "held by alice with token 1"},
		{`unlock "a" "bob"`, "held by alice with token 1"},
		{`unlock "a" "alice"`, "free"},
		{`lock "a" "bob"`, "held by bob with token 5"},
		{`lock`, "malformed command"},
	} {
		require.Equal(t, step[1], string(l.Apply(uint64(slot), []byte(step[0]))), step[0])
	}
}
