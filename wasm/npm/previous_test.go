package main

import (
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// previousName is the name under which the tests install the package of the previous release.
const previousName = "synod-previous"

// previous holds the files of the previous release, which the tests extract and build only once.
var previous struct {
	sync.Mutex
	source  string
	tarball string
}

// previousSource extracts the previous release from the git history, and returns its directory.
func previousSource(t testing.TB) string {
	t.Helper()
	previous.Lock()
	defer previous.Unlock()
	if previous.source != "" {
		return previous.source
	}

	commit := testenv.Previous(t).Commit
	source := filepath.Join(scratchDir, commit)
	archive := source + ".tar.gz"
	if _, err := commandOutput(root, "git", "archive", "-o", archive, commit); err != nil {
		testenv.Missing(t, "the git history lacks a release; run git fetch --unshallow: %v", err)
	}
	require.NoError(t, os.MkdirAll(source, 0o700))
	testenv.Unpack(t, archive, source)
	previous.source = source
	return source
}

// previousTarball builds the package of that release, unless SYNOD_RELEASED_NPM_<commit> names it.
func previousTarball(t testing.TB) string {
	t.Helper()
	if given := os.Getenv("SYNOD_RELEASED_NPM_" + testenv.Previous(t).Commit); given != "" {
		return given
	}

	source := previousSource(t)
	previous.Lock()
	defer previous.Unlock()
	if previous.tarball == "" {
		previous.tarball = run(t, source, "go", "run", "-trimpath", "./wasm/npm", "-o", source)
	}
	return previous.tarball
}

// installPrevious adds the package of the previous release to a project.
func installPrevious(t testing.TB, dir string) {
	t.Helper()
	target := filepath.Join(dir, "node_modules", previousName)
	require.NoError(t, os.Mkdir(target, 0o700))
	run(t, target, "tar", "-xzf", previousTarball(t), "--strip-components=1")
}
