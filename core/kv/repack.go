package kv

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"unsafe"
)

const (
	// maxRepackedBytes is the largest object that Go places together with others. It frees a larger
	// one on its own.
	maxRepackedBytes = 32 << 10
	// repackBlockBytes is the size of the pieces of memory that are either emptied or left alone. One
	// holds several of the spans in which Go keeps objects of one size.
	repackBlockBytes = 256 << 10
	// A step copies about repackStepBytes. Each version counts as at least minRepackCostBytes,
	// because finding it in the trees takes time too.
	repackStepBytes    = 256 << 10
	minRepackCostBytes = 1 << 10
	// maxRepackedHistory is the most old versions that a key may have for them to be moved. Every step
	// that moves one copies the whole list, which would take quadratic time and memory.
	maxRepackedHistory = 8 << 10
)

// RepackSteps returns the steps that move a store's keys and values closer together. Go never moves
// objects, so after many deletions a few survivors can hold much memory. Their copies fill the gaps
// in other memory, and the memory that they have left becomes free.
//
// RepackSteps reads all of s, so call it on a clone, and pass the original to each step. A step takes
// about a millisecond, and may run between any two commands. It changes neither the state nor its
// hash, and clones may be in use meanwhile, although they keep the old copies alive.
//
// The second value is true for a step that completes a batch of about batchBytes. Collect garbage
// after such a step, so that the next batch can reuse the memory. The sequence can be used only once.
func (s *Store) RepackSteps(batchBytes int64) iter.Seq2[func(*Store), bool] {
	rest := s.scatteredVersions()
	return func(yield func(func(*Store), bool) bool) {
		for len(rest) > 0 {
			batch := rest[:countWithin(rest, batchBytes, 0)]
			rest = rest[len(batch):]
			// Moving the versions of one key together saves copies of its chain.
			slices.SortFunc(batch, func(a, b *keyVersion) int { return bytes.Compare(a.key(), b.key()) })

			for len(batch) > 0 {
				some := batch[:countWithin(batch, repackStepBytes, minRepackCostBytes)]
				batch = batch[len(some):]
				step := func(target *Store) { target.moveVersions(some) }
				if !yield(step, len(batch) == 0) {
					return
				}
			}
		}
	}
}

// scatteredVersions returns the versions in sparsely used blocks of memory. They are ordered by
// address, so that moving them empties one block after another.
func (s *Store) scatteredVersions() []*keyVersion {
	all := make([]*keyVersion, 0, s.numVersions)
	s.keys.ascend(nil, func(c *versionChain) bool {
		for i := range c.len() {
			if v := c.version(i); v.memoryBytes() <= maxRepackedBytes {
				all = append(all, v)
			}
		}
		return true
	})
	slices.SortFunc(all, func(a, b *keyVersion) int { return cmp.Compare(a.address(), b.address()) })

	scattered := all[:0]
	for rest := all; len(rest) > 0; {
		block := rest[0].address() / repackBlockBytes
		n := 0
		used := int64(0)
		for ; n < len(rest) && rest[n].address()/repackBlockBytes == block; n++ {
			used += rest[n].memoryBytes()
		}
		// Go rounds sizes up by as much as an eighth, so a fuller block has nothing to gain.
		if used < repackBlockBytes*7/8 {
			scattered = append(scattered, rest[:n]...)
		}
		rest = rest[n:]
	}
	clear(all[len(scattered):])
	return scattered
}

// countWithin returns how many of the first versions it takes to reach a total size, if each counts
// as at least minBytes. The result is at least 1, unless there are no versions.
func countWithin(versions []*keyVersion, total, minBytes int64) int {
	for i, v := range versions {
		total -= max(v.memoryBytes(), minBytes)
		if total <= 0 {
			return i + 1
		}
	}
	return len(versions)
}

// moveVersions replaces those of the versions that the store still has with copies. It clears the
// slice, which would keep the originals alive.
func (s *Store) moveVersions(versions []*keyVersion) {
	var unshared *versionChain // the last chain that got an array of its own
	for _, v := range versions {
		if v == nil {
			continue // the step has run before
		}
		c := s.keys.findChainCopyOnWrite(s.cowOwner, v.key(), 0)
		if c == nil {
			continue
		}
		i := c.countUpToRevision(v.modRevision) - 1
		if c.version(i) != v || (v != c.head && len(c.older) > maxRepackedHistory) {
			continue
		}

		moved := newKeyVersion(v.key(), v.value())
		*moved = *v // this copies only the header
		if v == c.head {
			c.head = moved
		} else {
			if c != unshared { // clones may be reading the old array
				c.older = slices.Clone(c.older)
				unshared = c
			}
			c.older[i] = moved
		}

		if logged, _ := s.changeLog.Get(v); logged == v {
			s.changeLog.Set(moved)
		}
		if leased, _ := s.leasedKeys.Get(v); leased == v {
			s.leasedKeys.Set(moved)
		}
	}
	clear(versions)
}

func (v *keyVersion) address() uintptr   { return uintptr(unsafe.Pointer(v)) }
func (v *keyVersion) memoryBytes() int64 { return int64(keyVersionHeaderBytes) + v.size() }
