package tests

import (
	"fmt"
	"regexp"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// These tests show what happens to both sites after a take-over. The simulator's scripts cover the
// same rules under faults, and TestReplicaPageWorksWordForWord follows the manual.

func TestOldSiteStopsAfterAHangAndStaysStopped(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	s := newTwoSites(t)
	s.inShell("synod ctl user add root --no-password; synod ctl auth enable")
	s.signal(syscall.SIGSTOP, 1, 2, 3)
	s.takeOver()
	s.signal(syscall.SIGCONT, 1, 2, 3)
	s.requireStopped(1, 2, 3)

	report := s.awaitProblem("stopped_by_rival")
	require.Contains(t, report, stopReport)
	require.NotRegexp(t, `to revision \d{14}`, report, "that is the new cluster's history")
	requireSparesNewSite(t, report)
	s.inShell("synod backup old.db --allow-stale --endpoint 10.0.0.1:2379")
	require.Contains(t, s.inShell("! synod member keep 1 2>&1"), "is still running")
	s.requireNewSiteIsHealthy()

	s.kill(1, 2, 3, replicaHost)
	s.startOn(1, 2, 3)
	s.requireStopped(1, 2, 3)

	s.awaitInShell("synod member keep 2 2>err")
	s.requireServing(1, 2, 3)
	s.kill(1, 2, 3)
	s.startOn(1, 2, 3)
	s.awaitInShell("synod status")
	require.Equal(t, "hello\n", s.inShell(getGreeting))
}

func TestOldSiteThatWasCutOffStopsAndKeepsItsWrites(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	s := newTwoSites(t)
	heal := s.cut(replicaHost, 1, 2, 3)
	s.takeOver()
	// A node gives up on other peers after a minute.
	for range 2 {
		s.inShell("synod put greeting missed; sleep 33")
	}
	s.requireServing(1, 2, 3)

	heal()
	s.requireStopped(1, 2, 3)
	s.requireNewSiteIsHealthy()
	s.kill(replicaHost)
	s.inShell("synod member keep 1")
	require.Equal(t, "missed\n", s.awaitInShell(getGreeting))
}

func TestBothSitesReportARivalIfTheOldOneIsKeptDuringACut(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	s := newTwoSites(t)
	s.loseMainSite()
	s.startOn(1, 2, 3)
	s.requireStopped(1, 2, 3)
	s.requireNewSiteIsHealthy()

	heal := s.cut(replicaHost, 1, 2, 3)
	s.awaitInShell("synod member keep 1 2>err")
	s.awaitInShell("synod status")
	s.inShell("sleep 58") // a node gives up on other peers after a minute
	heal()
	s.awaitProblem("rival")
	s.awaitProblem("rival", atNewSite)
}

func TestOneVoterThatReachesTheNewSiteStopsAll(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	s := newTwoSites(t)
	s.loseMainSite()
	s.cut(replicaHost, 2, 3)
	s.startOn(1, 2, 3)
	s.requireStopped(1, 2, 3)
}

func TestLoneOldVoterStopsAndLeavesTheNewSiteHealthy(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	s := newTwoSites(t)
	s.inShell("synod ctl user add root --no-password; synod ctl auth enable")
	s.loseMainSite()
	s.startOn(1)
	s.requireStopped(1)
	s.inShell("synod backup old.db --allow-stale --endpoint 10.0.0.1:2379")
	s.requireNewSiteIsHealthy()
}

func TestStopOutlastsTheReturnOfTheReplicasOldDirectory(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	s := newTwoSites(t)
	s.loseMainSite()
	s.startOn(1, 2, 3)
	s.requireStopped(1, 2, 3)
	s.inShell("sleep 2") // the voters record the stop once they have a leader

	s.kill(replicaHost)
	s.run(replicaHost, `mv /var/lib/synod new; mv new/before-take-over-* /var/lib/synod
		cp /etc/synod/synod.yaml.* /etc/synod/synod.yaml`)
	s.startOn(replicaHost)
	s.requireStopped(replicaHost, 1, 2, 3)
}

func TestCopyOfTheReplicaNeverStopsProduction(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	for name, create := range map[string]string{
		"take-over": "unshare --net " + takeOverCommand + " | grep 'WILL NOT STOP'",
		"survivor": `mv /var/lib/synod old
			confirm=$(synod restore --survivor old --data-dir x 2>&1 | grep -o -- '--accept-loss [0-9]*')
			synod restore --survivor old --config /etc/synod --data-dir /var/lib/synod $confirm`,
		"backup": `synod backup b.db --config /etc/synod --endpoint 10.0.0.1:2379; rm -r /var/lib/synod
			synod restore b.db --config /etc/synod --data-dir /var/lib/synod`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newTwoSites(t)
			s.copyReplicaTo(spareHost)
			s.run(spareHost, create)
			s.serve(spareHost, spareHost)
			if name != "take-over" { // its settings still name the voters
				s.awaitProblem("rival")
			}

			s.kill(replicaHost)
			s.inShell("sleep 5")
			s.requireNeverStopped(1, 2, 3)
		})
	}
}

// A forwarded port, or a node that listens on all addresses, can put a copy at the recorded address.
func TestRehearsalThatAnswersAtTheReplicasAddressStopsNothing(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	s := newTwoSites(t)
	s.nodes[replicaHost].stop()
	s.run(replicaHost, `sed -i 's/"4=10.0.0.4:2380/"4=10.0.0.4:4380/' /etc/synod/synod.yaml
		unshare --net `+takeOverCommand+" | grep 'WILL NOT STOP'")
	s.startOn(replicaHost)
	require.NotContains(t, s.awaitProblem("rival"), "this replica has taken over")
	s.requireNeverStopped(1, 2, 3)
}

func TestReplicaThatWasRemovedBeforeItsReturnStopsNothing(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	s := newTwoSites(t)
	heal := s.cut(replicaHost, 1, 2, 3)
	s.takeOver()
	s.inShell("synod member remove 4")
	heal()
	s.inShell("sleep 5")
	s.requireNeverStopped(1, 2, 3)
	s.requireServing(replicaHost)
}

func TestSecondReplicaStopsAndCannotTakeOverToo(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	s := newTwoSites(t)
	s.addReplica(spareHost)
	s.run(spareHost, `until grep -qs '"node":5,"kind":"replica"' /var/lib/synod/log-*; do sleep 0.1; done`)
	s.awaitRecord(spareHost)
	s.loseMainSite()
	s.requireStopped(spareHost)

	s.nodes[spareHost].stop()
	require.Contains(t, s.run(spareHost, "! "+takeOverCommand+" 2>&1"), "seems to have taken over already")
}

func TestStatusSparesTheNewSiteWhileTheVotersRunThePreviousRelease(t *testing.T) {
	testenv.Soak(t)
	old := previousRelease(t)
	t.Parallel()
	s := newTwoSites(t)
	for n := 1; n <= 3; n++ {
		s.nodes[n].stop()
		s.run(n, "cp --remove-destination "+old+" /usr/local/bin/synod")
		s.startOn(n)
	}
	s.awaitInShell("synod status")
	s.signal(syscall.SIGSTOP, 1, 2, 3)
	s.takeOver()
	s.signal(syscall.SIGCONT, 1, 2, 3)

	report := s.awaitInShell("! synod status >out && grep -q 'has taken over' out && cat out")
	requireSparesNewSite(t, regexp.MustCompile(`(?m)^node 4: .*\n.*`).FindString(report))
	s.requireServing(replicaHost)
}

func TestNewClusterMovesBackToTheOldAddresses(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	s := newTwoSites(t)
	s.loseMainSite()
	s.inShell("synod init --take-over 4")
	s.startOn(2, 3)
	s.requireStopped(2, 3)

	// The stopped voters dial this address, and for a while the new node hears only them.
	heal := s.cut(1, replicaHost)
	s.run(1, "rm -r /etc/synod /var/lib/synod")
	s.startNewNode(5, 1)
	s.inShell("sleep 5")
	heal()
	s.inShell("synod member add 5 --wait 50s")

	s.kill(2)
	s.run(2, "rm -r /etc/synod /var/lib/synod")
	s.addVoter(6, 2)
	s.requireStopped(3)
	s.requireNewSiteIsHealthy()
	s.kill(3)

	// The settings of the new voters still name node 4, whose address a new replica gets.
	s.addVoter(7, spareHost)
	s.inShell("synod member remove 4; sed -i /10.0.0.4:/d admin/synod.yaml")
	s.kill(replicaHost)
	s.run(replicaHost, "rm -r /etc/synod /var/lib/synod")
	s.inShell("synod init --add --replica 10.0.0.4; scp -r node-8 10.0.0.4:")
	s.run(replicaHost, "mv node-8 /etc/synod")
	s.serve(8, replicaHost)
	s.awaitInShell("synod status >out && grep -q '^replica 8 is at most' out")
	s.inShell("sleep 3; synod status")
}

func TestClaimSurvivesARestartAndNewVoters(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	s := newTwoSites(t)
	s.loseMainSite()
	s.inShell("synod init --take-over 4")
	s.addVoter(5, spareHost)
	s.kill(replicaHost)
	s.startOn(replicaHost, 1, 2, 3)
	s.requireStopped(1, 2, 3)
	s.requireNewSiteIsHealthy()
}

func TestNewClusterDialsNoOldNode(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	s := newTwoSites(t)
	s.loseMainSite()

	const countDials = "nstat --ignore --noupdate --zeros TcpActiveOpens | tail -1"
	before := s.run(replicaHost, countDials)
	s.run(1, "rm -r /var/lib/synod")
	s.startOn(1)
	s.inShell("sleep 5")
	require.Equal(t, before, s.run(replicaHost, countDials))
	s.requireNewSiteIsHealthy()
}

func TestNeitherSiteIsHealthyIfTheClaimIsLost(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	s := newTwoSites(t)
	s.loseMainSite()
	s.inShell("cp -a admin old-admin; synod init --take-over 4")
	s.addVoter(5, spareHost)
	s.run(3, "rm -r /etc/synod /var/lib/synod")
	s.addVoter(6, 3)

	s.kill(replicaHost)
	s.run(replicaHost, "rm -r /var/lib/synod")
	s.startOn(replicaHost)
	s.inShell("synod member replace 4 --wait 50s")
	s.startOn(1, 2)
	s.awaitProblem("rival")
	report := s.awaitProblem("rival", "--config old-admin")
	requireSparesNewSite(t, regexp.MustCompile(`(?m)^node 4: .*\n.*`).FindString(report))

	// Another copy of the folder learns of the voters that the first one has added.
	s.inShell("synod init --take-over 4 --config old-admin; grep -q 6=10.0.0.3:2380 old-admin/synod.yaml")
}

func TestRevocationOfAnOldVoterWarnsThatItCannotStop(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	s := newTwoSites(t)
	s.loseMainSite()
	s.inShell("synod init --take-over 4")
	require.Contains(t, s.inShell("synod cert revoke admin/node-[123].crt"), "Shut it down yourself")
	s.inShell("scp admin/revoked.crl 10.0.0.4:/etc/synod/; sleep 2")
	s.startOn(1, 2, 3)
	s.requireNeverStopped(1, 2, 3)
}

func TestOldCopyOfAdminRevivesNoCertificate(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	s := newTwoSites(t)
	s.inShell(`synod cert client leaver; cp -a admin copy
		synod cert revoke admin/leaver.crt; scp admin/revoked.crl 10.0.0.4:/etc/synod/
		rm -r admin node-?; mv copy admin`)
	s.loseMainSite()
	s.inShell("synod init --take-over 4")
	s.addVoter(5, spareHost)

	for _, host := range []int{replicaHost, spareHost} {
		read := fmt.Sprintf("%s --endpoint 10.0.0.%d:2379", getGreeting, host)
		s.awaitInShell(read)
		s.inShell("! " + read + " --cert admin/leaver.crt --key admin/leaver.key 2>err")
	}
}

func TestTakeOverIsRefusedWhileALaterVoterAnswersAtItsPeerPort(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	s := newTwoSites(t)
	s.addVoter(5, spareHost)
	s.run(replicaHost, "until grep -q 10.0.0.5:2380 /var/lib/synod/ADDRESSES; do sleep 0.1; done")
	s.kill(1, 2, 3, replicaHost, 5)
	s.nodes[5] = s.start(spareHost, "synod serve --config /etc/synod --data-dir /var/lib/synod "+
		"--client-listen 127.0.0.1:2379 --http-listen 127.0.0.1:2381")

	const listFiles = "find /etc/synod /var/lib/synod -type f | sort | xargs cksum"
	before := s.run(replicaHost, listFiles)
	for _, command := range []string{takeOverCommand, "synod take-over --data-dir /var/lib/synod --yes"} {
		require.Contains(t, s.run(replicaHost, "! "+command+" 2>&1"), "node 5 still answers")
	}
	require.Equal(t, before, s.run(replicaHost, listFiles))

	// A node that refuses the replica's certificate is not lost either.
	s.inShell("synod cert revoke admin/node-4.crt; scp admin/revoked.crl 10.0.0.5:/etc/synod/; sleep 2")
	require.Contains(t, s.run(replicaHost, "! "+takeOverCommand+" 2>&1"), "node 5 still answers")
}

func TestTakeOverIsRefusedIfTheVotersHaveReplacedTheirCA(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	s := newTwoSites(t)
	s.kill(replicaHost)
	s.follow("tls", "Replacing the CA")
	s.awaitInShell("synod put greeting later")
	require.Contains(t, s.run(replicaHost, "! "+takeOverCommand+" 2>&1"), "node 1 still answers")
}

func TestTakeOverWorksOnAMountPointOfAnotherUserWithReadOnlySettings(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	s := newTwoSites(t)
	s.kill(1, 2, 3, replicaHost)
	s.run(replicaHost, `chown -R 4242:4242 /var/lib/synod
		mount --bind /var/lib/synod /var/lib/synod; mount --bind -o ro /etc/synod /etc/synod`)

	require.Contains(t, s.run(replicaHost, takeOverCommand), `delete "replica" and "join"`)
	require.Empty(t, s.run(replicaHost, "find /var/lib/synod ! -user 4242"))
	s.run(replicaHost, "umount /etc/synod; sed -i /^replica:/d /etc/synod/synod.yaml")
	s.startOn(replicaHost, 1, 2, 3)
	s.requireStopped(1, 2, 3)
	s.requireServing(replicaHost)
}

func TestWitnessNeitherBlocksATakeOverNorIsInherited(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	r := newManualRunner(t, operatorHost)
	const secret = " --witness-secret-file secret"
	startVoters := func() {
		for n := 1; n <= 2; n++ {
			r.nodes[n] = r.start(operatorHost, forNode("synod serve --config node-1"+secret, n))
		}
	}
	r.run(operatorHost, "synod init localhost localhost 2>err; echo 0123456789abcdef0123 >secret")
	r.start(operatorHost, "synod witness --data-dir witness"+secret)
	startVoters()
	r.awaitInShell("synod member add 3 --witness ws://127.0.0.1:8789/demo 2>err")
	r.inShell("synod init --add --replica --node 4 localhost:4000")
	r.serveLocalFolder(4)
	r.retryCommand(`grep -qs '"kind":"replica"' node-4/data/log-*`)
	r.awaitInShell("synod put greeting hello --config node-4 2>err")

	for _, n := range []int{4, 1, 2} {
		r.nodes[n].stop()
	}
	r.inShell("synod take-over --config node-4 --yes")
	r.serveLocalFolder(4)
	require.NotContains(t, r.awaitInShell("synod status --config node-4 >out && cat out"), "witness")
	startVoters()
	r.awaitProblem("stopped_by_rival")
}
