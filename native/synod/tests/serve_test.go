package tests

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/node"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

func TestInvalidFlagErrorNamesTheExpectedValue(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	for _, c := range []struct{ args, expected string }{
		{"", "--data-dir is missing"},
		{"--data-dir D --node 0", "from 1 to 15"},
		{"--data-dir D --node x", `--node "x": must be a number from 1`},
		{"--data-dir D --quota-backend-bytes 8XB", "a size like 8GB"},
		{"--data-dir D --max-request-bytes 1GB", "from 1 to 128MiB"},
		{"--data-dir D --client-listen https://127.0.0.1:0", "needs --cert-file"},
		{"--data-dir D --client-listen 127.0.0.1:0,http://0.0.0.0:0", "open to other machines"},
		{"--data-dir D --peer-cert-allowed-cn a", "needs --peer-trusted-ca-file"},
		{"--data-dir D --peer-cert-allowed-hostname a,", "an empty name"},
		{"--data-dir D --peer-cert-allowed-cn a --peer-cert-allowed-hostname a", "either"},
		{"--data-dir D --peer-cert-allowed-cn a --cert-file F --key-file F --trusted-ca-file F " +
			"--insecure", "cannot be combined"},
		{"--data-dir D --client-crl-file F", "needs --trusted-ca-file"},
		{"--data-dir D --log-format xml", "text or json"},
		{"--data-dir D --quota-backend-bytes 99999999999999999999", "closer to 0"},
		{"--data-dir D --election 5", "a duration like"},
		{"--data-dir D --insecure=x", "true or false"},
		{"--data-dir D --nod 1", "unknown flag"},
		{"--data-dir D extra", "takes no argument"},
		{"--data-dir D --peers 1=nowhere", "HOST:PORT"},
		{"--data-dir D --peers one=127.0.0.1:1", "NUMBER=HOST:PORT"},
		{"--data-dir D --peers 1=127.0.0.1:1,1=127.0.0.1:2", "listed twice"},
		{"--data-dir D --peers 2=127.0.0.1:1", "does not include this node"},
		{"--data-dir D --peers 1=127.0.0.1:", "port from 1"},
		{"--data-dir D --peers 1=127.0.0.1:0", "port from 1"},
		{"--data-dir D --peers 1=127.0.0.1:99999", "port from 1"},
		{"--data-dir D --peers 1=:2380", "HOST:PORT"},
		{"--data-dir D --peers 1=127.0.0.1:1,2=127.0.0.1:1", "both at 127.0.0.1:1"},
		{"--data-dir D --http-peers 1", "HOST:PORT"},
		{"--data-dir D --advertise-peer a", "HOST:PORT"},
		{"--data-dir D --peers 1=127.0.0.1:1 --advertise-peer 127.0.0.1:2", "node 1 at 127.0.0.1"},
		{"--data-dir D --peers 2=127.0.0.1:1 --advertise-peer 127.0.0.1:1", "node 2 at 127.0.0.1"},
		{"--data-dir D --advertise-client 127.0.0.1:1", "a URL like"},
		{"--data-dir D --public-url ::::", "a URL like"},
		{"--data-dir D --http-host http://node1", "without a port"},
		{"--data-dir D --http-host *", "a name like"},
		{"--data-dir D --client-listen 0.0.0.0:0", "--insecure"},
		{"--data-dir D --peer-listen :0", "--insecure"},
		{"--data-dir D --http-listen example.org:80", "--insecure"},
		{"--data-dir D --client-listen 0.0.0.0:0", "'synod cert'"},
		{"--data-dir D --cert-file x", "--cert-file and --key-file must"},
		{"--data-dir D --peer-key-file x", "--peer-cert-file and --peer-key-file must"},
		{"--data-dir D --trusted-ca-file x", "--cert-file"},
		{"--data-dir D --peer-trusted-ca-file x", "--peer-cert-file"},
		{"--data-dir D --client-cert-auth --cert-file x --key-file x", "--trusted-ca-file"},
		{"--data-dir D --cert-file missing --key-file x", "missing: no such file"},
		{"--data-dir D --cert-file x --key-file x --peer-listen 0.0.0.0:0", "--peer-listen"},
		{"--data-dir D --client-listen 127.0.0.1", "HOST:PORT"},
		{"--data-dir D --client-listen 127.0.0.1:99999", "port from 0"},
		{"--data-dir D --election 1ms", "10ms to 1h"},
		{"--data-dir D --beat 2s", "less than --election"},
		{"--data-dir D --beat 1ns", "1ms or more"},
		{"--data-dir D --watch-progress 1ms", "100ms to 1h"},
		{"--data-dir D --window 1000", "power of two"},
		{"--data-dir D --segment-mib 1", "from 8"},
		{"--data-dir D --snapshot-mib 0", "from 1"},
		{"--data-dir D --auto-compaction-mode daily", "periodic or revision"},
		{"--data-dir D --auto-compaction-retention soon", "duration like 72h"},
		{"--data-dir D --auto-compaction-retention -1", "duration like 72h"},
		{"--data-dir D --auto-compaction-retention 1ms", "one second or more"},
		{"--data-dir D --auto-compaction-retention 99999999999", "duration like 72h"},
		{"--data-dir D --auto-compaction-mode revision --auto-compaction-retention 1h",
			"a number of revisions"},
		{"--data-dir D --join", "cannot join"},
		{"--data-dir D --log-level loud", "debug, info, warn or error"},
		{"--data-dir D --cluster=", "--cluster"},
		{"--data-dir D --cluster " + strings.Repeat("x", 65), "1 to 64 bytes"},
	} {
		args := strings.Fields(strings.ReplaceAll(c.args, "--data-dir D", "--data-dir "+dir))
		_, log, code := run(t, append([]string{"serve"}, args...)...)
		require.Equal(t, cli.ExitBad, code, "%s: %s", c.args, log)
		require.Contains(t, log, c.expected, c.args)
		require.NoDirExists(t, dir, c.args)
	}
}

func TestLockedDataDirectoryErrorNamesTheLockHolder(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t)
	c.start(1)
	_, log, code := run(t, "serve", "--data-dir", c.dataDir(1), "--cluster", "test",
		"--client-listen", "127.0.0.1:0", "--peer-listen", "127.0.0.1:0",
		"--http-listen", "127.0.0.1:0")
	require.Equal(t, cli.ExitUnmet, code)
	require.Contains(t, log, "process")
}

func TestAddressInUseIsReported(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	dir := filepath.Join(t.TempDir(), "data")
	_, log, code := run(t, "serve", "--data-dir", dir, "--client-listen", l.Addr().String(),
		"--peer-listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0")
	require.Equal(t, cli.ExitUnmet, code)
	require.Contains(t, log, "address already in use")
	require.NoDirExists(t, dir)
}

func TestSystemdIsNotifiedOfReadinessAndShutdown(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("", "synod") // a socket's path must be short
	require.NoError(t, err)
	defer os.RemoveAll(dir)
	manager, err := net.ListenUnixgram("unixgram",
		&net.UnixAddr{Name: filepath.Join(dir, "notify"), Net: "unixgram"})
	require.NoError(t, err)
	defer manager.Close()
	c := synod(t.Context(), "serve", "--data-dir", filepath.Join(dir, "data"), "--client-listen",
		"127.0.0.1:0", "--peer-listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0",
		"--until-stdin-ends")
	c.Env = append(c.Env, "NOTIFY_SOCKET="+manager.LocalAddr().String())
	require.NoError(t, c.Run())
	require.NoError(t, manager.SetReadDeadline(time.Now().Add(waitLimit)))
	for _, state := range []string{"READY=1\nSTATUS=node 1 of cluster", "STOPPING=1"} {
		notification := make([]byte, 1024)
		n, err := manager.Read(notification)
		require.NoError(t, err)
		require.True(t, strings.HasPrefix(string(notification[:n]), state),
			string(notification[:n]))
	}
}

func TestUnreachableClientAddressIsReported(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		listen, advertise string
		warns             bool
	}{
		{"0.0.0.0:0", "", true},
		{":0", "", true},
		{":0", "http://node1:2379", false},
		{"127.0.0.1:0", "", false},
	} {
		_, log, code := run(t, "serve", "--data-dir", filepath.Join(t.TempDir(), "data"),
			"--insecure", "--client-listen", c.listen, "--advertise-client", c.advertise,
			"--peer-listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0", "--until-stdin-ends")
		require.Zero(t, code, log)
		require.Equal(t, c.warns, strings.Contains(log, "--advertise-client"), log)
	}
}

func TestNodesRestartedWithoutThePeersFlagUseStoredAddresses(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	c.leader()
	put(t, c.client(1), "k", "v")
	c.eventually("the addresses to be kept", func() bool {
		for i := range c.addrs {
			if kept, _ := node.KeptPeers(c.dataDir(i + 1)); len(kept) != clusterSize {
				return false
			}
		}
		return true
	})
	for i := range c.addrs {
		require.NoError(t, c.stop(i+1))
	}
	for i := range c.addrs {
		c.start(i+1, "--peers=")
		// Poll the log, because it arrives through a different pipe than the startup line and may
		// lag behind it.
		c.eventually("the node to say where it looks for the others", func() bool {
			log := c.nodes[i].log.String()
			return strings.Contains(log, "the last known addresses") &&
				strings.Contains(log, c.addrs[(i+1)%clusterSize].peer)
		})
	}
	put(t, c.client(1), "k", "v2")
}

func TestLeaderTransfersLeadershipBeforeShutdown(t *testing.T) {
	t.Parallel()
	// The election timeout is long, so a new leader right after the stop must come from a transfer.
	// On a busy machine the transfer may be too slow, so try several times.
	c := newProcessCluster(t, "--election", "5s")
	c.startAll()
	for range 5 {
		leader := c.leader()
		put(t, c.client(leader), "k", "v")
		require.NoError(t, c.stop(leader))
		for i := range c.addrs {
			if i+1 != leader && strings.Contains(c.httpGet(i+1, "/metrics"), "\nsynod_leads 1\n") {
				return
			}
		}
		c.start(leader)
	}
	t.Fatal("nobody led when the leader had stopped")
}

func TestSilentConnectionDoesNotDelayShutdown(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	c.leader()
	client := c.client(1)
	put(t, client, "k", "v")
	for path, answer := range map[string]string{
		"/health": `{"health":"true","reason":""}`,
		"/readyz": "ok",
	} {
		c.eventually(path+" to answer as in etcd", func() bool {
			return strings.HasPrefix(get(c.addrs[0].client, path), answer)
		})
	}
	require.Contains(t, get(c.addrs[0].client, "/metrics"), "process_resident_memory_bytes ")
	c.eventually("the cluster to be healthy", func() bool {
		out, _, code := run(t, "status", "--endpoint", c.addrs[1].client)
		return code == 0 && strings.HasPrefix(out, "healthy: node ") &&
			strings.Count(out, "yes") == clusterSize && strings.Count(out, "2.0 GiB") == clusterSize
	})
	terms := map[uint64]bool{}
	for i := range c.addrs {
		status, err := client.Status(t.Context(), c.addrs[i].client)
		require.NoError(t, err)
		terms[status.RaftTerm] = true
	}
	require.Len(t, terms, 1, "all follow one leader")
	// A node reports a peer's lag only once it has heard from it, which can take a moment.
	for _, line := range []string{`grpc_server_handled_total{grpc_code="OK",grpc_method="Put",`,
		`grpc_server_handling_seconds_count{grpc_method="Put",`, "etcd_server_has_leader 1\n",
		"etcd_network_client_grpc_received_bytes_total ", `synod_peer_behind_slots{peer="2"} `,
		"etcd_server_leader_changes_seen_total ", "etcd_debugging_mvcc_keys_total 1\n"} {
		c.eventually(line, func() bool {
			return strings.Contains(get(c.addrs[0].client, "/metrics"), line)
		})
	}
	for _, begun := range []string{"", "PRI * HTTP/2.0\r\n", grpcPreface, "G", "GET /health"} {
		conn, err := net.DialTimeout("tcp", c.addrs[0].client, waitLimit)
		require.NoError(t, err)
		defer conn.Close()
		_, err = conn.Write([]byte(begun))
		require.NoError(t, err)
	}
	require.NoError(t, c.stop(1))
}

func TestFirstStartOfAClusterLogsNoWarningsAboutPeers(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t)
	begin := time.Now()
	c.start(1)
	time.Sleep(time.Second) // node 1 runs alone for a while, with no reachable peer
	c.start(2)
	c.start(3)
	c.leader()
	for i := range c.addrs {
		put(t, c.client(i+1), "k", "v")
	}
	// If the start was very slow, a warning about an unreachable peer is legitimate.
	quick := time.Since(begin) < 5*time.Second
	for i := range c.addrs {
		for line := range strings.Lines(c.nodes[i].log.String()) {
			if quick || !strings.Contains(line, "peer is ") {
				require.NotContains(t, line, "peer")
			}
		}
	}
}

func TestUnwritableRecordingIsReportedAtStartup(t *testing.T) {
	t.Parallel()
	_, log, code := run(t, "serve", "--data-dir", t.TempDir(), "--client-listen", "127.0.0.1:0",
		"--peer-listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0",
		"--record", filepath.Join(t.TempDir(), "missing", "file"))
	require.Equal(t, cli.ExitUnmet, code)
	build, log, _ := strings.Cut(log, "\n") // every log begins with the version
	require.Contains(t, build, "version=")
	require.Contains(t, log, "recording: open")
	require.Equal(t, 1, strings.Count(log, "\n"), log)
}

func TestDirectoryOfAnotherClusterIsRefused(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	c.leader()
	require.NoError(t, c.stop(1))
	args := c.arguments(1)
	_, log, code := run(t, append(args, "--cluster", "other")...)
	require.Equal(t, cli.ExitUnmet, code)
	require.Contains(t, log, `belongs to node 1 of cluster "test"`)
	require.Contains(t, log, "move it aside")
	require.NotRegexp(t, "delete|remove", log)
	_, log, code = run(t, append(args, "--window", "512")...)
	require.Equal(t, cli.ExitUnmet, code)
	require.Contains(t, log, "window of 1024 slots")
	require.Contains(t, log, " 512")
}

func TestDamagedLogIsReportedWithFileAndOffsetAndRepaired(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	client := c.client(2) // node 2 has stored every write that it acknowledges
	for range 20 {
		put(t, client, "k", strings.Repeat("v", 1000))
	}
	require.NoError(t, c.stop(2))
	segments, err := filepath.Glob(filepath.Join(c.dataDir(2), "log-*"))
	require.NoError(t, err)
	require.NotEmpty(t, segments)
	f, err := os.OpenFile(segments[0], os.O_RDWR, 0)
	require.NoError(t, err)
	_, err = f.WriteAt([]byte("damage"), 4096+10_000)
	require.NoError(t, err)
	require.NoError(t, f.Close())
	c.start(2)
	var log string
	c.eventually("the repair", func() bool {
		put(t, client, "k", "v")
		log = c.nodes[1].log.String()
		return strings.Contains(log, "has been replaced")
	})
	require.Contains(t, log, filepath.Base(segments[0]))
	require.Contains(t, log, c.dataDir(2))
	require.Regexp(t, `at (byte )?\d+|offset \d+|:\d+`, log)
}

func TestNodeShutsDownCleanlyOnRequest(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	leader := c.leader()
	put(t, c.client(leader), "k", "v")
	for i := range c.addrs {
		require.NoError(t, c.stop(i+1), "exit code 0")
	}
	c.startAll()
	retry(t, func(ctx context.Context) error {
		answer, err := c.client().Get(ctx, "k")
		if err == nil {
			require.EqualValues(t, 1, answer.Count)
		}
		return err
	})
}

func TestGarbageOnThePeerPortChangesNothing(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	c.leader()
	for _, garbage := range []string{
		"\x00\x01\x02", strings.Repeat("x", 1<<20), "GET / HTTP/1.1\r\nHost: a\r\n\r\n",
		"GET /peer HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n" +
			"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n" +
			"\x82\x85abcdhello",
	} {
		conn, err := net.Dial("tcp", c.addrs[0].peer)
		require.NoError(t, err)
		_ = conn.SetDeadline(time.Now().Add(5 * time.Second))
		_, _ = conn.Write([]byte(garbage))
		_, _ = conn.Read(make([]byte, 1024))
		require.NoError(t, conn.Close())
	}
	put(t, c.client(1), "k", "v")
}

func TestWipedInitialMemberIsALearnerUntilReplaced(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	client := c.client(1)
	put(t, client, "k", "v")
	c.kill(3)
	require.NoError(t, os.RemoveAll(c.dataDir(3)))
	c.start(3)
	c.eventually("node 3 to say that it learns", func() bool {
		return strings.Contains(c.nodes[2].log.String(), "wiped or replaced") &&
			strings.Contains(c.nodes[0].log.String(), "wiped or replaced")
	})
	put(t, client, "k", "v2") // nodes 1 and 2 still form a majority
	c.kill(2)
	short, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	_, err := client.Put(short, "k", "v3")
	require.Error(t, err, "the wiped node must not help to choose")
	c.start(2)
	c.leader()
	c.eventually("the new disk to be admitted", func() bool {
		_, _, code := run(t, "member", "replace", "3", "--endpoint", c.addrs[0].client)
		return code == 0
	})
	c.kill(2)
	put(t, client, "k", "v4") // succeeds only if node 3 votes with its new disk
}

func TestMembersAreChangedFromTheCommandLine(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	c.leader()
	c.eventually("node 1 to know who leads", func() bool {
		out, _, _ := run(t, "member", "list", "--endpoint", c.addrs[0].client)
		return strings.Contains(out, "leader")
	})
	out := c.member(1, "list")
	require.Contains(t, out, "era 1, from slot 1: quorums of 2 to prepare, 2 to accept")
	require.Equal(t, 1, strings.Count(out, "leader"), out)
	out = c.member(2, "remove", "3", "--era", "1", "--quorums", "1/2")
	require.Contains(t, out, "era 2")
	require.Contains(t, out, "quorums of 1 to prepare, 2 to accept")
	c.eventually("node 3 to close its client port", func() bool {
		return get(c.addrs[2].client, "/version") == ""
	})
	put(t, c.client(1), "k", "v") // node 1 then knows of the removal too
	_, log, code := run(t, "member", "add", "3", "--era", "1", "--endpoint", c.addrs[0].client)
	require.Equal(t, cli.ExitUnmet, code)
	require.Contains(t, log, "era 2, not era 1")
	require.NotContains(t, c.member(1, "list"), "learner")
	_, log, code = run(t, "member", "add", "3", "--endpoint", c.addrs[0].client)
	require.Equal(t, cli.ExitUnmet, code)
	require.Contains(t, log, "not majorities")
	c.eventually("node 3 to stay removed", func() bool {
		return !strings.Contains(c.member(1, "list"), "learner") &&
			strings.Contains(c.httpGet(3, "/healthz"), "was removed")
	})
	c.member(1, "add", "3", "--quorums", "2/2", "--wait", "30s")
	out, _, _ = run(t, "status", "--endpoint", c.addrs[0].client)
	require.Contains(t, out, "survives 1 more failure")
	put(t, c.client(3), "k", "v")
	for range 2 {
		leader := c.leader()
		successor := leader%clusterSize + 1
		bystander := 6 - leader - successor
		// On a busy machine, another node may win, or replace the successor at once.
		c.eventually("the successor to lead", func() bool {
			_, _, code := run(t, "member", "lead", strconv.Itoa(successor), "--wait", "30s",
				"--endpoint", c.addrs[bystander-1].client)
			return code == 0 && c.leader() == successor
		})
	}
}

func TestOutOfRangeMemberIDIsNotFound(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	c.leader()
	client := c.client(1)
	for _, id := range []uint64{0, paxos.MaxNodes, 1 << 32, 0x8e9e05c52164694d} {
		_, err := client.MemberRemove(t.Context(), id)
		require.Equal(t, rpctypes.ErrMemberNotFound, err)
		_, err = client.MemberPromote(t.Context(), id)
		require.Equal(t, rpctypes.ErrMemberNotFound, err)
		_, err = client.MoveLeader(t.Context(), id)
		require.ErrorIs(t, err, rpctypes.ErrBadLeaderTransferee)
	}
}

func TestMemberListReportsNoClusterBeforeBootstrap(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t)
	c.start(1)
	require.Contains(t, c.member(1, "list"), "not in a cluster yet")
}

func TestInvalidMemberCommandErrorNamesTheExpectedInput(t *testing.T) {
	t.Parallel()
	for args, expected := range map[string]string{
		"add":                    "one argument",
		"add x":                  "from 1 to 15",
		"add 16":                 "from 1 to 15",
		"list 1":                 "takes no argument",
		"remove 1 --quorums 2":   "such as 2/2",
		"remove 1 --quorums 0/2": "such as 2/2",
		"add 1 --wait 2h":        "to 1h",
		"list --endpoint x":      "must be HOST:PORT",
	} {
		_, log, code := run(t, append([]string{"member"}, strings.Fields(args)...)...)
		require.Equal(t, cli.ExitBad, code, args)
		require.Contains(t, log, expected, args)
	}
	// a URL is accepted too
	_, log, code := run(t, "member", "list", "--endpoint", "http://127.0.0.1:1")
	require.Equal(t, cli.ExitUnmet, code)
	require.Contains(t, log, "connection refused")
}
