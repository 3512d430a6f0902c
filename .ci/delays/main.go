// Command delays runs Go tests with random pauses in the node's concurrent code.
//
//	go run ./.ci/delays [ARGUMENTS OF GO TEST]
//
// A busy machine can hold back any goroutine, but seldom does so at the one place that matters. The
// race detector does not see such a bug if all accesses are locked. This command inserts a pause
// before each Lock, RLock, send and select, and at the start of each `go func`. It passes the
// changed files to the go command as an overlay, so the repository is never modified, and line
// numbers stay the same.
//
// No seed can repeat a run. To reproduce a failure, repeat its test with -run and -count.
package main

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// delayedPackages are those in which the goroutines of connections, clients and the loop meet.
var delayedPackages = []string{
	"native/wire", "native/internal/engine",
	"native/internal/engine/peer", "native/node", "native/rsm",
}

// pauseSource is added to each package. Its pauses are far shorter than any timeout.
const pauseSource = `package %s

import (
	"math/rand/v2"
	"time"
)

func randomPause() {
	switch n := rand.N(2000); {
	case n >= 40:
	case time.Now().Year() == 2000: // virtual time stands still while a goroutine waits for a lock
	case n == 0:
		time.Sleep(rand.N(20 * time.Millisecond))
	default:
		time.Sleep(rand.N(time.Millisecond))
	}
}
`

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "delays:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	dir, err := os.MkdirTemp("", "delays")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	sources := map[string][]byte{}
	for _, pkg := range delayedPackages {
		if err := addPackage(sources, pkg); err != nil {
			return err
		}
	}
	overlay, err := writeOverlay(dir, sources)
	if err != nil {
		return err
	}
	cmd := exec.Command("go",
		append([]string{"test", "-count=1", "-vet=off", "-overlay", overlay}, args...)...)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	return cmd.Run()
}

// addPackage adds the changed files of a package to sources.
func addPackage(sources map[string][]byte, pkg string) error {
	files, err := os.ReadDir(pkg)
	if err != nil {
		return err
	}
	for _, f := range files {
		name := filepath.Join(pkg, f.Name())
		if !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			continue
		}
		source, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		if sources[name], err = insertPauses(name, source); err != nil {
			return err
		}
	}
	pause := filepath.Join(pkg, "randompause.go")
	sources[pause] = fmt.Appendf(nil, pauseSource, filepath.Base(pkg))
	return nil
}

func insertPauses(name string, source []byte) ([]byte, error) {
	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}

	var places []token.Pos
	for node := range ast.Preorder(file) {
		var statements []ast.Stmt
		switch n := node.(type) {
		case *ast.BlockStmt:
			statements = n.List
		case *ast.CaseClause:
			statements = n.Body
		case *ast.CommClause:
			statements = n.Body
		case *ast.GoStmt:
			if f, ok := n.Call.Fun.(*ast.FuncLit); ok {
				places = append(places, f.Body.Lbrace+1)
			}
		}

		for _, s := range statements {
			if synchronizes(s) {
				places = append(places, s.Pos())
			}
		}
	}

	slices.Sort(places)
	for _, at := range slices.Backward(places) {
		source = slices.Insert(source, int(at-file.FileStart), []byte("randomPause(); ")...)
	}
	return source, nil
}

func synchronizes(statement ast.Stmt) bool {
	switch s := statement.(type) {
	case *ast.SendStmt, *ast.SelectStmt:
		return true
	case *ast.ExprStmt:
		if call, ok := s.X.(*ast.CallExpr); ok {
			method, ok := call.Fun.(*ast.SelectorExpr)
			return ok && (method.Sel.Name == "Lock" || method.Sel.Name == "RLock")
		}
	}
	return false
}

// writeOverlay stores the sources in dir, and returns the argument for the flag -overlay.
func writeOverlay(dir string, sources map[string][]byte) (string, error) {
	replace := map[string]string{}
	for name, source := range sources {
		replace[name] = filepath.Join(dir, fmt.Sprint(len(replace), ".go"))
		if err := os.WriteFile(replace[name], source, 0o600); err != nil {
			return "", err
		}
	}
	b, _ := json.Marshal(map[string]any{"Replace": replace}) // it cannot fail for strings
	name := filepath.Join(dir, "overlay.json")
	return name, os.WriteFile(name, b, 0o600)
}
