package fields_test

import (
	"bytes"
	"container/list"
	"context"
	"encoding/json"
	"log/slog"
	"math"
	"math/big"
	"net"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/synodlab/synod/wasm/durable/fields"
)

type box[T any] struct{ value T }

// differ reports whether two values differ in an unexported field, which must also hold in a map.
func differ[T any](t *testing.T, a, b T) bool {
	direct := fields.Differing(fields.Digest(&box[T]{a}), fields.Digest(&box[T]{b}))
	inMap := fields.Differing(fields.Digest(map[int]box[T]{1: {a}}), fields.Digest(map[int]box[T]{1: {b}}))
	require.Equal(t, len(direct) > 0, len(inMap) > 0)
	return len(direct) > 0
}

type user struct {
	name    string
	friends map[*user]bool
	hits    int `synod:"cache"`
}

// clique returns users who all refer to each other.
func clique(names string) map[string]*user {
	users := map[string]*user{}
	for name := range strings.SplitSeq(names, "") {
		users[name] = &user{name: name, friends: map[*user]bool{}}
	}
	for _, a := range users {
		for _, b := range users {
			a.friends[b] = true
		}
	}
	return users
}

func syncMap(value int) *sync.Map {
	m := new(sync.Map)
	m.Store("key", value)
	return m
}

func atomicPointer(value int) *atomic.Pointer[int] {
	p := new(atomic.Pointer[int])
	p.Store(&value)
	return p
}

func TestRepresentationAndHandlesDoNotCount(t *testing.T) {
	now := time.Now()
	locked := new(sync.Mutex)
	locked.Lock()
	shared := &user{name: "a"}
	read := bytes.NewBufferString("ab")
	read.Next(1)
	for name, differs := range map[string]bool{
		"nil map":        differ(t, nil, map[int]int{}),
		"nil slice":      differ(t, nil, []byte{}),
		"NaN":            differ(t, math.NaN(), -math.NaN()),
		"monotonic time": differ(t, now, now.Round(0).In(time.FixedZone("", 3600))),
		"lock":           differ(t, locked, nil),
		"function":       differ(t, func() {}, nil),
		"channel":        differ(t, make(chan int), nil),
		"logger":         differ[any](t, slog.Default(), nil),
		"context":        differ(t, t.Context(), context.Background()),
		"cache":          differ(t, user{hits: 1}, user{hits: 2}),
		"shared memory":  differ(t, []*user{shared, shared}, []*user{{name: "a"}, {name: "a"}}),
		"cycles":         differ(t, clique("abcdefghijklmnop"), clique("ponmlkjihgfedcba")),
		"address":        differ(t, net.IP{10, 0, 0, 1}, net.ParseIP("10.0.0.1")),
		"fraction":       differ(t, new(big.Rat), big.NewRat(0, 1)),
		"buffer":         differ(t, read, bytes.NewBufferString("b")),
		"sync.Map":       differ(t, syncMap(1), syncMap(1)),
		"atomic.Pointer": differ(t, atomicPointer(1), atomicPointer(1)),
	} {
		assert.False(t, differs, name)
	}
}

func TestRawMessageIsComparedAsJSON(t *testing.T) {
	for _, raw := range []json.RawMessage{nil, []byte("{ \"a\": [1, 2] }\n"), []byte("\"<&>\u2028\"")} {
		saved, err := json.MarshalIndent(raw, "", "\t")
		require.NoError(t, err)
		var restored json.RawMessage
		require.NoError(t, json.Unmarshal(saved, &restored))
		assert.False(t, differ(t, raw, restored), "%s", raw)
	}
	for a, b := range map[string]string{`{"a":1}`: `{"a":2}`, `"a b"`: `"ab"`, `{}`: ``, `{a`: `{b`} {
		assert.True(t, differ(t, json.RawMessage(a), json.RawMessage(b)), a)
	}
}

func TestProtobufMessageIsComparedByItsData(t *testing.T) {
	encoded := wrapperspb.String("a")
	_, err := proto.Marshal(encoded)
	require.NoError(t, err)
	assert.False(t, differ(t, encoded, wrapperspb.String("a")))
	assert.True(t, differ(t, encoded, wrapperspb.String("b")))
}

// stamped gets Equal and MarshalText from its time, and they do not cover the count.
type stamped struct {
	time.Time
	count int
}

func TestLostDataCounts(t *testing.T) {
	now := time.Now()
	for name, differs := range map[string]bool{
		"number":          differ(t, 1, 0),
		"flag":            differ(t, true, false),
		"string":          differ(t, "a", ""),
		"bytes":           differ(t, []byte{0}, nil),
		"order":           differ(t, []int{1, 2}, []int{2, 1}),
		"member of a set": differ(t, map[int]struct{}{0: {}}, nil),
		"swapped values":  differ(t, map[int]int{1: 1, 2: 2}, map[int]int{1: 2, 2: 1}),
		"pointer to zero": differ(t, new(int), nil),
		"dynamic type":    differ[any](t, 0, 0.0),
		"time":            differ(t, now, now.Add(1)),
		"beside a time":   differ(t, stamped{now, 1}, stamped{now, 0}),
		"cycles":          differ(t, clique("abc")["a"], clique("abd")["a"]),
		"big number":      differ(t, big.NewInt(1), big.NewInt(2)),
		"sync.Map":        differ(t, syncMap(1), syncMap(2)),
		"atomic.Pointer":  differ(t, atomicPointer(1), atomicPointer(2)),
	} {
		assert.True(t, differs, name)
	}
}

func TestLongListNeedsLittleStack(t *testing.T) {
	defer debug.SetMaxStack(debug.SetMaxStack(1 << 20))
	listWith := func(middle int) *list.List {
		l := list.New()
		for i := range 20_000 {
			l.PushBack(i)
			if i == 10_000 {
				l.PushBack(middle)
			}
		}
		return l
	}
	require.False(t, differ(t, listWith(1), listWith(1)))
	require.True(t, differ(t, listWith(1), listWith(2)))
}

type table struct {
	owner  *wrapper
	kept   int
	grants int
}

type wrapper struct {
	*table
	totals struct{ thefts int }
}

func TestOnlyTheDifferingFieldsAreNamed(t *testing.T) {
	digestWith := func(n int) fields.Digests {
		w := &wrapper{table: &table{kept: 1, grants: n}}
		w.owner = w
		w.totals.thefts = n
		return fields.Digest(w)
	}
	require.Equal(t, []string{"wrapper.table.grants", "wrapper.totals.thefts"},
		fields.Differing(digestWith(1), digestWith(0)))
}
