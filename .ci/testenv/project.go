package testenv

import (
	"io/fs"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
)

// TopLevel lists the entries of the repository's root that hold its sources.
var TopLevel = []string{
	".ci", ".github", "LICENSE", "Makefile", "README.md", "core", "go.mod",
	"go.sum", "native", "playground", "wasm",
}

// generatedDirs are the names of the directories that builds and npm create.
var generatedDirs = []string{"bin", "build", "dist", "node_modules"}

// TrackedFiles returns the set of files in git's index. It fails if root is not a clone.
func TrackedFiles(root string) (map[string]bool, error) {
	// Without --git-dir, git would use any repository in which an archive was unpacked.
	out, err := exec.Command("git", "-C", root, "--git-dir=.git", "ls-files", "-z").Output()
	if err != nil {
		return nil, err
	}
	tracked := map[string]bool{}
	for name := range strings.FieldsFuncSeq(string(out), func(r rune) bool { return r == 0 }) {
		tracked[name] = true
	}
	return tracked, nil
}

// ProjectFiles lists the files to which the repository's rules apply, relative to its root. It
// leaves out a user's own files: those outside TopLevel and, in a clone, untracked ones. An
// untracked Go file counts, because the compiler reads it too.
func ProjectFiles(t testing.TB, root string) (names []string) {
	t.Helper()
	tracked, err := TrackedFiles(root)
	isClone := err == nil

	visit := func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}

		excluded := strings.HasPrefix(d.Name(), ".") || slices.Contains(generatedDirs, d.Name())
		if path.Dir(name) == "." {
			excluded = !slices.Contains(TopLevel, name)
		}
		if excluded && d.IsDir() {
			return fs.SkipDir
		}

		ours := !isClone || tracked[name] || path.Ext(name) == ".go"
		if ours && !excluded && d.Type().IsRegular() {
			names = append(names, name)
		}
		return nil
	}

	if err := fs.WalkDir(os.DirFS(root), ".", visit); err != nil {
		t.Fatal(err)
	}
	return names
}
