package rsm

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// loseLog removes everything but the snapshots from a stopped node's directory.
func (r memCluster) loseLog(node int) {
	for _, name := range r.disks[node].Names() {
		if !strings.HasPrefix(name, "snap-") {
			r.disks[node].Replace(name, nil)
		}
	}
}

func TestDatabaseIsRecoveredWithOnlyItsCheckpoint(t *testing.T) {
	t.Parallel()
	r, l := stoppedLedger(t, 60)
	_, foreign := stoppedLedger(t, 60)
	r.loseLog(1)
	r.recoverFrom(r.disks[1])
	require.ErrorContains(t, r.tryOpen(1, foreign), "belongs to another data directory")
	r.mustOpen(1, l)
	require.Equal(t, 60, r.checkLedger(1, l))
}

func TestCheckpointOfAnotherGroupIsSetAside(t *testing.T) {
	t.Parallel()
	r, l := stoppedLedger(t, 5)
	other, _ := stoppedLedger(t, 60)
	name := other.files(1, "snap-")[0]
	r.disks[1].Replace(name, other.disks[1].Stored(name))
	r.mustOpen(1, l)
	require.Equal(t, 5, r.checkLedger(1, l))
	require.Equal(t, other.disks[1].Stored(name), r.disks[1].Stored("foreign-"+name))
}

func TestNodeWithoutItsDirectoryIsBackedUpFromMemory(t *testing.T) {
	t.Parallel()
	old := newCluster(t, 1)
	old.start(1)
	old.do(1, "only-copy")
	dir := old.restoreConfig(1).Dir
	require.NoError(t, os.Rename(dir, dir+".moved"))
	old.eventually(func() bool {
		_, body := old.health(1)
		return strings.Contains(body, "synod backup")
	})
	var saved bytes.Buffer
	require.NoError(t, old.groups[1].Backup(t.Context(), &saved))

	c := newCluster(t, 1)
	require.NoError(t, Restore(t.Context(), c.restoreConfig(1), &saved))
	c.start(1)
	require.Equal(t, []string{"only-copy"}, c.read(1))
}
