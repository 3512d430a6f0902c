package core_test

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

// exports holds each exported name, with its full type.
type exports struct {
	named map[string]string
	// defined gives the current definition of each type whose released name has become an alias.
	defined map[string]string
}

// exported reads the export data of all packages that others may import.
func exported(t *testing.T) exports {
	t.Helper()
	list := exec.Command("go", "list", "-deps", "-export", "-pgo=off", "-f",
		"{{.ImportPath}} {{.Name}} {{.Export}}", "./core/...", "./native/...", "./playground/...")
	list.Dir, list.Stderr = repository, os.Stderr
	said, err := list.Output()
	require.NoError(t, err)
	data, ours := map[string]string{}, []string{}
	for line := range strings.Lines(string(said)) {
		words := strings.Fields(line)
		if len(words) < 3 { // unsafe
			continue
		}
		data[words[0]] = words[2]
		if strings.HasPrefix(words[0], module) && words[1] != "main" &&
			!strings.Contains(words[0], "/internal/") {
			ours = append(ours, words[0])
		}
	}
	read := func(path string) (io.ReadCloser, error) { return os.Open(data[path]) }
	from := importer.ForCompiler(token.NewFileSet(), "gc", read)
	e := exports{map[string]string{}, map[string]string{}}
	for _, path := range ours {
		p, err := from.Import(path)
		require.NoError(t, err)
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); o.Exported() {
				e.add(full(o), o)
			}
		}
	}
	return e
}

// full returns the name of o, qualified by its package's path in the repository.
func full(o types.Object) string {
	if o.Pkg() == nil {
		return o.Name()
	}
	return strings.TrimPrefix(o.Pkg().Path(), module) + "." + o.Name()
}

func (e *exports) add(name string, o types.Object) {
	switch o := o.(type) {
	case *types.Const:
		e.named[name] = "const " + text(o.Type()) + " " + o.Val().ExactString()
	case *types.TypeName:
		if n, ok := types.Unalias(o.Type()).(*types.Named); ok {
			e.defined[name] = full(n.Obj())
		}
		e.addType(name, o.Type())
	default: // a function or a variable
		e.named[name] = text(o.Type())
	}
}

// addType records a type with its exported fields and methods. An interface is recorded as a whole,
// because a new method would break its implementations.
func (e *exports) addType(name string, t types.Type) {
	switch u := t.Underlying().(type) {
	case *types.Struct:
		e.named[name] = "struct"
		for f := range u.Fields() {
			if f.Exported() {
				e.named[name+"."+f.Name()] = "field " + text(f.Type())
			}
		}
	case *types.Interface:
		e.named[name] = text(u)
		return
	default:
		e.named[name] = "type " + text(u)
	}
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		if m.Obj().Exported() {
			e.named[name+"."+m.Obj().Name()] = "method " + text(m.Type())
		}
	}
}

// text writes a type without the names of parameters, which may change.
func text(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		return full(t.Obj())
	case *types.Pointer:
		return "*" + text(t.Elem())
	case *types.Slice:
		return "[]" + text(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), text(t.Elem()))
	case *types.Map:
		return "map[" + text(t.Key()) + "]" + text(t.Elem())
	case *types.Signature:
		variadic := ""
		if t.Variadic() {
			variadic = "..."
		}
		return "func(" + tuple(t.Params()) + variadic + ") (" + tuple(t.Results()) + ")"
	case *types.Interface:
		var methods []string
		for m := range t.Methods() {
			methods = append(methods, m.Name()+" "+text(m.Type()))
		}
		return "interface{" + strings.Join(methods, "; ") + "}"
	}
	return types.TypeString(t, func(p *types.Package) string { return p.Path() })
}

func tuple(all *types.Tuple) string {
	var out []string
	for v := range all.Variables() {
		out = append(out, text(v.Type()))
	}
	return strings.Join(out, ", ")
}

// ourName matches a type of this module in a line of the list.
var ourName = regexp.MustCompile(`(core|native|playground)(/\w+)*\.\w+`)

// mayRise lists the constants that hold the newest version of something, and so may increase.
var mayRise = []string{"native/wire.Version", "core/kv.Level", "core/release.Version"}

// rose reports whether a constant has kept its type and has a greater value than before.
func rose(was, is string) bool {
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
	today := exported(t)
	for line, version := range releasedNames.Lines(t) {
		name, was, _ := strings.Cut(line, " ")
		was = ourName.ReplaceAllStringFunc(was, func(s string) string {
			return cmp.Or(today.defined[s], s)
		})
		is := today.named[name]
		if is != was && !(slices.Contains(mayRise, name) && rose(was, is)) {
			t.Errorf("%s was %q in release %s, and is %q", name, was, version, is)
		}
	}
}

func TestPinReleaseRecordsTheExportedAPI(t *testing.T) {
	commit := testenv.Pinning(t)
	var all []string
	for name, is := range exported(t).named {
		all = append(all, name+" "+is)
	}
	releasedNames.Pin(t, commit, all)
}
