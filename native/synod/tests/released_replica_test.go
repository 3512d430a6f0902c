package tests

import (
	"encoding/json"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/revtime"
)

// Both archives hold the folders of a voter and of its replica, node 2, with their data.
const (
	replicaArchive   = "replica.tar.gz"    // both were stopped
	takenOverArchive = "taken-over.tar.gz" // the replica has then taken over, and was written to
	historyFile      = "history.json"      // the output of historyOfGreeting for replicaArchive
)

const (
	atReleasedReplica = " --config admin --endpoint localhost:2479"
	historyOfGreeting = "synod history greeting --json --config admin"
)

// unpackSites copies an archive of a release to the operator's host.
func (r *manualRunner) unpackSites(commit, name string) {
	archive, err := filepath.Abs(releasedFile(commit, name))
	require.NoError(r.t, err)
	r.runInNamespaces(operatorHost, "tar -C '"+r.home()+"' -xzf '"+archive+"'")
	// The pinned certificates last for only a year.
	r.run(operatorHost, `synod cert renew --config admin admin/{root,node-?}.crt
		for n in node-?; do cp admin/$n.crt $n; done`)
}

func (r *manualRunner) serveLocalFolder(n int) {
	r.nodes[n] = r.start(operatorHost, forNode("synod serve --config node-1 --segment-mib 8", n))
}

func timesOfVersions(t *testing.T, history []byte) (times []revtime.Period) {
	var report struct {
		Versions []struct{ Time revtime.Period }
	}
	require.NoError(t, json.Unmarshal(history, &report))
	for _, version := range report.Versions {
		require.True(t, version.Time.Known(), "%s", history)
		times = append(times, version.Time)
	}
	require.Len(t, times, 2)
	return times
}

func TestReplicasOfEarlierReleasesKeepTheirDataRoleAndTimes(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	testenv.EachRelease(t, "0.14", func(t *testing.T, commit string) {
		r := newManualRunner(t, operatorHost)
		r.unpackSites(commit, replicaArchive)
		preview := r.run(operatorHost, "! synod restore --survivor node-2/data --data-dir new 2>&1")
		require.Contains(t, preview, "has every write that was acknowledged before")

		r.serveLocalFolder(1)
		r.retryCommand("(synod status --config admin --json || true) | grep -q replica_away")
		r.serveLocalFolder(2)
		require.Regexp(t, `(?m)^2 +replica +yes`, r.retryCommand("synod status --config admin"))
		require.Equal(t, "second\n", r.retryCommand(getGreeting+atReleasedReplica))

		released := timesOfVersions(t, testenv.ReadFile(t, releasedFile(commit, historyFile)))
		for i, period := range timesOfVersions(t, []byte(r.retryCommand(historyOfGreeting))) {
			require.WithinDuration(t, released[i].Latest, period.Latest, time.Minute)
		}
	})
}

func TestNodesThatTookOverUnderEarlierReleasesKeepServing(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	testenv.EachRelease(t, "0.14", func(t *testing.T, commit string) {
		r := newManualRunner(t, operatorHost)
		r.unpackSites(commit, takenOverArchive)
		r.serveLocalFolder(2)
		r.retryCommand("synod status --config admin")

		r.serveLocalFolder(1)
		r.retryCommand("curl -sk https://localhost:2381/healthz")
		require.Equal(t, "third\n", r.retryCommand(getGreeting+atReleasedReplica))
		r.retryCommand("synod put greeting fourth" + atReleasedReplica)
	})
}

func TestPinReleaseWritesReplicaFixtures(t *testing.T) {
	commit := testenv.Pinning(t)
	r := newManualRunner(t, operatorHost)
	pack := func(name string) {
		archive := r.run(operatorHost, "tar -czf - admin node-?")
		testenv.WriteFile(t, releasedFile(commit, name), []byte(archive))
	}

	r.run(operatorHost, "synod init localhost; synod init --add --replica localhost:2479")
	r.serveLocalFolder(1)
	r.serveLocalFolder(2)
	r.retryCommand("synod get greeting" + atReleasedReplica)
	r.run(operatorHost, "synod put greeting first --config admin; sleep 3")
	r.run(operatorHost, "synod put greeting second --config admin; sleep 3")
	r.retryCommand("test -s node-2/data/RECENCY -a -s node-1/data/REVISION-TIMES")
	history := []byte(r.run(operatorHost, historyOfGreeting))
	timesOfVersions(t, history)
	testenv.WriteFile(t, releasedFile(commit, historyFile), history)
	r.nodes[2].stop()
	r.nodes[1].stop()
	pack(replicaArchive)

	r.run(operatorHost, "synod take-over --config node-2 --yes")
	r.serveLocalFolder(2)
	r.run(operatorHost, "synod init --take-over 2")
	r.retryCommand("synod put greeting third" + atReleasedReplica)
	r.nodes[2].stop()
	pack(takenOverArchive)
}
