package tests

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// TestDeploymentPageWorksWordForWord runs every command of deploy.md in order, and then those that
// free the store and restore a backup.
func TestDeploymentPageWorksWordForWord(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newManualRunner(t, 1, 2, 3, 4, 5, operatorHost)
	r.run(operatorHost, "mkdir /only; ln -s /usr/local/bin/{synod,scp} /only")
	shell, outputs := "PATH=/only\n", map[string]string{}
	start := func(n int) {
		// The quota is small, so that the test can fill it.
		r.nodes[n] = r.start(n, "env SYNOD_QUOTA_BACKEND_BYTES=2MiB "+
			forNode(r.find("deploy", "synod serve --config node-1"), n))
	}
	follow := func(line string) {
		switch {
		case strings.HasPrefix(line, "export "):
			shell += line + "\n"
		case line == "synod serve --config node-1":
			for n := 1; n <= 3; n++ {
				start(n)
			}
		case strings.HasPrefix(line, "synod serve"):
			require.Equal(t, forNode("synod serve --config node-1", len(r.nodes)+1), line)
			start(len(r.nodes) + 1)
		case strings.HasPrefix(line, "synod watch"):
			r.inShell("(" + shell + "exec " + line + "\n) >events 2>&1 & trap 'kill $!' EXIT\n" +
				"until grep -q hello events; do synod put greeting hello; done")
		case line == "synod put greeting hello" || line == "synod status":
			// On a busy machine, the nodes may not all have met yet.
			outputs[line] = r.run(operatorHost, shell+"until "+line+"; do :; done")
		default:
			outputs[line] = r.run(operatorHost, shell+line)
		}
	}
	for _, line := range readManual(t, "deploy") {
		follow(line)
	}
	for _, line := range shellLines(r.section("deploy", "Adding nodes")) {
		follow(strings.ReplaceAll(line, "4", "5"))
	}
	require.Equal(t, "greeting\nhello\n", outputs["synod get greeting"])
	check := func() {
		require.Equal(t, "hello\n", r.inShell(getGreeting))
		require.Len(t, regexp.MustCompile(`(?m)^\d .*\b(voter|leader)\b`).
			FindAllString(r.inShell("synod member list"), -1), 5)
		require.Contains(t, r.inShell("! synod get greeting --cert admin/app.crt "+
			"--key admin/app.key 2>&1"), "permission denied")
	}
	check()

	require.Contains(t, r.inShell("while printf %200000s x | synod put /big/key; do :; done 2>&1"),
		"space exceeded")
	require.Contains(t, r.inShell("synod du"), "/big/")
	for _, line := range shellLines(r.section("space", "Recovering from an exceeded quota")) {
		r.inShell(line)
	}
	r.inShell("synod put greeting hello")

	r.runCommand("backup", "synod backup backup.db")
	r.runCommand("backup", "synod disk verify backup.db")
	r.inShell("synod put greeting lost")
	r.move(operatorHost, 1, "/home/operator/backup.db")
	inFolder := strings.NewReplacer("/var/lib/synod", "node-1/data", "/etc/synod", "node-1").Replace
	for n := 1; n <= 5; n++ {
		r.nodes[n].stop()
		r.run(n, forNode(inFolder(r.find("backup", setAside)), n))
	}
	r.run(1, inFolder(r.find("backup", "synod restore backup.db")))
	for n := 1; n <= 5; n++ {
		start(n)
	}
	r.retryCommand(fmt.Sprintf(healthCommand, 1))
	for n := 2; n <= 5; n++ {
		r.runCommand("backup", "synod member add 2", "2", fmt.Sprint(n))
	}
	check()
}

func TestCommandsThatInitPrintsWorkOnOneMachine(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	testenv.Program(t, "openssl")
	r := newManualRunner(t, operatorHost)
	steps := r.run(operatorHost, r.find("install", "synod init")+` --dir "Ann's cluster"`)
	script := "rmdir */admin/backups\n" // git drops an empty directory
	commands := regexp.MustCompile(`(?m)^  (?:@hourly (.*)|((?:synod|export|\(cd) .*))$`)
	for _, match := range commands.FindAllStringSubmatch(steps, -1) {
		line := strings.Replace(match[1]+match[2], "-export", "-export -passout pass:secret", 1)
		if serve, is := strings.CutSuffix(line, "&"); is {
			r.start(operatorHost, serve)
		} else {
			script += "until " + line + "; do sleep 0.1; done\n"
		}
	}
	page := regexp.MustCompile(`https://\S+/`).FindString(steps)
	out := r.run(operatorHost, script+`cd "$SYNOD_CONFIG"; test -s backups/*.db
		curl -fsS --cacert ca.crt --cert-type P12 --cert root.p12:secret `+page)
	require.Contains(t, out, "greeting\nhello\n")
	require.Contains(t, strings.ToLower(out), "<!doctype html>")
}

func TestFolderWorksOnlyOnItsOwnMachine(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newManualRunner(t, 1, 2, 3, operatorHost)
	for _, n := range []int{1, 2, 3, operatorHost} {
		r.run(n, fmt.Sprintf("ip addr add fd00::%d/64 dev eth0 nodad; "+
			"echo 10.0.0.1 one.example >/etc/hosts", n))
	}
	r.run(1, "echo 127.0.1.1 one.example >/etc/hosts") // as Debian's installer does
	r.run(operatorHost, "synod init one.example [fd00::2]:4000 10.0.0.3:5000; "+
		"for n in 1 2 3; do scp -r admin node-? 10.0.0.$n:; done")
	for config, message := range map[string]string{
		"node-1": "node 1 on one.example", "node-2": "node 2 on fd00::2",
		"admin": "administrator's folder", "node-3/synod.yaml": "--config node-3",
	} {
		require.Contains(t, r.run(3, "! synod serve --config "+config+" 2>&1"), message)
	}
	require.Empty(t, r.run(3, "find . -name data"))
	for n := 1; n <= 3; n++ {
		r.start(n, forNode("synod serve --config node-1", n))
	}
	for _, endpoint := range []string{"one.example:2379", "[fd00::2]:4000", "10.0.0.3:5000"} {
		r.retryCommand("synod put k v --config admin --endpoint " + endpoint)
	}
}

func TestNodeListensAtItsAddressInPeers(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newManualRunner(t, 1, operatorHost)
	const peers = "--peers 1=10.0.0.1:4001,2=10.0.0.1:4002"
	for flags, want := range map[string]string{
		peers + " --insecure": "10.0.0.1:4001 127.0.0.1:2380",
		peers:                 "127.0.0.1:2380",
		peers + " --insecure --peer-listen 127.0.0.1:2380":   "127.0.0.1:2380",
		"--insecure --peers 1=10.0.0.1:4001":                 "127.0.0.1:2380",
		"--insecure --peers 1=10.0.0.9:4001,2=10.0.0.1:4002": "127.0.0.1:2380",
		"--peers 1=127.0.0.1:4001,2=127.0.0.1:2380":          "127.0.0.1:4001",
	} {
		node := r.start(1, "synod serve --segment-mib 8 --data-dir $(mktemp -d) "+flags)
		require.ElementsMatch(t, strings.Fields(want),
			strings.Fields(r.run(1, `ss -Hltn | grep -oE '\S+:(2380|4001)'`)), flags)
		node.stop()
	}
	// The second node finds the default address taken.
	r.start(1, "synod serve --insecure --data-dir 1 "+peers)
	r.start(1, "synod serve --insecure --data-dir 2 --node 2 --client-listen 10.0.0.1:5000 "+
		"--http-listen 127.0.0.1:0 "+peers)
	r.retryCommand("synod put k v --endpoint 10.0.0.1:5000")
}

func TestPublicCAVerifiesAWitnessButNoPeerOrClient(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newManualRunner(t, operatorHost)
	// A second CA with the same names stands in for a public one.
	r.run(operatorHost, `synod init localhost localhost; synod init --dir public localhost localhost
		cp public/admin/ca.crt /etc/ssl/certs/ca-certificates.crt; echo 0123456789abcdef >secret`)
	for n := 1; n <= 2; n++ {
		r.start(operatorHost,
			forNode("synod serve --config node-1 --witness-secret-file secret", n))
	}
	r.start(operatorHost, "synod witness --data-dir votes --listen localhost:4000 "+
		"--witness-secret-file secret "+
		"--cert-file public/admin/node-1.crt --key-file public/admin/node-1.key")
	r.retryCommand("synod put k v --config admin")
	r.inShell("synod member add 3 --witness wss://localhost:4000/demo --wait 50s")
	for _, port := range []int{2379, 2380} {
		connect := fmt.Sprintf("curl -s --cacert admin/ca.crt --cert $F.crt --key $F.key "+
			"https://localhost:%d/version", port)
		r.run(operatorHost, "F=admin/node-2; "+connect+"; F=public/$F; ! "+connect)
	}
}
