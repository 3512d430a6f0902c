package programs

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/synodlab/synod/native/bench/internal/servers"
)

const patroniConfig = `scope: demo
name: pg%[1]d
restapi: {listen: "%[2]s", connect_address: "%[2]s"}
etcd3: {hosts: "%[4]s", protocol: https, cacert: %[5]s/ca.crt, username: patroni, password: secret}
bootstrap:
  dcs: {ttl: 20, loop_wait: 2, retry_timeout: 8}
  initdb: [no-sync, auth: trust]
postgresql:
  listen: "%[3]s"
  connect_address: "%[3]s"
  data_dir: %[5]s/pg%[1]d
  pgpass: %[5]s/pgpass%[1]d
  bin_dir: %[6]s
  parameters: {unix_socket_directories: %[5]s}
  authentication:
    superuser: {username: postgres}
    replication: {username: replicator, password: secret}
`

func TestPatroniFailsOverOnlyWhenItsPrimaryFails(t *testing.T) {
	x := startSynod(t, "--client-cert-auth=false", "--list-without-login")
	x.addUsers()
	binaries, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	require.NotEmpty(t, binaries, "PostgreSQL is missing")
	bin, dir := binaries[len(binaries)-1], worldWritableDir(t)
	run(t, "install", "-m", "644", x.file("ca.crt"), dir)
	api := func(i int) string { return servers.Address(firstPort + 10 + i) }
	is := func(i int, role string) bool {
		code, _ := x.request("GET", "http://"+api(i)+"/"+role, "")
		return code == http.StatusOK
	}
	psql := func(i int, sql string) []string {
		port := strconv.Itoa(firstPort + 12 + i)
		return []string{"-h", "127.0.0.1", "-p", port, "-U", "postgres", "-Atqc", sql}
	}
	query := func(i int, sql string) string { return run(t, bin+"/psql", psql(i, sql)...) }
	var agents [2]*exec.Cmd
	for i, role := range []string{"primary", "replica"} {
		config := filepath.Join(dir, role+".yaml")
		require.NoError(t, os.WriteFile(config, fmt.Appendf(nil, patroniConfig, i, api(i),
			servers.Address(firstPort+12+i), x.endpoints(""), dir, bin), 0o644))
		agents[i] = dropPrivileges(t, exec.Command("patroni", config))
		agents[i].Dir = dir
		runInBackground(t, agents[i], syscall.SIGTERM)
		eventually(t, "the "+role, func() bool { return is(i, role) })
	}

	query(0, "create table written (n serial)")
	rows := 0
	x.restartNodes(func() {
		// disturb calls this function several times. Together the calls last longer than the
		// primary's lease, so the primary has to renew it.
		for end := time.Now().Add(4 * time.Second); time.Now().Before(end); rows++ {
			query(0, "insert into written default values") // fails if the primary was demoted
			time.Sleep(200 * time.Millisecond)
		}
	})
	require.True(t, is(0, "primary") && is(1, "replica"))
	require.Equal(t, "1", query(0, "select timeline_id from pg_control_checkpoint()"))

	// Kill Patroni so that it cannot release its lease. The failover must wait for the lease to
	// expire.
	require.NoError(t, agents[0].Process.Kill())
	stop := dropPrivileges(t, exec.Command(bin+"/pg_ctl", "stop", "-D", dir+"/pg0"))
	require.NoError(t, stop.Run())
	eventually(t, "the failover", func() bool { return is(1, "primary") })
	require.Equal(t, strconv.Itoa(rows), query(1, "select count(*) from written"))

	x.requirePatroniFollowsRestore("http://" + api(1))

	// A restore is an outage, and ends all logins, so Patroni may demote the primary for a moment.
	const writeAndCount = "with w as (update written set n = n returning n) select count(*) from w"
	eventually(t, "a writable primary with all rows", func() bool {
		out, _ := exec.Command(bin+"/psql", psql(1, writeAndCount)...).Output()
		return string(out) == fmt.Sprintln(rows) && is(1, "primary")
	})
}

// requirePatroniFollowsRestore restores the cluster under a running Patroni. Patroni caches its
// settings by watching them, and changes them by comparing revisions.
func (x *cluster) requirePatroniFollowsRestore(url string) {
	await := func(method, body, want string) {
		eventually(x.t, "the setting "+want, func() bool {
			code, text := x.request(method, url+"/config", body)
			return code == http.StatusOK && strings.Contains(text, want)
		})
	}
	set := func(value string) {
		await("PATCH", `{"note": "`+value+`"}`, value)
		await("GET", "", value)
	}

	set("saved")
	file := x.backup()
	set("lost")
	x.restore(file)
	await("GET", "", "saved")
	set("later")
}

func (x *cluster) addUsers() {
	c, ctx := x.Clients[0], x.t.Context()
	must := func(_ any, err error) { require.NoError(x.t, err) }
	eventually(x.t, "all nodes to allow users", func() bool {
		_, err := c.RoleAdd(ctx, "root")
		return err == nil
	})
	must(c.RoleAdd(ctx, "patroni"))
	must(c.RoleGrantPermission(ctx, "patroni", "/service/", clientv3.GetPrefixRangeEnd("/service/"),
		clientv3.PermissionType(clientv3.PermReadWrite)))
	for _, name := range []string{"root", "patroni"} {
		must(c.UserAdd(ctx, name, "secret"))
		must(c.UserGrantRole(ctx, name, name))
	}
	must(c.AuthEnable(ctx))
	x.Password = "secret"
}

// worldWritableDir returns a temporary directory that other users can write to.
func worldWritableDir(t *testing.T) string {
	dir, err := os.MkdirTemp("", "patroni")
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	require.NoError(t, os.Chmod(dir, 0o777))
	return dir
}

// dropPrivileges makes c run as the user postgres if the test runs as root, because PostgreSQL
// refuses to run as root.
func dropPrivileges(t *testing.T, c *exec.Cmd) *exec.Cmd {
	if os.Getuid() == 0 {
		u, err := user.Lookup("postgres")
		require.NoError(t, err)
		uid, _ := strconv.Atoi(u.Uid)
		gid, _ := strconv.Atoi(u.Gid)
		c.SysProcAttr = &syscall.SysProcAttr{
			Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}}
	}
	return c
}
