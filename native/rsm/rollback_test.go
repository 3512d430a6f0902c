package rsm

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// buildWithRelease builds a program in testdata with an earlier release.
func buildWithRelease(t *testing.T, release, name string) (program string) {
	dir, commit := t.TempDir(), testenv.Releases(t, release)[0].Commit
	archive, program := filepath.Join(dir, "source.tar.gz"), filepath.Join(dir, name+".exe")
	out, err := exec.Command("git", "-C", "../..", "archive", "-o", archive, commit).
		CombinedOutput()
	if err != nil {
		testenv.Missing(t, "the history lacks commit %s: %s", commit, out)
	}
	testenv.Unpack(t, archive, dir)
	// The module may have had another path in that release.
	module := strings.Fields(string(testenv.ReadFile(t, filepath.Join(dir, "go.mod"))))[1]
	files, err := filepath.Glob(filepath.Join("testdata", name, "*.go"))
	require.NoError(t, err)
	for _, file := range files {
		source := string(testenv.ReadFile(t, file))
		source = strings.ReplaceAll(source, "github.com/synodlab/synod", module)
		testenv.WriteFile(t, filepath.Join(dir, "native", file), []byte(source))
	}
	runProgram(t, "go", "-C", dir, "build", "-o", program, "./native/testdata/"+name)
	return program
}

func TestReleaseRollbackIsRefusedOnlyAfterANewFeatureWasUsed(t *testing.T) {
	testenv.Soak(t)
	t.Parallel()
	opener, onDisk := buildWithRelease(t, "0.3", "opener"), newLedger(ledgerFile{})
	versioned := func() Machine { return newVersionedMachine(1) }
	for _, c := range []struct {
		name          string
		machine       func() Machine
		snapshot      bool
		command, want string
	}{
		{"unused version", versioned, false, "0", "opened"},
		{"unused version in a snapshot", versioned, true, "0", "opened"},
		{"raised version", versioned, false, "1", "refused: .*level 1"},
		{"raised version in a snapshot", versioned, true, "1", "refused: .*level 1"},
		{"machine on disk", func() Machine { return onDisk }, false, "1", "refused: .*format 3"},
	} {
		t.Run(c.name, func(t *testing.T) {
			config := Config{Dir: t.TempDir(), Node: 1}
			use := func() string {
				g, err := Open(config, c.machine())
				require.NoError(t, err)
				result, err := g.Do(t.Context(), []byte(c.command))
				require.NoError(t, err)
				if c.snapshot {
					require.NoError(t, g.Snapshot(t.Context()))
				}
				require.NoError(t, g.Close())
				return string(result)
			}
			use()
			out, err := exec.Command(opener, config.Dir).Output()
			require.NoError(t, err)
			require.Regexp(t, c.want, string(out))
			require.NotContains(t, string(out), "applied 1")
			require.Regexp(t, `^2\b`, use(), "the attempt has done no harm")
		})
	}
}
