package tests

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestCAIsReplacedWithoutDowntimeAsTheManualSays(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	r := newManualRunner(t, 1, 2, 3, operatorHost)
	r.deploy()
	const write = "synod put greeting hello"
	r.inShell("until " + write + "; do sleep 0.1; done")
	for _, line := range shellLines(r.section("tls", "Replacing the CA")) {
		r.inShell(line)
		// The restart forces new connections between the nodes, and each command makes its own.
		r.nodes[1].stop()
		r.serve(1, 1)
		r.inShell("until " + write + "; do sleep 0.1; done")
	}
	const oldClient = "SYNOD_CERT=old-admin/root.crt SYNOD_KEY=old-admin/root.key "
	require.Equal(t, "refused\n", r.inShell(oldClient+"synod member list || echo refused"))
	for _, d := range r.nodes {
		d.stop()
	}
}

func TestLostAdministratorsFolderIsReplacedWithoutARestart(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newManualRunner(t, 1, 2, 3, operatorHost)
	r.deploy()
	r.follow("deploy", "Before production")
	r.inShell("rm -r admin node-?; mkdir admin; ssh 10.0.0.1 cat /etc/synod/ca.crt >admin/ca.crt")
	r.follow("tls", "Replacing the CA")
	r.awaitInShell("synod status")
	require.Equal(t, "app\nroot\n", r.inShell("synod ctl user list"))
}
