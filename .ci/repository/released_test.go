package repository_test

import (
	"cmp"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/synodlab/synod/.ci/testenv"
)

// releasedNames lists the exported names, fields and methods of the releases, with their types.
var releasedNames = testenv.List{Path: "testdata/released-%s.txt", Since: "0.1"}

// exportedAPI holds each exported name, with its full type.
type exportedAPI struct {
	typeByName map[string]string
	// aliasTargets gives the current definition of each type whose released name has become an
	// alias.
	aliasTargets map[string]string
}

// loadExportedAPI reads the export data of all packages that others may import.
func loadExportedAPI(t *testing.T) exportedAPI {
	t.Helper()
	list := exec.Command("go", "list", "-deps", "-export", "-pgo=off", "-f",
		"{{.ImportPath}} {{.Name}} {{.Export}}", "./core/...", "./native/...", "./playground/...",
		"./wasm/durable")
	list.Dir, list.Stderr = repoRoot, os.Stderr
	output, err := list.Output()
	require.NoError(t, err)
	data, ours := map[string]string{}, []string{}
	for line := range strings.Lines(string(output)) {
		words := strings.Fields(line)
		if len(words) < 3 { // unsafe
			continue
		}
		data[words[0]] = words[2]
		if strings.HasPrefix(words[0], modulePath) && words[1] != "main" &&
			!strings.Contains(words[0], "/internal/") {
			ours = append(ours, words[0])
		}
	}
	read := func(path string) (io.ReadCloser, error) { return os.Open(data[path]) }
	from := importer.ForCompiler(token.NewFileSet(), "gc", read)
	e := exportedAPI{map[string]string{}, map[string]string{}}
	for _, path := range ours {
		p, err := from.Import(path)
		require.NoError(t, err)
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); o.Exported() {
				e.add(qualifiedName(o), o)
			}
		}
	}
	return e
}

// qualifiedName returns the name of o, qualified by its package's path in the repository.
func qualifiedName(o types.Object) string {
	if o.Pkg() == nil {
		return o.Name()
	}
	return strings.TrimPrefix(o.Pkg().Path(), modulePath) + "." + o.Name()
}

func (e *exportedAPI) add(name string, o types.Object) {
	switch o := o.(type) {
	case *types.Const:
		e.typeByName[name] = "const " + formatType(o.Type()) + " " + o.Val().ExactString()
	case *types.TypeName:
		if n, ok := types.Unalias(o.Type()).(*types.Named); ok {
			e.aliasTargets[name] = qualifiedName(n.Obj())
		}
		e.addType(name, o.Type())
	default: // a function or a variable
		e.typeByName[name] = formatType(o.Type())
	}
}

// addType records a type with its exported fields and methods. An interface is recorded as a whole,
// because a new method would break its implementations.
func (e *exportedAPI) addType(name string, t types.Type) {
	switch u := t.Underlying().(type) {
	case *types.Struct:
		e.typeByName[name] = "struct"
		for f := range u.Fields() {
			if f.Exported() {
				e.typeByName[name+"."+f.Name()] = "field " + formatType(f.Type())
			}
		}
	case *types.Interface:
		e.typeByName[name] = formatType(u)
		return
	default:
		e.typeByName[name] = "type " + formatType(u)
	}
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		if m.Obj().Exported() {
			e.typeByName[name+"."+m.Obj().Name()] = "method " + formatType(m.Type())
		}
	}
}

// formatType writes a type without the names of parameters, which may change.
func formatType(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		return qualifiedName(t.Obj())
	case *types.Pointer:
		return "*" + formatType(t.Elem())
	case *types.Slice:
		return "[]" + formatType(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), formatType(t.Elem()))
	case *types.Map:
		return "map[" + formatType(t.Key()) + "]" + formatType(t.Elem())
	case *types.Signature:
		variadic := ""
		if t.Variadic() {
			variadic = "..."
		}
		return "func(" + formatTuple(t.Params()) + variadic + ") (" + formatTuple(t.Results()) + ")"
	case *types.Interface:
		var methods []string
		for m := range t.Methods() {
			methods = append(methods, m.Name()+" "+formatType(m.Type()))
		}
		return "interface{" + strings.Join(methods, "; ") + "}"
	}
	return types.TypeString(t, func(p *types.Package) string { return p.Path() })
}

func formatTuple(all *types.Tuple) string {
	var out []string
	for v := range all.Variables() {
		out = append(out, formatType(v.Type()))
	}
	return strings.Join(out, ", ")
}

// moduleTypePattern matches a type of this module in a line of the list.
var moduleTypePattern = regexp.MustCompile(`(core|native|playground)(/\w+)*\.\w+`)

// versionConstants lists the constants that hold the newest version of something, and so may
// increase.
var versionConstants = []string{"native/wire.Version", "core/kv.Level", "core/release.Version"}

// constantIncreased reports whether a constant has kept its type and has a greater value than
// before.
func constantIncreased(was, is string) bool {
	at := strings.LastIndexByte(was, ' ') + 1
	now, sameType := strings.CutPrefix(is, was[:at])
	return sameType && slices.Compare(versionParts(now), versionParts(was[at:])) > 0
}

// versionParts returns the numbers in a constant such as 4 or "0.3.0".
func versionParts(value string) (parts []int) {
	for part := range strings.SplitSeq(strings.Trim(value, `"`), ".") {
		n, _ := strconv.Atoi(part)
		parts = append(parts, n)
	}
	return parts
}

func TestExportedNamesOfEarlierReleasesStillExist(t *testing.T) {
	testenv.Slow(t)
	current := loadExportedAPI(t)
	for line, version := range releasedNames.Lines(t) {
		name, was, _ := strings.Cut(line, " ")
		was = moduleTypePattern.ReplaceAllStringFunc(was, func(s string) string {
			return cmp.Or(current.aliasTargets[s], s)
		})
		is := current.typeByName[name]
		if is != was && !(slices.Contains(versionConstants, name) && constantIncreased(was, is)) {
			t.Errorf("%s was %q in release %s, and is %q", name, was, version, is)
		}
	}
}

func TestPinReleaseRecordsTheExportedAPI(t *testing.T) {
	commit := testenv.Pinning(t)
	var all []string
	for name, is := range loadExportedAPI(t).typeByName {
		all = append(all, name+" "+is)
	}
	releasedNames.Pin(t, commit, all)
}
