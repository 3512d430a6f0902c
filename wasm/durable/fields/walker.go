package fields

import (
	"cmp"
	"hash/fnv"
	"math"
	"reflect"
	"slices"
	"unsafe"
)

const (
	// maxDepth is the nesting at which a value is postponed. The stack of a Worker is small, and a
	// linked list can be long.
	maxDepth = 200
	// previewDepth is the nesting up to which a key decides the order of a map's entries.
	previewDepth = 4
)

// These values are used in place of a computed digest.
const (
	nothing    = 0 // nil, empty or ignored
	unfinished = 1 // a value that contains itself, or that has been postponed
)

// A reference identifies the target of a pointer, a map or a slice.
type reference struct {
	address unsafe.Pointer
	length  int
	typ     reflect.Type
}

func referenceTo(v reflect.Value) reference {
	r := reference{address: v.UnsafePointer(), typ: v.Type()}
	if v.Kind() == reflect.Slice {
		r.length = v.Len()
	}
	return r
}

// A walker computes digests. It reads the target of each reference once. In a cycle, the result
// depends on where the walk enters, so it visits everything in a fixed order.
type walker struct {
	plans     map[reflect.Type]*plan
	seen      map[reference]uint64
	postponed []reflect.Value
	depth     int
	// preview makes the walker stop early, and remember nothing.
	preview bool
}

func newWalker() *walker {
	return &walker{plans: map[reflect.Type]*plan{}, seen: map[reference]uint64{}}
}

// digestAll returns the digest of v, including the parts that are nested too deeply for digest.
func (w *walker) digestAll(v reflect.Value) uint64 {
	sum := w.digest(v)
	for len(w.postponed) > 0 {
		next := w.postponed[0]
		w.postponed = w.postponed[1:]
		sum = combine(sum, w.digest(next))
	}
	return sum
}

func (w *walker) digest(v reflect.Value) uint64 {
	if !v.IsValid() {
		return nothing
	}
	w.depth++
	defer func() { w.depth-- }()

	p := w.planFor(v.Type())
	switch {
	case p.ignored:
		return nothing
	case p.contents != nil:
		return w.digest(reflect.ValueOf(p.contents(addressable(v).Addr())))
	case v.CanInt():
		return uint64(v.Int())
	case v.CanUint():
		return v.Uint()
	case v.CanFloat():
		return floatBits(v.Float())
	case v.CanComplex():
		return combine(floatBits(real(v.Complex())), floatBits(imag(v.Complex())))
	}

	switch v.Kind() {
	case reflect.Bool:
		if v.Bool() {
			return 1
		}
		return 0
	case reflect.String:
		return hashString(v.String())
	case reflect.Array:
		return w.elements(v)
	case reflect.Struct:
		return w.structure(addressable(v), p)
	case reflect.Interface:
		return w.dynamic(v.Elem())
	default:
		return w.follow(v)
	}
}

func (w *walker) structure(v reflect.Value, p *plan) (sum uint64) {
	for _, f := range p.fields {
		sum = combine(sum, w.digest(fieldOf(v, f)))
	}
	return sum
}

// dynamic returns the digest of the value in an interface. Its type counts, because JSON, for
// example, turns an int into a float64.
func (w *walker) dynamic(v reflect.Value) uint64 {
	if !v.IsValid() || w.planFor(v.Type()).ignored {
		return nothing
	}
	return combine(hashString(v.Type().String()), w.digest(v))
}

// follow returns the digest of a pointer, a map or a slice.
func (w *walker) follow(v reflect.Value) uint64 {
	if v.IsNil() || (v.Kind() != reflect.Pointer && v.Len() == 0) {
		return nothing
	}
	if w.preview {
		if w.depth > previewDepth {
			return unfinished
		}
		return w.target(v)
	}

	r := referenceTo(v)
	if sum, found := w.seen[r]; found {
		return sum
	}
	if w.depth > maxDepth {
		w.postponed = append(w.postponed, v)
		return unfinished
	}
	w.seen[r] = unfinished
	sum := w.target(v)
	w.seen[r] = sum
	return sum
}

func (w *walker) target(v reflect.Value) uint64 {
	switch {
	case v.Kind() == reflect.Pointer:
		return combine(1, w.digest(v.Elem()))
	case v.Kind() == reflect.Map:
		return w.entries(v)
	case v.Type().Elem().Kind() == reflect.Uint8:
		return hashBytes(v.Bytes())
	default:
		return w.elements(v)
	}
}

func (w *walker) elements(v reflect.Value) uint64 {
	sum := uint64(v.Len())
	for i := range v.Len() {
		sum = combine(sum, w.digest(v.Index(i)))
	}
	return sum
}

func (w *walker) entries(v reflect.Value) uint64 {
	// Two slices hold the copies, which takes less memory than a reflect.Value for each.
	n := v.Len()
	keys := reflect.MakeSlice(reflect.SliceOf(v.Type().Key()), n, n)
	values := reflect.MakeSlice(reflect.SliceOf(v.Type().Elem()), n, n)
	type position struct {
		rank  uint64
		index int
	}
	order := make([]position, 0, n)
	ranker := walker{plans: w.plans, preview: true}
	if w.preview {
		ranker.depth = w.depth // A key can lead back to its map.
	}
	for it := v.MapRange(); it.Next() && len(order) < n; {
		i := len(order)
		keys.Index(i).SetIterKey(it)
		values.Index(i).SetIterValue(it)
		order = append(order, position{ranker.digest(keys.Index(i)), i})
	}
	slices.SortFunc(order, func(a, b position) int { return cmp.Compare(a.rank, b.rank) })

	// The digests are added, because keys with the same rank remain in a random order.
	sum := uint64(n)
	for _, p := range order {
		sum += combine(w.digest(keys.Index(p.index)), w.digest(values.Index(p.index)))
	}
	return sum
}

// floatBits treats all NaNs alike, and also both zeros.
func floatBits(f float64) uint64 {
	switch {
	case math.IsNaN(f):
		return math.MaxUint64
	case f == 0:
		return 0
	default:
		return math.Float64bits(f)
	}
}

func hashString(s string) uint64 { return hashBytes(unsafe.Slice(unsafe.StringData(s), len(s))) }

func hashBytes(b []byte) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(b) // A hash never fails.
	return h.Sum64()
}

// combine returns a digest of two digests, which depends on their order.
func combine(a, b uint64) uint64 { return scramble(scramble(a) + b) }

func scramble(x uint64) uint64 {
	const odd = 0x9e3779b97f4a7c15
	x = (x + odd) * odd
	x = (x ^ x>>32) * odd
	return x ^ x>>29
}
