package tests

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/datafile"
)

// startVoter starts node 1 or 2 of a cluster in which node 3 is no founder.
func (c *processCluster) startVoter(n int) {
	c.start(n, "--peers", "1="+c.addrs[0].peer+",2="+c.addrs[1].peer)
}

// startWithReplica starts two voters, and node 3 as their replica.
func (c *processCluster) startWithReplica() {
	c.startVoter(1)
	c.startVoter(2)
	c.start(3, "--replica")
	c.awaitHealthy()
	put(c.t, c.client(3), "k", "v")
	c.awaitStatus(0, `(?m)^3 +replica +yes`)
}

// awaitStatus waits until `synod status` at node 1 has an exit code, and matches a pattern.
func (c *processCluster) awaitStatus(exitCode int, pattern string) {
	c.t.Helper()
	c.eventually(pattern, func() bool {
		out, _, code := run(c.t, "status", "--endpoint", c.addrs[0].client)
		return code == exitCode && regexp.MustCompile(pattern).MatchString(out)
	})
}

// The operator has neither changed the node's peers nor revoked a certificate.
func TestClusterFromAReplicaKeepsServingWhenTheVotersReturn(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	c.startWithReplica()
	c.eventually("the replica to save its recency", func() bool {
		_, err := os.Stat(filepath.Join(c.dataDir(3), datafile.Recency))
		return err == nil
	})
	for n := 1; n <= clusterSize; n++ {
		require.NoError(t, c.stop(n))
	}

	c.start(3, "--replica")
	c.eventually("the replica to let clients in", func() bool {
		return strings.Contains(c.httpGet(3, "/health?serializable=true"), "true")
	})
	require.Less(t, c.metric(3, "synod_replica_lag_seconds"), 3600.0, "it remembers its lag")
	require.NoError(t, c.stop(3))

	old := c.dataDir(3) + ".old"
	require.NoError(t, os.Rename(c.dataDir(3), old))
	restore := []string{"restore", "--survivor", old, "--data-dir", c.dataDir(3)}
	_, preview, _ := run(t, restore...)
	confirm := strings.Fields(regexp.MustCompile(`--accept-loss \d+`).FindString(preview))
	requireExit(t, 0, append(restore, confirm...)...)

	c.startVoter(1)
	c.startVoter(2)
	c.start(3)
	c.awaitRivalReport(metRival, 3)
	require.NoFileExists(t, filepath.Join(c.dataDir(3), datafile.Probation))
	c.requireServes(3, true)
}

func TestVoterWithTheSettingOfAReplicaIsReported(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	c.awaitHealthy()

	require.NoError(t, c.stop(3))
	c.start(3, "--replica")
	c.awaitStatus(1, `(?ms)^3 +(voter|leader) +yes.*\[replica_is_voter\]`)

	require.NoError(t, c.stop(3))
	c.start(3)
	c.awaitStatus(0, "^healthy")
}

// The new node replays the old replica's record, and then dials itself.
func TestReplicaAtTheAddressOfARemovedOneIsHealthy(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	c.startWithReplica()
	c.runAt(1, 0, "status", "--can-stop", "3") // the leader records the replica meanwhile
	for range 40 {
		put(t, c.client(1), "k", strings.Repeat("v", 1<<20))
	}
	require.NoError(t, c.stop(3))
	c.runAt(1, 0, "member", "remove", "3")

	peers := "--peers=1=" + c.addrs[0].peer + ",2=" + c.addrs[1].peer + ",4=" + c.addrs[2].peer
	successor := c.commandOf(3, append(c.arguments(3), "--replica", "--node=4", "--data-dir", t.TempDir(), peers)...)
	require.NoError(t, successor.Start())
	defer func() {
		_ = successor.Process.Kill()
		_ = successor.Wait()
	}()

	isCaughtUp := regexp.MustCompile(`(?m)^replica 4 is at most`)
	c.eventually("the new replica to catch up", func() bool {
		out, _, _ := run(t, "status", "--endpoint", c.addrs[0].client)
		require.NotContains(t, out, "peer_refused")
		return isCaughtUp.MatchString(out)
	})
	c.runAt(1, 0, "status", "--can-stop", "4")
	c.runAt(1, 0, "status")
}

// A restore loses the record of the removal, and the settings still list the removed node.
func TestRestoredClusterIgnoresAListedNodeWhoseAddressAnotherHas(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	c.start(1, c.listOnly(1))
	put(t, c.client(1), "k", "v")
	backup := filepath.Join(t.TempDir(), "backup.db")
	c.runAt(1, 0, "backup", backup)
	require.NoError(t, c.stop(1))
	require.NoError(t, os.RemoveAll(c.dataDir(1)))
	requireExit(t, 0, "restore", backup, "--data-dir", c.dataDir(1), "--node", "1", "--cluster", "test")

	c.start(1, c.listOnly(1)+",2="+c.addrs[2].peer)
	c.start(3, "--replica", c.listOnly(3)+",1="+c.addrs[0].peer)
	c.awaitStatus(0, `(?m)^3 +replica +yes`)
	c.runAt(1, 0, "status", "--can-stop", "3") // a refusal would be reported by then
	c.runAt(1, 0, "status")
}

func TestReplicaWorksBesideThePreviousRelease(t *testing.T) {
	old := previousRelease(t)
	t.Parallel()
	c := newProcessCluster(t)
	restartVoters := func(program string) {
		for n := 1; n <= 2; n++ {
			require.NoError(t, c.stop(n))
			c.programs[n-1] = program
			c.startVoter(n)
			c.awaitReady(n)
		}
	}
	c.programs[0] = old
	c.programs[1] = old
	c.startWithReplica()

	restartVoters("")
	c.awaitStatus(0, `(?m)^3 +replica +yes`)
	// This takes three seconds, whereas the leader records a replica within half a second.
	c.runAt(1, 0, "status", "--can-stop", "3")

	// The record outlasts a rollback, although the replica is away throughout.
	require.NoError(t, c.stop(3))
	restartVoters(old)
	c.awaitStatus(1, `\[replica_away\]`)
	put(t, c.client(1), "k", "w")
	restartVoters("")
	c.awaitStatus(1, `\[replica_away\]`)

	// The previous release runs on the replica's directory, catches up, and gets no vote.
	c.programs[2] = old
	c.start(3, "--replica")
	c.awaitStatus(0, `(?m)^3 +replica +yes`)
	require.Equal(t, "w", string(readAll(t, c.client(3), 0).Kvs[0].Value))
	require.Contains(t, c.runAt(3, 1, "member", "add", "3"), "is a replica")

	// Without the setting, it is a learner, and can become a voter.
	require.NoError(t, c.stop(3))
	c.start(3)
	c.awaitStatus(1, `\[learner\]`)
	c.member(1, "add", "3", "--wait", "50s")
	c.awaitStatus(0, `(?m)^3 +(voter|leader) +yes`)
}
