package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
)

// A project describes a folder that `make worker-project` has created.
type project struct {
	dir string
	// module holds go.mod and go.sum.
	module tree
	goMod  goModFile
	// carried is the version of the project's copy of Synod. It is zero if there is none.
	carried version
}

// goModFile holds the fields of `go mod edit -json` that an upgrade needs.
type goModFile struct {
	Require []moduleVersion
	Replace []struct{ Old, New moduleVersion }
}

type moduleVersion struct{ Path, Version string }

// openProject reads a project. It fails if dir is none, or if an upgrade would lose anything there.
func openProject(ctx context.Context, dir string) (*project, error) {
	notProject := func(reason string) error {
		return fmt.Errorf("%s is not a project from `make worker-project`, because %s", dir, reason)
	}

	module, err := readModule(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, notProject("it has no go.mod")
	}
	if err != nil {
		return nil, err
	}
	goMod, err := parseGoMod(ctx, dir)
	if err != nil {
		return nil, err
	}
	replacement := goMod.replacement(synodModule)
	if goMod.required(synodModule) == "" || replacement == "" {
		return nil, notProject("its go.mod does not both require and replace " + synodModule)
	}

	if path.Clean(replacement) != carriedDir {
		return nil, notProject(fmt.Sprintf("its go.mod takes Synod from %s, not from ./%s",
			replacement, carriedDir))
	}

	carried, err := checkReplaceable(filepath.Join(dir, carriedDir))
	if err != nil {
		return nil, err
	}
	return &project{
		dir:     dir,
		module:  module,
		goMod:   goMod,
		carried: carried,
	}, nil
}

// readModule returns go.mod and go.sum. The latter is empty if it is missing.
func readModule(dir string) (tree, error) {
	module := tree{"go.sum": nil}
	if err := module.read(dir, "go.sum"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return module, module.read(dir, "go.mod")
}

func parseGoMod(ctx context.Context, dir string) (file goModFile, err error) {
	text, err := runGo(ctx, dir, nil, "mod", "edit", "-json")
	if err == nil {
		err = json.Unmarshal([]byte(text), &file)
	}
	return file, err
}

// required returns the version of a module that the file requires, or "".
func (f goModFile) required(module string) string {
	for _, r := range f.Require {
		if r.Path == module {
			return r.Version
		}
	}
	return ""
}

// replacement returns the path that replaces a module, or "".
func (f goModFile) replacement(module string) string {
	for _, r := range f.Replace {
		if r.Old.Path == module {
			return r.New.Path
		}
	}
	return ""
}

// importedFolders returns the folders of the packages that the project's code imports from Synod.
func (p *project) importedFolders() (folders []string, err error) {
	files := os.DirFS(p.dir)
	err = fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}

		if entry.IsDir() {
			// A folder with its own go.mod, such as the copy of Synod, is not part of this module.
			_, noModule := fs.Stat(files, path.Join(name, "go.mod"))
			isForeign := slices.Contains([]string{"node_modules", "testdata", "vendor"}, entry.Name())
			if noModule == nil || isForeign || isIgnoredByGo(entry.Name()) || name == carriedDir {
				return fs.SkipDir
			}
			return nil
		}

		if path.Ext(name) != ".go" || isIgnoredByGo(entry.Name()) {
			return nil
		}
		source, err := fs.ReadFile(files, name)
		if err == nil {
			folders = append(folders, importedFolders(source)...)
		}
		return err
	})
	return folders, err
}
