package tests

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/lookup/lookuptest"
)

const (
	// lookupDelayEnv gives the test binary a name server that answers after this duration. Without
	// it, a host of these tests can look up no name.
	lookupDelayEnv = "TEST_LOOKUP_DELAY"
	// silentNameEnv names a host about which that name server never answers.
	silentNameEnv = "TEST_SILENT_NAME"
	// runAsProxyEnv makes the test binary act as an HTTP proxy at this address.
	runAsProxyEnv = "TEST_AS_PROXY"

	withFastLookups = "env " + lookupDelayEnv + "=0s "
	// This exceeds every default limit for a connection.
	withSlowLookups = "env " + lookupDelayEnv + "=6s "
)

// applyNetworkSettings handles the variables above, in a process that a test has started.
func applyNetworkSettings() {
	if delay, err := time.ParseDuration(os.Getenv(lookupDelayEnv)); err == nil {
		net.DefaultResolver = lookuptest.Resolver(delay, os.Getenv(silentNameEnv))
	}
	if address := os.Getenv(runAsProxyEnv); address != "" {
		fmt.Println("proxy at", address)
		panic(http.ListenAndServe(address, http.HandlerFunc(tunnel)))
	}
}

func tunnel(w http.ResponseWriter, r *http.Request) {
	node, err := net.Dial("tcp", r.Host)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer node.Close()
	client, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer client.Close()
	_, _ = io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
	go func() {
		_, _ = io.Copy(node, client)
		_ = node.Close()
	}()
	_, _ = io.Copy(client, node)
}

// newNamedCluster writes the folders of three nodes with host names, on one host.
func newNamedCluster(t *testing.T) *manualRunner {
	testenv.Slow(t)
	t.Parallel()
	r := newManualRunner(t, operatorHost)
	r.inShell("echo nameserver 127.0.0.53 > /etc/resolv.conf") // nothing listens there
	r.inShell("synod init n1.test:4100 n2.test:4200 n3.test:4300")
	return r
}

// startNamed starts nodes that need no lookup of their own names.
func (r *manualRunner) startNamed(environment string, numbers ...int) {
	for _, n := range numbers {
		listen := fmt.Sprintf(" --client-listen :4%d00 --peer-listen :4%[1]d01 "+
			"--http-listen :4%[1]d02", n)
		r.nodes[n] = r.start(operatorHost, environment+forNode(serveFolder, n)+listen)
	}
}

func TestNodesConnectDespiteSlowLookups(t *testing.T) {
	r := newNamedCluster(t)
	r.startNamed(withSlowLookups, 1, 2, 3)
	r.awaitInShell(withFastLookups + "synod put greeting hello")
}

func TestCommandsWaitForSlowLookupsUnlessATimeoutIsSet(t *testing.T) {
	r := newNamedCluster(t)
	r.startNamed(withFastLookups, 1, 2, 3)
	r.awaitInShell(withFastLookups + "synod status")

	// The commands only wait, so they run together.
	script := ""
	for _, command := range []string{"put greeting hello", "member list", "du",
		"backup saved", "ctl endpoint status -w json", "get greeting --command-timeout 1h"} {
		script += withSlowLookups + "synod " + command + " & waiting+=($!)\n"
	}
	// This command also fails during an election, which a busy machine can cause.
	status := withSlowLookups + "synod status"
	script += "(" + status + " || " + status + ") & waiting+=($!)\n"
	// etcd's client would give up on a lookup of its own after 20 s.
	script += "env " + lookupDelayEnv + "=22s synod get greeting & waiting+=($!)\n"
	r.inShell(script + `for job in "${waiting[@]}"; do wait $job; done`)

	const hanging = "! timeout 20 env " + lookupDelayEnv + "=1h synod get greeting "
	for _, flag := range []string{"--dial-timeout 1s", "--command-timeout 1s"} {
		require.Contains(t, r.inShell(hanging+flag+" 2>&1"), "lookup n1.test: no answer")
	}
}

func TestEndpointWithoutALookupDoesNotCutSlowLookupsShort(t *testing.T) {
	r := newNamedCluster(t)
	r.startNamed(withFastLookups, 1, 2, 3)
	r.awaitInShell(withFastLookups + "synod status")
	r.inShell("echo 127.0.0.1 n1.test > /etc/hosts")

	var commands []string
	for _, quick := range []string{"https://127.0.0.1:4100", "https://n1.test:4100"} {
		commands = append(commands, "status --endpoint "+quick,
			"ctl endpoint status --endpoint "+quick+",https://n2.test:4200")
	}
	script := ""
	for i, command := range commands {
		script += fmt.Sprintf("%ssynod %s >out%d 2>&1 &\n", withSlowLookups, command, i)
	}
	r.inShell(script + "wait")
	for i, command := range commands {
		out := r.inShell(fmt.Sprint("cat out", i))
		assert.Contains(t, out, "n2.test", command)
		assert.NotRegexp(t, "lookup n[23]|Failed to get", out, command)
	}
}

func TestDiagnosisDoesNotWaitForTheNameOfADeadSite(t *testing.T) {
	r := newNamedCluster(t)
	r.startNamed(withFastLookups, 1, 2, 3)
	r.awaitInShell(withFastLookups + "synod status")
	r.nodes[1].stop()
	r.awaitInShell(withFastLookups + "synod put greeting hello")

	// A command that waits out the lookup's 30 s is killed before it has printed anything.
	var commands []string
	for _, command := range []string{"status", "ctl endpoint health", "ctl endpoint health -w json"} {
		commands = append(commands, withFastLookups+"synod "+command, withSlowLookups+"synod "+command)
	}
	script := "export " + silentNameEnv + "=n1.test\n"
	for i, command := range commands {
		script += fmt.Sprintf("timeout 29 %s >out%d 2>&1 &\n", command, i)
	}
	r.inShell(script + "wait")
	for i, command := range commands {
		out := r.inShell(fmt.Sprint("cat out", i))
		require.Regexp(t, "lookup n1.test: .*pending", out, command)
		require.Contains(t, out, "n3.test", command)
		require.NotRegexp(t, "lookup n[23]", out, command)
	}
}

func TestFailedLookupIsReportedAsOne(t *testing.T) {
	r := newNamedCluster(t)
	for _, command := range []string{"status", "get greeting", "member list", "backup saved"} {
		out := r.inShell("! synod " + command + " 2>&1")
		require.Contains(t, out, "lookup n1.test", command)
		require.Contains(t, out, "name servers", command)
	}
	require.Contains(t, r.inShell("synod ctl endpoint health -w json --command-timeout 1s 2>&1 "+
		"|| true"), "synod: lookup n2.test")
	require.Contains(t, r.inShell("! "+serveFolder+" 2>&1"), "cannot look up its name, n1.test")

	// After a restart of all nodes, none remembers the IP address of another.
	r.startNamed(withFastLookups, 1, 2, 3)
	r.awaitInShell(withFastLookups + "synod status")
	for _, node := range r.nodes {
		node.stop()
	}
	r.startNamed("", 1, 2, 3)
	r.awaitInShell(withFastLookups + "synod status | grep 'node 3 cannot look up the name of node'")
}

func TestKeyCommandsWorkThroughAProxy(t *testing.T) {
	r := newNamedCluster(t)
	r.startNamed(withFastLookups, 1, 2, 3)
	r.start(operatorHost, withFastLookups+runAsProxyEnv+"=127.0.0.1:3128 synod")

	// These commands can look up no name, so they succeed only through the proxy.
	const proxied = "export https_proxy=http://127.0.0.1:3128; "
	r.inShell(proxied + "until synod status; do sleep 0.2; done")
	r.inShell(proxied + `for i in $(seq 10); do synod put counter $i; done
		synod ctl lock job -- true
		synod ctl endpoint status
		synod ctl member list`)
	r.inShell(proxied + "synod ctl endpoint health --cluster --endpoint https://n1.test:4100")

	// A watch begins at node 1, and must move on when that stops.
	r.inShell(proxied + "synod watch counter --rev 1 > events 2>&1 & echo $! > watch.pid")
	t.Cleanup(func() {
		_ = r.command(context.Background(), operatorHost, "kill $(<watch.pid)").Run()
	})
	r.awaitInShell("grep -x 10 events")
	r.nodes[1].stop()
	r.awaitInShell(proxied + "synod put counter moved")
	r.awaitInShell("grep -x moved events")
}
