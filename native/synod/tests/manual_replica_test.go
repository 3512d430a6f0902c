package tests

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// TestReplicaPageWorksWordForWord adds a replica, rehearses, loses the main site, and moves back.
func TestReplicaPageWorksWordForWord(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newManualRunner(t, 1, 2, 3, 4, operatorHost)
	s := twoSites{r}
	atReplica := []string{"10.1.0.1", "10.0.0.4"}
	adapt := strings.NewReplacer(atReplica...).Replace
	r.deploy()
	r.awaitInShell(r.find("deploy", "synod put greeting"))

	r.runCommand("replica", "synod init --add --replica", atReplica...)
	r.runCommand("replica", "scp -r node-4", atReplica...)
	r.run(4, "mv node-4 /etc/synod")
	r.serve(4, 4)
	r.awaitInShell("synod status >out && grep -q '^replica 4 is at most' out")
	r.retryCommand("curl -fsk https://10.0.0.4:2381/readyz")
	require.NotContains(t, r.inShell("synod ctl member list"), "10.0.0.4:2379")
	r.awaitRecord(4)

	r.nodes[4].stop()
	rehearsal := shellLines(r.section("replica", "Rehearsing a take-over"))
	require.Len(t, rehearsal, 6)
	require.Contains(t, r.run(4, adapt(strings.Join(rehearsal[:5], "\n"))+" --yes"), "WILL NOT STOP")
	drill := r.start(4, rehearsal[5])
	require.Equal(t, "hello\n", r.awaitInShell(getGreeting+" --endpoint 10.0.0.4:4379 2>err"))
	r.awaitProblem("replica_away")
	drill.stop()

	r.awaitInShell("synod put greeting lost")
	takeOver := r.find("replica", "synod take-over")
	require.Contains(t, r.run(4, "! "+takeOver+" 2>&1"), "node 1 still answers")
	s.kill(1, 2, 3)

	r.serve(4, 4)
	read := adapt(r.find("replica", "synod get greeting"))
	require.Equal(t, "greeting\nhello\n", r.awaitInShell(read+" 2>err"))
	r.runCommand("replica", "synod backup stale.db", atReplica...)
	updateAdmin := r.find("replica", "synod init --take-over")
	require.Contains(t, r.inShell("! "+updateAdmin+" 2>&1"), "`synod take-over`")
	r.nodes[4].stop()

	printed := r.run(4, takeOver+" --yes")
	require.Contains(t, printed, "has every write that was acknowledged before")
	revision := regexp.MustCompile(`It holds revision (\d+)`).FindStringSubmatch(printed)[1]
	r.serve(4, 4)
	r.inShell(updateAdmin)
	r.awaitInShell("synod status")

	s.startOn(1, 2, 3)
	s.requireStopped(1, 2, 3)
	require.Equal(t, "hello\n", r.inShell(getGreeting))

	r.inShell("ssh 10.0.0.1 cat /etc/synod/revoked.crl >old-site.crl")
	r.runCommand("replica", "synod cert revoke")

	steps := shellLines(r.section("replica", "Listing the writes that the replica missed"))
	require.GreaterOrEqual(t, len(steps), 6)
	r.inShell(strings.Join(steps[:3], "\n"))
	r.start(operatorHost, strings.TrimSuffix(steps[3], " &"))
	r.inShell(steps[4])
	missed := r.inShell(strings.Replace(steps[5], "48213", revision, 1))
	require.Regexp(t, `^(\d+ .* greeting +lost\n)+$`, missed)

	s.kill(1, 2, 3)
	r.run(1, r.find("backup", setAside)+"; mv /etc/synod /etc/synod.old")
	s.addVoter(5, 1)
	r.awaitInShell("synod status")
}
