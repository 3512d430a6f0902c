package repository_test

import (
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// An index of the module shows only the first sentence of each package's comment.
func TestEveryPublicPackageSaysWhetherItIsForUsers(t *testing.T) {
	comments := publicPackageComments(t)
	require.Contains(t, comments, "native/rsm")
	forUsers := regexp.MustCompile(`^Package \w+ lets you `)
	supporting := regexp.MustCompile(`^Package \w+ is a supporting package that `)
	link := regexp.MustCompile(`\[` + regexp.QuoteMeta(modulePath) + `([\w/]+)\]`)
	leadsToUsers := func(match []string) bool { return forUsers.MatchString(comments[match[1]]) }
	for dir, comment := range comments {
		if supporting.MatchString(comment) {
			links := link.FindAllStringSubmatch(comment, -1)
			assert.True(t, slices.ContainsFunc(links, leadsToUsers),
				"the comment of %s must link to a package for users, by its import path", dir)
		} else if !forUsers.MatchString(comment) {
			t.Errorf("move %s under internal, or begin its comment with `%s` or `%s`",
				dir, forUsers, supporting)
		}
	}
}

// publicPackageComments returns the comments of this module's importable packages, by folder.
func publicPackageComments(t *testing.T) map[string]string {
	comments := map[string]string{}
	for _, s := range goFiles(t) {
		// The benchmarks are a module of their own.
		if s.isTest() || s.inDir("native/bench") || strings.Contains(s.path(), "/internal/") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(repoRoot, s.path()), nil,
			parser.PackageClauseOnly|parser.ParseComments)
		require.NoError(t, err)
		if file.Name.Name != "main" {
			comments[s.dir] += file.Doc.Text()
		}
	}
	return comments
}
