package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestCAIsReplacedWithoutDowntimeAsTheManualSays(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	r := newManualRunner(t, 1, 2, 3, operatorHost)
	r.runCommand("deploy", "synod cert cluster --cluster demo --peers 1=10")
	for n := 1; n <= 3; n++ {
		to := []string{"10.0.0.1", fmt.Sprintf("10.0.0.%d", n), "node-1", fmt.Sprint("node-", n)}
		r.runCommand("deploy", "scp synod 10.0.0.1:", to...)
		r.runCommand("deploy", "ssh 10.0.0.1 mkdir", to...)
		r.runCommand("deploy", "scp certs/ca.crt certs/node-1.crt", to...)
		r.serve(n, n)
	}
	const write = "etcdctl put greeting hello"
	r.inShell("until " + write + "; do sleep 0.1; done")
	_, section, _ := strings.Cut(readDocument(t, manualDir+"tls.md"), "## Replacing the CA")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, line := range shellLines(section) {
		r.inShell(line)
		// The restart forces new connections between the nodes, and each etcdctl makes its own.
		r.nodes[1].stop()
		r.serve(1, 1)
		r.inShell("until " + write + "; do sleep 0.1; done")
	}
	const oldClient = "SYNOD_CERT=old-certs/client.crt SYNOD_KEY=old-certs/client.key "
	require.Equal(t, "refused\n", r.inShell(oldClient+"synod member list || echo refused"))
	for _, d := range r.nodes {
		d.stop()
	}
}
