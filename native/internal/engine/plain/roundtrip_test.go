package plain

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyLostDataCountsAsAChangeOfASnapshot(t *testing.T) {
	for name, c := range map[string]struct{ stored, restored, initial, lost string }{
		"added property":   {`{"a":{"b":1}}`, `{"a":{"b":1,"c":2},"d":3}`, `{}`, ``},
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

func FuzzSnapshotLosesNothingToItself(f *testing.F) {
	f.Add([]byte(`{"a":[1,{"b":{}},"c",true]} 5`), []byte(`{"a":[2]}`))
	f.Fuzz(func(t *testing.T, snapshot, other []byte) {
		require.Empty(t, findLostValue(snapshot, snapshot, other))
		findLostValue(snapshot, other, nil) // it must not panic
	})
}
