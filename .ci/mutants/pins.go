package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A pinned seed is one that a test names because it once found a bug. After a change to the
// simulator it produces an unrelated run, and the test passes whether or not the bug is back. A
// test may therefore pin a seed only if a mutant's `tests:` line names that test, and it may pin
// only one, or a seed that still works would hide those that do not.

// timestampSeedPattern matches the seeds that `synod fuzz` derives from the time of day.
var timestampSeedPattern = regexp.MustCompile(`(^"|^|seed[ =])(1[7-9]|2\d)\d{14}\b`)

// sourceDirs hold the project's Go code. A clone may also contain its user's own files.
var sourceDirs = []string{".ci", "core", "native", "playground", "wasm"}

// checkFixedSeedsHaveMutants returns an error for each pinned seed in the Go tests that has no
// mutant.
func checkFixedSeedsHaveMutants(root fs.FS, all []mutant) error {
	var faults []error
	err := fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		top, _, _ := strings.Cut(name, "/")
		ours := name == "." || slices.Contains(sourceDirs, top)
		if err == nil && d.IsDir() && (d.Name() == "node_modules" || !ours) {
			return fs.SkipDir
		}
		if err != nil || !ours || !strings.HasSuffix(name, "_test.go") {
			return err
		}

		text, err := fs.ReadFile(root, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		if err != nil {
			return err
		}

		for _, decl := range file.Decls {
			f, _ := decl.(*ast.FuncDecl)
			tied := f != nil && slices.ContainsFunc(all, func(m mutant) bool {
				return m.killingPackage == path.Dir(name) && m.testPattern == f.Name.Name &&
					m.whyEquivalent == ""
			})
			if seeds := findFixedSeedLiterals(decl); len(seeds) > 1 || (len(seeds) == 1 && !tied) {
				faults = append(faults, fmt.Errorf(
					"%s pins the seeds %v; store a scenario or a script instead, or give each seed a test that a mutant's `tests:` line names",
					name, seeds))
			}
		}
		return nil
	})

	return errors.Join(append(faults, err)...)
}

// findFixedSeedLiterals returns the literals in a declaration that look like pinned seeds: those
// that match timestampSeedPattern, and numbers above 1 that are passed to a simulator or listed in
// a loop over seeds.
func findFixedSeedLiterals(decl ast.Decl) (seeds []string) {
	addNumber := func(e ast.Expr) {
		if pair, ok := e.(*ast.KeyValueExpr); ok {
			e = pair.Value
		}
		if n, err := strconv.ParseUint(types.ExprString(e), 0, 64); err == nil && n > 1 {
			seeds = append(seeds, types.ExprString(e))
		}
	}

	ast.Inspect(decl, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.BasicLit:
			if timestampSeedPattern.MatchString(n.Value) {
				seeds = append(seeds, n.Value)
			}
		case *ast.CallExpr:
			if len(n.Args) > 1 && strings.HasSuffix("."+types.ExprString(n.Fun), ".Run") {
				addNumber(n.Args[0])
			}
		case *ast.RangeStmt:
			list, _ := n.X.(*ast.CompositeLit)
			if value, _ := n.Value.(*ast.Ident); list != nil && value.String() == "seed" {
				for _, e := range list.Elts {
					addNumber(e)
				}
			}
		}
		return true
	})

	slices.Sort(seeds)
	return slices.Compact(seeds)
}
