package testenv

import (
	_ "embed" // for releases.txt
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// pinnedReleaseList has one line for each pinned release, oldest first. `make pin` appends to it.
//
//go:embed releases.txt
var pinnedReleaseList string

// A Release is an earlier release that the current code must stay compatible with.
type Release struct {
	Version string // such as "0.2"
	Commit  string // abbreviated; it is part of the path of every file that pins the release
}

// Releases returns the pinned releases from version since on, oldest first.
func Releases(t testing.TB, since string) (all []Release) {
	t.Helper()
	for line := range strings.Lines(pinnedReleaseList) {
		version, commit, _ := strings.Cut(strings.TrimSpace(line), " ")
		if version == since || len(all) > 0 {
			all = append(all, Release{version, commit})
		}
	}
	require.NotEmpty(t, all, "release %s is not pinned", since)
	return all
}

// Previous returns the last pinned release, which is the only one that tests build.
func Previous(t testing.TB) Release {
	t.Helper()
	all := Releases(t, "0.1")
	return all[len(all)-1]
}

// EachRelease runs test as a parallel subtest for each pinned release from version since on.
// Short mode runs only the oldest and the newest, so that `make test` does not grow with each release.
func EachRelease(t *testing.T, since string, test func(t *testing.T, commit string)) {
	t.Helper()
	releases := Releases(t, since)
	for i, r := range releases {
		t.Run(r.Version, func(t *testing.T) {
			if i > 0 && i < len(releases)-1 {
				Slow(t)
			}
			t.Parallel()
			test(t, r.Commit)
		})
	}
}

// Pinning returns the commit that `make pin` is pinning, and skips the test at any other time. The
// tests that call it write test data. `make pin` copies their files into a checkout of the release
// and runs them there, so the data comes from the released code.
func Pinning(t testing.TB) (commit string) {
	t.Helper()
	commit = os.Getenv("SYNOD_PIN")
	if commit == "" {
		t.Skip("this test runs in `make pin`")
	}
	return commit
}

// ReadFile returns the contents of a file.
func ReadFile(t testing.TB, name string) []byte {
	t.Helper()
	b, err := os.ReadFile(name)
	require.NoError(t, err)
	return b
}

// WriteFile writes a file, and creates its directory if necessary.
func WriteFile(t testing.TB, name string, b []byte) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o777))
	require.NoError(t, os.WriteFile(name, b, 0o666))
}

// ReadJSON decodes a JSON file.
func ReadJSON[T any](t testing.TB, name string) (value T) {
	t.Helper()
	require.NoError(t, json.Unmarshal(ReadFile(t, name), &value))
	return value
}

// WriteJSON writes a value to a JSON file.
func WriteJSON(t testing.TB, name string, value any) {
	t.Helper()
	b, err := json.Marshal(value)
	require.NoError(t, err)
	WriteFile(t, name, append(b, '\n'))
}

// Pack writes the contents of dir to a .tar.gz archive.
func Pack(t testing.TB, archive, dir string) {
	t.Helper()
	WriteFile(t, archive, nil) // creates the directory
	out, err := exec.Command("tar", "-C", dir, "-czf", archive, ".").CombinedOutput()
	require.NoError(t, err, "%s", out)
}

// Unpack extracts a .tar.gz archive into dir.
func Unpack(t testing.TB, archive, dir string) {
	t.Helper()
	out, err := exec.Command("tar", "-C", dir, "-xzf", archive).CombinedOutput()
	require.NoError(t, err, "%s", out)
}
