package tests

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/certs"
)

// A clusterLife follows the manual through the tasks of several years.
type clusterLife struct{ *manualRunner }

func TestClusterLivesThroughTheManual(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	l := clusterLife{newManualRunner(t, 1, 2, 3, 5, 11, 12, 13, operatorHost)}
	for _, stage := range []func(){l.begin, l.renew, l.switchLayout, l.revokeAndRebuild, l.moveNode,
		l.rehearse, l.restoreElsewhere} {
		stage()
		l.awaitInShell("synod status")
		require.Equal(t, "hello\n", l.awaitInShell("synod get /app/greeting --print-value-only "+
			"--cacert app/ca.crt --cert app/app.crt --key app/app.key"))
	}
	l.requireBobRevoked()
}

// follow runs the commands in a section of the manual on the operator's host.
func (r *manualRunner) follow(page, heading string) (lastOutput string) {
	r.t.Helper()
	for _, line := range shellLines(r.section(page, heading)) {
		if serve, is := strings.CutSuffix(line, "&"); is {
			defer r.start(operatorHost, serve).stop()
		} else {
			lastOutput = r.inShell(line)
		}
	}
	return lastOutput
}

// printed returns the commands with a prefix that another command has printed.
func (l clusterLife) printed(output, prefix string) []string {
	lines := regexp.MustCompile(`(?m)^  `+prefix+`.*`).FindAllString(output, -1)
	require.NotEmpty(l.t, lines, output)
	return lines
}

// shorten makes certificates in the administrator's folder end after the given time.
func (l clusterLife) shorten(left time.Duration, names ...string) {
	admin := fmt.Sprintf("/proc/%d/root%s/admin", l.namespacePIDs[operatorHost], l.home())
	ca, err := certs.OpenAuthority(admin)
	require.NoError(l.t, err)
	for _, name := range names {
		require.NoError(l.t, ca.Renew(filepath.Join(admin, name+".crt"), left))
	}
}

func (l clusterLife) begin() {
	l.runCommand("deploy", "synod init --cluster")
	l.runCommand("deploy", "for n in 1 2 3; do scp")
	for n := 1; n <= 3; n++ {
		l.nodes[n] = l.start(n, forNode(serveFolder, n))
	}
	l.awaitInShell("synod put greeting hello")
	l.follow("deploy", "Before production")
	l.follow("tls", "Adding an administrator")
	l.follow("tls", "Saving or losing the administrator's folder")
	l.inShell("mkdir app; cp admin/{ca.crt,app.*} app")
}

func (l clusterLife) renew() {
	l.shorten(20*time.Minute, "root", "app", "node-1", "node-2", "node-3")
	require.Regexp(l.t, `(?s)"demo".*app.crt.*local_certificate_expiring`,
		l.awaitInShell("synod status"))
	l.inShell("synod status --can-stop 1")
	l.inShell("for n in 1 2 3; do scp admin/node-$n.crt 10.0.0.$n:node-$n/; done")
	l.awaitProblem("certificate_expiring")
	l.shorten(-time.Minute, "root")
	for _, command := range []string{"status", "get greeting", "backup backup.db"} {
		require.Contains(l.t, l.inShell("! synod "+command+" 2>&1"), "root.crt expired")
	}
	l.inShell(strings.Join(l.printed(l.runCommand("tls", "synod cert renew"), "scp"), "\n"))
	l.inShell("cp admin/app.crt app")
	require.NotContains(l.t, l.awaitInShell("synod status >out && cat out"), "expir")
}

func (l clusterLife) switchLayout() {
	for n := 1; n <= 3; n++ {
		l.switchToServiceLayout(n)
	}
}

func (l clusterLife) switchToServiceLayout(n int) {
	l.nodes[n].stop()
	l.run(n, "id synod || useradd --system synod")
	l.run(n, forNode(l.find("install", "mv -T node-1"), n))
	l.run(n, l.find("install", "mkdir -p /var/lib/synod"))
	l.serve(n, n)
}

func (l clusterLife) revokeAndRebuild() {
	l.runCommand("tls", "synod cert revoke", "node-3", "bob")
	require.Equal(l.t, 3, strings.Count(l.inShell("! synod status"), "revocations_outdated"))
	l.retryCommand("curl -fsk https://10.0.0.1:2381/readyz")
	l.follow("tls", "Revoking a certificate") // that of node 3
	l.nodes[3].stop()
	l.run(3, "rm -r /etc/synod /var/lib/synod")
	l.awaitInShell("synod put greeting hello")
	for _, line := range shellLines(l.section("membership", "Rebuilding a machine")) {
		if strings.HasPrefix(line, "synod serve") {
			l.nodes[3] = l.start(3, line)
		} else {
			l.inShell(line)
		}
	}
	l.requireBobRevoked()
	l.switchToServiceLayout(3)
}

func (l clusterLife) requireBobRevoked() {
	require.Contains(l.t, l.inShell("! synod status --cert bob/bob.crt --key bob/bob.key 2>&1"),
		"has been revoked")
}

func (l clusterLife) moveNode() {
	l.nodes[3].stop()
	l.move(3, 5, "/var/lib/synod /etc/synod")
	// The operator forgets the certificate at first.
	steps := shellLines(l.section("membership", "Changing a node's address"))
	require.Contains(l.t, l.run(5, steps[2]), "Warning")
	l.serve(3, 5)
	l.awaitProblem("certificate_mismatch")
	l.retryCommand("curl -fsk https://10.0.0.5:2381/readyz")
	l.inShell(steps[0] + "\n" + steps[1])
	l.awaitInShell(getGreeting + " --endpoint 10.0.0.5:2379")
}

func (l clusterLife) rehearse() {
	// The timer's file suggests a password, which root lacks. Each error leads to the next step.
	const backup = " synod backup backup.db --config /etc/synod 2>&1"
	for variables, advice := range map[string]string{
		"SYNOD_USER=root":                  "unset SYNOD_USER",
		"SYNOD_USER=root SYNOD_PASSWORD=x": "unset SYNOD_USER",
		"":                                 "synod ctl user grant-role",
	} {
		require.Contains(l.t, l.run(1, "! "+variables+backup), advice)
	}
	l.runCommand("backup", "synod ctl user add")
	l.runCommand("backup", "synod ctl user grant-role")
	l.run(1, backup) // as the timer does
	l.move(1, operatorHost, "/home/operator/backup.db")
	require.Equal(l.t, "greeting\nhello\n", l.follow("backup", "Rehearsing a restore"))
}

func (l clusterLife) restoreElsewhere() {
	for _, node := range l.nodes {
		node.stop()
	}
	l.inShell("rm -r node-2") // the others are updated instead of created
	steps := l.follow("backup", "Restoring at new addresses")
	l.inShell(strings.Join(l.printed(steps, "scp"), "\n"))
	l.move(operatorHost, 11, "/home/operator/backup.db")
	l.run(11, l.printed(steps, "synod restore")[0])
	for i, line := range slices.Backward(l.printed(steps, "synod serve")) {
		l.start(11+i, line)
	}
	l.awaitInShell(getGreeting)
	l.inShell(strings.Join(l.printed(steps, "synod member add"), "\n"))
}
