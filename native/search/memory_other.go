//go:build !linux

package search

// stateAllocator implements explore.Memory with ordinary heap allocations.
type stateAllocator struct{}

func (stateAllocator) States(words int) []uint64 { return make([]uint64, words) }
func (stateAllocator) Table(slots int) []uint32  { return make([]uint32, slots) }
