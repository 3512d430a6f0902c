package node

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/synodlab/synod/core/kv"
)

func TestTraceDescribesNoopsRangesAndBinaryKeys(t *testing.T) {
	put := func(key, value string) []byte {
		return kv.AppendRequest(nil, &kv.Request{
			Op:  kv.OpPut,
			Put: kv.Put{Key: []byte(key), Value: []byte(value)},
		})
	}
	remove := func(key, end string) []byte {
		return kv.AppendRequest(nil, &kv.Request{
			Op:     kv.OpDelete,
			Delete: kv.Delete{Key: []byte(key), End: []byte(end)},
		})
	}
	list := kv.AppendRequest(nil, &kv.Request{
		Op:    kv.OpRange,
		Range: kv.Range{Key: []byte{0}, End: []byte{0}},
	})
	almostTooLong := strings.Repeat("x", maxTracedValueBytes-1)

	for want, command := range map[string][]byte{
		"noop":                         storeCodec{}.NoopCommand(),
		"get all keys":                 list,
		"delete a":                     remove("a", ""),
		`delete \x00`:                  remove("\x00", ""),
		"delete keys from a":           remove("a", "\x00"),
		"delete keys from a/ up to a0": remove("a/", "a0"),
		"put grün=a b":                 put("grün", "a b"),
		`put \xff=\x0a\xe2\x80\xae`:    put("\xff", "\n\u202e"),
		"put k=" + almostTooLong:       put("k", almostTooLong+"ü"),
	} {
		assert.Equal(t, want, storeCodec{}.Describe(command))
	}
}
