package tests

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

func (c *processCluster) clientEndpoints() string {
	return c.addrs[0].client + "," + c.addrs[1].client + "," + c.addrs[2].client
}

// requireBackupHolds restores a backup, and checks the value of the key "greeting".
func requireBackupHolds(t *testing.T, file, want string) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "data")
	requireExit(t, 0, "restore", file, "--data-dir", dir, "--cluster", "restored")
	require.Equal(t, want, string(readFromDir(t, dir, "restored", 1, "greeting").KVs[0].Value))
}

func TestStoreIsBackedUpWithTLSAndUsersAndWithoutAQuorum(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c, ctx, dir := newTLSCluster(t), t.Context(), t.TempDir()
	for n := 1; n <= clusterSize; n++ {
		c.start(n, append(c.tlsFlags("node-"+strconv.Itoa(n)), "--bcrypt-cost", "4")...)
	}
	c.awaitAllPeers(1)
	client := c.client(1)
	put(t, client, "greeting", "hello")
	ok := func(_ any, err error) { t.Helper(); require.NoError(t, err) }
	ok(client.UserAdd(ctx, "root", "secret"))
	ok(client.UserAdd(ctx, "guest", "secret"))
	ok(client.UserGrantRole(ctx, "root", "root"))
	ok(client.AuthEnable(ctx))
	backup := func(code int, user string, args ...string) string {
		t.Helper()
		return requireExit(t, code, append([]string{"backup", "--endpoint", c.clientEndpoints(),
			"--cacert", c.file("ca.crt"), "--cert", c.file("client.crt"),
			"--key", c.file("client.key"), "--user", user}, args...)...)
	}
	counted := func() (sum int) {
		pattern := regexp.MustCompile(`\nsynod_backups_total (\d+)\n`)
		for n := 1; n <= clusterSize; n++ {
			if m := pattern.FindStringSubmatch(c.httpGet(n, "/metrics")); m != nil {
				count, _ := strconv.Atoi(m[1])
				sum += count
			}
		}
		return sum
	}

	require.Contains(t, backup(cli.ExitUnmet, "guest:secret", "--dir="+dir), "root role")
	require.Contains(t, backup(cli.ExitUnmet, "root:wrong", "--dir="+dir), "password")
	require.Contains(t, backup(0, "root:secret", "--dir="+dir, "--keep=1"), ": keys 1, ")
	require.Equal(t, 1, counted())
	files, _ := filepath.Glob(filepath.Join(dir, "*"))
	require.Len(t, files, 1)
	require.Regexp(t, `keys 1, versions 1, leases 0, compacted at \d+, users 2`,
		requireExit(t, 0, "restore", files[0], "--data-dir", t.TempDir()))

	c.kill(1)
	c.kill(2)
	before := counted()
	backup(0, "root:secret", "--dir="+dir, "--keep=1", "--allow-stale")
	require.Equal(t, before, counted())
	require.FileExists(t, files[0])
	files, _ = filepath.Glob(filepath.Join(dir, "*-stale-*"))
	require.Len(t, files, 1)
}

func TestNodeWithoutALeaderIsBackedUpOnlyWithAllowStale(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	c := newProcessCluster(t)
	c.startAll()
	put(t, c.client(), "greeting", "hello")
	backup := func(code int, file string, flags ...string) string {
		return requireExit(t, code, append([]string{"backup", file, "--endpoint",
			c.addrs[2].client}, flags...)...)
	}
	fresh, stale := filepath.Join(c.dir, "fresh"), filepath.Join(c.dir, "stale")
	require.NotContains(t, backup(0, fresh), "synod:", "no warning")
	requireBackupHolds(t, fresh, "hello")
	c.kill(1)
	c.kill(2)
	require.Contains(t, backup(cli.ExitUnmet, stale), "--allow-stale")
	backup(0, stale, "--allow-stale")
	requireBackupHolds(t, stale, "hello")
}

// The label that names the cluster must not disturb etcd.
func TestEtcdRestoresABackup(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	server, tool := buildEtcdProgram(t, "server"), buildEtcdProgram(t, "etcdutl")
	c := newProcessCluster(t)
	c.startAll()
	populateStore(t, c.client())
	file, dir := filepath.Join(c.dir, "backup.db"), filepath.Join(c.dir, "default.etcd")
	requireExit(t, 0, "backup", file, "--endpoint", c.clientEndpoints())
	out, err := exec.CommandContext(t.Context(), tool, "snapshot", "restore", file, "--data-dir",
		dir).CombinedOutput()
	require.NoError(t, err, "%s", out)
	restored, stop := startEtcd(t, server, dir)
	defer stop()
	require.Equal(t, visibleState(t, c.client()), visibleState(t, restored))
	populateStore(t, restored)
}

// The settings that ship for the timer and the CronJob are run against a real node.
func TestShippedBackupSettingsWork(t *testing.T) {
	t.Parallel()
	c := newTLSCluster(t)
	for n := 1; n <= clusterSize; n++ {
		c.start(n, c.tlsFlags("node-"+strconv.Itoa(n))...)
	}
	put(t, c.client(), "greeting", "hello")
	testenv.WriteFile(t, filepath.Join(c.dir, "synod.yaml"), // as in a folder from `synod init`
		[]byte("cacert: ca.crt\ncert: node-1.crt\nkey: node-1.key\nendpoint: "+c.clientEndpoints()))
	var saved string
	for file, setting := range map[string]string{
		"../../../.ci/package/synod-backup.default": `(?m)^#?(SYNOD_\w+)=(.+)$`,
		"../../kubernetes/backup.yaml":              `name: (SYNOD_\w+),?\s+value: "?([^"}\n]+)`,
	} {
		dir := t.TempDir()
		local := strings.NewReplacer("/tls", c.dir, "/etc/synod", c.dir)
		command := synod(t.Context(), "backup")
		text := readDocument(t, file)
		for _, m := range regexp.MustCompile(setting).FindAllStringSubmatch(text, -1) {
			value := cmp.Or(map[string]string{"SYNOD_DIR": dir, "SYNOD_USER": "root:secret",
				"SYNOD_ENDPOINT": c.clientEndpoints()}[m[1]], local.Replace(m[2]))
			command.Env = append(command.Env, m[1]+"="+value)
		}
		out, err := command.CombinedOutput()
		require.NoError(t, err, "%s: %s", file, out)
		require.NotContains(t, string(out), "is not a synod flag")
		files, _ := filepath.Glob(filepath.Join(dir, "*.db"))
		require.Len(t, files, 1)
		saved = files[0]
	}

	var job struct {
		Spec struct {
			Template struct {
				Spec struct{ Containers []struct{ Args []string } }
			}
		}
	}
	_, text, _ := strings.Cut(readDocument(t, "../../kubernetes/restore.yaml"), "\n---\n")
	local := strings.NewReplacer("/backups/BACKUP_FILE", saved, "/data/synod", t.TempDir())
	require.NoError(t, yaml.Unmarshal([]byte(local.Replace(text)), &job))
	requireExit(t, 0, job.Spec.Template.Spec.Containers[0].Args...)
}

func TestSystemdAcceptsTheUnits(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	program, err := os.Executable()
	require.NoError(t, err)
	dir, args := t.TempDir(), []string{"verify", "--man=no"}
	for _, unit := range []string{"synod.service", "synod-backup.service", "synod-backup.timer"} {
		text := readDocument(t, "../../../.ci/package/"+unit)
		args = append(args, filepath.Join(dir, unit))
		testenv.WriteFile(t, filepath.Join(dir, unit),
			[]byte(strings.ReplaceAll(text, "/usr/bin/synod", program)))
	}
	out, err := exec.CommandContext(t.Context(), testenv.Program(t, "systemd-analyze"),
		args...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.NotContains(t, string(out), "synod", "a misspelled setting is only a warning")
}
