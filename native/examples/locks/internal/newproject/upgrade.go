package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// stagePrefix begins the name of the folder in which an upgrade prepares its files. That folder is in
// the project, because a rename cannot leave a file system. It never holds anything of the user's.
const stagePrefix = ".synod-upgrade-"

var stageName = regexp.MustCompile("^" + regexp.QuoteMeta(stagePrefix) + `\d+$`)

// upgrade replaces the copy of Synod in the project at dir. Apart from that copy, it changes only
// go.mod and go.sum. If it is interrupted at any point, running it again completes it.
func upgrade(ctx context.Context, source clone, dir string) error {
	p, err := openProject(ctx, dir)
	if err != nil {
		return err
	}
	// An older release may not be able to read what the Worker has stored.
	required := strings.TrimPrefix(p.goMod.required(synodModule), "v")
	for _, current := range []string{p.carried.Release, required} {
		if isOlderRelease(source.release, current) {
			return fmt.Errorf("the project has Synod %s, but this clone has only %s; update the clone first",
				current, source.release)
		}
	}

	folders, err := p.importedFolders()
	if err != nil {
		return err
	}
	carried, err := source.carry(ctx, folders)
	if err != nil {
		return err
	}

	stage, err := os.MkdirTemp(dir, stagePrefix)
	if err != nil {
		return err
	}
	defer os.RemoveAll(stage)
	if err := p.prepare(ctx, stage, carried); err != nil {
		return err
	}
	if err := p.checkUnchanged(); err != nil {
		return err
	}
	for _, step := range p.finalSteps(stage) {
		if err := step(); err != nil {
			return fmt.Errorf("%w; correct that, and run the upgrade again to complete it", err)
		}
	}

	p.report(carried.version)
	return nil
}

// platforms lists the systems on which a project's code is built or tested.
var platforms = [][]string{
	{"GOOS=js", "GOARCH=wasm"},
	{"GOOS=wasip1", "GOARCH=wasm"},
	{"GOOS=linux", "GOARCH=amd64"},
	{"GOOS=darwin", "GOARCH=arm64"},
	{"GOOS=windows", "GOARCH=amd64"},
}

// prepare writes the new copy of Synod to the folder new in stage, and the project's new go.mod and
// go.sum beside it.
func (p *project) prepare(ctx context.Context, stage string, carried *carriedCopy) error {
	// A crash leaves the folder behind.
	if err := writeNewFile(stage+"/.gitignore", []byte("*\n")); err != nil {
		return err
	}
	if err := carried.files.write(stage + "/new"); err != nil {
		return err
	}

	// `go mod tidy` would also add Synod's new requirements. But it would remove those of the user's
	// that are not imported yet, and fail while any import is unfinished.
	synod, err := parseGoMod(ctx, stage+"/new")
	if err != nil {
		return err
	}
	module := tree{
		"go.mod": slices.Clone(p.module["go.mod"]),
		"go.sum": mergeLines(p.module["go.sum"], carried.checksums),
	}
	for _, r := range synod.Require {
		if p.goMod.required(r.Path) == "" {
			line := fmt.Sprintf("\nrequire %s %s // indirect\n", r.Path, r.Version)
			module["go.mod"] = append(module["go.mod"], line...)
		}
	}
	if err := module.write(stage); err != nil {
		return err
	}

	goMod := filepath.Join(stage, "go.mod")
	takeSynodFrom := func(folder string) error {
		_, err := runGo(ctx, p.dir, nil, "mod", "edit",
			"-require="+synodModule+"@"+requirement(carried.version.Release),
			"-replace="+synodModule+"=./"+folder, goMod)
		return err
	}
	if err := takeSynodFrom(filepath.Base(stage) + "/new"); err != nil {
		return err
	}

	// Loading Synod's packages raises the versions that are too low, and completes go.sum.
	list := append([]string{"list", "-e", "-deps", "-mod=mod", "-modfile=" + goMod, "-f",
		"{{if and .Error (not .Module) (not .Standard)}}{{.Error}}{{end}}"}, carried.packages...)
	for _, platform := range platforms {
		unresolved, err := runGo(ctx, p.dir, platform, list...)
		if err != nil {
			return err
		}
		if unresolved != "" {
			return fmt.Errorf("cannot get a module that Synod needs: %s", unresolved)
		}
	}
	return takeSynodFrom(carriedDir)
}

// mergeLines returns the lines of a, followed by those of b that a lacks.
func mergeLines(a, b []byte) []byte {
	merged := slices.Clone(a)
	if len(merged) > 0 && !bytes.HasSuffix(merged, []byte("\n")) {
		merged = append(merged, '\n')
	}
	for line := range bytes.Lines(b) {
		if !bytes.Contains(a, bytes.TrimSpace(line)) {
			merged = append(merged, line...)
		}
	}
	return merged
}

// checkUnchanged fails if the user has edited a file that the upgrade replaces since it began.
func (p *project) checkUnchanged() error {
	module, err := readModule(p.dir)
	if err != nil {
		return err
	}
	if !maps.EqualFunc(module, p.module, bytes.Equal) {
		return errors.New("go.mod or go.sum has changed during the upgrade; run it again")
	}
	_, err = checkReplaceable(filepath.Join(p.dir, carriedDir))
	return err
}

// finalSteps returns the steps that change the project. Each file or folder changes with one rename.
// The new go.sum has all the lines of the old one, so it can come first.
func (p *project) finalSteps(stage string) []func() error {
	current := filepath.Join(p.dir, carriedDir)
	return []func() error{
		func() error { return replaceFile(stage, p.dir, "go.sum") },
		func() error { return os.MkdirAll(filepath.Dir(current), 0o777) },
		func() error {
			// An interrupted upgrade may have left no copy.
			if err := os.Rename(current, stage+"/old"); !errors.Is(err, fs.ErrNotExist) {
				return err
			}
			return nil
		},
		func() error { return os.Rename(stage+"/new", current) },
		func() error { return replaceFile(stage, p.dir, "go.mod") },
		p.removeStages,
	}
}

// replaceFile moves a file from stage to dir. It keeps the permissions of the file that it replaces.
func replaceFile(stage, dir, name string) error {
	from := filepath.Join(stage, name)
	to := filepath.Join(dir, name)

	// Without a sync, a power failure could leave the file empty.
	f, err := os.OpenFile(from, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return err
	}

	if info, err := os.Stat(to); err == nil {
		if err := os.Chmod(from, info.Mode().Perm()); err != nil {
			return err
		}
	}
	return os.Rename(from, to)
}

// removeStages removes the folders of this upgrade and of earlier ones that were killed.
func (p *project) removeStages() error {
	entries, err := os.ReadDir(p.dir)
	for _, entry := range entries {
		if entry.IsDir() && stageName.MatchString(entry.Name()) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(p.dir, entry.Name())))
		}
	}
	return err
}

func (p *project) report(now version) {
	fmt.Printf("The project in %s now carries Synod %s.\n", p.dir, now)
	if p.carried.Release != "" {
		fmt.Printf("It had %s.\n", p.carried)
	}
	// A date is only a hint, because the commits may be on different branches.
	if !now.Committed.IsZero() && now.Committed.Before(p.carried.Committed) {
		fmt.Println("Warning: that commit is newer than this clone's, so check that the clone is up to date.")
	}
	if _, err := os.Stat(filepath.Join(p.dir, "vendor/modules.txt")); err == nil {
		fmt.Println("Run `go mod vendor` there, because the folder vendor still has the old copy.")
	}
	fmt.Printf("Restart any local server, run your tests, and commit go.mod, go.sum and %s.\n",
		carriedDir)
}
