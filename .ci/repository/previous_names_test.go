package repository_test

import (
	"archive/tar"
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// previousFiles returns the contents of every file of the previous release, by its path.
func previousFiles(t *testing.T) map[string]string {
	t.Helper()
	commit := testenv.Previous(t).Commit
	archive, err := exec.Command("git", "-C", repoRoot, "--git-dir=.git", "archive", commit).Output()
	if err != nil {
		testenv.Missing(t, "the git history lacks commit %s; run git fetch --unshallow (%v)",
			commit, err)
	}

	files := map[string]string{}
	reader := tar.NewReader(bytes.NewReader(archive))
	for {
		header, err := reader.Next()
		if err == io.EOF {
			return files
		}
		require.NoError(t, err)

		if header.Typeflag == tar.TypeReg {
			contents, err := io.ReadAll(reader)
			require.NoError(t, err)
			files[header.Name] = string(contents)
		}
	}
}

// historyPages describe earlier releases, so they also mention names that have been removed.
var historyPages = []string{"native/docs/changelog.md", "native/docs/upgrade-older.md"}

// pagesOfRelease selects the pages that describe a release from its files.
func pagesOfRelease(files map[string]string) map[string]string {
	pages := map[string]string{}
	for name, text := range files {
		if path.Ext(name) == ".md" && !isTestData(name) && !slices.Contains(historyPages, name) {
			pages[name] = text
		}
	}
	return pages
}

// qualifiedNamePattern matches names such as rsm.Open and rsm.Config.Dir. It captures the package
// and the rest.
var qualifiedNamePattern = regexp.MustCompile(`\b([a-z]+)\.([A-Z]\w*(?:\.[A-Z]\w*)?)`)

func TestNamesInThePreviousManualStillExist(t *testing.T) {
	t.Parallel()
	files := previousFiles(t)
	dirs := publicPackageDirs(files)
	declared := map[string]map[string]bool{}

	for page, text := range pagesOfRelease(files) {
		// The compiler checks the code blocks, in which a variable may have a package's name.
		prose := codeBlockPattern.ReplaceAllString(text, "")
		for _, m := range qualifiedNamePattern.FindAllStringSubmatch(prose, -1) {
			dir, isOurs := dirs[m[1]]
			if !isOurs {
				continue
			}
			if declared[dir] == nil {
				declared[dir] = declaredNames(t, dir)
			}
			assert.True(t, declared[dir][m[2]], "the previous release's %s shows %s", page, m[0])
		}
	}
	require.Contains(t, declared, "native/rsm")
}

// publicPackageDirs returns the folders of a release's importable packages, by their names.
func publicPackageDirs(files map[string]string) map[string]string {
	dirs := map[string]string{}
	for name, text := range files {
		dir := path.Dir(name)
		isHidden := isUnderAny(dir, []string{".ci", "native/bench"}) ||
			strings.Contains(name, "/internal/") || isTestData(name)
		isInPackage := strings.Contains("\n"+text, "\npackage "+path.Base(dir)+"\n")
		if path.Ext(name) == ".go" && isInPackage && !isHidden {
			dirs[path.Base(dir)] = dir
		}
	}
	return dirs
}

// declaredNames returns the names that today's package declares for any system. Fields and methods
// have the form Type.Name.
func declaredNames(t *testing.T, dir string) map[string]bool {
	t.Helper()
	sources, err := filepath.Glob(filepath.Join(repoRoot, dir, "*.go"))
	require.NoError(t, err)

	names := map[string]bool{}
	for _, source := range sources {
		if strings.HasSuffix(source, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), source, nil, parser.SkipObjectResolution)
		require.NoError(t, err)

		ast.Inspect(file, func(node ast.Node) bool {
			switch node := node.(type) {
			case *ast.FuncDecl:
				names[receiverPrefix(node)+node.Name.Name] = true
			case *ast.ValueSpec:
				for _, name := range node.Names {
					names[name.Name] = true
				}
			case *ast.TypeSpec:
				names[node.Name.Name] = true
				for _, member := range membersOf(node.Type) {
					for _, name := range member.Names {
						names[node.Name.Name+"."+name.Name] = true
					}
				}
			default:
				return true
			}
			return false // whatever is declared inside is local
		})
	}
	return names
}

// receiverPrefix returns "Type." for a method, and nothing for a function.
func receiverPrefix(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return ""
	}
	for node := range ast.Preorder(f.Recv.List[0].Type) {
		if name, ok := node.(*ast.Ident); ok {
			return name.Name + "."
		}
	}
	return ""
}

// membersOf returns the fields of a struct or the methods of an interface.
func membersOf(definition ast.Expr) []*ast.Field {
	switch definition := definition.(type) {
	case *ast.StructType:
		return definition.Fields.List
	case *ast.InterfaceType:
		return definition.Methods.List
	}
	return nil
}
