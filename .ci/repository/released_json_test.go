package repository_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// releasedObjects has one line for each released struct with JSON tags. The tests of the command
// pin the paths and types of what it prints, but only of the fields that their runs produce.
var releasedObjects = testenv.List{Path: "testdata/released-%s-json.txt", Since: "0.2"}

// jsonObjects returns the JSON field names of each struct that the product declares.
func jsonObjects(t *testing.T) (objects [][]string) {
	for _, name := range sourceFiles(t, ".go") {
		if strings.HasSuffix(name, "_test.go") || isUnder(name, "native/bench") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(repoRoot, name), nil, 0)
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
func TestJSONFieldsOfEarlierReleasesStillExist(t *testing.T) {
	current := jsonObjects(t)
	for line := range releasedObjects.Lines(t) {
		hasAll := func(names []string) bool {
			lacks := func(name string) bool { return !slices.Contains(names, name) }
			return !slices.ContainsFunc(strings.Fields(line), lacks)
		}
		require.True(t, slices.ContainsFunc(current, hasAll), "no struct has the fields %s", line)
	}
}

func TestPinReleaseRecordsJSONFieldNames(t *testing.T) {
	commit := testenv.Pinning(t)
	var all []string
	for _, names := range jsonObjects(t) {
		all = append(all, strings.Join(names, " "))
	}
	releasedObjects.Pin(t, commit, all)
}
