package kv

import (
	"bytes"
	"cmp"
	"math"
	"unsafe"
)

// version is one state of a key: a pair, or its absence. It never changes after it entered a tree,
// because clones, snapshots and events share it.
//
// Its key and value follow it in the same allocation. So a put allocates once, and what makes up
// most of a store holds no pointer: the garbage collector does not read it. Only newVersion makes
// one that has a key, and it must not be copied.
type version struct {
	mod        int64 // the revision that wrote it
	create     int64 // KeyValue.Create
	count      int64 // KeyValue.Version
	lease      int64
	sub        int32 // which write of that revision it is, from 0
	valueBytes uint32
	keyBytes   uint32
	dead       bool // deleted; only the key, mod and sub count
}

const versionBytes = int(unsafe.Sizeof(version{}))

// subOf converts a sub-revision for a search. No revision has 2^31 changes.
func subOf(sub int64) int32 { return int32(min(max(sub, -1), math.MaxInt32)) }

// newVersion returns a version with copies of key and value, which are within their bounds.
func newVersion(key, value []byte) *version {
	words := make([]uint64, (versionBytes+len(key)+len(value)+7)/8)
	v := (*version)(unsafe.Pointer(&words[0]))
	v.keyBytes, v.valueBytes = uint32(len(key)), uint32(len(value))
	copy(v.key(), key)
	copy(v.value(), value)
	return v
}

func (v *version) key() []byte   { return v.behind(0, int(v.keyBytes)) }
func (v *version) value() []byte { return v.behind(int(v.keyBytes), int(v.valueBytes)) }

// behind returns n of the bytes that follow the struct.
func (v *version) behind(offset, n int) []byte {
	if n == 0 { // the pointer might be one to the next allocation
		return nil
	}
	return unsafe.Slice((*byte)(unsafe.Add(unsafe.Pointer(v), versionBytes+offset)), n)
}

// keyValue returns the pair, which shares key and value with v.
func (v *version) keyValue() KeyValue {
	return KeyValue{Key: v.key(), Value: v.value(), Create: v.create, Mod: v.mod, Version: v.count,
		Lease: v.lease}
}

// weight is how many bytes of key and value the version accounts for.
func (v *version) weight() int64 { return int64(v.keyBytes) + int64(v.valueBytes) }

// leased says whether the version is a pair that lives by a lease.
func (v *version) leased() bool { return !v.dead && v.lease != 0 }

// pair is v if there is a pair, nil if there is none.
func (v *version) pair() *version {
	if v == nil || v.dead {
		return nil
	}
	return v
}

func (v *version) position() Position { return Position{Revision: v.mod, Sub: int64(v.sub)} }

// changedBefore orders versions as they were written: the tree changes.
func changedBefore(a, b *version) bool {
	return a.mod < b.mod || a.mod == b.mod && a.sub < b.sub
}

// lowerOfLease orders pairs by lease, then key: the tree attached.
func lowerOfLease(a, b *version) bool {
	if order := cmp.Compare(a.lease, b.lease); order != 0 {
		return order < 0
	}
	return bytes.Compare(a.key(), b.key()) < 0
}

// pairSlab makes pairs for callers who may keep a pointer to them, up to 64 with one allocation.
type pairSlab []KeyValue

func (p *pairSlab) of(v *version) *KeyValue {
	if len(*p) == cap(*p) {
		*p = make(pairSlab, 0, min(2*cap(*p)+1, 64))
	}
	*p = append(*p, v.keyValue())
	return &(*p)[len(*p)-1]
}
