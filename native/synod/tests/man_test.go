package tests

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
	"github.com/synodlab/synod/native/synod/internal/app"
)

func TestEveryCommandHasAManualPage(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "man1")
	_, log, code := run(t, "man", dir)
	require.Zero(t, code, log)
	for _, c := range app.Command().Commands() {
		if !c.IsAvailableCommand() || c.Name() == "help" {
			continue
		}
		text, err := os.ReadFile(filepath.Join(dir, "synod-"+c.Name()+".1"))
		require.NoError(t, err)
		require.Contains(t, string(text), c.Name())
	}
	// Indented lines must keep their layout. .EX begins an example block.
	text, err := os.ReadFile(filepath.Join(dir, "synod.1"))
	require.NoError(t, err)
	require.Regexp(t, `\.EX\n  synod library +list`, string(text))
}

// A link to nothing cannot be synced even by root, like another user's page by anybody else.
func TestManLeavesOtherPagesAlone(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	page := filepath.Join(dir, "synod-other.1")
	testenv.WriteFile(t, page, []byte("other"))
	require.NoError(t, os.Symlink("missing.1", filepath.Join(dir, "synod-alias.1")))

	requireExit(t, 0, "man", dir)
	require.Equal(t, "other", string(testenv.ReadFile(t, page)))
}

func TestShellsCompleteCommands(t *testing.T) {
	t.Parallel()
	for _, shell := range []string{"bash", "zsh", "fish", "powershell"} {
		script, log, code := run(t, "completion", shell)
		require.Zero(t, code, log)
		require.Contains(t, script, "synod")
	}
	out, _, code := run(t, "__complete", "serve", "--data")
	require.Zero(t, code)
	require.Contains(t, out, "--data-dir")
}
