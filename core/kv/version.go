package kv

import (
	"bytes"
	"cmp"
	"math"
	"unsafe"
)

// keyVersion is one state of a key: either a value or a deletion marker. It is immutable once it is
// in a tree, because clones, snapshots and events share it.
//
// The key and value follow the struct in the same allocation. A put therefore allocates once, and
// most of a store's memory holds no pointers for the garbage collector to scan. A version with a
// key must be created by newKeyVersion and must not be copied.
type keyVersion struct {
	modRevision    int64 // the revision that wrote it
	createRevision int64 // KeyValue.Create
	putCount       int64 // KeyValue.Version
	lease          int64
	subRevision    int32 // index of the write within that revision, from 0
	valueBytes     uint32
	keyBytes       uint32
	tombstone      bool // a deletion marker; only the key, mod and sub are valid
}

const keyVersionHeaderBytes = int(unsafe.Sizeof(keyVersion{}))

// clampSubRevision clamps a sub-revision (the index of a change within its revision) to an int32
// for a tree search. Clamping is safe because no revision has 2^31 changes.
func clampSubRevision(sub int64) int32 { return int32(min(max(sub, -1), math.MaxInt32)) }

// newKeyVersion returns a version with copies of key and value. The caller must have checked their
// sizes.
func newKeyVersion(key, value []byte) *keyVersion {
	words := make([]uint64, (keyVersionHeaderBytes+len(key)+len(value)+7)/8)
	v := (*keyVersion)(unsafe.Pointer(&words[0]))
	v.keyBytes, v.valueBytes = uint32(len(key)), uint32(len(value))
	copy(v.key(), key)
	copy(v.value(), value)
	return v
}

func (v *keyVersion) key() []byte   { return v.inlineData(0, int(v.keyBytes)) }
func (v *keyVersion) value() []byte { return v.inlineData(int(v.keyBytes), int(v.valueBytes)) }

// inlineData returns n bytes at the given offset in the data that follows the struct.
func (v *keyVersion) inlineData(offset, n int) []byte {
	if n == 0 { // avoid creating a pointer past the end of the allocation
		return nil
	}
	return unsafe.Slice((*byte)(unsafe.Add(unsafe.Pointer(v), keyVersionHeaderBytes+offset)), n)
}

// keyValue converts v to a KeyValue, which shares the memory of v's key and value.
func (v *keyVersion) keyValue() KeyValue {
	return KeyValue{
		Key:     v.key(),
		Value:   v.value(),
		Create:  v.createRevision,
		Mod:     v.modRevision,
		Version: v.putCount,
		Lease:   v.lease,
	}
}

// size returns the combined size of the version's key and value.
func (v *keyVersion) size() int64 { return int64(v.keyBytes) + int64(v.valueBytes) }

// hasLease reports whether v is attached to a lease and is not a deletion marker.
func (v *keyVersion) hasLease() bool { return !v.tombstone && v.lease != 0 }

// liveOrNil returns v, or nil if v is nil or a deletion marker.
func (v *keyVersion) liveOrNil() *keyVersion {
	if v == nil || v.tombstone {
		return nil
	}
	return v
}

func (v *keyVersion) changeLogPosition() Position {
	return Position{Revision: v.modRevision, Sub: int64(v.subRevision)}
}

// lessByRevision orders versions by the time they were written. It is the order of
// Store.changeLog.
func lessByRevision(a, b *keyVersion) bool {
	return a.modRevision < b.modRevision ||
		(a.modRevision == b.modRevision && a.subRevision < b.subRevision)
}

// compareByRevision is the same order as lessByRevision, for sorting.
func compareByRevision(a, b *keyVersion) int {
	if a.modRevision != b.modRevision {
		return cmp.Compare(a.modRevision, b.modRevision)
	}
	return cmp.Compare(a.subRevision, b.subRevision)
}

// lessByLeaseThenKey orders pairs by lease and then by key. It is the order of Store.leasedKeys.
func lessByLeaseThenKey(a, b *keyVersion) bool {
	if order := cmp.Compare(a.lease, b.lease); order != 0 {
		return order < 0
	}
	return bytes.Compare(a.key(), b.key()) < 0
}

// keyValueSlab allocates KeyValues in batches of up to 64, for callers that may keep pointers to
// them.
type keyValueSlab []KeyValue

func (s *keyValueSlab) alloc(v *keyVersion) *KeyValue {
	if len(*s) == cap(*s) {
		*s = make(keyValueSlab, 0, min(2*cap(*s)+1, 64))
	}
	*s = append(*s, v.keyValue())
	return &(*s)[len(*s)-1]
}
