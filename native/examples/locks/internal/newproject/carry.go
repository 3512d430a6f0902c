package main

import (
	"context"
	"fmt"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

const (
	synodModule = "github.com/synodlab/synod"
	// carriedDir is the folder of a project's copy of Synod, which is a module of its own.
	carriedDir  = "third_party/synod"
	tarballName = "synod.tgz"
)

// basePackages are the packages that the example and its tests import. Every project carries them.
var basePackages = []string{"native/rsm/rsmtest", "wasm/durable"}

const gitignore = `# Many projects ignore names such as core and *.tgz,
# but the build needs every file here.
!*
.DS_Store
`

// A clone is a checkout of Synod's repository.
type clone struct {
	dir     string
	release string
}

// A carriedCopy is the part of Synod that one project needs.
type carriedCopy struct {
	version version
	files   tree
	// packages holds the import paths of the Go packages in files.
	packages []string
	// checksums holds the lines that go.sum needs for those packages.
	checksums []byte
}

// carry returns a copy with the license, the built npm package, the base packages, the packages in
// the given folders, and all that those import.
func (c clone) carry(ctx context.Context, folders []string) (*carriedCopy, error) {
	files := tree{}
	packages, err := c.addPackages(ctx, files, slices.Concat(basePackages, folders))
	if err != nil {
		return nil, err
	}

	// Otherwise the project would depend on every module that any part of Synod uses.
	if err := files.read(c.dir, "LICENSE", "go.mod", "go.sum"); err != nil {
		return nil, err
	}
	if err := files.tidy(ctx); err != nil {
		return nil, err
	}
	checksums := files["go.sum"]
	delete(files, "go.sum") // Go reads only the project's own.

	if files[tarballName], err = c.buildTarball(ctx); err != nil {
		return nil, err
	}
	files[".gitignore"] = []byte(gitignore)

	version := c.version(ctx)
	if files[recordName], err = encodeRecord(version, files); err != nil {
		return nil, err
	}
	return &carriedCopy{
		version:   version,
		files:     files,
		packages:  packages,
		checksums: checksums,
	}, nil
}

// addPackages adds the packages in some folders to files, with all that they import from Synod, and
// returns their import paths. It ignores build constraints, so the copy builds on every system.
func (c clone) addPackages(ctx context.Context, files tree, folders []string) ([]string, error) {
	added := map[string]bool{}
	for ; len(folders) > 0; folders = folders[1:] {
		folder := folders[0]
		if added[path.Join(synodModule, folder)] {
			continue
		}
		added[path.Join(synodModule, folder)] = true

		names := c.sourcesIn(folder)
		if len(names) == 0 {
			return nil, fmt.Errorf("the project imports %s/%s, but %s has no such package",
				synodModule, folder, c.dir)
		}
		if err := files.read(c.dir, names...); err != nil {
			return nil, err
		}
		for _, name := range names {
			folders = append(folders, importedFolders(files[name])...)
		}
	}

	packages := slices.Sorted(maps.Keys(added))
	const format = "{{range .EmbedFiles}}{{$.ImportPath}}/{{.}}\n{{end}}"
	list := append([]string{"list", "-e", "-f", format}, packages...)
	embedded, err := runGo(ctx, c.dir, nil, list...)
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(embedded) {
		name := strings.TrimPrefix(strings.TrimSpace(line), synodModule+"/")
		if err := files.read(c.dir, name); err != nil {
			return nil, err
		}
	}
	return packages, nil
}

// sourcesIn lists the source files of a package, apart from its tests. It is empty if there is no
// such package.
func (c clone) sourcesIn(folder string) (names []string) {
	if !filepath.IsLocal(folder) {
		return nil
	}
	entries, _ := os.ReadDir(filepath.Join(c.dir, folder))
	for _, entry := range entries {
		name := entry.Name()
		isSource := path.Ext(name) == ".go" || path.Ext(name) == ".s"
		if isSource && !isIgnoredByGo(name) && !strings.HasSuffix(name, "_test.go") {
			names = append(names, path.Join(folder, name))
		}
	}
	return names
}

func isIgnoredByGo(name string) bool {
	return strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_")
}

// importedFolders returns the folders of the packages that a Go file imports from Synod.
func importedFolders(source []byte) (folders []string) {
	// A syntax error is for the compiler to report. The parser still returns the imports that it has
	// found.
	file, _ := parser.ParseFile(token.NewFileSet(), "", source, parser.ImportsOnly)
	for _, spec := range file.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value)
		if folder, ok := strings.CutPrefix(imported, synodModule+"/"); ok {
			folders = append(folders, folder)
		}
	}
	return folders
}

func (c clone) buildTarball(ctx context.Context) ([]byte, error) {
	dir, err := os.MkdirTemp("", "synod-tarball")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)

	fmt.Fprintln(os.Stderr, "Building Synod's npm package, which takes about a minute the first time.")
	tarball, err := runGo(ctx, c.dir, nil, "run", "./wasm/npm", "-o", dir)
	if err != nil {
		return nil, err
	}
	return os.ReadFile(tarball)
}
