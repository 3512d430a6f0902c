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

// modulePrefix is the import path prefix of this repository's packages.
const modulePrefix = "github.com/synodlab/synod/"

// packageLoader type-checks packages as they are compiled for WebAssembly. It skips function
// bodies.
type packageLoader struct {
	repoRoot         string
	buildContext     build.Context
	fileSet          *token.FileSet
	externalImporter types.Importer // imports other modules, as compiled for this machine
	modulePackages   map[string]*types.Package
	docComments      map[token.Pos]string // doc comments, by the position of the declared name
	stringListVars   map[string][]string  // variables declared as lists of strings, by name
}

func newPackageLoader(root string) *packageLoader {
	target := build.Default
	target.GOOS = "wasip1"
	target.GOARCH = "wasm"
	files := token.NewFileSet()
	return &packageLoader{
		repoRoot:         root,
		buildContext:     target,
		fileSet:          files,
		externalImporter: importer.ForCompiler(files, "source", nil),
		modulePackages:   map[string]*types.Package{},
		docComments:      map[token.Pos]string{},
		stringListVars:   map[string][]string{},
	}
}

// Import implements types.Importer.
func (l *packageLoader) Import(path string) (*types.Package, error) {
	if dir, found := strings.CutPrefix(path, modulePrefix); found {
		return l.load(dir)
	}
	return l.externalImporter.Import(path)
}

// load returns the package in dir, which is relative to the repository root.
func (l *packageLoader) load(dir string) (*types.Package, error) {
	if p, found := l.modulePackages[dir]; found {
		return p, nil
	}

	found, err := l.buildContext.ImportDir(filepath.Join(l.repoRoot, dir), 0)
	if err != nil {
		return nil, err
	}

	var parsed []*ast.File
	for _, name := range found.GoFiles {
		f, err := parser.ParseFile(l.fileSet, filepath.Join(found.Dir, name), nil,
			parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		parsed = append(parsed, f)
		ast.Inspect(f, l.visitASTNode)
	}

	how := types.Config{
		Importer:         l,
		IgnoreFuncBodies: true,
		Sizes:            types.SizesFor("gc", l.buildContext.GOARCH),
	}
	p, err := how.Check(modulePrefix+dir, l.fileSet, parsed, nil)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}

	l.modulePackages[dir] = p
	return p, nil
}

// visitASTNode records the comments of types, fields and constants, and the lists of strings.
func (l *packageLoader) visitASTNode(n ast.Node) bool {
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
		l.collectStringSliceVar(n)
	case *ast.Field:
		for _, name := range n.Names {
			l.recordDoc(name, n.Doc, n.Comment)
		}
	case *ast.FuncDecl:
		return false
	}
	return true
}

func (l *packageLoader) recordDoc(name *ast.Ident, comments ...*ast.CommentGroup) {
	for _, c := range comments {
		if text := strings.Join(strings.Fields(c.Text()), " "); text != "" {
			l.docComments[name.Pos()] = text
		}
	}
}

// collectStringSliceVar records a variable if it is declared as a list of string literals.
func (l *packageLoader) collectStringSliceVar(n *ast.ValueSpec) {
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
	l.stringListVars[n.Names[0].Name] = texts
}
