package storage

import "math"

// This file calculates how much of a disk the state may take.
//
// The disk must hold the last snapshot and the next one, plus three log segments: the current one,
// the next one, and one that no snapshot covers yet. It also needs space for the commands that are
// in flight when writes start to be refused, and for deleting all data. The part of that which does
// not depend on the state is fixed. The rest of the disk's capacity is the node's budget.

// Plenty stands for a capacity or budget so large that no burst of writes can exhaust it.
const Plenty = math.MaxInt64

const (
	// plentyWindows is the surplus of free space that counts as Plenty, in units of
	// Limits.WindowBytes. It lasts until a measurement has been confirmed and has reached the leader.
	plentyWindows = 64
	// budgetPerByte is the most that one more byte in a snapshot adds to BudgetUsed, rounded up.
	budgetPerByte = 4
)

// diskCapacity holds the last measurements of the free space plus the node's own files. The node's
// writes do not change that sum. However, a file that comes or goes during a measurement can be
// missed or counted twice, so no single measurement decides.
type diskCapacity struct {
	measured bool
	samples  [3]int64
}

func (c *diskCapacity) add(bytes int64) {
	// A node that restarts on a full disk must not accept writes while it waits for more samples.
	if !c.measured {
		c.measured = true
		c.samples = [3]int64{bytes, bytes, bytes}
	}
	c.samples = [3]int64{c.samples[1], c.samples[2], bytes}
}

func (c *diskCapacity) median() int64 {
	if !c.measured {
		return Plenty
	}
	s := &c.samples
	return max(min(s[0], s[1]), min(max(s[0], s[1]), s[2]))
}

func (c *diskCapacity) lowest() int64 {
	if !c.measured {
		return Plenty
	}
	return min(c.samples[0], c.samples[1], c.samples[2])
}

// Budget returns how many bytes this disk has for the state, or Plenty.
func (sp *Space) Budget() int64 {
	capacity := sp.capacity.median()
	if capacity == Plenty {
		return Plenty
	}
	return max(capacity-sp.fixedBytes(), 0)
}

// BudgetUsed returns how much of any node's budget the current state takes.
func (sp *Space) BudgetUsed() int64 {
	state := &sp.storage.applyQueue.Summary
	return bytesForSnapshots(state.SnapshotBytes+state.SnapshotBytes/16) + state.DeletionBytes
}

// GrowthLimit returns how many bytes the commands in flight may add to a snapshot, and false if
// there is no need to count them.
func (sp *Space) GrowthLimit() (bytes int64, limited bool) {
	reserved := sp.storage.cfg.SegmentBytes / 16 // fixedBytes allows for this
	switch {
	case !sp.capacity.measured:
		return reserved, true
	case sp.quorumSpareBytes == Plenty:
		return Plenty, false
	}
	return max(sp.quorumSpareBytes/budgetPerByte, reserved), true
}

// fixedBytes returns the space that a node with an empty state needs.
func (sp *Space) fixedBytes() int64 {
	segment := sp.storage.cfg.SegmentBytes
	return 3*segment + segment/4 + bytesForSnapshots(segment/16)
}

// bytesForSnapshots returns the space for two snapshots of the given size, with a margin.
func bytesForSnapshots(size int64) int64 { return 2*size + size/4 }

// expectedSnapshotBytes estimates the size of the next snapshot generously.
func (sp *Space) expectedSnapshotBytes() int64 {
	size := sp.storage.applyQueue.Summary.SnapshotBytes
	return size + size/16 + sp.storage.cfg.SegmentBytes/16
}

// lacksSpaceWith reports whether the node would lack space if its disk had the given capacity.
func (sp *Space) lacksSpaceWith(capacity int64) bool {
	return capacity < sp.fixedBytes()+sp.BudgetUsed()
}

// shortfallBytes returns the number of bytes that are missing.
func (sp *Space) shortfallBytes() int64 {
	return max(sp.fixedBytes()+sp.BudgetUsed()-sp.capacity.median(), 0)
}
