package tests

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/synod/internal/app"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// These tests cover the features of etcd, other than its key-value API, that operators and programs
// rely on.

func TestEveryEtcdFlagIsSupportedOrExplained(t *testing.T) {
	t.Parallel()
	serve, _, err := app.Command().Find([]string{"serve"})
	require.NoError(t, err)
	manual := readDocument(t, manualDir+"reference/etcd-flags.md")
	for _, name := range strings.Fields(readDocument(t, "testdata/etcd-flags.txt")) {
		listed := strings.TrimPrefix(name, "experimental-")
		for _, family := range []string{"discovery-", "distributed-tracing-", "grpc-keepalive-"} {
			if strings.HasPrefix(listed, family) {
				listed = family + "*"
			}
		}
		require.True(t, strings.Contains(manual, "`--"+listed+"`"), name)
		if serve.Flags().Lookup(name) == nil {
			err := serve.ParseFlags([]string{"--" + name + "=x"})
			require.Contains(t, cli.SuggestFlag(serve, err), "a flag of etcd", name)
		}
	}
	err = serve.ParseFlags([]string{"-listen-client-urls=x"})
	require.Contains(t, cli.SuggestFlag(serve, err), "use --client-listen")
}

func TestSettingsOfEtcdAreNeverIgnoredSilently(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "etcd.yaml")
	require.NoError(t, os.WriteFile(file, []byte("name: a\nelection-timeout: 1000\n"+
		"client-transport-security:\n  cert-file: a.crt\n"), 0o600))
	c := synod(t.Context(), "serve", "--config", file)
	c.Env = append(c.Env, "ETCD_CERT_FILE=secret", "ETCD_INITIAL_CLUSTER=secret",
		"ETCD_ROOT_PASSWORD=secret", "ETCD_SERVICE_HOST=secret", "ETCD_CLIENT_PORT_2379_TCP=secret")
	out, err := c.CombinedOutput()
	require.Error(t, err)
	for _, text := range []string{"use --election", "use --cert-file", "set SYNOD_CERT_FILE",
		"use --peers", "ETCD_ROOT_PASSWORD is set"} {
		require.Contains(t, string(out), text)
	}
	require.NotRegexp(t, "secret|SERVICE|_PORT_", string(out))
}

func TestNodeListensOnEveryKindOfAddress(t *testing.T) {
	t.Parallel()
	c := newTLSCluster(t)
	short, err := os.MkdirTemp("", "s") // socket paths are limited to about 100 bytes
	require.NoError(t, err)
	defer os.RemoveAll(short)
	socket, plain, metrics := filepath.Join(short, "socket"), c.addrs[1].client, c.addrs[1].http
	for range 2 { // the second start finds the socket file that the killed process left
		c.start(1, append(c.tlsFlags("node-1"), "--peers", "1="+c.addrs[0].peer, "--name", "first",
			"--client-listen", "unix://"+socket+",http://"+plain, "--enable-pprof",
			"--listen-metrics-urls", "http://"+metrics, "--log-format", "json",
			"--log-level", "info", "--quota-backend-bytes", "200MB")...)
		for _, endpoint := range []string{"unix://" + socket, "http://" + plain} {
			client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint},
				Logger: zap.NewNop()})
			require.NoError(t, err)
			put(t, client, "k", "v")
			require.NoError(t, client.Close())
		}
		members, err := c.client(1).MemberList(t.Context())
		require.NoError(t, err)
		require.Equal(t, "first", members.Members[0].Name)
		require.Contains(t, get(metrics, "/metrics"), "etcd_server_quota_backend_bytes 2e+08")
		c.eventually("/livez", func() bool { return strings.HasPrefix(get(metrics, "/livez"), "ok") })
		require.Contains(t, get(metrics, "/v3/kv/range"), "404")
		require.Contains(t, get(metrics, "/debug/pprof/"), "404")
		require.Contains(t, get(plain, "/debug/pprof/"), "goroutine")
		c.kill(1)
	}
	for line := range strings.Lines(c.nodes[0].log.String()) {
		require.True(t, json.Valid([]byte(line)), line)
	}
}

func TestTLSClientPortServesEveryPathOverHTTP2(t *testing.T) {
	t.Parallel()
	c := newTLSCluster(t)
	c.start(1, append(c.tlsFlags("node-1"), "--peers", "1="+c.addrs[0].peer)...)
	put(t, c.client(1), "foo", "bar")
	transport := &http.Transport{TLSClientConfig: c.tls.Clone(), ForceAttemptHTTP2: true}
	defer transport.CloseIdleConnections()
	client, url := http.Client{Transport: transport}, "https://"+c.addrs[0].client
	post := func(path, body string) io.ReadCloser {
		answer, err := client.Post(url+path, "application/json", strings.NewReader(body))
		require.NoError(t, err)
		require.Equal(t, "HTTP/2.0 200 OK", answer.Proto+" "+answer.Status)
		t.Cleanup(func() { _ = answer.Body.Close() })
		return answer.Body
	}
	for path, body := range map[string]string{"/v3/kv/range": `{"key":"Zm9v"}`,
		"/v3/watch": `{"create_request":{"key":"Zm9v","start_revision":1}}`} {
		var message json.RawMessage
		for answers := json.NewDecoder(post(path, body)); !bytes.Contains(message,
			[]byte("YmFy")); {
			require.NoError(t, answers.Decode(&message))
		}
	}
	health, err := client.Get(url + "/health")
	require.NoError(t, err)
	require.NoError(t, health.Body.Close())
	require.Equal(t, "HTTP/2.0 200 OK", health.Proto+" "+health.Status)
}

func TestRevokingANodesCertificateEndsItsConnections(t *testing.T) {
	t.Parallel()
	c := newTLSCluster(t)
	revoke := func(files ...string) {
		_, log, code := run(t, append([]string{"cert", "revoke", "--dir", c.dir}, files...)...)
		require.Zero(t, code, log)
	}
	revoke()
	for i := range c.addrs {
		c.start(i+1, append(c.tlsFlags(fmt.Sprint("node-", i+1)), "--client-crl-file",
			c.file("revoked.crl"))...)
	}
	put(t, c.client(3), "k", "v")
	revoke(c.file("node-3.crt"))
	c.awaitLog(1, "its certificate has been revoked")
	c.eventually("node 3 to be alone", func() bool {
		return strings.Contains(c.httpGet(3, "/metrics"), "\nsynod_peers_connected 0\n")
	})
	put(t, c.client(1), "k", "w")
	require.Error(t, c.tryConnect(c.clientConfig("node-3")))
	require.NoError(t, c.tryConnect(c.clientConfig("node-2")))
}

func TestRaisedSizeLimitsApplyToAnExistingClusterAndItsBackup(t *testing.T) {
	testenv.Slow(t)
	testenv.NoRace(t)
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	open := func(number int) *clientv3.Client {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{c.addrs[number-1].client},
			MaxCallSendMsgSize: 64 << 20, Logger: zap.NewNop()})
		require.NoError(t, err)
		t.Cleanup(func() { _ = client.Close() })
		put(t, client, "ready", "")
		return client
	}
	strict, value := open(2), strings.Repeat("v", 32<<20-100)
	require.NoError(t, c.stop(1))
	c.start(1, "--max-txn-ops", "16384", "--max-request-bytes", "32MiB")
	generous := open(1)
	puts := make([]clientv3.Op, 16385)
	for i := range puts {
		puts[i] = clientv3.OpPut(fmt.Sprint("many/", i), strings.Repeat("v", 200))
	}
	_, err := strict.Txn(t.Context()).Then(puts[:129]...).Commit()
	require.ErrorIs(t, err, rpctypes.ErrTooManyOps)
	_, err = generous.Txn(t.Context()).Then(puts...).Commit()
	require.ErrorIs(t, err, rpctypes.ErrTooManyOps)
	_, err = strict.Put(t.Context(), "large", value[:1600<<10])
	require.ErrorIs(t, err, rpctypes.ErrRequestTooLarge)
	retry(t, func(ctx context.Context) error {
		_, err := generous.Txn(ctx).Then(puts[1:]...).Commit()
		return err
	})
	put(t, generous, "large", value)
	put(t, strict, strings.Repeat("k", 40_000), "v")
	retry(t, func(ctx context.Context) error {
		got, err := strict.Get(ctx, "large")
		require.True(t, err != nil || string(got.Kvs[0].Value) == value)
		return err
	})

	snapshot, err := strict.SnapshotWithVersion(t.Context())
	require.NoError(t, err)
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, err = io.Copy(z, snapshot.Snapshot)
	require.NoError(t, err)
	require.NoError(t, z.Close())
	file := filepath.Join(c.dir, "backup.db.gz")
	restore := func(content []byte) string {
		require.NoError(t, os.WriteFile(file, content, 0o600))
		out, log, _ := run(t, "restore", file, "--data-dir", filepath.Join(c.dir, "restored"))
		return out + log
	}
	require.Contains(t, restore(packed.Bytes()[:packed.Len()/2]), "cannot be unpacked")
	require.Contains(t, restore([]byte("PK\x03\x04")), "packed with zip")
	require.Contains(t, restore(packed.Bytes()), "--max-request-bytes 33MiB --max-txn-ops 16384")
}

func TestRemovedMemberIsExcludedUntilAddedAgain(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	client := c.client(1)
	put(t, c.client(3), "k", "before")
	c.member(1, "remove", "3")
	for range 2 { // the node must still be removed after a restart
		c.eventually("node 3 to report its removal", func() bool {
			return strings.Contains(c.httpGet(3, "/healthz"), "synod member add")
		})
		put(t, client, "secret", "written after the removal")
		members, err := client.MemberList(t.Context())
		require.NoError(t, err)
		require.Len(t, members.Members, 2)
		_, err = client.MemberPromote(t.Context(), 3)
		require.ErrorIs(t, err, rpctypes.ErrMemberNotFound)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		_, err = c.client(3).Get(ctx, "k", clientv3.WithSerializable())
		cancel()
		require.Error(t, err)
		require.NoError(t, c.stop(3))
		logs, err := filepath.Glob(filepath.Join(c.dataDir(3), "log-*"))
		require.NoError(t, err)
		for _, name := range logs {
			require.False(t, strings.Contains(readDocument(t, name), "written after the removal"))
		}
		c.start(3)
	}
	c.member(1, "add", "3", "--wait", "1m")
	put(t, c.client(3), "k", "after")
}

func TestNodeRemovedWhileDownLearnsOfItsRemoval(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	put(t, c.client(2), "k", "v")
	require.NoError(t, c.stop(3))
	put(t, c.client(1), "k", "v")
	c.member(1, "remove", "3")
	c.start(3)
	c.eventually("node 3 to report its removal", func() bool {
		return strings.Contains(c.httpGet(3, "/healthz"), "was removed")
	})
}

func TestReportedRaftTermNeverDecreases(t *testing.T) {
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	client, highest := c.client(3), uint64(0)
	check := func() {
		retry(t, func(ctx context.Context) error {
			s, err := client.Status(ctx, c.addrs[2].client)
			if err == nil {
				require.GreaterOrEqual(t, s.RaftTerm, highest)
				highest = s.RaftTerm
			}
			return err
		})
	}
	put(t, client, "k", "v")
	require.NoError(t, c.stop(3))
	for _, leader := range []int{1, 2, 1} {
		c.lead(leader)
	}
	c.start(3)
	put(t, client, "k", "v")
	// The node reports a term only once it has saved it, which can take longer than the put.
	c.eventually("node 3 to report the newest term", func() bool {
		check()
		return highest > 2
	})
	c.kill(1)
	c.kill(2)
	c.eventually("node 3 to lose its leader", func() bool {
		check()
		return strings.Contains(c.httpGet(3, "/healthz"), "no leader")
	})
	require.NoError(t, c.stop(3))
	c.start(3)
	check()
}

func TestOneMillionLeasesSurviveARestart(t *testing.T) {
	testenv.Soak(t)
	testenv.NoRace(t)
	c := newProcessCluster(t)
	c.startAll()
	client := c.client(c.leader())
	var clients sync.WaitGroup
	for range 1000 {
		clients.Go(func() {
			for range 1000 {
				retry(t, func(ctx context.Context) error {
					_, err := client.Grant(ctx, 100_000)
					return err
				})
			}
		})
	}
	clients.Wait()
	for i := range c.addrs {
		c.kill(i + 1)
	}
	c.startAll()
	put(t, c.client(1), "k", "v")
	c.eventually("all leases", func() bool {
		return strings.Contains(c.httpGet(1, "/metrics"), "\nsynod_store_leases 1")
	})
	require.Regexp(t, `\nsynod_store_leases 1(\.\d+)?e\+06\n`, c.httpGet(1, "/metrics"))
}
