package tests

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// This file checks that a command fails if it cannot do what was asked.

func TestSurplusArgumentsAreRefused(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	endpoint := "--endpoint=" + newLoneNode(t).addrs[0].client
	runLine(t, 0, "put k old "+endpoint)
	for _, line := range []string{
		"put k two words", "ctl put k -- two words", "get a b c", "del a l c", "watch a b c",
		"watch a b c -- true", "ctl role grant-permission r read a b c",
		"ctl role revoke-permission r a b c", "ctl lease list 1", "ctl member list host:1",
		"ctl defrag host:1", "ctl endpoint health host:1", "ctl endpoint status host:1",
		"ctl endpoint hashkv 5", "ctl user add u --no-password --new-user-password p",
	} {
		runLine(t, 128, endpoint+" "+line)
	}

	txn := func(requests string) int {
		_, _, code := runWithInput(t, "\n"+requests+"\n\n\n", "ctl", "txn", endpoint)
		return code
	}
	require.Equal(t, 3, txn("put other v\nput k two words"))
	require.Equal(t, 3, txn("put other v\n\nget a b c"))
	require.Equal(t, "k\nold\n", runLine(t, 0, "get a z "+endpoint))
	require.Zero(t, txn(`put k "two words" --lease 0 --prev-kv`+"\nget a z --limit 1"))
	require.Equal(t, "k\ntwo words\n", runLine(t, 0, "get k "+endpoint))
}

func TestPasswdFailsForAUserWithoutAPassword(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newLoneNode(t, "--bcrypt-cost", "4")
	ctl := "SYNOD_ENDPOINT=" + c.addrs[0].client + " ctl "
	runLine(t, 0, ctl+"user add app --no-password")
	runLine(t, 0, ctl+"user add root:secret")
	requireRefusal := func(flags string) {
		line := "ctl user passwd app --interactive=false --endpoint " + c.addrs[0].client + flags
		out, log, code := runWithInput(t, "new\nsecret\n", strings.Fields(line)...)
		require.Equal(t, 1, code, log)
		require.Empty(t, out)
		require.Contains(t, log, "synod ctl user delete app")
	}
	requireRefusal("")

	// Other clients get etcd's answers.
	_, err := c.client(1).UserGet(t.Context(), "app")
	require.NoError(t, err)
	_, err = c.client(1).UserChangePassword(t.Context(), "app", "new")
	require.NoError(t, err)

	runLine(t, 0, ctl+"auth enable")
	requireRefusal(" --user root")
}

func TestSnapshotSaveNeedsANodeThatIsUpToDate(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	c.awaitHealthy()
	dir := t.TempDir()
	file := filepath.Join(dir, "snapshot.db")
	save := "ctl snapshot save " + file + " --endpoint " + c.addrs[0].client

	testenv.WriteFile(t, file, []byte("an older snapshot"))
	testenv.WriteFile(t, file+".part", []byte("somebody's file"))
	require.Contains(t, runLine(t, 0, save), "Snapshot saved at "+file)
	runLine(t, 0, "disk verify "+file)
	saved := testenv.ReadFile(t, file)

	put(t, c.client(), "k", "v")
	c.kill(2)
	c.kill(3)
	c.eventually("node 1 to miss its leader", func() bool {
		return c.metric(1, "etcd_server_has_leader") == 0
	})
	require.Contains(t, runLine(t, 5, save+" --command-timeout 3s"), "--allow-stale")
	require.Equal(t, saved, testenv.ReadFile(t, file))
	left, err := filepath.Glob(filepath.Join(dir, "*"))
	require.NoError(t, err)
	require.Equal(t, []string{file, file + ".part"}, left)
}

func TestSnapshotSaveRefusesANameOfTheNode(t *testing.T) {
	t.Parallel()
	c := newLoneNode(t)
	save := "ctl snapshot save --endpoint " + c.addrs[0].client + " " + c.dataDir(1)
	require.Contains(t, runLine(t, cli.ExitBad, save+"/spare"), "choose another name")
	runLine(t, 0, save+"/spare.db")
}

func TestFirstStartInEtcdsDirectoryIsRefused(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t)
	member := filepath.Join(c.dataDir(1), "member")
	require.NoError(t, os.MkdirAll(filepath.Join(member, "snap"), 0o700))
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	defer cancel()
	serve := synod(ctx, c.arguments(1)...)
	out, _ := serve.CombinedOutput()
	require.Equal(t, cli.ExitBad, serve.ProcessState.ExitCode())
	require.Contains(t, string(out), "synod restore")
	files, err := filepath.Glob(filepath.Join(c.dataDir(1), "*"))
	require.NoError(t, err)
	require.Equal(t, []string{member}, files)

	// A node that already runs in such a directory still starts.
	require.NoError(t, os.RemoveAll(member))
	c.start(1)
	require.NoError(t, c.stop(1))
	require.NoError(t, os.MkdirAll(filepath.Join(member, "snap"), 0o700))
	c.start(1)
}
