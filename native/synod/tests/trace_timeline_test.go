package tests

import (
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func TestFlightFilesOfEarlierReleasesGetATimeline(t *testing.T) {
	t.Parallel()
	testenv.EachRelease(t, "0.10", func(t *testing.T, commit string) {
		// From 0.12 on, a node records all health conditions.
		lacksConditions := !slices.ContainsFunc(testenv.Releases(t, "0.12"),
			func(r testenv.Release) bool { return r.Commit == commit })
		c := releasedCluster(t, commit)
		file := filepath.Join(t.TempDir(), "incident.jsonl")
		for _, out := range []string{
			outputOf(t, "", "trace", "--out", file, c.dataDir(1), c.dataDir(2), c.dataDir(3)),
			outputOf(t, "", "run", file),
		} {
			require.Regexp(t, `(?s)Timeline:.*cluster .*= leads.*What happened:`, out)
			require.Equal(t, lacksConditions, strings.Contains(out, "did not record all health conditions"))
		}
	})
}

func TestTraceSaysHowToIncludeAnEarlierFault(t *testing.T) {
	t.Parallel()
	c := releasedCluster(t, testenv.Releases(t, "0.11")[0].Commit)
	file := filepath.Join(t.TempDir(), "incident.jsonl")
	traceOfLast := func(period string) string {
		return outputOf(t, "", "trace", "--out", file, "--last", period, c.dataDir(1), c.dataDir(2))
	}

	require.NotContains(t, traceOfLast("0"), "--last 0")
	require.Regexp(t, `(?s)an earlier fault.*run this command with --last 0`, traceOfLast("1ms"))

	// Somebody who receives the file cannot change its period.
	received := outputOf(t, "", "run", file)
	require.Contains(t, received, "an earlier fault")
	require.NotContains(t, received, "--last")
}

func TestTraceOfTheDirectoriesIsWrittenAlthoughTheNodeReturnsAnError(t *testing.T) {
	t.Parallel()
	stranger := httptest.NewServer(http.NotFoundHandler())
	defer stranger.Close()
	c := releasedCluster(t, testenv.Releases(t, "0.11")[0].Commit)

	r, lines := runTrace(t, 1, "--endpoint="+stranger.Listener.Addr().String(), c.dataDir(1), c.dataDir(2))
	require.Len(t, r.Nodes, 2)
	require.NotEmpty(t, lines)
}

func TestPreviousReleaseReadsNewFlightFilesAndTraces(t *testing.T) {
	t.Parallel()
	old := previousRelease(t)
	c := newProcessCluster(t)
	c.start(1)
	c.eventually("a recorded condition", func() bool {
		out, _, _ := run(t, "trace", "--out", filepath.Join(t.TempDir(), "t.jsonl"), c.dataDir(1))
		return strings.Contains(out, "not_bootstrapped")
	})
	r, _ := runTrace(t, 0, c.dataDir(1))

	for _, args := range [][]string{
		{"trace", "--out", filepath.Join(t.TempDir(), "old.jsonl"), c.dataDir(1)},
		{"run", r.File},
		{"run", r.Link},
	} {
		out, err := exec.CommandContext(t.Context(), old, args...).CombinedOutput()
		require.NoError(t, err, string(out))
		require.Contains(t, string(out), "the cluster is not bootstrapped yet")
		require.NotRegexp(t, "skipped|lanes", string(out))
	}
}
