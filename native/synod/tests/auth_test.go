package tests

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/core/kv"
	"github.com/synodlab/synod/native/internal/certs"
	"github.com/synodlab/synod/native/internal/certs/certstest"
)

func TestEtcdctlManagesUsersAsWithEtcd(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	tool := buildEtcdctl(t)
	c := newProcessCluster(t, "--election", "5s", "--bcrypt-cost", "4")
	c.startAll()
	follower := c.leader()%3 + 1
	c.awaitAllPeers(follower)
	compareTranscript(t, "testdata/auth.txt", tool, c.addrs[follower-1].client)
}

// awaitAllPeers waits until a node is connected to all others. The first user cannot be created
// before that.
func (c *processCluster) awaitAllPeers(number int) {
	c.eventually("all nodes to be connected", func() bool {
		return strings.Contains(c.httpGet(number, "/metrics"), "\nsynod_peers_connected 2\n") &&
			strings.HasPrefix(c.httpGet(number, "/healthz"), "ok")
	})
}

// TestUsersSurviveDiskLossAndLeaderChanges uses two client certificates: one for root, and one
// whose name is not a user.
func TestUsersSurviveDiskLossAndLeaderChanges(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	const password = "a password in the clear"
	c, ctx := newTLSCluster(t), t.Context()
	start := func(number int) {
		c.start(number, append(c.tlsFlags("node-"+strconv.Itoa(number)), "--snapshot-mib", "1",
			"--bcrypt-cost", "4")...)
	}
	ok := func(_ any, err error) { t.Helper(); require.NoError(t, err) }
	for i := range 3 {
		start(i + 1)
	}
	c.awaitAllPeers(1)
	stranger := c.tls
	certstest.Issue(t, c.dir, "root", certs.Subject{Name: "root"}, time.Hour)
	c.tls = c.clientConfig("root")
	root := c.client(1)
	c.tls = stranger
	ok(root.UserAddWithOptions(ctx, "root", "", &clientv3.UserAddOptions{NoPassword: true}))
	ok(root.UserGrantRole(ctx, "root", "root"))
	ok(root.UserAdd(ctx, "ann", password))
	ok(root.RoleAdd(ctx, "app"))
	ok(root.RoleGrantPermission(ctx, "app", "a", "",
		clientv3.PermissionType(clientv3.PermReadWrite)))
	ok(root.UserGrantRole(ctx, "ann", "app"))
	ok(root.AuthEnable(ctx))
	login, err := root.Authenticate(ctx, "ann", password)
	require.NoError(t, err)
	holdsAt := func(number int) {
		client := c.client(number)
		retry(t, func(ctx context.Context) error {
			ctx = metadata.AppendToOutgoingContext(ctx, "token", login.Token)
			_, err := client.Put(ctx, "a", "1")
			return err
		})
		_, err := client.Get(ctx, "a", clientv3.WithSerializable())
		require.ErrorIs(t, err, rpctypes.ErrPermissionDenied)
		require.Contains(t, c.httpGet(number, "/health?serializable=true"), `"true"`)
	}
	command := func(name, cert string, args ...string) string {
		out, log, _ := run(t, append([]string{name, "--endpoint", c.addrs[2].client,
			"--cacert", c.file("ca.crt"), "--cert", c.file(cert + ".crt"),
			"--key", c.file(cert + ".key")}, args...)...)
		return out + log
	}
	member := func(cert string, args ...string) string { return command("member", cert, args...) }
	c.kill(2)
	logs, _ := filepath.Glob(filepath.Join(c.dataDir(1), "log-*"))
	log, err := os.ReadFile(logs[0])
	require.NoError(t, err)
	for text, held := range map[string]bool{"$2a$04$": true, password: false, login.Token: false} {
		require.Equal(t, held, bytes.Contains(log, []byte(text)), text)
	}
	start(2)
	holdsAt(2)

	c.eventually("the first file of each log to go", func() bool {
		put(t, root, "large", strings.Repeat("v", 1<<20))
		left, _ := filepath.Glob(
			filepath.Join(c.processCluster.dir, "node[12]", filepath.Base(logs[0])))
		now, err := root.Delete(ctx, "large")
		if err == nil {
			_, _ = root.Compact(ctx, now.Header.Revision) // only to keep the snapshots small
		}
		return len(left) == 0
	})
	c.kill(3)
	require.NoError(t, os.RemoveAll(c.dataDir(3)))
	start(3)
	require.Contains(t, member("client", "replace", "3", "--wait", "1m"), "no user has the name")
	holdsAt(3)
	require.Contains(t, member("root", "lead", "1", "--user", "ann:"+password), "permission denied")
	require.Contains(t, member("root", "replace", "3", "--wait", "1m"), "era 2")

	dir := filepath.Join(t.TempDir(), "data")
	out, _, _ := run(t, "restore", saveSnapshot(t, root), "--data-dir", dir)
	require.Contains(t, out, "users 2, roles 1, authentication enabled")
	require.Equal(t, kv.UserEmpty, readFromDir(t, dir, "synod", 1, "a").Code)

	c.kill(1)
	c.kill(2)
	require.Contains(t, member("client", "list", "--user", "ann", "--password", password), "voter")
	require.Contains(t, member("client", "list", "--user", "ann:wrong"), "authentication failed")
	trace := filepath.Join(t.TempDir(), "trace.jsonl")
	require.Contains(t, command("trace", "root", "--out", trace, "--user", "ann:"+password),
		"permission denied")
	require.NoFileExists(t, trace)
	require.FileExists(t, trace, command("trace", "root", "--out", trace))
}
