package disk_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/disk"
)

func TestOnlyTheNodesOwnFilesCountAsReusableSpace(t *testing.T) {
	d, _, l := newSummarizedLog(t)
	snapshot := disk.SnapshotName(7)
	for name, want := range map[string]int64{
		snapshot: 1, "export-" + snapshot: 1, "damaged-log-00000009": 1, "snapshot.part": 1,
		"flight-0000000001.events": 1,

		"backup.db": 0, "snapshot.db": 0, "snap-2026": 0, snapshot + ".bak": 0, "log-20261231": 0,
		"export-users.json": 0, "foreign-" + snapshot: 0,
	} {
		before := l.Taken()
		d.Replace(name, []byte{1})
		require.Equal(t, want, l.Taken()-before, name)
	}
}

func TestOnlyTheLogsOwnDamagedFilesAreRemoved(t *testing.T) {
	d, _, l := newSummarizedLog(t)
	d.Replace("damaged-log-00000009", []byte{1})
	d.Replace("damaged-copy.db", []byte{1})

	require.NoError(t, l.RemoveDamaged())
	require.NotContains(t, d.Names(), "damaged-log-00000009")
	require.Contains(t, d.Names(), "damaged-copy.db")
}
