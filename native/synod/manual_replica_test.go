package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// TestReplicaPageWorksWordForWord adds a replica, loses the main site, and brings that back.
func TestReplicaPageWorksWordForWord(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newManualRunner(t, 1, 2, 3, 4, 5, operatorHost)
	atReplica := []string{"10.1.0.1", "10.0.0.4"}
	r.deploy()
	r.awaitInShell(r.find("deploy", "synod put greeting"))

	r.runCommand("replica", "synod init --add --replica", atReplica...)
	r.runCommand("replica", "scp -r node-4", atReplica...)
	r.run(4, "mv node-4 /etc/synod")
	r.serve(4, 4)
	r.awaitInShell("synod status >out && grep -q '^replica 4 is at most' out")
	r.retryCommand("curl -fsk https://10.0.0.4:2381/readyz")
	require.NotContains(t, r.inShell("synod ctl member list"), "10.0.0.4:2379")
	r.awaitFileOnReplica("/var/lib/synod/RECENCY")
	// This takes three seconds, whereas the leader records a replica within half a second.
	r.awaitInShell("synod status --can-stop 4")

	r.nodes[4].stop()
	r.awaitProblem("replica_away")
	r.awaitInShell("synod put greeting lost")
	require.Contains(t, r.inShell("! synod init --take-over 4 2>&1"), "node 1 still answers")
	for n := 1; n <= 3; n++ {
		r.nodes[n].stop()
	}

	r.serve(4, 4)
	read := strings.NewReplacer(atReplica...).Replace(r.find("replica", "synod get greeting"))
	require.Equal(t, "greeting\nhello\n", r.awaitInShell(read+" 2>err"))
	r.runCommand("replica", "synod backup stale.db", atReplica...)
	r.nodes[4].stop()

	preview := r.run(4, "! "+r.find("replica", "synod restore --survivor /var/lib/synod --")+" 2>&1")
	require.Contains(t, preview, "has every write that was acknowledged before")
	revision := regexp.MustCompile(`--accept-loss (\d+)`).FindStringSubmatch(preview)[1]
	for _, prefix := range []string{"synod init --take-over 4\n", "synod cert revoke", "scp admin/"} {
		r.inShell(strings.NewReplacer(atReplica...).Replace(r.lineOfRecovery(prefix)))
	}
	r.run(4, r.find("backup", setAside))
	r.run(4, r.lineOfRecovery("synod init --take-over 4 --config"))
	r.run(4, strings.Replace(r.lineOfRecovery("synod restore --survivor /var/lib/synod.old"), "48213",
		revision, 1))
	r.serve(4, 4)
	r.awaitInShell("synod status")

	for n := 1; n <= 3; n++ {
		r.serve(n, n)
	}
	r.retryCommand(fmt.Sprintf(healthCommand, 1))
	require.Equal(t, "hello\n", r.inShell(getGreeting))
	r.inShell("synod init --add 10.0.0.5; scp -r node-5 10.0.0.5:")
	r.run(5, "mv node-5 /etc/synod")
	r.serve(5, 5)
	r.inShell("synod member add 5 --wait 10m")
	r.awaitInShell("synod status")
}

func (r *manualRunner) awaitFileOnReplica(path string) {
	r.run(4, "until test -s "+path+"; do sleep 0.1; done")
}

// lineOfRecovery returns the first command for the loss of the main site that begins with prefix.
func (r *manualRunner) lineOfRecovery(prefix string) string {
	r.t.Helper()
	for _, line := range shellLines(r.section("replica", "When the main site is lost")) {
		if strings.HasPrefix(line+"\n", prefix) {
			return line
		}
	}
	require.FailNow(r.t, "the manual lacks a command", prefix)
	return ""
}
