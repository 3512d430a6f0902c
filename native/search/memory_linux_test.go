package search

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The shards of the state set fill at the same rate and allocate in turn. The memory that a shard
// gets must not depend on how much the others have allocated.
func TestShardMemoryIsProportionalToItsContents(t *testing.T) {
	const shards, page, pages = 16, 8192, 100
	allocated, m := 0, stateAllocator{}
	var capacity [shards]int
	for used := page; used <= pages*page; used += page {
		for i := range capacity {
			if capacity[i] < used {
				n := len(m.States(max(page, capacity[i]/16)))
				capacity[i], allocated = capacity[i]+n, allocated+n
			}
		}
		require.LessOrEqual(t, allocated, shards*used*5/2)
	}
}

func TestHashTableReservesBoundedSpareCapacity(t *testing.T) {
	for slots := 1 << 10; slots <= 1<<26; slots *= 2 {
		table := stateAllocator{}.Table(slots)
		require.Len(t, table, slots)
		require.LessOrEqual(t, 4*cap(table), max(8*slots, maxHashTableReserveBytes))
	}
}
