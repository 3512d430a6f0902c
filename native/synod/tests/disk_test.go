package tests

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/native/disk"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/synod/internal/app"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

func TestDiskCommandInspectsAndVerifiesADataDirectory(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	_, log, code := run(t, "restore", etcdSnapshotPath(t), "--data-dir", dir, "--node", "3",
		"--cluster", "moved", "--bump-revision", "0")
	require.Zero(t, code, log)

	out, log, code := run(t, "disk", "inspect", dir)
	require.Zero(t, code, log)
	require.Empty(t, log, "nothing is drawn into a file")
	require.Contains(t, out, `data directory of node 3 of cluster "moved"`)
	require.Regexp(t, `voters +3\n`, out)
	require.Regexp(t, `store +revision 12: keys 5, `, out)
	require.Regexp(t, `log-00000001 +64.0 MiB +synodlg1 +the log: records 1 to \d`, out)
	require.Regexp(t, `snap-0+1 .* after slot 1: revision 12, keys 5\n`, out)

	out, _, code = run(t, "disk", "verify", dir)
	require.Zero(t, code)
	require.Regexp(t, `^ok: .*\nAfter a start it holds revision 12: keys 5, `, out)

	verdict := filepath.Join(dir, "DIVERGED")
	require.NoError(t, os.WriteFile(verdict, nil, 0o600))
	require.Contains(t, requireExit(t, 0, "disk", "verify", dir), "DIVERGED")
	require.NoError(t, os.Remove(verdict))

	out, _, code = run(t, "disk", "verify", "--json", dir)
	require.Zero(t, code)
	var d node.Directory
	require.NoError(t, json.Unmarshal([]byte(out), &d))
	require.EqualValues(t, 12, d.State.Revision)
	require.Equal(t, []int{3}, d.State.Voters)

	// Lock the directory, as a running node would.
	files, err := disk.ReadOnly(dir)
	require.NoError(t, err)
	lock, err := files.Lock()
	require.NoError(t, err)
	out, _, code = run(t, "disk", "inspect", dir)
	require.Zero(t, code)
	require.Contains(t, out, "It is in use")
	require.Contains(t, out, `node 3 of cluster "moved"`)
	_, log, code = run(t, "disk", "verify", dir)
	require.Equal(t, cli.ExitBad, code)
	require.Contains(t, log, "stop the node first")
	require.NoError(t, lock.Close())

	snapshot := filepath.Join(dir, disk.SnapshotName(1))
	require.NoError(t, os.Truncate(snapshot, 100))
	for _, name := range []string{"inspect", "verify"} {
		out, _, code = run(t, "disk", name, dir)
		require.Equal(t, cli.ExitUnmet, code)
		require.Contains(t, out, "DAMAGED: "+filepath.Base(snapshot)+", byte 100: the file ends")
		require.Contains(t, out, "synod member replace 3\n")
	}

	empty := t.TempDir()
	for want, args := range map[string][]string{
		"takes one argument":          {"verify"},
		empty + " is not":             {"inspect", empty},
		"no such file":                {"verify", dir + "x"},
		`unknown command "disk look"`: {"look"},
	} {
		root := app.Command()
		root.SetArgs(append([]string{"disk"}, args...))
		ended := (*cli.Exit)(nil)
		err := root.Execute()
		require.ErrorContains(t, err, want)
		require.ErrorAs(t, err, &ended)
		require.Equal(t, cli.ExitBad, ended.Code)
	}
}
