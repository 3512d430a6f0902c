package setup

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/synod/internal/cli"
)

// writeRetention sets the retention in a folder, in revisions if it ends with "r". It deletes the
// setting for "none", and the folder for "gone".
func writeRetention(t *testing.T, dir, value string) {
	if value == "gone" {
		require.NoError(t, os.RemoveAll(dir))
		return
	}
	require.NoError(t, cli.EditSettings(dir, func(e cli.Editor) {
		switch last := len(value) - 1; {
		case value == "none":
			e.Delete(cli.RetentionFlag)
		case value[last] == 'r':
			e.Set(cli.RetentionFlag, value[:last])
			e.Set(cli.RetentionModeFlag, cli.RevisionMode)
		default:
			e.Set(cli.RetentionFlag, value)
		}
	}))
}

func readRetention(t *testing.T, dir string) string {
	settings := settingsOf(t, dir)
	if settings[cli.RetentionModeFlag] == cli.RevisionMode {
		return settings[cli.RetentionFlag] + "r"
	}
	return settings[cli.RetentionFlag]
}

func TestLaterNodesGetTheRetentionThatTheOperatorWrote(t *testing.T) {
	t.Setenv("SYNOD_CONFIG", "")
	for _, c := range []struct{ admin, first, second, want, wantInFirst string }{
		{"24h", "24h", "24h", "24h", "24h"},
		{"720h", "24h", "24h", "720h", "720h"},
		{"1h", "24h", "gone", "1h", "1h"},
		{"0", "gone", "gone", "0", "0"},
		{"5000r", "24h", "24h", "5000r", "5000r"},
		{"72h", "720h", "24h", "720h", "720h"},
		{"720h", "72h", "gone", "720h", "720h"},
		{"24h", "24h", "720", "720", "720"},
		{"24h", "48h", "720h", "720h", "720h"},
		{"24h", "48h", "5000r", "0", "0"},
		{"24h", "none", "24h", "0", "0"},
		// The administrator's folder of release 0.12 has no retention.
		{"none", "24h", "24h", "24h", "24h"},
		{"none", "gone", "1h", "1h", "1h"},
		{"none", "gone", "gone", "0", "0"},
	} {
		t.Chdir(t.TempDir())
		require.NoError(t, runInit("a b"))
		require.Equal(t, "24h", readRetention(t, "admin"))
		writeRetention(t, "admin", c.admin)
		writeRetention(t, "node-1", c.first)
		writeRetention(t, "node-2", c.second)

		for _, args := range []string{"--add c", "--rebuild 2 --dir rebuilt --config admin",
			"--rebuild 1", "--restore d --dir restored --config admin"} {
			require.NoError(t, runInit(args))
		}
		for _, dir := range []string{"node-3", "rebuilt/node-2", "restored/node-1"} {
			require.Equal(t, c.want, readRetention(t, dir), "%s after %v", dir, c)
		}
		require.Equal(t, c.wantInFirst, readRetention(t, "node-1"), c)
	}
}

func TestInvalidRetentionIsNotPassedOn(t *testing.T) {
	enterNewCluster(t)
	writeRetention(t, "admin", "30d")
	require.ErrorContains(t, runInit("--add z"), "30d")
}
