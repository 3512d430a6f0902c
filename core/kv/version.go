package kv

import (
	"bytes"
	"cmp"
	"math"
	"unsafe"
)

// version is one state of a key: either a value or a deletion marker. It is immutable once it is in
// a tree, because clones, snapshots and events share it.
//
// The key and value follow the struct in the same allocation. A put therefore allocates once, and
// most of a store's memory holds no pointers for the garbage collector to scan. A version with a
// key must be created by newVersion and must not be copied.
type version struct {
	mod        int64 // the revision that wrote it
	create     int64 // KeyValue.Create
	count      int64 // KeyValue.Version
	lease      int64
	sub        int32 // index of the write within that revision, from 0
	valueBytes uint32
	keyBytes   uint32
	tombstone  bool // a deletion marker; only the key, mod and sub are valid
}

const versionBytes = int(unsafe.Sizeof(version{}))

// clampSubRevision clamps a sub-revision (the index of a change within its revision) to an int32
// for a tree search. Clamping is safe because no revision has 2^31 changes.
func clampSubRevision(sub int64) int32 { return int32(min(max(sub, -1), math.MaxInt32)) }

// newVersion returns a version with copies of key and value. The caller must have checked their
// sizes.
func newVersion(key, value []byte) *version {
	words := make([]uint64, (versionBytes+len(key)+len(value)+7)/8)
	v := (*version)(unsafe.Pointer(&words[0]))
	v.keyBytes, v.valueBytes = uint32(len(key)), uint32(len(value))
	copy(v.key(), key)
	copy(v.value(), value)
	return v
}

func (v *version) key() []byte   { return v.trailingBytes(0, int(v.keyBytes)) }
func (v *version) value() []byte { return v.trailingBytes(int(v.keyBytes), int(v.valueBytes)) }

// trailingBytes returns n bytes at the given offset in the data that follows the struct.
func (v *version) trailingBytes(offset, n int) []byte {
	if n == 0 { // avoid creating a pointer past the end of the allocation
		return nil
	}
	return unsafe.Slice((*byte)(unsafe.Add(unsafe.Pointer(v), versionBytes+offset)), n)
}

// keyValue converts v to a KeyValue, which shares the memory of v's key and value.
func (v *version) keyValue() KeyValue {
	return KeyValue{Key: v.key(), Value: v.value(), Create: v.create, Mod: v.mod, Version: v.count,
		Lease: v.lease}
}

// size returns the combined size of the version's key and value.
func (v *version) size() int64 { return int64(v.keyBytes) + int64(v.valueBytes) }

// leased reports whether v is attached to a lease and is not a deletion marker.
func (v *version) leased() bool { return !v.tombstone && v.lease != 0 }

// liveOrNil returns v, or nil if v is nil or a deletion marker.
func (v *version) liveOrNil() *version {
	if v == nil || v.tombstone {
		return nil
	}
	return v
}

func (v *version) position() Position { return Position{Revision: v.mod, Sub: int64(v.sub)} }

// changedBefore orders versions by the time they were written. It is the order of Store.changes.
func changedBefore(a, b *version) bool {
	return a.mod < b.mod || a.mod == b.mod && a.sub < b.sub
}

// compareChanges is the same order as changedBefore, for sorting.
func compareChanges(a, b *version) int {
	if a.mod != b.mod {
		return cmp.Compare(a.mod, b.mod)
	}
	return cmp.Compare(a.sub, b.sub)
}

// lessByLease orders pairs by lease and then by key. It is the order of Store.leasedKeys.
func lessByLease(a, b *version) bool {
	if order := cmp.Compare(a.lease, b.lease); order != 0 {
		return order < 0
	}
	return bytes.Compare(a.key(), b.key()) < 0
}

// pairSlab allocates KeyValues in batches of up to 64, for callers that may keep pointers to them.
type pairSlab []KeyValue

func (p *pairSlab) newPair(v *version) *KeyValue {
	if len(*p) == cap(*p) {
		*p = make(pairSlab, 0, min(2*cap(*p)+1, 64))
	}
	*p = append(*p, v.keyValue())
	return &(*p)[len(*p)-1]
}
