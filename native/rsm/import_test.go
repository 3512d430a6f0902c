package rsm

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/internal/memfs"
)

// This test follows "Starting from existing data" in docs/migration.md.
func TestExistingDatabaseIsImportedIntoThreeNodes(t *testing.T) {
	t.Parallel()
	existing := newLedger(ledgerFile{Lines: []string{"1", "2", "3"}})
	alone := newMemCluster(t, 1)
	alone.mustOpen(1, existing)
	var file bytes.Buffer
	require.NoError(t, alone.groups[1].Backup(t.Context(), &file))
	alone.stop(1)

	r := newMemCluster(t, 3)
	r.restore(1, &file)
	ledgers := map[int]*ledger{}
	for node := 1; node <= 3; node++ {
		ledgers[node] = newLedger(ledgerFile{})
		r.mustOpen(node, ledgers[node])
	}
	members := func(roles ...string) func() bool {
		return func() bool {
			got := r.groups[1].Status().Members
			for i := 0; len(got) == len(roles) && i < len(got); i++ {
				if got[i] != (Member{i + 1, r.peers[i+1], roles[i]}) {
					return false
				}
			}
			return len(got) == len(roles)
		}
	}
	r.eventually(members("leader", "learner", "learner"))
	r.addVoters(1, 2, 3)
	r.fill(3, 4, 5)
	for node, l := range ledgers {
		require.Equal(t, 5, r.checkLedger(node, l))
	}
	roles := []string{"follower", "follower", "follower"}
	r.eventually(func() bool {
		roles := append([]string(nil), roles...)
		roles[r.leader()-1] = "leader"
		return members(roles...)()
	})
}

func TestDatabaseWhoseDirectoryIsLostIsImportedWithoutItsBookmark(t *testing.T) {
	t.Parallel()
	r, l := stoppedLedger(t, 5)
	r.disks[1] = memfs.New(1 << 30)
	require.ErrorContains(t, r.tryOpen(1, l), "belongs to another data directory")
	l = newLedger(ledgerFile{Lines: l.file.Lines})
	r.mustOpen(1, l)
	var file bytes.Buffer
	require.NoError(t, r.groups[1].Backup(t.Context(), &file))
	r.stop(1)

	r.disks[1], l = memfs.New(1<<30), newLedger(ledgerFile{})
	r.restore(1, &file)
	r.mustOpen(1, l)
	require.Equal(t, 5, r.checkLedger(1, l))
}
