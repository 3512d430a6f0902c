package plain

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHarmlessChangeOfASnapshotIsNoLoss(t *testing.T) {
	for name, c := range map[string][2]string{
		"added field":               {`{"a":{"b":1}}`, `{"a":{"b":1,"c":0},"d":null}`},
		"removed field":             {`{"a":1,"b":"x"}`, `{"a":1}`},
		"removed beside an empty":   {`{"s":{"a":0,"b":"x"}}`, `{"s":{"a":0}}`},
		"removed from records":      {`[{"a":0,"b":"x"}]`, `[{"a":0}]`},
		"omitempty":                 {`{"a":1,"b":{"c":0,"d":""},"e":` + zeroTime + `}`, `{"a":1,"b":{}}`},
		"omitempty without data":    {`{"a":{}}`, `{}`},
		"renamed without data":      {`{"a":{},"n":1}`, `{"b":null,"n":1}`},
		"varying value":             {`{"at":100,"gob":"QUI="}`, `{"at":200,"gob":"QkE="}`},
		"order of a map":            {`{"a":[0,{"b":2},{"b":0}]}`, `{"a":[{"b":0},0,{"b":2}]}`},
		"order of lines":            {"{\"a\":1}\n{\"a\":0}\n", "{\"a\":0}\n{\"a\":1}\n"},
		"indexes in that order":     {`{"x":0,"y":1}`, `{"x":1,"y":0}`},
		"expired entry":             {`{"m":{"x":5,"y":0}}`, `{"m":{"y":0}}`},
		"expired element":           {`[{"id":1,"admin":true},{"id":2,"admin":false}]`, `[{"id":2,"admin":false}]`},
		"expired with omitempty":    {`[{"id":1,"note":"x"},{"id":2}]`, `[{"id":2,"new":0}]`},
		"migration":                 {`{"a":{"x":5}}`, `{"b":[500]}`},
		"migration and new field":   {`{"a":{"x":5,"y":0}}`, `{"b":{"x":5,"y":0},"c":0}`},
		"migration to records":      {`{"a":{"x":5}}`, `{"b":[{"name":"x","n":5}],"c":""}`},
		"migration of values":       {`{"a":{"x":5}}`, `{"b":{"x":500},"c":null}`},
		"migration of a set":        {`{"a":{"x":{}},"n":1}`, `{"b":{"x":{}},"n":1}`},
		"migration into a struct":   {`{"a":1,"b":"x"}`, `{"s":{"c":1,"d":"x"},"e":[]}`},
		"old field stays declared":  {`{"a":{"x":5}}`, `{"a":null,"b":{"x":5}}`},
		"tags on all fields":        {`{"A":[{"N":1}],"B":0}`, `{"a":[{"n":1}],"b":0}`},
		"name becomes a number":     {`{"state":"open"}`, `{"state":0}`},
		"migration to another unit": {`{"sec":30,"retrySec":0}`, `{"ms":30000,"retryMs":0}`},
		"split field":               {`[{"name":"A B"}]`, `[{"first":"A","middle":"","last":"B"}]`},
		"bools become a set":        {`{"s":{"k":true},"n":1}`, `{"s":{"k":{}},"n":1}`},
		"indentation":               {`{"a":["}\""]}`, "{\n \"a\" : [ \"}\\\"\" ]\n}"},
	} {
		require.Empty(t, findLostValue(c[0], c[1]), name)
	}
}

func TestEmptiedOrReplacedPropertyIsALoss(t *testing.T) {
	for name, c := range map[string]struct{ stored, restored, place string }{
		"number":            {`{"a":0.5}`, `{"a":0.0}`, `$["a"]`},
		"string":            {`{"a":"0"}`, `{"a":""}`, `$["a"]`},
		"map":               {`{"a":{"x":1}}`, `{"a":null}`, `$["a"]`},
		"set":               {`{"a":{"x":{}},"n":1}`, `{"a":{ },"n":1}`, `$["a"]`},
		"slice":             {`{"a":[0],"n":1}`, `{"a":[],"n":1}`, `$["a"]`},
		"array":             {`[1,2]`, `[0,0]`, `$[]`},
		"whole state":       {`70`, `0`, `$`},
		"all lines":         {"{\"a\":1}\n{\"a\":2}", ``, `$`},
		"nested":            {`{"m":{"x":{"a":1,"b":2}}}`, `{"m":{"x":{"a":1,"b":0}}}`, `$["m"]["x"]["b"]`},
		"beside an expiry":  {`[{"a":1},{"a":2}]`, `[{"a":0}]`, `$[]["a"]`},
		"renamed":           {`{"a":{"x":1}}`, `{"b":{}}`, `$["a"]`},
		"renamed in a list": {`[{"a":0},{"a":2}]`, `[{"b":0},{"b":0}]`, `$[]["a"]`},
		"renamed struct":    {`{"a":{"m":{"x":1},"n":1}}`, `{"b":{"m":{},"n":0}}`, `$["a"]`},
		"beside a default":  {`{"a":{"x":2,"y":3}}`, `{"b":{},"version":2}`, `$["a"]`},
		"after a default":   {`{"a":{"x":2,"y":3}}`, `{"version":2,"b":{}}`, `$["a"]`},
		"before a default":  {`{"a":100}`, `{"b":0,"limit":5}`, `$["a"]`},
		"half a migration":  {`{"a":1,"b":2}`, `{"c":1,"d":0}`, `$["b"]`},
		"escaped name":      {`{"\"":1}`, `{"\"":0}`, `$["\""]`},
	} {
		require.Equal(t, c.place, findLostValue(c.stored, c.restored), name)
	}
}

func TestSnapshotThatOnlyBeginsLikeJSONIsNotChecked(t *testing.T) {
	stored := `{"a":"` + strings.Repeat("x", 5000) + `"}` + "\xff"
	lost, err := New(new(forgetfulMachine)).restoreAndCheck(
		&errorTrackingReader{Reader: strings.NewReader(stored)})
	require.NoError(t, err)
	require.Empty(t, lost)
}

// A randomJSON builds a JSON value, and remembers its objects.
type randomJSON struct {
	*rand.Rand
	objects []map[string]any
}

func (g *randomJSON) value(depth int) any {
	switch kind := g.IntN(6); {
	case depth > 0 && kind < 3:
		object := map[string]any{"kept": 0}
		g.objects = append(g.objects, object)
		for _, name := range []string{"a", "b", "c"}[:g.IntN(4)] {
			object[name] = g.value(depth - 1)
		}
		return object
	case depth > 0 && kind == 3:
		array := make([]any, g.IntN(4))
		for i := range array {
			array[i] = g.value(depth - 1)
		}
		return array
	}
	return []any{nil, 0, "", false, 1, 2.5, `"x]`, true}[g.IntN(8)]
}

func TestAddingAFieldAndRollingThatBackIsNeverALoss(t *testing.T) {
	for seed := range uint64(2000) {
		g := randomJSON{Rand: rand.New(rand.NewPCG(seed, 0))}
		root := g.value(4)
		encode := func() string {
			b, err := json.Marshal(root)
			require.NoError(t, err)
			return string(b)
		}
		original := encode()
		for i, object := range g.objects {
			object[fmt.Sprint("new", i)] = g.value(g.IntN(3))
			extended := encode()
			require.Empty(t, findLostValue(original, extended), "%s to %s", original, extended)
			require.Empty(t, findLostValue(extended, original), "%s to %s", extended, original)
		}
	}
}

func FuzzSnapshotLosesNothingToItself(f *testing.F) {
	f.Add([]byte(`{"a":[1,{"b":{}},"c",true]} 5`), []byte(`{"a":[2]}`))
	f.Add([]byte(`{"a":[1,{"b`), []byte(`{"a":[`))
	f.Fuzz(func(t *testing.T, snapshot, other []byte) {
		require.Empty(t, findLostValue(string(snapshot), string(snapshot)+" "))
		findLostValue(string(snapshot), string(other)) // it must not panic
	})
}
