package tests

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// operatorHost is the number of the host on which client commands run.
const operatorHost = 100

// manualRunner runs the commands of the operator's manual exactly as they are written.
type manualRunner struct {
	*hosts
	nodes map[int]*service
}

func newManualRunner(t *testing.T, numbers ...int) *manualRunner {
	r := &manualRunner{hosts: newHosts(t, numbers...), nodes: map[int]*service{}}
	r.installTools()
	return r
}

// readManual returns the shell commands on a page of the manual, such as "deploy".
func readManual(t *testing.T, page string) []string {
	return shellLines(readDocument(t, manualDir+page+".md"))
}

// find returns the only command on a page that begins with prefix.
func (r *manualRunner) find(page, prefix string) string {
	r.t.Helper()
	var found []string
	for _, c := range readManual(r.t, page) {
		if strings.HasPrefix(c, prefix) {
			found = append(found, c)
		}
	}
	found = slices.Compact(found)
	require.Len(r.t, found, 1, "%s.md must have one command that begins with %q", page, prefix)
	return found[0]
}

// section returns the text below a heading of a page.
func (r *manualRunner) section(page, heading string) string {
	_, text, found := strings.Cut(readDocument(r.t, manualDir+page+".md"), "## "+heading+"\n")
	require.True(r.t, found, "%s.md has no section %q", page, heading)
	text, _, _ = strings.Cut(text, "\n## ")
	return text
}

// runCommand runs a command of the manual on the operator's host, and returns its output. The
// replacements are pairs of old and new text, which adapt the command to another node.
func (r *manualRunner) runCommand(page, prefix string, replacements ...string) string {
	r.t.Helper()
	line := strings.NewReplacer(replacements...).Replace(r.find(page, prefix))
	return r.inShell(line)
}

// inShell runs a command on the operator's host, with the variables that the manual exports.
func (r *manualRunner) inShell(line string) string {
	r.t.Helper()
	return r.run(operatorHost, r.find("deploy", "export")+"\n"+line)
}

// forNode adapts a command for the folder of node 1 to another node.
func forNode(line string, number int) string {
	return strings.ReplaceAll(line, "node-1", fmt.Sprint("node-", number))
}

// deploy starts three nodes with the paths of the Debian package, which most pages assume.
func (r *manualRunner) deploy() {
	r.runCommand("deploy", "synod init --cluster")
	r.runCommand("deploy", "for n in 1 2 3; do scp")
	for n := 1; n <= 3; n++ {
		r.run(n, forNode("mv node-1 /etc/synod", n))
		r.serve(n, n)
	}
	for n := 1; n <= 3; n++ {
		r.retryCommand(fmt.Sprintf(healthCommand, n))
	}
}

// serve starts a node on a host that has its folder.
func (r *manualRunner) serve(number, host int) {
	r.t.Helper()
	r.nodes[number] = r.start(host, "synod serve --config /etc/synod --data-dir /var/lib/synod")
}

// retryCommand repeats a command on the operator's host until it succeeds.
func (r *manualRunner) retryCommand(line string) string {
	r.t.Helper()
	return r.run(operatorHost, "until "+line+" 2>err; do sleep 0.1; done")
}

const (
	// healthCommand does not verify the certificate, because the test moves a node to an address
	// that its certificate does not name.
	healthCommand = "curl -fsk https://10.0.0.%d:2381/healthz"
	getGreeting   = "synod get greeting --print-value-only"
	// setAside is the beginning of the command that saves and empties a data directory.
	setAside = "mkdir /var/lib/synod.old"
)

// TestProceduresInTheManualWorkAsWritten sets up, repairs, moves, backs up and restores a cluster
// of three machines with the commands in native/docs.
func TestProceduresInTheManualWorkAsWritten(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newManualRunner(t, 1, 2, 3, 5, operatorHost)

	r.deploy()
	r.runCommand("deploy", "synod put greeting")
	require.Contains(t, r.runCommand("upgrade", "synod status --can-stop"), "you can stop")

	// Renew a certificate.
	for _, line := range shellLines(r.section("tls", "Renewing a certificate")) {
		r.inShell(line)
	}

	// Free space in the store.
	for _, line := range readManual(t, "space") {
		r.inShell(line)
	}

	// Replace a disk.
	r.nodes[3].stop()
	r.run(3, "rm -r /var/lib/synod")
	r.serve(3, 3)
	r.runCommand("membership", "synod member replace 3")
	r.retryCommand(fmt.Sprintf(healthCommand, 3))

	// Change an address: node 3 moves to another machine.
	r.nodes[3].stop()
	for _, path := range []string{"/var/lib/synod", "/etc/synod"} {
		r.move(3, 5, path)
	}
	r.run(5, "sed -i s/10.0.0.3/10.0.0.5/ /etc/synod/synod.yaml")
	r.serve(3, 5)
	r.retryCommand(fmt.Sprintf(healthCommand, 5))
	require.Contains(t, r.inShell("synod member list --endpoint 10.0.0.1:2379"), "10.0.0.5:2380")

	// Make a backup, and restore it on empty disks.
	r.runCommand("backup", "synod backup backup.db")
	r.inShell("synod put greeting lost")
	for n, host := range map[int]int{1: 1, 2: 2, 3: 5} {
		r.nodes[n].stop()
		r.run(host, "rm -r /var/lib/synod")
	}
	r.move(operatorHost, 1, "/home/operator/backup.db")
	r.run(1, r.find("backup", "synod restore backup.db"))
	r.serve(1, 1)
	r.serve(2, 2)
	r.serve(3, 5)
	r.runCommand("backup", "synod member add 2")
	r.runCommand("backup", "synod member add 3")
	require.Equal(t, "hello\n", r.inShell(getGreeting))
	for _, d := range r.nodes {
		d.stop()
	}
}

// TestDocumentedUpgradeAndDowngradeWork follows the manual's steps to upgrade a cluster
// from the previous release, and then to downgrade it again.
func TestDocumentedUpgradeAndDowngradeWork(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	old := previousRelease(t)
	r := newManualRunner(t, 1, 2, 3, operatorHost)
	serve := func(n int) {
		r.nodes[n] = r.start(n, fmt.Sprintf("synod serve --node %d --data-dir data --insecure "+
			"--peers 1=10.0.0.1:2380,2=10.0.0.2:2380,3=10.0.0.3:2380 --client-listen %s:2379 "+
			"--peer-listen %[2]s:2380 --http-listen %[2]s:2381", n, fmt.Sprint("10.0.0.", n)))
	}
	program := func(n int, of string) {
		r.run(n, "cp --remove-destination "+of+" /usr/local/bin/synod")
	}
	health := func(n int) string { return fmt.Sprintf("curl -fs http://10.0.0.%d:2381/healthz", n) }
	for n := 1; n <= 3; n++ {
		program(n, old)
		serve(n)
	}
	r.retryCommand("synod ctl --endpoints 10.0.0.1:2379 put written 0")
	for round, of := range []string{os.Args[0], old} {
		for n := 1; n <= 3; n++ {
			program(n, of)
			r.nodes[n].stop()
			serve(n)
			require.Contains(t, r.retryCommand(health(n)), "ok")
			written := fmt.Sprint(round*3 + n)
			require.Equal(t, "OK\n", r.run(operatorHost, "synod ctl --endpoints 10.0.0.1:2379,"+
				"10.0.0.2:2379,10.0.0.3:2379 put written "+written))
			require.Equal(t, written+"\n", r.run(operatorHost, fmt.Sprintf(
				"synod ctl --endpoints 10.0.0.%d:2379 get written --print-value-only", n)))
		}
	}
}

// installTools makes synod the only client on all hosts. The operator also gets stand-ins for ssh
// and scp that reach the other hosts by entering their namespaces.
func (r *manualRunner) installTools() {
	for n := range r.namespacePIDs {
		if n != switchHost {
			r.run(n, "rm -f /usr/{,local/}bin/etcd?tl; ln -sf "+os.Args[0]+" /usr/local/bin/synod")
		}
	}
	enter := "case ${1##*.} in\n"
	for n := range r.namespacePIDs {
		enter += fmt.Sprintf("%d) enter='%s' ;;\n", n, strings.Join(r.commandPrefix(n), " "))
	}
	enter += "esac\nshift\n"
	for name, script := range map[string]string{
		"ssh": enter + `exec $enter "$@"`,
		"scp": `PATH=/usr/local/bin:/usr/bin:/usr/sbin; to=${!#}; dir=${to#*:}
			[ "$1" != -r ] || shift
			for file in "${@:1:$#-1}"; do
				tar -C "$(dirname "$file")" -cf - "${file##*/}" |
					ssh "${to%%:*}" tar -C /home/operator -C "${dir:-.}" -xf - || exit
			done`,
	} {
		c := r.command(r.t.Context(), operatorHost, fmt.Sprintf(
			"cat > /usr/local/bin/%s; chmod +x /usr/local/bin/%[1]s", name))
		c.Stdin = strings.NewReader("#!/bin/bash\n" + script + "\n")
		require.NoError(r.t, c.Run())
	}
}
