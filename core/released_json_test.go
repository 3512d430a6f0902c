package core_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// releasedObjects has one line for each struct with JSON tags in the newest release. The tests of
// the command pin the paths and types of what it prints, but only of the fields that their runs
// produce. SYNOD_SOURCE=DIR rewrites the file from the checkout in DIR.
const releasedObjects = "testdata/released-77c13e5-json.txt"

// jsonObjects returns the JSON field names of each struct that the product declares in a checkout.
func jsonObjects(t *testing.T, checkout string) (objects [][]string) {
	for _, name := range filesIn(t, checkout, ".go") {
		if strings.HasSuffix(name, "_test.go") || under(name, "native/bench") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(checkout, name), nil, 0)
		require.NoError(t, err)
		for n := range ast.Preorder(file) {
			if s, ok := n.(*ast.StructType); ok && len(jsonNames(s)) > 0 {
				objects = append(objects, jsonNames(s))
			}
		}
	}
	return objects
}

func jsonNames(s *ast.StructType) (names []string) {
	for _, f := range s.Fields.List {
		if f.Tag == nil {
			continue
		}
		tag := reflect.StructTag(strings.Trim(f.Tag.Value, "`")).Get("json")
		if name, _, _ := strings.Cut(tag, ","); name != "" && name != "-" {
			names = append(names, name)
		}
	}
	return names
}

// A struct may move, change its name or gain fields, so it is identified by its fields alone.
func TestReleasedJSONObjectsKeepTheirFields(t *testing.T) {
	if dir := os.Getenv("SYNOD_SOURCE"); dir != "" {
		text := ""
		for _, names := range jsonObjects(t, dir) {
			text += strings.Join(names, " ") + "\n"
		}
		require.NoError(t, os.WriteFile(releasedObjects, []byte(text), 0o666))
	}
	today := jsonObjects(t, repository)
	for _, line := range lines(t, "core/"+releasedObjects) {
		hasAll := func(names []string) bool {
			lacks := func(name string) bool { return !slices.Contains(names, name) }
			return !slices.ContainsFunc(strings.Fields(line), lacks)
		}
		require.True(t, slices.ContainsFunc(today, hasAll), "no struct has the fields %s", line)
	}
}
