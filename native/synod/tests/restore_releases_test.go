package tests

import (
	"fmt"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// A restoreSeries checks that each of its restores resumes above the one before.
type restoreSeries struct {
	t       *testing.T
	dir     string // of the latest restore
	highest int64
}

// restore runs `synod restore` with a program, or with this release if that is "".
func (s *restoreSeries) restore(program string, args ...string) {
	s.t.Helper()
	s.dir = s.t.TempDir()
	args = append([]string{"restore", "--data-dir", s.dir, "--cluster", "test"}, args...)
	c := synod(s.t.Context(), args...)
	if program != "" {
		c = exec.CommandContext(s.t.Context(), program, args...)
	}
	out, err := c.CombinedOutput()
	require.NoError(s.t, err, "%s", out)
	require.NotContains(s.t, string(out), "level=WARN", "the revision follows the clock")

	revision := readFromDir(s.t, s.dir, "test", 1, "a").Revision
	require.Greater(s.t, revision, s.highest, args)
	s.highest = revision
}

// survivor returns the arguments that recover from the directory of the latest restore.
func (s *restoreSeries) survivor() []string {
	return []string{"--survivor", s.dir, "--accept-loss", fmt.Sprint(s.highest)}
}

func TestRestoresOfARestoredStoreRiseAcrossReleases(t *testing.T) {
	old := previousRelease(t)
	t.Parallel()
	testenv.EachRelease(t, "0.13", func(t *testing.T, commit string) {
		report := testenv.ReadJSON[restoredReport](t, releasedFile(commit, "restored.json"))
		s := restoreSeries{t: t, highest: report.Resumed}
		for _, program := range []string{"", old, "", ""} {
			s.restore(program, releasedFile(commit, "restored.db"))
			s.restore(program, s.survivor()...)
		}
	})
}

func TestRestoresOfAShortRevisionRiseAcrossARollback(t *testing.T) {
	old := previousRelease(t)
	t.Parallel()
	file := etcdSnapshotPath(t)
	s := restoreSeries{t: t}
	s.restore("", file)
	s.restore(old, s.survivor()...)
	s.restore("", s.survivor()...)
	s.restore(old, file)
	s.restore("", file)
}

func TestShortRevisionIsRaisedAboveThoseOfRelease013(t *testing.T) {
	t.Parallel()
	file := etcdSnapshotPath(t)
	s := restoreSeries{t: t}
	s.restore("", releasedFile(testenv.Releases(t, "0.13")[0].Commit, "restored.db"))
	require.Len(t, fmt.Sprint(s.highest), 15)

	// The file cannot show that release 0.13 has been used since.
	s.restore("", file, "--bump-revision", fmt.Sprint(s.highest))
	s.restore("", file, "--bump-revision", "100000000000000")
	s.restore("", s.survivor()...)
}
