// Npm builds the npm package and prints the path of its tarball. The README.md in this directory is
// the package's manual.
//
//	go run ./wasm/npm -o bin/package
//
// The package contains the programs wasm/synod and wasm/npm/replica, compiled with the build tag
// npm, and a bundle for each entry point in src/. The bundles include the playground's code for
// WASI and for links. The package also has SQLite's own WebAssembly build, which the folder sqlite
// locks.
package main

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/synodlab/synod/core/release"
	"github.com/synodlab/synod/wasm/internal/memory"
)

const packageName = "@synodlab/synod"

func main() {
	out := flag.String("o", "bin/package", "output directory for the tarball")
	flag.Parse()
	tarball, err := buildPackage(".", *out)
	if err != nil {
		fmt.Fprintln(os.Stderr, "npm:", err)
		os.Exit(1)
	}
	fmt.Println(tarball)
}

// buildPackage builds the package from the repository at root, and writes the tarball to the
// directory out.
func buildPackage(root, out string) (tarball string, err error) {
	stage, err := os.MkdirTemp("", "synod-npm")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(stage)

	pages, err := compileWasm(root, "wasm/synod", filepath.Join(stage, "synod.wasm"))
	if err != nil {
		return "", err
	}
	replicaPages, err := compileWasm(root, "wasm/npm/replica", filepath.Join(stage, "replica.wasm"))
	if err != nil {
		return "", err
	}

	constants := map[string]string{
		"INITIAL_PAGES": fmt.Sprint(pages),
		"REPLICA_PAGES": fmt.Sprint(replicaPages),
	}
	if err := errors.Join(bundleEntryPoints(filepath.Join(root, "wasm/npm/src"), stage, constants),
		copyStaticFiles(root, stage), writeLicenseNotice(root, stage), writeSQLite(root, stage),
		buildWitnessWorker(root, filepath.Join(stage, "witness")),
		os.MkdirAll(out, 0o755)); err != nil {
		return "", err
	}

	name, err := commandOutput(out, "npm", "pack", "--offline", "--no-update-notifier", stage)
	return filepath.Join(out, name), err
}

// bundleEntryPoints bundles the entry points in the directory src.
func bundleEntryPoints(src, stage string, constants map[string]string) error {
	// Only in workerd does Replicated extend Cloudflare's own class.
	baseClass := api.Plugin{
		Name: "base class",
		Setup: func(build api.PluginBuild) {
			build.OnResolve(api.OnResolveOptions{Filter: `/common/base$`},
				func(api.OnResolveArgs) (api.OnResolveResult, error) {
					return api.OnResolveResult{Path: "cloudflare:workers", External: true}, nil
				})
		},
	}

	return errors.Join(
		runEsbuild(api.BuildOptions{
			EntryPoints: []string{src + "/synod.ts", src + "/testing.ts", src + "/workers.ts",
				src + "/sqlite.ts", src + "/workerd-sqlite.ts"},
			Outdir:   stage,
			Define:   constants,
			External: []string{packageName, "node:*", "*.wasm"},
		}),
		// These two share a chunk, so that a Worker that imports both has each class only once.
		runEsbuild(api.BuildOptions{
			EntryPoints: []string{src + "/workerd.ts", src + "/workerd-replicated.ts"},
			Outdir:      stage,
			Define:      constants,
			External:    []string{"*.wasm"},
			Splitting:   true,
			ChunkNames:  "workerd-shared",
			Plugins:     []api.Plugin{baseClass},
		}))
}

// compileWasm compiles the program in dir to file, and rewrites it to import its memory. It returns
// the memory's minimum size in pages.
func compileWasm(root, dir, file string) (pages uint64, err error) {
	if _, err := commandOutput(root, "go", "run", "./wasm/synod/pack", "-tags", "npm", "-program",
		dir, "-o", file); err != nil {
		return 0, err
	}
	program, err := os.ReadFile(file)
	if err == nil {
		program, pages, err = memory.Import(program)
	}
	if err != nil {
		return 0, err
	}
	return pages, os.WriteFile(file, program, 0o644)
}

// buildWitnessWorker writes the witness Worker to dir, including a wrangler.toml that users copy
// into their projects.
func buildWitnessWorker(root, dir string) error {
	build := exec.Command("go", "build", "-buildmode=c-shared", "-trimpath", "-buildvcs=false",
		"-ldflags=-s -w", "-o", filepath.Join(dir, "build/witness.wasm"), "./wasm/witness")
	build.Dir = root
	build.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "CGO_ENABLED=0")
	if output, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", build, err, output)
	}
	for _, name := range []string{"worker.mjs", "reactor.mjs", "config.capnp", "wrangler.toml"} {
		text, err := os.ReadFile(filepath.Join(root, "wasm/witness", name))
		if err != nil {
			return err
		}
		text = bytes.Replace(text, []byte(`main = "`),
			[]byte(`main = "node_modules/@synodlab/synod/witness/`), 1)
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// runEsbuild bundles each entry point into one module. It does not minify, so that users can step
// through the code in a debugger.
func runEsbuild(options api.BuildOptions) error {
	options.Bundle = true
	options.Write = true
	options.External = append(options.External, "cloudflare:*")
	options.Format = api.FormatESModule
	options.Target = api.ES2022
	if failed := api.Build(options).Errors; len(failed) > 0 {
		return errors.New(strings.Join(api.FormatMessages(failed, api.FormatMessagesOptions{}), ""))
	}
	return nil
}

func copyStaticFiles(root, stage string) error {
	dir := filepath.Join(root, "wasm/npm")
	manuals, _ := fs.Glob(os.DirFS(dir), "*.md") // fails only for a malformed pattern
	types, _ := fs.Glob(os.DirFS(dir), "*.d.ts")
	for _, name := range slices.Concat(manuals, types, []string{"package.json", "../../LICENSE"}) {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return err
		}
		if name == "package.json" {
			text = bytes.Replace(text, []byte("0.0.0"), []byte(release.Version), 1)
		}
		if err := os.WriteFile(filepath.Join(stage, filepath.Base(name)), text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// writeLicenseNotice writes the NOTICE file, with the licenses of the libraries in synod.wasm. It
// copies them from the synod command's list of licenses.
func writeLicenseNotice(root, stage string) error {
	all, err := os.ReadFile(filepath.Join(root, "native/synod/internal/app/licenses.txt"))
	if err != nil {
		return err
	}
	notice := "The programs in this package contain the following third-party software.\n"
	for _, name := range []string{"Go", "github.com/tidwall/btree"} {
		_, rest, found := strings.Cut("\n"+string(all), "\n"+name+"\n")
		if !found {
			return fmt.Errorf("native/synod/internal/app/licenses.txt has no license for %s", name)
		}
		_, rest, _ = strings.Cut("\n"+rest, "\n\n") // skip other modules that share this license
		license, _, _ := strings.Cut(rest, "\n--------")
		notice += "\n" + name + "\n\n" + license
	}
	return os.WriteFile(filepath.Join(stage, "NOTICE"), []byte(notice+sqliteNotice), 0o644)
}

// commandOutput runs a program in dir, and returns its standard output.
func commandOutput(dir, program string, args ...string) (string, error) {
	var complaint bytes.Buffer
	c := exec.Command(program, args...)
	c.Dir = dir
	c.Stderr = &complaint
	out, err := c.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", c, err, out, &complaint)
	}
	return strings.TrimSpace(string(out)), nil
}
