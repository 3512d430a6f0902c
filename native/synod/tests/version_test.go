package tests

import (
	"encoding/json"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/core/release"
)

func TestVersionOutputIncludesTheReleaseAndCommit(t *testing.T) {
	t.Parallel()
	line, _, code := run(t, "version")
	require.Zero(t, code)
	require.True(t, strings.HasPrefix(line, "synod "+release.Version+", commit "), line)
	require.Contains(t, line, runtime.Version())
	flag, _, code := run(t, "--version")
	require.Zero(t, code)
	require.Equal(t, line, flag)
	text, _, code := run(t, "version", "--json")
	require.Zero(t, code)
	var build map[string]any
	require.NoError(t, json.Unmarshal([]byte(text), &build))
	for _, key := range []string{"version", "commit", "modified", "go", "platform"} {
		require.Contains(t, build, key)
	}
}
