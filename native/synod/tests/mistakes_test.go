package tests

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// This file tests slips that an operator can make with files and folders.

// newAdminFolder runs `synod init`, and returns the administrator's folder.
func newAdminFolder(t *testing.T) string {
	command := synod(t.Context(), "init", "--cluster", "test", "127.0.0.1")
	command.Dir = t.TempDir()
	out, err := command.CombinedOutput()
	require.NoError(t, err, string(out))
	return filepath.Join(command.Dir, "admin")
}

func TestRevokingAnOldCopyLocksNoNodeOut(t *testing.T) {
	t.Parallel()
	admin, old, in := newAdminFolder(t), t.TempDir(), filepath.Join
	cert := func(want int, args ...string) string {
		return requireExit(t, want, append([]string{"cert", "--config", admin}, args...)...)
	}
	require.NoError(t, os.CopyFS(old, os.DirFS(admin)))
	node, client, oldNode := in(admin, "node-1.crt"), in(admin, "root.crt"), in(old, "node-1.crt")
	cert(0, "renew", node, client)
	require.Contains(t, cert(2, "revoke", in(old, "root.crt"), oldNode), node)
	beside := in(admin, "node-1.bak.crt")
	require.NoError(t, os.Rename(oldNode, beside))
	require.Contains(t, cert(2, "revoke", beside), node)
	cert(0, "renew", node, client) // neither is revoked

	require.Contains(t, cert(0, "revoke", in(old, "root.crt")), client+" is revoked too")
	cert(2, "renew", client)
	cert(0, "revoke", node)
	cert(2, "renew", node)
	cert(0, "revoke", beside)
}

func TestReadOnlyCARenewsAllButRevokedCertificates(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newManualRunner(t, operatorHost)
	r.run(operatorHost, "synod cert cluster --peers 1=10.0.0.1:2380 && cp certs/*.crt . && "+
		"synod cert revoke client.crt && mount --bind -o ro certs certs")
	r.run(operatorHost, "synod cert renew node-1.crt && ! cmp node-1.crt certs/node-1.crt")
	require.Contains(t, r.run(operatorHost, "! synod cert renew client.crt 2>&1"), "revoked")
}

func TestRestoreWithTheAdministratorsFolderNamesTheNodesFolder(t *testing.T) {
	t.Parallel()
	admin := newAdminFolder(t)
	require.Contains(t,
		requireExit(t, 0, "restore", etcdSnapshotPath(t), "--data-dir", t.TempDir(),
			"--config", admin), "--config "+filepath.Join(admin, "..", "node-1")+"\n")
}

func TestRefusedTLSFileIsReportedUntilItIsPutBack(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newTLSCluster(t)
	c.start(1, append(c.tlsFlags("node-1"), c.listOnly(1))...)
	status := func() (out, log string, code int) {
		return run(t, "status", "--json", "--endpoint", c.addrs[0].client, "--cacert",
			c.file("ca.crt"), "--cert", c.file("client.crt"), "--key", c.file("client.key"))
	}
	require.NoError(t, os.Rename(c.file("node-1.crt"), c.file("previous")))
	require.NoError(t, os.Rename(c.file("node-2.crt"), c.file("node-1.crt")))
	c.eventually("the report", func() bool {
		out, _, code := status()
		return code == 1 && strings.Contains(out, "certificate_refused") &&
			strings.Contains(out, "node-1.crt")
	})
	require.Contains(t, requireExit(t, 1, "status", "--can-stop", "1", "--wait", "5s", "--endpoint",
		c.addrs[0].client, "--cacert", c.file("ca.crt"), "--cert", c.file("client.crt"), "--key",
		c.file("client.key")), "certificate_refused")
	for _, probe := range []string{"/healthz", "/readyz", "/livez"} {
		c.eventually(probe, func() bool { return strings.HasPrefix(c.httpGet(1, probe), "ok") })
	}
	require.NoError(t, os.Rename(c.file("previous"), c.file("node-1.crt")))
	c.eventually("the report to clear", func() bool { _, _, code := status(); return code == 0 })
}

func TestAuditLogMayBeInANewDataDirectoryButNotADash(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	require.Contains(t, requireExit(t, 2, append(c.arguments(1), "--audit-log", "-")...),
		"/dev/stdout")
	path := filepath.Join(c.dataDir(1), "audit.log")
	for _, key := range []string{"first", "second"} {
		c.start(1, c.listOnly(1), "--audit-log", path)
		put(t, c.client(1), key, "v")
		c.eventually("the record", func() bool {
			text, _ := os.ReadFile(path)
			return strings.Contains(string(text), key)
		})
		c.kill(1)
	}
}
