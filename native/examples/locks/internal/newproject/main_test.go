package main

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

func init() { testenv.DisableCache() }

const root = "../../../../.."

func TestProjectHasEveryFileOfTheMachineAndTheWorker(t *testing.T) {
	tracked, err := testenv.TrackedFiles(root)
	if err != nil {
		testenv.Missing(t, "git cannot list the tracked files: %v", err)
	}
	var want []string
	for name := range tracked {
		name = strings.TrimPrefix(name, exampleDir+"/")
		isPart := strings.HasPrefix(name, "worker/") || strings.HasPrefix(name, "internal/locks/")
		// The settings for npm serve only this repository's lockfile.
		if isPart && path.Base(name) != ".npmrc" {
			want = append(want, name)
		}
	}
	require.ElementsMatch(t, want, copiedFiles)
}

func TestProjectRefersOnlyToItsOwnCopyOfTheMachine(t *testing.T) {
	files, err := projectFiles(root)
	require.NoError(t, err)
	for name, content := range files {
		require.NotContains(t, string(content), "internal/locks", name)
	}
	require.Contains(t, string(files["machine/main.go"]), `"myservice/locks"`)
	require.Contains(t, string(files["wrangler.toml"]), `watch_dir = ["locks",`)
}

func TestNothingIsWrittenIfAnyFileExists(t *testing.T) {
	files, err := projectFiles(root)
	require.NoError(t, err)
	for name := range files {
		dir := t.TempDir()
		testenv.WriteFile(t, filepath.Join(dir, name), []byte("mine"))
		require.ErrorContains(t, writeNewFiles(dir, files), "already has "+name)
		require.Equal(t, map[string]string{name: "mine"}, readTree(t, dir))
	}
}

func TestOtherFilesInTheFolderAreKept(t *testing.T) {
	dir := t.TempDir()
	testenv.WriteFile(t, filepath.Join(dir, "locks/notes.txt"), []byte("mine"))
	require.NoError(t, writeNewFiles(dir, map[string][]byte{"locks/locks.go": []byte("new")}))
	want := map[string]string{"locks/notes.txt": "mine", "locks/locks.go": "new"}
	require.Equal(t, want, readTree(t, dir))
}

func TestLeadingTildeMeansTheHomeFolder(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	dir, err := absolutePath("~/my service")
	require.NoError(t, err)
	require.Equal(t, filepath.Join(home, "my service"), dir)
}

// readTree returns the contents of all files below dir, by their names.
func readTree(t *testing.T, dir string) map[string]string {
	files := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			files[name] = string(testenv.ReadFile(t, filepath.Join(dir, name)))
		}
		return err
	})
	require.NoError(t, err)
	return files
}
