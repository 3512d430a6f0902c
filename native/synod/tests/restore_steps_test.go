package tests

import (
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/internal/folder"
)

func TestRestorePrintsOnlyTheStepsThatApply(t *testing.T) {
	t.Parallel()
	file := etcdSnapshotPath(t)
	newFolder := func(hosts ...string) string {
		dir := t.TempDir()
		requireExit(t, 0, append([]string{"init", "--dir", dir, "--cluster", "demo"}, hosts...)...)
		return filepath.Join(dir, "node-1")
	}
	// stepsOf returns the commands and the other advice, in the order in which they are printed.
	step := regexp.MustCompile(
		`synod serve.*|member (add|keep) \w+|--join|usual data|would use \S+|restart your`)
	stepsOf := func(args ...string) []string {
		return step.FindAllString(requireExit(t, 0, append([]string{"restore", file}, args...)...), -1)
	}

	first := newFolder("10.0.0.1", "10.0.0.2", "10.0.0.3")
	require.Equal(t, []string{
		"synod serve --config " + first, "member add 2", "member add 3", "member keep 1",
		"restart your",
	}, stepsOf("--config", first))

	alone := newFolder("10.0.0.1")
	require.Equal(t, []string{"synod serve --config " + alone},
		stepsOf("--config", alone, "--bump-revision", "0"))

	// This node has been joined by another, and has run with another directory than its folder's.
	grown := newFolder("10.0.0.1")
	record := folder.Record{
		DataDir:    "/mnt/synod",
		Voters:     "1=10.0.0.1:2380,4=10.0.0.4:2380",
		Configured: "1=10.0.0.1:2380",
	}
	require.NoError(t, record.Write(folder.RecordPath(grown, 1)))
	dir := t.TempDir()
	require.Equal(t, []string{
		"synod serve --data-dir " + dir + " --config " + grown, "would use /mnt/synod",
		"member add 4", "member keep 1", "restart your",
	}, stepsOf("--config", grown, "--data-dir", dir))

	settings := filepath.Join(t.TempDir(), "synod.yaml")
	testenv.WriteFile(t, settings, []byte("node: 2\npeers: 1=a:2380,2=b:2380\ndata-dir: "+t.TempDir()))
	require.Equal(t, []string{
		"synod serve --config " + settings, "--join", "member add 1", "member keep 2",
		"restart your",
	}, stepsOf("--config", settings))

	dir = filepath.Join(t.TempDir(), "my data")
	require.Equal(t, []string{
		"synod serve --data-dir '" + dir + "' --window 64", "usual data", "--join",
		"member add NODE", "member keep 1", "restart your",
	}, stepsOf("--data-dir", dir, "--window", "64"))
}
