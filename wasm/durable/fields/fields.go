// Package fields is a supporting package that compares the states of two Go machines, for
// [github.com/synodlab/synod/wasm/durable] and [github.com/synodlab/synod/native/rsm/rsmtest].
//
// It reduces each field to a digest, so the two machines can live in different WebAssembly
// instances, and neither instance has to hold a second state. The time is linear in the size of the
// state, apart from sorting maps, and the depth of the stack is bounded.
//
// Unexported fields count like any others. These do not count:
//
//   - A field with the tag `synod:"cache"`, at any depth.
//   - Functions, channels, locks, timers, loggers, files and contexts.
//   - The caches in a generated Protocol Buffers message.
//   - The difference between nil and empty, the order of a map, and whether equal values share
//     their memory.
//   - The zone and the monotonic reading of a time.
//   - The changes that package json makes to a json.RawMessage: it removes whitespace, escapes HTML
//     characters, and turns nil into null.
//   - The representation of a number of package math/big, or of a type that has the methods Equal
//     and MarshalText. Their text is compared instead.
package fields

import (
	"maps"
	"reflect"
	"slices"
)

// CacheTag marks a field that a snapshot may omit.
const CacheTag = `synod:"cache"`

// maxNameParts limits the names, because embedded pointers can form a cycle.
const maxNameParts = 5

// Digests maps the name of each field, such as "Table.holders", to a digest of its contents. The
// digests detect accidents, and are not cryptographic. They may change with any release.
type Digests map[string]uint64

// Digest returns the digests of a machine's fields. A machine that is no struct has one digest,
// under the name of its type.
func Digest(machine any) Digests {
	digests := Digests{}
	w := newWalker()
	v := reflect.ValueOf(machine)
	if v.Kind() == reflect.Pointer && !v.IsNil() {
		// A field that points back to the machine must not depend on all the other fields.
		w.seen[referenceTo(v)] = unfinished
		v = v.Elem()
	}
	if v.IsValid() {
		digests.add(w, v.Type().Name(), v, 1)
	}
	return digests
}

// add records v under its name, or else each of its fields under a longer name.
func (d Digests) add(w *walker, name string, v reflect.Value, parts int) {
	p := w.planFor(v.Type())
	if len(p.fields) == 0 || parts == maxNameParts {
		d[name] = w.digestAll(v)
		return
	}
	v = addressable(v)
	for _, f := range p.fields {
		value := fieldOf(v, f)
		if f.Anonymous && value.Kind() == reflect.Pointer && !value.IsNil() {
			value = value.Elem()
		}
		d.add(w, name+"."+f.Name, value, parts+1)
	}
}

// Differing returns the sorted names of the fields whose digests differ.
func Differing(a, b Digests) []string {
	names := map[string]bool{}
	for _, d := range []Digests{a, b} {
		for name := range d {
			if a[name] != b[name] {
				names[name] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// IsCache reports whether a field has the tag [CacheTag].
func IsCache(f reflect.StructField) bool { return f.Tag.Get("synod") == "cache" }
