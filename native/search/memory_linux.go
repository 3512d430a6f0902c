package search

import (
	"runtime/debug"
	"syscall"
	"unsafe"
)

// minHugePageAlloc is the minimum size of an allocation that uses 2 MB huge pages.
const minHugePageAlloc = 4 << 20

// maxHashTableReserveBytes limits the capacity that is reserved for a hash table to grow into,
// because the kernel may refuse to overcommit memory. A large table always gets enough capacity to
// double once, even beyond this limit.
const maxHashTableReserveBytes = 256 << 20

// stateAllocator implements explore.Memory on the Go heap, and requests huge pages for large
// allocations. A search reads its memory at random, and would otherwise spend much of its time on
// TLB misses.
//
// It allocates more than was requested, because untouched pages use no physical memory. The extra
// amount depends only on the size of the request, because shards allocate concurrently and the
// result must not depend on their order.
type stateAllocator struct{}

// States allocates storage for states. It allocates sixteen times the requested size if that is
// large enough for huge pages. Each shard of the state set asks for a sixteenth of its current
// size, so such an allocation doubles the shard's storage.
func (stateAllocator) States(words int) []uint64 {
	if 8*16*words >= minHugePageAlloc {
		words *= 16
	}
	piece := make([]uint64, words)
	adviseHugePages(unsafe.Pointer(unsafe.SliceData(piece)), 8*words)
	return piece
}

// Table allocates a hash table with spare capacity. For a large table, it first returns freed
// memory to the system, because old tables would otherwise increase the memory in use by about 50%.
func (stateAllocator) Table(slots int) []uint32 {
	room := slots
	if 4*slots >= minHugePageAlloc {
		room = min(16*slots, max(2*slots, maxHashTableReserveBytes/4))
		debug.FreeOSMemory()
	}
	piece := make([]uint32, slots, room)
	adviseHugePages(unsafe.Pointer(unsafe.SliceData(piece)), 4*room)
	return piece
}

// adviseHugePages requests huge pages for a large allocation. It ignores errors, because a refusal
// only makes the search slower.
func adviseHugePages(piece unsafe.Pointer, bytes int) {
	page := uintptr(syscall.Getpagesize())
	skip := -uintptr(piece) & (page - 1)
	if bytes >= minHugePageAlloc {
		whole := unsafe.Slice((*byte)(piece), bytes)[skip:]
		_ = syscall.Madvise(whole[:len(whole)&^int(page-1)], syscall.MADV_HUGEPAGE)
	}
}
