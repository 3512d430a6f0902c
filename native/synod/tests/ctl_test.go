package tests

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/synod/internal/cli"
)

// runLine runs a command line that may begin with variables, as in a shell. It checks the exit
// code, and returns both outputs.
func runLine(t *testing.T, code int, line string) string {
	t.Helper()
	args, env := strings.Fields(line), []string{"ETCDCTL_COMMAND_TIMEOUT=1m"}
	for ; strings.Contains(args[0], "="); args = args[1:] {
		env = append(env, args[0])
	}
	c := synod(t.Context(), args...)
	c.Env = append(c.Env, env...)
	out, _ := c.CombinedOutput()
	require.Equal(t, code, c.ProcessState.ExitCode(), "%s: %s", line, out)
	return string(out)
}

// newLoneNode starts node 1 as a cluster of its own. The addresses of the other nodes stay unused.
func newLoneNode(t *testing.T, flags ...string) *processCluster {
	c := newProcessCluster(t, flags...)
	c.start(1, "--peers", "1="+c.addrs[0].peer)
	c.leader()
	return c
}

func TestCtlPrintsWhatEtcdctlPrints(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	tool := filepath.Join(t.TempDir(), "ctl")
	script := fmt.Sprintf("exec env -i %s=1 GORACE=atexit_sleep_ms=0 PATH=\"$PATH\" "+
		"ETCDCTL_DIAL_TIMEOUT=1m ETCDCTL_COMMAND_TIMEOUT=1m '%s' ctl \"$@\"\n", runAsSynodEnv,
		os.Args[0])
	testenv.WriteScript(t, tool, script)
	for _, file := range []string{transcriptFile, "testdata/auth.txt"} {
		c := newLoneNode(t, "--bcrypt-cost", "4")
		r := &transcriptRunner{t: t, tool: tool, endpoint: c.addrs[0].client}
		_, all := readTranscript(t, file)
		for _, x := range all {
			if !strings.HasPrefix(x.line, "downgrade") {
				require.Equal(t, x.output, r.run(x), x.line)
			}
		}
	}
}

func TestCtlRanksEtcdctlVariablesLast(t *testing.T) {
	t.Parallel()
	c := newLoneNode(t)
	up, down := c.addrs[0].client, c.addrs[1].client
	right, stale := "ETCDCTL_API=3 ETCDCTL_ENDPOINTS="+up, "ETCDCTL_ENDPOINTS="+down
	for _, line := range []string{
		right + " put key —value",
		stale + " put key v --endpoints " + up,
		stale + " SYNOD_ENDPOINT=" + up + " ctl put key v",
		stale + " put key v --config " + configFile(t, "client-listen: "+up),
	} {
		require.Equal(t, "OK\n", runLine(t, 0, line))
	}
	require.Contains(t, runLine(t, 0, right+" ETCDCTL_WRITE_OUT=json get key"), `"count":1`)
	require.Contains(t, runLine(t, 0, right+" ctl endpoint health --cluster"), "is healthy")
	require.Equal(t, up+"\n", runLine(t, 0, right+" ctl lock name printenv ETCDCTL_ENDPOINTS"))

	// The settings of other commands must not reach etcdctl's flags of the same name.
	shared := configFile(t, "prefix: true\ncluster: demo\nmax-request-bytes: 4MiB")
	require.Equal(t, "0\n", runLine(t, 0, right+" SYNOD_PREFIX=1 del k --config "+shared))
	runLine(t, 0, right+" ctl endpoint stat --config "+shared)
}

func TestColonInUserSeparatesAPasswordUnlessItIsPartOfTheName(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	env := "SYNOD_ENDPOINT=" + newLoneNode(t, "--bcrypt-cost", "4").addrs[0].client + " "
	for _, command := range []string{"user add root:inline", "role add root",
		"user add system:backup --new-user-password variable",
		"user grant-role system:backup root", "user grant-role root root", "auth enable"} {
		runLine(t, 0, env+"ctl "+command)
	}
	env += "SYNOD_PASSWORD=variable "
	for _, command := range []string{"put k v", "du", "bench --total 1", "member keep 1",
		"ctl endpoint health -w json", "backup -"} {
		runLine(t, 0, env+command+" --user root:inline")
		runLine(t, 0, env+command+" --user system:backup")
	}
	require.Contains(t, runLine(t, 1, env+"du --user root:wrong"), "authentication failed")
}

func TestCtlRefusesInvalidArgumentsWithoutACluster(t *testing.T) {
	t.Parallel()
	down := newProcessCluster(t).addrs[0].client
	for line, code := range map[string]int{"get": 128, "get k --nope": 1, "ctl user nope": 1,
		"ctl check perf": 1, "ctl downgrade cancel": 1, "ctl make-mirror": 1, "del k —prefix": 2,
		"get k --endpoint nonsense": 128, "ETCDCTL_HEX=maybe get k": 128, "stat": 2} {
		require.NotContains(t, runLine(t, code, "SYNOD_ENDPOINT="+down+" "+line), "no node")
	}
}

func TestEveryCommandFindsTheClusterInTheSameWay(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newLoneNode(t)
	commands := func() []string {
		dir := t.TempDir()
		return []string{"put k v", "get k", "del k", "ctl alarm list", "status", "member list",
			"du", "bench --total 1", "revert --prefix k", "trace --out " + dir + "/trace",
			"backup " + dir + "/backup", "ctl snapshot save " + dir + "/snapshot"}
	}
	list := "SYNOD_ENDPOINT=" + c.addrs[1].client + "," + c.addrs[0].client
	for _, setting := range []string{list,
		"SYNOD_CONFIG=" + configFile(t, "client-listen: "+c.addrs[0].client)} {
		for _, command := range commands() {
			runLine(t, 0, setting+" "+command)
		}
	}
	require.NoError(t, c.stop(1))
	for _, command := range append(commands(), "watch k", "ctl lock name", "ctl endpoint health") {
		require.Regexp(t, `^synod: no node answers at .* \(connection refused\); .*\n$`,
			runLine(t, cli.ExitUnmet, list+" ETCDCTL_DIAL_TIMEOUT=1ms "+command))
	}
	trace := filepath.Join(t.TempDir(), "trace")
	runLine(t, cli.ExitUnmet, list+" trace --out "+trace+" "+c.dataDir(1))
	require.FileExists(t, trace)
	unreadable := "SYNOD_CERT_FILE=missing SYNOD_KEY_FILE=missing SYNOD_TRUSTED_CA_FILE=missing"
	runLine(t, 0, unreadable+" trace --out "+trace+"2 "+c.dataDir(1))
}

func TestCtlUsesTLSWhereOtherCommandsDo(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	dir, address, peers := t.TempDir(), c.addrs[0].client, "1="+c.addrs[0].peer
	runLine(t, 0, "cert cluster --cluster test --dir "+dir+" --peers 1="+address)
	sockets := fmt.Sprintf("unixs:%s/localhost,unix:%[1]s/p", dir)
	own := configFile(t, fmt.Sprintf("trusted-ca-file: %s/ca.crt\ncert-file: %[1]s/node-1.crt\n"+
		"key-file: %[1]s/node-1.key\nclient-listen: %s", dir, sockets))
	c.start(1, "--config", own, "--peers", peers, "--client-listen", sockets)
	runLine(t, 0, "put k v --config "+own)
	runLine(t, 0, "status --config "+own)
	runLine(t, 0, fmt.Sprintf("ETCDCTL_CACERT=%s/ca.crt get k --endpoint unix:%[1]s/p", dir))
	require.Contains(t, runLine(t, 1, "get k --endpoint "+address), "requires TLS")
}

func TestCtlSaysThatTheClusterCannotServe(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := newProcessCluster(t)
	c.start(1)
	var log syncBuffer
	lock := synod(t.Context(), "ctl", "lock", "k", "--dial-timeout", "1m", "--endpoint",
		c.addrs[0].client)
	lock.Stderr = &log
	require.NoError(t, lock.Start())
	t.Cleanup(func() { _ = lock.Wait() })
	c.eventually("a warning", func() bool { return strings.Contains(log.String(), "synod status") })
}

func TestUnreadableCertificateKeepsItsReleasedExitCodes(t *testing.T) {
	t.Parallel()
	missing := filepath.Join(t.TempDir(), "missing")
	for command, code := range map[string]int{"status": 1, "member list": 1, "trace": 1,
		"backup -": 2, "bench": 2} {
		out := runLine(t, code, command+" --endpoint unixs:"+missing+" --cacert "+missing+".crt")
		require.Contains(t, out, missing+".crt")
		require.NotContains(t, out, "no node answers")
	}
}
