package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNamesWithUnexpandedShellSyntaxAreRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{"~/synod", "~", `"data"`, "'data'", "“data”", "data\r", "data ",
		" data", "$HOME/data", "${STATE}", "\ufeffdata", "data # of node 1"} {
		require.ErrorContains(t, CheckDirectory(name, 1, "demo", 8), "--data-dir", name)
		require.ErrorContains(t, CheckDirectory("new", 1, name, 8), "--cluster", name)
		// An existing directory is accepted, because an earlier version may have put data there.
		require.NoError(t, os.MkdirAll(filepath.Join("old", name), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join("old", name, "DISK"), nil, 0o600))
		require.NoError(t, CheckDirectory(filepath.Join("old", name), 1, name, 8), name)
	}
	for _, name := range []string{"my data", "o'brien/data", "data~1", "a#b", "données"} {
		require.NoError(t, CheckDirectory(name, 1, name, 8))
	}
}
