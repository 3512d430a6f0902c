//go:build unix

package tests

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/who"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

type authoredVersion struct {
	Who                   who.Client
	Operation, Key, Value string
}

// readAuthors returns the versions under /a/, and the warnings.
func readAuthors(t *testing.T, flags ...string) ([]authoredVersion, string) {
	out, log, code := run(t, append([]string{"history", "/a/", "--prefix", "--limit=0", "--json"}, flags...)...)
	require.Zero(t, code, log)
	var h struct{ Versions []authoredVersion }
	require.NoError(t, json.Unmarshal([]byte(out), &h))
	return h.Versions, log
}

// flagsOf returns the flags with which a command reaches a node with the named certificate.
func (c *tlsCluster) flagsOf(name string, node int) []string {
	return []string{"--endpoint", c.addrs[node-1].client, "--cacert", c.file("ca.crt"),
		"--cert", c.file(name + ".crt"), "--key", c.file(name + ".key")}
}

// checkAuthorsUnderFaults lets writers with all protocols work while nodes pause and crash, and then
// compares the history with their logs. start starts a node, and node 1 is never killed.
func checkAuthorsUnderFaults(t *testing.T, c *tlsCluster, authenticates bool, start func(node int)) {
	seed := uint64(1)
	if os.Getenv("SYNOD_SOAK") != "" {
		seed = rand.Uint64()
	}
	t.Log("the seed is", seed)
	random := rand.New(rand.NewPCG(seed, 0))

	writers := []*namedWriter{
		newNamedWriter(c, "root", "gRPC"), newNamedWriter(c, "ann", "gRPC"),
		newNamedWriter(c, "ben", "JSON"), newNamedWriter(c, "cem", "/kv"),
	}
	for node := 1; node <= clusterSize; node++ {
		start(node)
	}
	c.awaitHealthy()
	if authenticates {
		ctl := func(line string) {
			requireExit(t, 0, append(strings.Fields("ctl --command-timeout=1m "+line), c.flagsOf("root", 1)...)...)
		}
		ctl("role add root")
		for _, w := range writers {
			ctl("user add --no-password " + w.name)
			ctl("user grant-role " + w.name + " root")
		}
		ctl("auth enable")
	}

	var sent sync.Map
	var writing sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer writing.Wait()
	defer stop()
	for lane := range 4 * len(writers) {
		w := writers[lane%len(writers)]
		writing.Go(func() { w.writeUntil(ctx, lane, rand.New(rand.NewPCG(seed, uint64(1+lane))), &sent) })
	}
	for _, fault := range random.Perm(clusterSize + 1) {
		time.Sleep(time.Duration(500+random.IntN(500)) * time.Millisecond)
		if fault == 0 {
			c.kill(2)
			start(2)
			continue
		}
		paused := c.nodes[fault-1].cmd.Process
		require.NoError(t, paused.Signal(syscall.SIGSTOP))
		time.Sleep(time.Duration(200+random.IntN(2000)) * time.Millisecond)
		require.NoError(t, paused.Signal(syscall.SIGCONT))
	}

	// A busy machine needs longer until every writer has succeeded, and a lease has expired.
	c.eventually("all kinds of authors", func() bool {
		out, _, _ := run(t, append([]string{"history", "/a/", "--prefix", "--limit=0"}, c.flagsOf("root", 1)...)...)
		return strings.Contains(out, "lease expired") && strings.Contains(out, `"ann"`) &&
			strings.Contains(out, `"ben"`) && strings.Contains(out, `"cem"`)
	})
	stop()
	writing.Wait()
	c.awaitHealthy()

	var versions []authoredVersion
	c.eventually("the answers of all current nodes", func() bool {
		var warnings string
		versions, warnings = readAuthors(t, c.flagsOf("root", 1)...)
		for i, program := range c.programs {
			if program == "" && strings.Contains(warnings, fmt.Sprint("node ", i+1, " received")) {
				return false
			}
		}
		return true
	})

	unknown := 0
	for _, v := range versions {
		id := v.Value
		if v.Operation == "delete" {
			id = v.Key
		}
		entry, wasSent := sent.Load(id)
		write, _ := entry.(sentWrite)

		switch {
		case !wasSent:
			require.Equal(t, who.Client{Kind: who.LeaseExpired}, v.Who, v)
		case v.Who.Kind == who.Unknown:
			hasKeptRunning := write.receiver == c.nodes[write.node-1]
			require.False(t, hasKeptRunning && c.programs[write.node-1] == "", "%v at node %d", v, write.node)
			unknown++
		default:
			require.Equal(t, write.writer.name, v.Who.User, v)
			_, isOwn := write.writer.addresses.Load(v.Who.Address.String())
			require.True(t, isOwn, v)
		}
	}
	t.Logf("%d of %d authors are unknown", unknown, len(versions))
}

func TestAuthorsAreRightUnderFaultsBesideThePreviousRelease(t *testing.T) {
	t.Parallel()
	old := previousRelease(t)
	c := newTLSCluster(t)
	c.programs[2] = old
	checkAuthorsUnderFaults(t, c, false, func(node int) {
		c.start(node, c.tlsFlags(fmt.Sprint("node-", node))...)
	})
}

func TestAuthorsAreRightUnderFaultsWithAReplicaAndUsers(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newTLSCluster(t)
	checkAuthorsUnderFaults(t, c, true, func(node int) {
		role := "--replica"
		if node < 3 {
			role = "--peers=1=" + c.addrs[0].peer + ",2=" + c.addrs[1].peer
		}
		c.start(node, append(c.tlsFlags(fmt.Sprint("node-", node)), role)...)
	})
}

func TestRestoredClusterTakesNoAuthorFromItsOriginal(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	original := newLoneNode(t)
	put(t, original.client(1), "/a/k", "old")
	file := filepath.Join(t.TempDir(), "backup.db")
	requireExit(t, 0, "backup", file, "--endpoint", original.addrs[0].client)
	put(t, original.client(1), "/a/k", "lost")

	restored := newProcessCluster(t)
	requireExit(t, 0, "restore", file, "--data-dir", restored.dataDir(1), "--cluster", "test",
		"--bump-revision", "0")
	restored.start(1, "--peers", "1="+restored.addrs[0].peer)
	restored.awaitReady(1)
	put(t, restored.client(1), "/a/k", "new")

	// The first endpoint that serves is used, but every endpoint is asked for authors.
	restored.eventually("the history of the restored cluster", func() bool {
		versions, _ := readAuthors(t, "--endpoint", restored.addrs[0].client+","+original.addrs[0].client)
		if versions[0].Value != "new" {
			return false
		}
		require.Equal(t, who.Network, versions[0].Who.Kind)
		require.Equal(t, who.Unknown, versions[len(versions)-1].Who.Kind)
		return true
	})
}

func TestHistoryWithoutALeaderNeedsSerializableReads(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	c.startWithReplica()
	put(t, c.client(3), "/a/k", "last")
	replica := "--endpoint=" + c.addrs[2].client
	c.kill(1)
	c.kill(2)

	requireAdvice := func() {
		require.Contains(t, runLine(t, cli.ExitUnmet, "history /a/k "+replica), "--consistency s")
	}
	requireAdvice()
	versions, _ := readAuthors(t, replica, "--consistency", "s")
	require.Equal(t, "last", versions[0].Value)
	require.Equal(t, who.Network, versions[0].Who.Kind)

	// A node that has restarted holds ordinary watches until it has caught up.
	require.NoError(t, c.stop(3))
	c.start(3, "--replica")
	c.eventually("the replica to let clients in", func() bool {
		return strings.Contains(c.httpGet(3, "/health?serializable=true"), "true")
	})
	requireAdvice()
	versions, warnings := readAuthors(t, replica, "--consistency", "s")
	require.Equal(t, "last", versions[0].Value)
	require.Equal(t, who.Unknown, versions[0].Who.Kind)
	require.Contains(t, warnings, "node 2")
	runLine(t, cli.ExitBad, "history /a/k --consistency stale "+replica)
}
