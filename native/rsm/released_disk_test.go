package rsm

import (
	"bytes"
	"fmt"
	"maps"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

const (
	// releasedLedgers holds a released group at version 1, whose ledger has releasedLines lines.
	// Node 1 keeps the ledger in memory, and has a snapshot. Nodes 2 and 3 keep it on disk, in the
	// files 2.json and 3.json. Node 3 has found that the end of its log is damaged.
	releasedLedgers = "testdata/%s-ledgers.tar.gz"
	// releasedBackup is a backup of that group.
	releasedBackup = "testdata/%s.backup"
	releasedLines  = 20
)

// versionOne makes every command of a machine need version 1.
type versionOne struct{}

func (versionOne) Version() int                 { return 1 }
func (versionOne) VersionOf([]byte) (int, bool) { return 1, true }
func (versionOne) UseVersion(int)               {}

// ledgerGroup runs the nodes of releasedLedgers in real directories.
type ledgerGroup struct {
	memCluster
	ledgers map[int]*ledger
}

func newLedgerGroup(t *testing.T, size int) ledgerGroup {
	return ledgerGroup{memCluster{newCluster(t, size)}, map[int]*ledger{}}
}

func (g ledgerGroup) path(format string, node int) string {
	return filepath.Join(g.dir, fmt.Sprintf(format, node))
}

func (g ledgerGroup) startLedger(node int, file ledgerFile) {
	g.ledgers[node] = newLedger(file)
	var m Machine = struct {
		*ledger
		versionOne
	}{ledger: g.ledgers[node]}
	if node == 1 {
		m = struct {
			memoryLedger
			versionOne
		}{memoryLedger: memoryLedger{g.ledgers[node]}}
	}
	config := Config{Dir: g.path("%d", node), Node: node, Peers: maps.Clone(g.peers),
		ElectionTimeout: 500 * time.Millisecond, SnapshotBytes: 4000}
	cfg, err := config.engineConfig()
	require.NoError(g.t, err)
	cfg.SegmentBytes = 8 << 20
	g.groups[node], err = openGroup(&config, cfg, m)
	require.NoError(g.t, err)
}

func (g ledgerGroup) directoryFormat(node int) (format int) {
	_, err := fmt.Sscanf(string(testenv.ReadFile(g.t, g.path("%d/DISK", node))),
		"synod disk %d", &format)
	require.NoError(g.t, err)
	return format
}

func TestMachinesOnDiskOfEarlierReleasesResumeAndAreRepaired(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, "0.4", func(t *testing.T, commit string) {
		g := newLedgerGroup(t, 3)
		testenv.Unpack(t, fmt.Sprintf(releasedLedgers, commit), g.dir)
		require.Equal(t, []int{1, 3, 4},
			[]int{g.directoryFormat(1), g.directoryFormat(2), g.directoryFormat(3)})
		g.startLedger(1, ledgerFile{})
		for node := 2; node <= 3; node++ {
			g.startLedger(node, testenv.ReadJSON[ledgerFile](t, g.path("%d.json", node)))
		}
		for node := 1; node <= 3; node++ {
			require.Equal(t, releasedLines, g.checkLedger(node, g.ledgers[node]))
			require.Equal(t, 1, g.groups[node].Status().Version)
		}
		require.NotZero(t, g.ledgers[1].restores.Load(), "node 1 reads its snapshot")
		require.Zero(t, g.ledgers[2].restores.Load()+g.ledgers[2].applied.Load(),
			"node 2 resumes at its bookmark")
		g.fill(3, releasedLines+1, releasedLines+1)
		g.eventually(func() bool { return g.directoryFormat(3) == 3 })
	})
}

func TestBackupsOfEarlierReleasesAreRestored(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, "0.4", func(t *testing.T, commit string) {
		g, file := newLedgerGroup(t, 1), testenv.ReadFile(t, fmt.Sprintf(releasedBackup, commit))
		require.NoError(t, Restore(t.Context(), g.restoreConfig(1), bytes.NewReader(file)))
		g.startLedger(1, ledgerFile{})
		require.Equal(t, releasedLines, g.checkLedger(1, g.ledgers[1]))
		require.Equal(t, 1, g.groups[1].Status().Version)
	})
}

func TestPinReleaseWritesMachineOnDiskAndBackupFixtures(t *testing.T) {
	commit, g := testenv.Pinning(t), newLedgerGroup(t, 3)
	for node := 1; node <= 3; node++ {
		g.startLedger(node, ledgerFile{})
	}
	for node := 1; node <= 3; node++ { // the version rises only once all voters are connected
		g.checkLedger(node, g.ledgers[node])
	}
	g.fill(3, 1, releasedLines-1)
	require.NoError(t, g.groups[1].Snapshot(t.Context()))
	g.fill(3, releasedLines, releasedLines)
	for node := 1; node <= 3; node++ {
		require.Equal(t, releasedLines, g.checkLedger(node, g.ledgers[node]))
	}
	var backup bytes.Buffer
	require.NoError(t, g.groups[2].Backup(t.Context(), &backup))
	testenv.WriteFile(t, fmt.Sprintf(releasedBackup, commit), backup.Bytes())
	for node := 1; node <= 3; node++ {
		g.stop(node)
	}

	name := g.path("%d/log-00000001", 3)
	log := testenv.ReadFile(t, name)
	clear(log[bytes.Index(log, []byte(paddedNumber(releasedLines))):])
	testenv.WriteFile(t, name, log)
	g.startLedger(3, g.ledgers[3].file)
	g.eventually(func() bool { return g.directoryFormat(3) == 4 })
	g.stop(3)
	for node := 2; node <= 3; node++ {
		testenv.WriteJSON(t, g.path("%d.json", node), g.ledgers[node].file)
	}
	require.Equal(t, 4, g.directoryFormat(3))
	testenv.Pack(t, fmt.Sprintf(releasedLedgers, commit), g.dir)
}
