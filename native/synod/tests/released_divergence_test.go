package tests

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/datafile"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

func TestNodeThatDivergedInAnEarlierReleaseStaysOutOfService(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, "0.5", func(t *testing.T, commit string) {
		c := newProcessCluster(t)
		require.NoError(t, os.MkdirAll(c.dataDir(3), 0o700))
		testenv.Unpack(t, releasedFile(commit, "diverged.tar.gz"), c.dataDir(3))
		require.Contains(t, requireExit(t, cli.ExitBad, "restore", "--survivor", c.dataDir(3),
			"--data-dir", t.TempDir()), datafile.Verdict)
		verdict := filepath.Join(c.dataDir(3), datafile.Verdict)
		released := testenv.ReadFile(t, verdict)
		c.start(3) // without peers, only the file can tell the node that its store is wrong
		c.eventually("the verdict", func() bool {
			return strings.Contains(c.httpGet(3, "/healthz"), "differ")
		})
		require.NoError(t, c.stop(3))
		require.JSONEq(t, string(released), string(testenv.ReadFile(t, verdict)))
	})
}

func TestPinReleaseWritesDivergedDataDirectoryFixture(t *testing.T) {
	commit := testenv.Pinning(t)
	c := newDivergedCluster(t, 3)
	c.eventually("a confirmed verdict", func() bool {
		verdict, _ := os.ReadFile(filepath.Join(c.dataDir(3), datafile.Verdict))
		return strings.Contains(string(verdict), `"confirmed":true`)
	})
	c.kill(3)
	testenv.Pack(t, releasedFile(commit, "diverged.tar.gz"), c.dataDir(3))
}
