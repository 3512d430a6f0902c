package tests

import (
	"encoding/json"
	"flag"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

const licensesFile = "../internal/app/licenses.txt"

var update = flag.Bool("update", false, "regenerate licenses.txt")

// dependency is a package's directory and module, as reported by `go list`.
type dependency struct {
	Dir    string
	Module *struct{ Path, Dir string }
}

// linkedPackages lists the non-standard packages that are linked into the command on an operating
// system.
func linkedPackages(t *testing.T, system string) (all []dependency) {
	t.Helper()
	c := exec.CommandContext(t.Context(), "go", "list", "-deps", "-json=Dir,Module", "..")
	c.Env = append(os.Environ(), "GOOS="+system, "GOARCH=amd64", "CGO_ENABLED=0")
	c.Stderr = os.Stderr
	out, err := c.Output()
	require.NoError(t, err)
	for d := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p dependency
		err := d.Decode(&p)
		if err == io.EOF {
			return all
		}
		require.NoError(t, err)
		if p.Module != nil {
			all = append(all, p)
		}
	}
}

// readLicenses returns the license texts that apply to a package: those in its directory and in
// each parent up to the module root. Some packages contain third-party code with a separate
// license.
func readLicenses(t *testing.T, p dependency) (texts []string) {
	t.Helper()
	for dir := p.Dir; ; dir = filepath.Dir(dir) {
		for _, name := range []string{"LICENSE*", "LICENCE*", "COPYING*", "NOTICE*"} {
			files, err := filepath.Glob(filepath.Join(dir, name))
			require.NoError(t, err)
			for _, file := range files {
				text, err := os.ReadFile(file)
				require.NoError(t, err)
				texts = append(texts, strings.TrimSpace(strings.ReplaceAll(string(text), "\r", "")))
			}
		}
		if dir == p.Module.Dir {
			return texts
		}
	}
}

// TestLicensesCoverEveryLinkedModule checks that licenses.txt has the license of every module
// that is linked into the command.
func TestLicensesCoverEveryLinkedModule(t *testing.T) {
	testenv.Slow(t)
	owners := map[string][]string{} // by text
	add := func(text, owner string) {
		if !slices.Contains(owners[text], owner) {
			owners[text] = append(owners[text], owner)
		}
	}
	for _, system := range []string{"linux", "darwin", "windows"} {
		for _, p := range linkedPackages(t, system) {
			texts := readLicenses(t, p)
			require.NotEmpty(t, texts, "%s has no license", p.Module.Path)
			for _, text := range texts {
				add(text, p.Module.Path)
			}
		}
	}
	root, err := exec.CommandContext(t.Context(), "go", "env", "GOROOT").Output()
	require.NoError(t, err)
	own, err := os.ReadFile(filepath.Join(strings.TrimSpace(string(root)), "LICENSE"))
	require.NoError(t, err)
	add(strings.TrimSpace(string(own)), "Go")
	var parts []string
	for text, names := range owners {
		slices.Sort(names)
		parts = append(parts, strings.Join(names, "\n")+"\n\n"+text+"\n")
	}
	slices.Sort(parts)
	want := strings.Join(parts, "\n"+strings.Repeat("-", 72)+"\n\n")
	if *update {
		require.NoError(t, os.WriteFile(licensesFile, []byte(want), 0o644))
		return
	}
	require.True(t, readDocument(t, licensesFile) == want, "licenses.txt does not match the linked modules; "+
		"regenerate it with `go test ./native/synod/tests -run Licenses -update`")
}

func TestLicensesCommandCoversTheBinaryAndTheWebUI(t *testing.T) {
	t.Parallel()
	out, _, code := run(t, "licenses")
	require.Zero(t, code)
	for _, part := range []string{"github.com/synodlab/synod\n", "google.golang.org/grpc\n", "Go\n",
		"lit-html\n", "Apache License", "Redistribution and use"} {
		require.Contains(t, out, part)
	}
}
