// Pack builds the edge Worker, which consists of the Go program, the JavaScript that routes
// requests to it, and the PNG renderer with its font. Run it in wasm/edge, after installing the npm
// dependencies there.
//
//	go run ./pack -o build
package main

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/synodlab/synod/wasm/internal/memory"
)

func main() {
	out := flag.String("o", "build", "output directory")
	flag.Parse()
	if err := buildWorker(*out); err != nil {
		fmt.Fprintln(os.Stderr, "pack:", err)
		os.Exit(1)
	}
}

func buildWorker(out string) error {
	err := runGoCommand(nil, "run", "-modfile=../../.ci/tools.mod",
		"github.com/syumai/workers/cmd/workers-assets-gen", "-mode=go", "-o", out)
	if err != nil {
		return err
	}

	// Remove the generated entry point and runtime, because src/program.ts replaces them.
	for _, name := range []string{"worker.mjs", "runtime.mjs"} {
		if err := os.Remove(filepath.Join(out, name)); err != nil {
			return err
		}
	}

	program, pages, err := compileWasm(filepath.Join(out, "app.wasm"))
	if err != nil {
		return err
	}

	front := bundleJavaScript(out, pages)
	if len(front.Errors) > 0 {
		return fmt.Errorf("%s (run `.ci/setup npm wasm/edge` to install the dependencies)",
			front.Errors[0].Text)
	}

	version := sha256.New()
	version.Write(program)
	for _, file := range front.OutputFiles {
		version.Write(file.Contents)
	}
	return os.WriteFile(filepath.Join(out, "version.txt"),
		fmt.Appendf(nil, "%x", version.Sum(nil)), 0o644)
}

// compileWasm builds the Go program into file, and returns it with its initial memory size in
// pages. It omits the commit hash, so that unchanged sources give the same build and cached
// responses stay valid.
func compileWasm(file string) (program []byte, pages uint64, err error) {
	err = runGoCommand([]string{"GOOS=js", "GOARCH=wasm"}, "build", "-trimpath", "-buildvcs=false",
		"-ldflags=-s -w", "-o", file, ".")
	if err != nil {
		return nil, 0, err
	}
	if program, err = os.ReadFile(file); err != nil {
		return nil, 0, err
	}
	if program, pages, err = memory.Import(program); err != nil {
		return nil, 0, err
	}
	return program, pages, os.WriteFile(file, program, 0o644)
}

// bundleJavaScript writes front.mjs to out, along with the files that the runtime loads as separate
// modules.
func bundleJavaScript(out string, pages uint64) api.BuildResult {
	return api.Build(api.BuildOptions{
		EntryPoints: []string{"src/front.ts"},
		Outfile:     filepath.Join(out, "front.mjs"),
		Bundle:      true,
		Write:       true,
		Format:      api.FormatESModule,
		External:    []string{"*/app.wasm", "*/wasm_exec.js", "*/version.txt"},
		Loader:      map[string]api.Loader{".wasm": api.LoaderCopy, ".ttf": api.LoaderCopy},
		AssetNames:  "[name]",
		Define:      map[string]string{"INITIAL_PAGES": strconv.FormatUint(pages, 10)},
		LogLevel:    api.LogLevelWarning,
	})
}

func runGoCommand(env []string, args ...string) error {
	c := exec.Command("go", args...)
	c.Env = append(os.Environ(), env...)
	c.Stdout = os.Stderr
	c.Stderr = os.Stderr
	return c.Run()
}
