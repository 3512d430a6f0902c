package repository_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// listedPackage is a package as `go list` describes it. It resolves imports from checked.
type listedPackage struct {
	ImportPath, Dir string
	GoFiles         []string
	ImportMap       map[string]string
	checked         map[string]*types.Package
}

func (p *listedPackage) Import(path string) (*types.Package, error) {
	if path == "unsafe" {
		return types.Unsafe, nil
	}
	return p.checked[cmp.Or(p.ImportMap[path], path)], nil
}

// Building for another system would compile every library again. Such a build usually breaks on a
// missing name or type, which type-checking finds much faster. `make systems` does the real builds.
func TestEveryPackageTypeChecksOnMacOSAndWindows(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	// `make test` is meant to work on macOS, so its tests and tools count too.
	tools, err := filepath.Glob(filepath.Join(repoRoot, ".ci/*/main.go"))
	require.NoError(t, err)
	packages := []string{"./core/...", "./native/...", "./playground/...", "./wasm/..."}
	forMacOS := append([]string{"-test", "./.ci/testenv"}, packages...)
	for _, tool := range tools {
		forMacOS = append(forMacOS, "./.ci/"+filepath.Base(filepath.Dir(tool)))
	}
	checkTypes(t, "darwin", "arm64", forMacOS...)
	checkTypes(t, "windows", "amd64", packages...)
}

// A 64-bit x86 processor also runs 32-bit programs, so no emulator is needed.
func TestCorePassesItsShortTestsOn32Bits(t *testing.T) {
	testenv.Soak(t)
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" {
		testenv.Missing(t, "only Linux on amd64 can run the tests for 386")
	}
	test := exec.CommandContext(t.Context(), "go", "test", "-short", "./core/...")
	test.Dir = repoRoot
	test.Env = append(test.Environ(), "GOARCH=386", "CGO_ENABLED=0", "SYNOD_SOAK=")
	out, err := test.CombinedOutput()
	require.NoError(t, err, "%s", out)
}

func checkTypes(t *testing.T, system, processor string, listArgs ...string) {
	list := exec.CommandContext(t.Context(), "go", "list", "-deps",
		"-json=ImportPath,Dir,GoFiles,ImportMap")
	list.Args = append(list.Args, listArgs...)
	list.Dir, list.Stderr = repoRoot, os.Stderr
	list.Env = append(list.Environ(), "GOOS="+system, "GOARCH="+processor, "CGO_ENABLED=0")
	out, err := list.Output()
	require.NoError(t, err)
	set, checked := token.NewFileSet(), map[string]*types.Package{}
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); { // dependencies come first
		p := listedPackage{checked: checked}
		require.NoError(t, d.Decode(&p))
		// The main package of a test is generated.
		if p.ImportPath == "unsafe" || strings.HasSuffix(p.ImportPath, ".test") {
			continue
		}
		var parsed []*ast.File
		for _, name := range p.GoFiles {
			path := filepath.Join(p.Dir, name)
			f, err := parser.ParseFile(set, path, nil, parser.SkipObjectResolution)
			require.NoError(t, err)
			parsed = append(parsed, f)
		}
		c := types.Config{Error: func(err error) { t.Errorf("%s: %v", system, err) },
			Importer: &p, Sizes: types.SizesFor("gc", processor),
			IgnoreFuncBodies: !isOutsideStdlib(p.ImportPath)} // the standard library always builds
		checked[p.ImportPath], _ = c.Check(p.ImportPath, set, parsed, nil) // see c.Error
	}
	require.NotNil(t, checked[modulePath+"native/synod"])
}
