package tests

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

const serveFolder = "synod serve --segment-mib 8 --config node-1"

// awaitInShell repeats a command in the operator's shell until it succeeds.
func (r *manualRunner) awaitInShell(line string) string {
	r.t.Helper()
	return r.inShell("until " + line + "; do sleep 0.2; done")
}

// awaitProblem waits until `synod status` fails and reports a condition, and returns that report.
func (r *manualRunner) awaitProblem(condition string, flags ...string) string {
	r.t.Helper()
	return r.awaitInShell(fmt.Sprintf("! synod status %s >out && grep -qF '[%s]' out && cat out",
		strings.Join(flags, " "), condition))
}

func TestFolderFoundsAClusterOnlyOnce(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newManualRunner(t, operatorHost)
	start := func(volume string, numbers ...int) {
		for _, n := range numbers {
			if old := r.nodes[n]; old != nil {
				old.stop()
			}
		}
		for _, n := range numbers {
			r.nodes[n] = r.start(operatorHost,
				forNode(serveFolder+" --data-dir /"+volume+"/node-1", n))
		}
	}
	r.inShell("synod init localhost")
	single := r.start(operatorHost, serveFolder+" --data-dir /first/node-1")
	r.awaitInShell("synod put greeting hello")
	single.stop()
	require.Regexp(t, "/first/node-1.*state/node-1.json", r.inShell("! "+serveFolder+" 2>&1"))
	// An empty mount point stays empty too, so that a restore can fill it.
	r.inShell("mkdir node-1/data; ! " + serveFolder + " && rmdir node-1/data")
	// A directory that has files but no cluster makes no difference.
	r.start(operatorHost, "synod serve --segment-mib 8 --data-dir node-1/data "+
		"--peers 1=localhost:2380,2=localhost:2480").stop()
	require.Contains(t, r.inShell("! "+serveFolder+" 2>&1"), "/first/node-1")

	// The founder's settings never learn of the nodes that it must get its data back from.
	r.inShell("synod init --add localhost:2479 localhost:2579")
	start("first", 1, 2, 3)
	r.inShell("synod member add 2 --wait 1m; synod member add 3 --wait 1m")
	r.awaitInShell("grep 3= node-1/state/node-1.json")
	r.inShell("mkdir -p /second/node-1")
	start("second", 1)
	r.awaitInShell("synod member replace 1 --wait 1m")
	r.awaitInShell("grep /second node-1/state/node-1.json")
	require.Equal(t, "hello\n", r.awaitInShell(getGreeting+" --endpoint localhost:2379"))

	start("unmounted", 1, 2, 3)
	// Without a member list, the report may cover only the node that answers first.
	report := r.awaitProblem("not_joined", "--endpoint localhost:2379")
	require.Regexp(t, "(?s)not_joined.*/second/node-1", report)
	require.Regexp(t, "set aside .* in /unmounted/node-1", report)
	r.inShell("rm node-?/state/*")
	start("unmounted", 1)
	require.Empty(t, r.awaitInShell(getGreeting+" --endpoint localhost:2379"))
}

func TestOneFolderWithoutARecordBootstrapsNoQuorum(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newManualRunner(t, operatorHost)
	r.restartFoldersAfter("synod init localhost localhost localhost")
	r.awaitInShell("synod put greeting hello && synod status && grep 3= node-3/state/*.json")
	r.inShell("rm node-3/state/*")
	require.Contains(t, r.awaitInShell("synod status"), "[record_missing]")

	r.restartFoldersAfter("for n in node-?; do mv $n/data $n/unmounted; done")
	r.awaitInShell("test $(synod status | grep -c 'a new, empty cluster') = 2")
	r.inShell("! synod put greeting lost")

	r.restartFoldersAfter("for n in node-?; do rm -r $n/data; mv $n/unmounted $n/data; done")
	require.Equal(t, "hello\n", r.awaitInShell(getGreeting))
	require.NotContains(t, r.awaitInShell("synod status"), "[record_missing]")
}

// restartFoldersAfter runs a command while the three nodes on the operator's host are stopped.
func (r *manualRunner) restartFoldersAfter(line string) (output string) {
	r.t.Helper()
	for _, node := range r.nodes {
		node.stop()
	}
	output = r.inShell(line)
	for n := 1; n <= clusterSize; n++ {
		r.nodes[n] = r.start(operatorHost, forNode(serveFolder, n))
	}
	return output
}

func TestWrongPermissionsAreNotTakenForLostData(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newManualRunner(t, operatorHost)
	// Without its capabilities, root is bound by the permissions of its own files.
	const serve = "setpriv --bounding-set -all --inh-caps -all " + serveFolder
	requireAdviceAfter := func(line string) {
		advice := r.inShell(line + "; ! " + serve + " 2>&1")
		require.Contains(t, advice, "chmod")
		require.NotContains(t, advice, "delete")
	}
	requireAdviceAfter("synod init localhost >out; chmod 0 node-1/state")
	r.inShell("chmod 600 node-1/*")
	node := r.start(operatorHost, serve)
	require.Contains(t, r.awaitInShell("synod status"), "[record_missing]")
	node.stop()
	requireAdviceAfter("touch node-1/state/node-1.json; rm -r node-1/data")
}

func TestReadOnlyFolderRunsWithOneWarning(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newManualRunner(t, operatorHost)
	r.inShell("synod init localhost; rmdir node-1/state; mount --bind -o ro node-1 node-1")
	node := r.start(operatorHost, serveFolder+" --data-dir data")
	r.awaitInShell("synod put greeting hello")
	node.stop()
	require.Equal(t, 1, strings.Count(node.log.String(), "cannot record"))
}

func TestLockoutIsRefusedAndCanBeUndone(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newManualRunner(t, operatorHost)
	const serve = "synod serve --segment-mib 8 --data-dir data"
	node := r.start(operatorHost, serve)
	r.retryCommand("synod put greeting hello")
	// If the role exists, `auth enable` does not grant it to a new user by itself.
	r.run(operatorHost, "synod ctl role add root")
	r.run(operatorHost, "synod ctl user add root --no-password; ! synod ctl auth enable")
	r.run(operatorHost, getGreeting+`; synod ctl user delete root; synod ctl user add root:forgotten
		synod ctl user grant-role root root; synod ctl auth enable; ! `+getGreeting)
	node.stop()
	rescue := r.section("reference/without-folders", "If nobody can log in")
	for _, line := range shellLines(rescue) {
		if line, is := strings.CutSuffix(line, "&"); is {
			node = r.start(operatorHost, line)
		} else {
			r.retryCommand(line)
		}
	}
	node.stop()
	r.start(operatorHost, serve)
	require.Equal(t, "hello\n", r.retryCommand(getGreeting))
}
