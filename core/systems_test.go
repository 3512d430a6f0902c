package core_test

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
	"testing"

	"github.com/stretchr/testify/require"
)

// listedPackage is what `go list` tells of a package. It imports those that were checked before.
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

// A build for another system compiles every library anew. What breaks it is a name or a type that
// this system lacks, and that is found in a small part of the time. `make systems` builds.
func TestEveryPackageHasItsNamesAndTypesOnMacOSAndWindows(t *testing.T) {
	if testing.Short() {
		t.Skip("reads all libraries")
	}
	t.Parallel()
	checkTypes(t, "darwin", "arm64")
	checkTypes(t, "windows", "amd64")
}

func checkTypes(t *testing.T, system, processor string) {
	list := exec.CommandContext(t.Context(), "go", "list", "-deps",
		"-json=ImportPath,Dir,GoFiles,ImportMap", "./...")
	list.Dir, list.Stderr = house, os.Stderr
	list.Env = append(list.Environ(), "GOOS="+system, "GOARCH="+processor, "CGO_ENABLED=0")
	out, err := list.Output()
	require.NoError(t, err)
	set, checked := token.NewFileSet(), map[string]*types.Package{}
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); { // each follows what it imports
		p := listedPackage{checked: checked}
		require.NoError(t, d.Decode(&p))
		if p.ImportPath == "unsafe" {
			continue
		}
		var parsed []*ast.File
		for _, name := range p.GoFiles {
			path := filepath.Join(p.Dir, name)
			f, err := parser.ParseFile(set, path, nil, parser.SkipObjectResolution)
			require.NoError(t, err)
			parsed = append(parsed, f)
		}
		c := types.Config{Importer: &p, Sizes: types.SizesFor("gc", processor),
			IgnoreFuncBodies: !foreignTo(p.ImportPath)} // Go's own library builds
		checked[p.ImportPath], err = c.Check(p.ImportPath, set, parsed, nil)
		require.NoError(t, err, system)
	}
	require.NotNil(t, checked[module+"native/synod"])
}
