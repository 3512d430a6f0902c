package disk

import "unsafe"

// blockBytes is the unit of writing, and the alignment that O_DIRECT requires for offsets, lengths
// and buffers. It suits devices with 512-byte and 4096-byte sectors.
const blockBytes = 4096

// alignedBuffer returns n zero bytes whose address is a multiple of blockBytes.
func alignedBuffer(n int) []byte { return bufferAlignedTo(n, blockBytes) }

// bufferAlignedTo returns n zero bytes whose address is a multiple of unit, a power of two. The
// alignment lasts because Go never moves heap objects.
func bufferAlignedTo(n, unit int) []byte {
	b := make([]byte, n+unit)
	address := int(uintptr(unsafe.Pointer(unsafe.SliceData(b))))
	skip := -address & (unit - 1) // the distance to the next multiple of unit
	return b[skip : skip+n : skip+n]
}

// roundDownToBlock rounds n down to a multiple of blockBytes.
func roundDownToBlock[T int | int64](n T) T { return n &^ (blockBytes - 1) }

// roundUpToBlock rounds n up to a multiple of blockBytes.
func roundUpToBlock[T int | int64](n T) T { return (n + blockBytes - 1) &^ (blockBytes - 1) }
