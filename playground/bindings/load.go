package main

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"strings"
)

// module is the import path prefix of this repository's packages.
const module = "github.com/synodlab/synod/"

// loader type-checks packages as they are compiled for WebAssembly. It skips function bodies.
type loader struct {
	root           string
	target         build.Context
	files          *token.FileSet
	external       types.Importer // imports other modules, as compiled for this machine
	modulePackages map[string]*types.Package
	docs           map[token.Pos]string // doc comments, by the position of the declared name
	lists          map[string][]string  // variables declared as lists of strings, by name
}

func newLoader(root string) *loader {
	target := build.Default
	target.GOOS, target.GOARCH = "wasip1", "wasm"
	files := token.NewFileSet()
	return &loader{root: root, target: target, files: files,
		external:       importer.ForCompiler(files, "source", nil),
		modulePackages: map[string]*types.Package{},
		docs:           map[token.Pos]string{}, lists: map[string][]string{}}
}

// Import implements types.Importer.
func (l *loader) Import(path string) (*types.Package, error) {
	if dir, found := strings.CutPrefix(path, module); found {
		return l.load(dir)
	}
	return l.external.Import(path)
}

// load returns the package in dir, which is relative to the repository root.
func (l *loader) load(dir string) (*types.Package, error) {
	if p, found := l.modulePackages[dir]; found {
		return p, nil
	}
	found, err := l.target.ImportDir(filepath.Join(l.root, dir), 0)
	if err != nil {
		return nil, err
	}
	var parsed []*ast.File
	for _, name := range found.GoFiles {
		f, err := parser.ParseFile(l.files, filepath.Join(found.Dir, name), nil,
			parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		parsed = append(parsed, f)
		ast.Inspect(f, l.scanFile)
	}
	how := types.Config{Importer: l, IgnoreFuncBodies: true,
		Sizes: types.SizesFor("gc", l.target.GOARCH)}
	p, err := how.Check(module+dir, l.files, parsed, nil)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	l.modulePackages[dir] = p
	return p, nil
}

// scanFile records the comments of types, fields and constants, and the lists of strings.
func (l *loader) scanFile(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.GenDecl:
		if len(n.Specs) == 1 && n.Tok == token.TYPE {
			l.recordDoc(n.Specs[0].(*ast.TypeSpec).Name, n.Doc)
		}
	case *ast.TypeSpec:
		l.recordDoc(n.Name, n.Doc)
	case *ast.ValueSpec:
		for _, name := range n.Names {
			l.recordDoc(name, n.Doc, n.Comment)
		}
		l.recordList(n)
	case *ast.Field:
		for _, name := range n.Names {
			l.recordDoc(name, n.Doc, n.Comment)
		}
	case *ast.FuncDecl:
		return false
	}
	return true
}

func (l *loader) recordDoc(name *ast.Ident, comments ...*ast.CommentGroup) {
	for _, c := range comments {
		if text := strings.Join(strings.Fields(c.Text()), " "); text != "" {
			l.docs[name.Pos()] = text
		}
	}
}

// recordList records a variable if it is declared as a list of string literals.
func (l *loader) recordList(n *ast.ValueSpec) {
	if len(n.Names) != 1 || len(n.Values) != 1 {
		return
	}
	literal, is := n.Values[0].(*ast.CompositeLit)
	if !is {
		return
	}
	var texts []string
	for _, item := range literal.Elts {
		text, is := item.(*ast.BasicLit)
		if !is || text.Kind != token.STRING {
			return
		}
		texts = append(texts, text.Value)
	}
	l.lists[n.Names[0].Name] = texts
}
