package version

import (
	"bytes"
	"log/slog"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/release"
)

const commit = "03d592cc7e854b0c8ca7105b0789c059014a25a1"

var commitTime = time.Date(2026, 12, 22, 4, 17, 58, 0, time.UTC)

func TestBuildFromAGitCloneReportsItsCommit(t *testing.T) {
	i := fromBuildInfo(&debug.BuildInfo{GoVersion: "go1.26.8",
		Main: debug.Module{Version: "v0.0.0-20261222041758-03d592cc7e85+dirty"},
		Settings: []debug.BuildSetting{
			{Key: "vcs.revision", Value: commit}, {Key: "vcs.modified", Value: "true"},
			{Key: "vcs.time", Value: "2026-12-22T04:17:58Z"},
		}})
	require.Equal(t, commit, i.Commit)
	require.True(t, i.Modified)
	require.Equal(t, release.Version+"+03d592cc7e85.dirty", i.Build())
	require.Equal(t, commitTime, i.Time)
	require.Contains(t, i.String(), "commit "+commit+" with changes, go1.26.8, ")
}

func TestModuleBuildTakesTheCommitFromItsPseudoVersion(t *testing.T) {
	for version, want := range map[string]string{
		"v0.0.0-20261222041758-03d592cc7e85":      commit[:12],
		"v1.2.4-0.20261222041758-03d592cc7e85":    commit[:12],
		"v1.2.3-rc.0.20261222041758-03d592cc7e85": commit[:12],
		"v1.2.3": "", "v1.2.3-20261222": "", "(devel)": "", "": "",
	} {
		i := fromBuildInfo(&debug.BuildInfo{Main: debug.Module{Version: version}})
		require.Equal(t, want, i.Commit, version)
		require.Equal(t, want != "", i.Time.Equal(commitTime), version)
		require.Equal(t, release.Version, i.Version)
	}
}

func TestVersionIsLoggedUnlessTheLogLevelIsError(t *testing.T) {
	for level, reported := range map[slog.Level]bool{
		slog.LevelDebug: true, slog.LevelInfo: true, slog.LevelWarn: true, slog.LevelError: false,
	} {
		var out bytes.Buffer
		log := slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: level}))
		Info{Version: "v1.2.3", Commit: commit, Go: "go1.26.8"}.Log(log.With("node", 1), "starting")
		require.Equal(t, reported, strings.HasSuffix(out.String(), "msg=starting node=1 "+
			"version=v1.2.3 commit="+commit+" modified=false go=go1.26.8\n"), "%v: %s", level, &out)
	}
}
