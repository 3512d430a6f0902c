package tests

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/datafile"
)

// answerTakeOver runs `synod take-over` on a terminal, and calls answer when it asks.
func answerTakeOver(t *testing.T, dir string, answer func() string) (printed string, code int) {
	screen, device := openTerminal(t)
	c := synod(t.Context(), "take-over", "--data-dir", dir)
	c.Stdin, c.Stdout, c.Stderr = device, device, device
	require.NoError(t, c.Start())
	require.NoError(t, device.Close())

	var text strings.Builder
	for !strings.HasSuffix(text.String(), "to take over: ") {
		_, err := io.CopyN(&text, screen, 1)
		require.NoError(t, err, text.String())
	}
	_, err := screen.WriteString(answer() + "\n")
	require.NoError(t, err)

	_, _ = io.Copy(&text, screen) // it ends with an error when the command exits
	_ = c.Wait()
	return text.String(), c.ProcessState.ExitCode()
}

func TestTakeOverWithoutTLSNeedsAConfirmationAndLostVoters(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	c.startWithReplica()
	dir := c.dataDir(3)
	c.eventually("the replica to store its record", func() bool {
		log, _ := os.ReadFile(filepath.Join(dir, "log-00000001"))
		return strings.Contains(string(log), `"kind":"replica"`)
	})
	put(t, c.client(3), "k", "v")
	requireRefusal := func(want int, text string, args ...string) {
		t.Helper()
		_, log, code := run(t, append([]string{"take-over", "--data-dir"}, args...)...)
		require.Equal(t, want, code, log)
		require.Contains(t, log, text)
	}

	requireRefusal(2, "stop the node first", dir, "--yes")
	require.NoError(t, c.stop(3))
	requireRefusal(1, "node 1 still answers", dir, "--yes")
	require.NoError(t, c.stop(1))
	require.NoError(t, c.stop(2))
	requireRefusal(2, "not a replica", c.dataDir(1), "--yes")
	requireRefusal(2, "holds no node's data", t.TempDir(), "--yes")
	requireRefusal(2, "those of node 2", dir, "--node", "2", "--yes")
	requireRefusal(2, "add --yes", dir)

	printed, code := answerTakeOver(t, dir, func() string { return "no" })
	require.Equal(t, 2, code, printed)
	require.Contains(t, printed, "WILL STOP SERVING")
	printed, code = answerTakeOver(t, dir, func() string {
		c.startVoter(1)
		return "yes"
	})
	require.Equal(t, 1, code, printed)
	require.NoFileExists(t, filepath.Join(dir, datafile.Replaced))

	require.NoError(t, c.stop(1))
	testenv.WriteFile(t, filepath.Join(dir, "notes.txt"), nil)
	printed, code = answerTakeOver(t, dir, func() string { return "yes" })
	require.Equal(t, 0, code, printed)
	requireExit(t, 0, "take-over", "--data-dir", dir, "--yes")
	require.FileExists(t, filepath.Join(dir, "notes.txt"))
	kept, err := filepath.Glob(filepath.Join(dir, "before-take-over-*"))
	require.NoError(t, err)
	require.Len(t, kept, 1)
	requireExit(t, 0, "disk", "verify", kept[0])

	mixed := t.TempDir()
	require.NoError(t, os.CopyFS(mixed, os.DirFS(dir)))
	testenv.WriteFile(t, filepath.Join(mixed, datafile.Recency), nil)
	requireRefusal(2, "mixes the files", mixed, "--yes")

	_, log, code := run(t, "serve", "--data-dir", dir, "--node", "3", "--replica",
		"--peers=1="+c.addrs[0].peer+",3="+c.addrs[2].peer,
		"--client-listen", c.addrs[2].client, "--peer-listen", c.addrs[2].peer, "--http-listen", "127.0.0.1:0")
	require.NotZero(t, code, log)
	require.Contains(t, log, "holds the new cluster of a take-over")

	c.start(3, c.listOnly(3))
	c.startVoter(1)
	c.startVoter(2)
	c.awaitRivalReport("stopped_by_rival", 1, 2)
	c.requireServes(1, false)
	c.requireServes(3, true)
}
