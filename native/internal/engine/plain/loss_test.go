package plain

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyLostDataCountsAsAChangeOfASnapshot(t *testing.T) {
	for name, c := range map[string]struct{ stored, restored, initial, lost string }{
		"added property":   {`{"a":{"b":1}}`, `{"a":{"b":1,"c":2},"d":3}`, `{}`, ``},
		"added to a set":   {`{"a":{"b":{"c":1}}}`, `{"a":{"b":{"c":1},"d":0}}`, `{}`, ``},
		"order of a map":   {`{"a":[1,{"b":2},3]}`, `{"a":[3,1,{"b":2}]}`, `{}`, ``},
		"empty properties": {`{"a":0,"b":"","c":{},"d":"` + zeroTime + `"}`, `{}`, `{}`, ``},
		"time":             {`{"at":100}`, `{"at":200}`, `{"at":199}`, ``},
		"unknown default":  {`{"node":"a"}`, `{"node":"b"}`, ``, ``},
		"other format":     {`{"a":1}`, "\x00", `{}`, ``},

		"renamed property": {`{"a":1}`, `{"b":1}`, `{}`, `$["a"]`},
		"cleared value":    {`{"a":1}`, `{"a":0}`, `{"a":5}`, `$["a"]`},
		"changed value":    {`{"a":1}`, `{"a":2}`, `{"a":0}`, `$["a"]`},
		"changed type":     {`{"a":1}`, `{"a":"1"}`, `{}`, `$["a"]`},
		"lost duplicate":   {`[1,1]`, `[1]`, ``, `$[]`},
		"lost set":         {`{"a":{"b":{}}}`, `{"a":{}}`, `{}`, `$["a"][*]`},
		"lost line":        {"{\"a\":1}\n{\"a\":2}", `{"a":1}`, `{}`, `$["a"]`},
		"bare number":      {`70`, `0`, `0`, `$`},
	} {
		var initial []byte
		if c.initial != "" {
			initial = []byte(c.initial)
		}
		require.Equal(t, c.lost, findLostValue([]byte(c.stored), []byte(c.restored), initial), name)
	}
}

// A randomJSON builds a JSON value, and remembers the parts that a test can edit.
type randomJSON struct {
	*rand.Rand
	objects []map[string]any
	leaves  []func(replacement any) // one for each value that is not empty; nil removes it
}

func (g *randomJSON) value(depth int, replace func(any)) any {
	switch kind := g.IntN(6); {
	case depth > 0 && kind < 3:
		object := map[string]any{}
		g.objects = append(g.objects, object)
		for _, name := range []string{"a", "b", "c"}[:g.IntN(4)] {
			object[name] = g.value(depth-1, func(v any) {
				object[name] = v
				if v == nil {
					delete(object, name)
				}
			})
		}
		return object
	case depth > 0 && kind == 3:
		array := make([]any, g.IntN(4))
		for i := range array {
			array[i] = g.value(depth-1, func(v any) { array[i] = v })
		}
		return array
	case g.IntN(2) == 0:
		return []any{nil, 0, "", false}[g.IntN(4)]
	}
	g.leaves = append(g.leaves, replace)
	return []any{1, 2.5, "x", true}[g.IntN(4)]
}

func TestAddedPropertyIsNeverALossAndALostValueAlwaysIs(t *testing.T) {
	for seed := range uint64(2000) {
		g := randomJSON{Rand: rand.New(rand.NewPCG(seed, 0))}
		var root any
		root = g.value(4, func(v any) { root = v })
		encode := func() []byte {
			b, err := json.Marshal(root)
			require.NoError(t, err)
			return b
		}
		stored, objects, leaves := encode(), g.objects, g.leaves

		for i, object := range objects {
			object[fmt.Sprint("new", i)] = g.value(g.IntN(3), nil)
			restored := encode()
			for _, initial := range [][]byte{nil, []byte("{}"), restored} {
				require.Empty(t, findLostValue(stored, restored, initial), "%s to %s", stored, restored)
			}
		}
		if len(leaves) == 0 {
			continue
		}
		replace := leaves[g.IntN(len(leaves))]
		for _, replacement := range []any{"other", 0, nil} {
			replace(replacement)
			restored := encode()
			require.NotEmpty(t, findLostValue(stored, restored, []byte("{}")), "%s to %s", stored, restored)
		}
	}
}

func FuzzSnapshotLosesNothingToItself(f *testing.F) {
	f.Add([]byte(`{"a":[1,{"b":{}},"c",true]} 5`), []byte(`{"a":[2]}`))
	f.Fuzz(func(t *testing.T, snapshot, other []byte) {
		require.Empty(t, findLostValue(snapshot, snapshot, other))
		findLostValue(snapshot, other, nil) // it must not panic
	})
}
