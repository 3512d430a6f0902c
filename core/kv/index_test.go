package kv

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func versionsIn(x *keyIndex, from []byte) (all []*keyVersion) {
	x.ascend(from, func(c *versionChain) bool {
		all = append(append(all, c.older...), c.head)
		return true
	})
	return all
}

// edgeCaseKey returns one of n keys. They include keys that are prefixes of each other, keys that
// end in zeros, and keys that differ only after the eight bytes that an index node caches.
func edgeCaseKey(r *rand.Rand, n int) string {
	i := r.IntN(n)
	return []string{"", "\x00", "/registry/pods/", "/registry/pods/default/", "\xff"}[i%5] +
		strconv.Itoa(i/20) + []string{"", "\x00", "/a long way/1", "/a long way/2"}[i/5%4]
}

func TestKeyIndexAndItsClonesBehaveLikeAMap(t *testing.T) {
	r, o := rand.New(rand.NewPCG(1, 2)), newCopyOnWriteOwner()
	x, want := keyIndex{}, map[string]*keyVersion{}
	check := func(x keyIndex, want map[string]*keyVersion) {
		keys := slices.Sorted(maps.Keys(want))
		for _, from := range []string{"", edgeCaseKey(r, 8000), edgeCaseKey(r, 8000)} {
			i, _ := slices.BinarySearch(keys, from)
			require.True(t, slices.EqualFunc(keys[i:], versionsIn(&x, toBytes(from)),
				func(key string, v *keyVersion) bool { return want[key] == v }), from)
		}
	}
	for _, inserts := range []int{100, 90, 50, 0, 0, 0, 5, 100, 30} { // percentage of inserts
		before, wanted := x, maps.Clone(want)
		o.cloneCount++
		for range 8000 {
			key := edgeCaseKey(r, 8000)
			c := x.find(toBytes(key))
			require.True(t, (c == nil && want[key] == nil) || (c != nil && c.head == want[key]),
				key)
			switch v, insert := newKeyVersion(toBytes(key), nil), r.IntN(100) < inserts; {
			case insert && c == nil:
				x.insert(o, versionChain{head: v})
				want[key] = v
			case insert:
				x.findChainCopyOnWrite(o, toBytes(key), 0).head, want[key] = v, v
			case c != nil:
				x.delete(o, toBytes(key))
				delete(want, key)
			}
		}
		check(x, want)
		check(before, wanted)
	}
	for key := range want {
		x.delete(o, toBytes(key))
	}
	require.Nil(t, x.root)
}
