package tests

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/health"
)

// remediesTestedElsewhere names a file and a function for each remedy that brokenStates lacks.
var remediesTestedElsewhere = map[health.Name]string{
	health.WitnessUnusable:     "alerts_cluster_linux_test.go stopTheWitness",
	health.SingleCopy:          "alerts_cluster_linux_test.go outrunTheWitness",
	health.Overloaded:          "alerts_cluster_linux_test.go overloadANode",
	health.PeerDiverged:        "alerts_storage_linux_test.go corruptMemory",
	health.ReplicaAway:         "alerts_cluster_linux_test.go stopAReplica",
	health.ReplicaBehind:       "alerts_cluster_linux_test.go outrunAReplica",
	health.ReplicaIsVoter:      "replica_test.go TestVoterWithTheSettingOfAReplicaIsReported",
	health.Rival:               "rival_test.go TestSeveralFoundersOnlyReportARival",
	health.StoppedByRival:      "rival_test.go TestRestoreOnEveryNodeStopsAllUntilOneIsKept",
	health.ReplayRefused:       "../../rsm/replay_test.go TestFaultyDeployToAMajority",
	health.ReplayDiffers:       "../../rsm/replay_test.go TestChangedReplayIsReportedUntilTheRollback",
	health.RestoreLostData:     "../../rsm/deploy_test.go TestRenamedPropertyIsRefusedUntilTheRollback",
	health.RestoreIncomplete:   "../../rsm/deploy_test.go TestResetValueIsOnlyReportedAfterAnUpgrade",
	health.MachineStuck:        "../../rsm/blocking_test.go TestApplyStuckOnAllNodes",
	health.SnapshotFailed:      "../../rsm/view_test.go TestFailedSnapshotIsReportedUntilOneSucceeds",
	health.ResultsDiffer:       "../../rsm/divergence_test.go TestRollbackOfAFaultyDeploy",
	health.CertificateRefused:  "mistakes_test.go TestRefusedTLSFileIsReportedUntilItIsPutBack",
	health.CertificateMismatch: "lifetime_test.go TestClusterLivesThroughTheManual",
	health.RevocationsOutdated: "lifetime_test.go TestClusterLivesThroughTheManual",
	health.AddressChanged:      "status_test.go TestStatusFindsNodesThatAllMovedAtOnce",
	health.ClustersDiffer:      "status_test.go TestStatusReportsEndpointsOfDifferentClusters",
	health.InitialStatesDiffer: "../../examples/boltkv/import_test.go " +
		"TestExistingDatabaseIsImportedIntoThreeNodes",
}

func TestEveryConditionThatNeedsAPersonHasATestOfItsRemedy(t *testing.T) {
	var tested []string
	for _, state := range brokenStates {
		tested = append(tested, strings.Fields(state.reports)...)
	}
	for name, place := range remediesTestedElsewhere {
		file, function, _ := strings.Cut(place, " ")
		require.Contains(t, readDocument(t, file), "\nfunc "+function)
		tested = append(tested, string(name))
	}
	for _, k := range health.Table {
		// No test makes a real leader contradict itself, because peers refuse such a disk first.
		if !k.Passes && k.Severity != health.Note && k.Name != health.Contradiction {
			require.Contains(t, tested, string(k.Name))
		}
	}
}

// printedCommand matches the commands in a remedy that need no further arguments.
var printedCommand = regexp.MustCompile("`synod (member \\w+ \\d+|ctl alarm disarm)`")

// followRemedies does what an operator would who has only the report. Where a remedy offers a
// choice, it brings back what is missing if the fault can be undone.
func (c *brokenCluster) followRemedies(problems health.Set) {
	advice := strings.Join(problems.Lines(), "\n")
	require.NotContains(c.t, advice, "vote automatically")
	switch undo := c.undo; {
	case undo != nil:
		c.undo = nil
		undo()
	case strings.Contains(advice, "`synod restore --survivor DIR --data-dir NEW_DIR`"):
		require.NotRegexp(c.t, printedCommand, advice)
		c.rebuildFromNode1()
		return
	case strings.Contains(advice, "restore that backup as a new cluster"):
		file := filepath.Join(c.dir, "backup")
		requireExit(c.t, 0, "backup", file, "--endpoint", c.addrs[2].client)
		c.moveAllDirectoriesAway()
		c.rebuild("restore", file, "--data-dir", c.dataDir(1), "--cluster", "test")
		return
	}
	for _, p := range problems {
		if p.Name == health.NodeDown || p.Name == health.Salvaging {
			continue // the rest of these remedies is for data that is lost for good
		}
		if n := int(p.Node); strings.Contains(p.Do, "start it again (with --join") {
			c.kill(n)
			require.NoError(c.t, os.RemoveAll(c.dataDir(n)))
			c.start(n, "--join")
		}
		if m := printedCommand.FindStringSubmatch(p.Do); m != nil {
			c.eventually(m[0], func() bool {
				_, log, code := run(c.t, c.command(m[1])...)
				c.t.Log(m[0], log)
				return code == 0
			})
		}
	}
}

func (c *brokenCluster) moveAllDirectoriesAway() {
	for n := 1; n <= clusterSize; n++ {
		c.kill(n)
		require.NoError(c.t, os.Rename(c.dataDir(n), c.dataDir(n)+".broken"))
	}
}

func (c *brokenCluster) rebuildFromNode1() {
	c.moveAllDirectoriesAway()
	restore := []string{"restore", "--survivor", c.dataDir(1) + ".broken", "--data-dir",
		c.dataDir(1)}
	out, log, _ := run(c.t, restore...)
	consent := regexp.MustCompile(`--accept-loss \d+`).FindString(out + log)
	c.rebuild(append(restore, strings.Fields(consent)...)...)
}

func (c *brokenCluster) rebuild(restore ...string) {
	requireExit(c.t, 0, restore...)
	c.start(1)
	for n := 2; n <= clusterSize; n++ {
		c.start(n, "--join")
		c.member(1, "add", strconv.Itoa(n), "--wait", "50s")
	}
}

// This test follows "Replacing all machines" in docs/membership.md, starting from the previous
// release.
func TestCanStopGuardsTheReplacementOfAllMachines(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := &brokenCluster{processCluster: newProcessCluster(t, "--auto-replace", "5m")}
	old := previousRelease(t)
	c.programs = [clusterSize]string{old, old, old}
	c.startHealthy()
	canStop := func(code, node int, wait string) string {
		return requireExit(t, code, c.command(fmt.Sprint("status --can-stop ", node, " --wait ",
			wait))...)
	}
	canStop(2, 0, "0s")
	canStop(1, 4, "0s")
	for n := 1; n <= clusterSize; n++ {
		next := n%clusterSize + 1
		c.endpoint, c.programs[n-1] = next, ""
		canStop(0, n, "45s")
		require.NoError(t, c.stop(n))
		canStop(1, next, "0s")
		require.NoError(t, os.RemoveAll(c.dataDir(n)))
		c.start(n, "--join")
		c.awaitHealthText(n, "ok: node")
		canStop(1, next, "1s")
		c.member(next, "replace", strconv.Itoa(n), "--wait", "50s")
	}
	c.requireGreeting(1)
}
