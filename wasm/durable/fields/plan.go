package fields

import (
	"bytes"
	"context"
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"
	"unsafe"
)

// A plan says how to read the values of one type. The zero plan leaves that to their kind.
type plan struct {
	// ignored is set for a type that holds no state.
	ignored bool
	// contents replaces a value whose representation may vary. It gets a pointer to the value.
	contents func(pointer reflect.Value) any
	// fields lists the fields of a struct that count.
	fields []reflect.StructField
}

// handlePackages lists the packages whose structs are locks, or lead out of the machine.
var handlePackages = []string{"sync", "os", "log", "log/slog", "context", "testing", "runtime"}

func (w *walker) planFor(t reflect.Type) *plan {
	p := w.plans[t]
	if p == nil {
		p = newPlan(t)
		w.plans[t] = p
	}
	return p
}

func newPlan(t reflect.Type) *plan {
	if contents := contentsFunc(t); contents != nil {
		return &plan{contents: contents}
	}
	if holdsNoState(t) {
		return &plan{ignored: true}
	}
	p := &plan{}
	if t.Kind() != reflect.Struct {
		return p
	}
	for i := range t.NumField() {
		if f := t.Field(i); !IsCache(f) && f.Name != "_" && !isProtobufCache(t, f) {
			p.fields = append(p.fields, f)
		}
	}
	return p
}

// isProtobufCache reports whether f is a field that package proto fills in when it first handles a
// message of type t. Such a type is generated, so its user cannot tag the field.
func isProtobufCache(t reflect.Type, f reflect.StructField) bool {
	isMessage := t.Field(0).Type.PkgPath() == "google.golang.org/protobuf/internal/impl"
	return isMessage && (f.Name == "state" || f.Name == "sizeCache")
}

func holdsNoState(t reflect.Type) bool {
	// Only one pointer is followed, because a pointer type can refer to itself.
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch t {
	case reflect.TypeFor[sync.Map]():
		return false
	case reflect.TypeFor[time.Timer](), reflect.TypeFor[time.Ticker](),
		reflect.TypeFor[context.Context]():
		return true
	}
	switch t.Kind() {
	case reflect.Func, reflect.Chan, reflect.UnsafePointer:
		return true
	case reflect.Struct:
		return slices.Contains(handlePackages, t.PkgPath())
	default:
		return false
	}
}

// contentsFunc returns the function for plan.contents, or nil if the type needs none.
func contentsFunc(t reflect.Type) func(reflect.Value) any {
	switch {
	case t == reflect.TypeFor[time.Time]():
		return instant
	case t == reflect.TypeFor[time.Location](), t == reflect.TypeFor[strings.Builder](),
		t == reflect.TypeFor[bytes.Buffer]():
		return func(p reflect.Value) any { return p.Interface().(interface{ String() string }).String() }
	case t == reflect.TypeFor[json.RawMessage]():
		return rawJSON
	case t == reflect.TypeFor[sync.Map]():
		return syncMapEntries
	case t.PkgPath() == "sync/atomic" && strings.HasPrefix(t.Name(), "Pointer["):
		return atomicPointer
	case hasCanonicalText(t):
		return text
	default:
		return nil
	}
}

func instant(p reflect.Value) any {
	t := p.Interface().(*time.Time)
	return [2]int64{t.Unix(), int64(t.Nanosecond())}
}

// rawJSON hashes a message in the form in which package json writes it.
func rawJSON(p reflect.Value) any {
	raw := *p.Interface().(*json.RawMessage)
	if len(raw) == 0 {
		return hashString("null")
	}

	var compact, escaped bytes.Buffer
	if json.Compact(&compact, raw) != nil {
		// A snapshot in another format can hold a message that is not valid.
		return hashBytes(raw)
	}
	json.HTMLEscape(&escaped, compact.Bytes())
	return hashBytes(escaped.Bytes())
}

func syncMapEntries(p reflect.Value) any {
	entries := map[any]any{}
	for key, value := range p.Interface().(*sync.Map).Range {
		entries[key] = value
	}
	return entries
}

func atomicPointer(p reflect.Value) any {
	// The name is a constant, so that the linker still drops the program's other unused methods.
	return p.MethodByName("Load").Call(nil)[0].Interface()
}

// hasCanonicalText reports whether the equal values of a type may differ in their fields, but not
// in their text. MarshalText alone proves nothing, because it may be the code that omits a field.
func hasCanonicalText(t reflect.Type) bool {
	pointer := reflect.PointerTo(t)
	if !pointer.Implements(reflect.TypeFor[encoding.TextMarshaler]()) {
		return false
	}
	if t.PkgPath() == "math/big" {
		return true
	}
	equal, found := pointer.MethodByName("Equal")
	// A method that an embedded field has provided takes another type, and covers only that field.
	return found && equal.Type.NumIn() == 2 && (equal.Type.In(1) == t || equal.Type.In(1) == pointer)
}

func text(p reflect.Value) any {
	b, err := p.Interface().(encoding.TextMarshaler).MarshalText()
	if err != nil {
		return err.Error()
	}
	return b
}

// addressable returns v, or a copy of it that has an address.
func addressable(v reflect.Value) reflect.Value {
	if v.CanAddr() {
		return v
	}
	c := reflect.New(v.Type()).Elem()
	c.Set(v)
	return c
}

// fieldOf returns a field of an addressable struct, without the restrictions of an unexported one.
func fieldOf(v reflect.Value, f reflect.StructField) reflect.Value {
	return reflect.NewAt(f.Type, unsafe.Add(v.Addr().UnsafePointer(), f.Offset)).Elem()
}
