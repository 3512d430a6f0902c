package main

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// releasedCommit is release 0.3, the first with Replicated.
const releasedCommit = "c6fe90d0"

var errNoHistory = errors.New("the git history lacks release 0.3; run git fetch --unshallow")

// releasedTarball builds package 0.3 from the git history, unless SYNOD_RELEASED_NPM names it.
var releasedTarball = sync.OnceValues(func() (string, error) {
	if given := os.Getenv("SYNOD_RELEASED_NPM"); given != "" {
		return given, nil
	}
	source := filepath.Join(scratch, "released")
	if _, err := output(root, "git", "archive", "--prefix=released/", "--output", source+".tar",
		releasedCommit); err != nil {
		return "", errors.Join(errNoHistory, err)
	}
	if _, err := output(scratch, "tar", "-xf", source+".tar"); err != nil {
		return "", err
	}
	return output(source, "go", "run", "-trimpath", "./wasm/npm", "-o", source)
})

// installReleased adds package 0.3 to a project, under the name synod-0.3.
func installReleased(t testing.TB, dir string) {
	t.Helper()
	packed, err := releasedTarball()
	if errors.Is(err, errNoHistory) {
		testenv.Missing(t, "%v", err)
	}
	require.NoError(t, err)
	target := filepath.Join(dir, "node_modules/synod-0.3")
	require.NoError(t, os.Mkdir(target, 0o700))
	run(t, target, "tar", "-xzf", packed, "--strip-components=1")
}

// runScript runs tests/NAME.ts with Node in a project, and returns its output.
func runScript(t testing.TB, dir, name string, args ...string) string {
	t.Helper()
	script(t, dir, name, packageName)
	return run(t, dir, "node", append([]string{name + ".js"}, args...)...)
}

func TestTheModelBehavesLikeThePlatform(t *testing.T) {
	t.Parallel()
	runScript(t, project(t), "platform")
}
