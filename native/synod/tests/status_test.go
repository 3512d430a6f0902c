package tests

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestStatusFindsNodesThatAllMovedAtOnce(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newManualRunner(t, operatorHost)
	r.restartFoldersAfter("synod init localhost localhost localhost")
	r.awaitInShell("synod put greeting hello && synod status")
	steps := r.restartFoldersAfter(
		"for n in 1 2 3; do synod init --move $n 127.0.0.$n:5${n}00; done")
	report := r.awaitProblem("address_changed")
	require.NotRegexp(t, "node_down|--survivor", report)
	require.Regexp(t, "(?s):5100.*:5200.*:5300", report)

	script := ""
	forEachFolder := regexp.MustCompile(`(?m)^  (.*) FOLDER$`)
	for _, move := range forEachFolder.FindAllStringSubmatch(steps, -1) {
		script += fmt.Sprintf("for folder in node-?; do %s $folder; done\n", move[1])
	}
	r.restartFoldersAfter(script)
	r.awaitInShell("synod status")
	require.Equal(t, "hello\n", r.awaitInShell(getGreeting))
}

func TestStatusReportsEndpointsOfDifferentClusters(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	ours, other := newLoneNode(t), newLoneNode(t)
	ours.awaitReady(1)
	status := "status --endpoint " + ours.addrs[0].client
	both := status + "," + other.addrs[0].client
	require.Contains(t, runLine(t, 1, both), "[clusters_differ]")
	require.Contains(t, runLine(t, 1, both+" --can-stop 1 --wait 0s"), "another cluster")
	require.NotContains(t, runLine(t, 0, status+",http://"+ours.addrs[0].client), "endpoint")
	other.kill(1)
	require.Contains(t, runLine(t, 0, both), "[endpoint_unused]")
}
