package request

import (
	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// pendingGrowth counts the data that a leader has proposed, but may not have executed yet. Only
// executed data makes a disk count as nearly full, so a burst could otherwise leave no space for a
// snapshot before the first write is refused.
//
// The count is an upper bound, so it only makes commands wait, and never refuses one. It starts
// again once all of its commands have been executed.
type pendingGrowth struct {
	bytes    int64
	lastSlot paxos.Slot // of the last command that was counted; 0 if there is none at this ballot
	// retriedBytes is the growth of the commands in doubt that were proposed at this ballot although
	// writes were refused. Executing them does not reset it.
	retriedBytes int64
}

// allows reports whether a command with the given growth may be proposed. A single command always
// may, so that a large one cannot wait forever.
func (g *pendingGrowth) allows(growth, limit int64, applied paxos.Slot) bool {
	if applied >= g.lastSlot {
		g.bytes = 0
	}
	return growth == 0 || g.bytes == 0 || g.bytes+growth <= limit
}

// add counts a command that was proposed in the given slot. The leader has not counted the commands
// of its predecessor, so it assumes that they add the given number of bytes until they are executed.
func (g *pendingGrowth) add(growth int64, slot, applied paxos.Slot, inherited int64) {
	if g.lastSlot == 0 && slot > applied+1 {
		growth += inherited
	}
	g.bytes += growth
	g.lastSlot = slot
}

// growthOf returns how much a command may add to a snapshot. It returns 0 if the disks have so much
// space that this does not matter.
func (ps *Proposals) growthOf(p *Proposal) int64 {
	if _, limited := ps.storage.Space.GrowthLimit(); !limited || p.urgent {
		return 0
	}
	if limiter, ok := ps.cfg.Codec.(base.SpaceLimiter); ok {
		return limiter.Growth(p.command)
	}
	return 0
}

// hasDiskSpaceFor reports whether a leader may propose a command before it has executed the earlier
// ones.
func (ps *Proposals) hasDiskSpaceFor(p *Proposal) bool {
	limit, _ := ps.storage.Space.GrowthLimit()
	return ps.pendingGrowth.allows(ps.growthOf(p), limit, ps.applyQueue.Applied)
}

// hasDiskSpaceToRetry reports whether a command in doubt may be sent again, so that its client
// learns the outcome.
func (ps *Proposals) hasDiskSpaceToRetry(p *Proposal) bool {
	space := ps.storage.Space
	switch {
	case !space.RefusesWrites():
		return true
	case ps.core.Role() != paxos.Leader:
		// The leader refuses every new copy, but an earlier one may still be executed.
		return ps.loopTurn.Now < p.dueAt
	}

	// The disks reserve this much for the commands in flight.
	limit, _ := space.GrowthLimit()
	return ps.pendingGrowth.retriedBytes+ps.growthOf(p) <= limit
}

// noteGrowth counts a command that this node has just proposed.
func (ps *Proposals) noteGrowth(p *Proposal) {
	growth := ps.growthOf(p)
	if growth == 0 {
		return
	}

	// One window may be undecided, and another may wait to be executed.
	inherited := 2 * int64(ps.cfg.Limits.WindowBytes)
	ps.pendingGrowth.add(growth, p.slot, ps.applyQueue.Applied, inherited)
	if p.inDoubt && ps.storage.Space.RefusesWrites() {
		ps.pendingGrowth.retriedBytes += growth
	}
}
