package main

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

const (
	synodModule   = "github.com/synodlab/synod"
	projectModule = "myservice"
	exampleDir    = "native/examples/locks"
)

// copiedFiles lists the example's files that a project gets. It loses the first folder of each name.
// The list is explicit, because the folder worker also holds the data and secrets of local runs.
var copiedFiles = []string{
	"internal/locks/locks.go",
	"internal/locks/locks_test.go",
	"internal/locks/testdata/snapshot-1.gob",
	"worker/.gitignore",
	"worker/admin.js",
	"worker/build.sh",
	"worker/config.capnp",
	"worker/handler/main.go",
	"worker/machine/main.go",
	"worker/package-lock.json",
	"worker/package.json",
	"worker/serve.js",
	"worker/worker.js",
	"worker/wrangler.toml",
}

// relocate rewrites the references to the machine's package: its import path, and its folder.
var relocate = strings.NewReplacer(
	path.Join(synodModule, exampleDir, "internal/locks"), projectModule+"/locks",
	"../internal/locks", "locks",
)

// projectFiles returns the contents of a new project's files, by their names.
func projectFiles(clone string) (map[string][]byte, error) {
	files := map[string][]byte{}
	for _, source := range copiedFiles {
		content, err := os.ReadFile(filepath.Join(clone, exampleDir, source))
		if err != nil {
			return nil, err
		}
		_, name, _ := strings.Cut(source, "/")
		files[name] = []byte(relocate.Replace(string(content)))
	}

	var err error
	if files["go.mod"], err = moduleFile(clone); err != nil {
		return nil, err
	}
	// `go mod tidy` keeps the checksums that the project needs, and need not look them up.
	if files["go.sum"], err = os.ReadFile(filepath.Join(clone, "go.sum")); err != nil {
		return nil, err
	}
	return files, nil
}

var goDirective = regexp.MustCompile(`(?m)^go \S+`)

// moduleFile returns a go.mod that takes Synod from the clone. `go mod tidy` adds the other modules,
// in the versions that Synod requires.
func moduleFile(clone string) ([]byte, error) {
	ours, err := os.ReadFile(filepath.Join(clone, "go.mod"))
	if err != nil {
		return nil, err
	}
	const format = "module %s\n\n%s\n\nrequire %s v0.0.0\n\nreplace %[3]s => %q\n"
	return fmt.Appendf(nil, format, projectModule, goDirective.Find(ours), synodModule, clone), nil
}
