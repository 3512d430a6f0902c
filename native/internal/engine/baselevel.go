package engine

import "github.com/synodlab/synod/core/paxos"

// baseLevelRise schedules the command that raises the cluster to Format.BaseLevel. The log is below
// that level in a new or restored cluster, and in one that an early release has created. Every
// admitted peer supports the level, so the command need not wait for a voter that is down.
type baseLevelRise struct {
	proposeAt paxos.Time // the earliest time for the next attempt; 0 until this node leads
	// backlogEnd is the last slot that was known to be chosen then. One of the slots up to it may
	// raise the level.
	backlogEnd paxos.Slot
}

// raiseToBaseLevel proposes the base level if that is due. It reports whether the level has yet to
// rise.
func (l *eventLoop) raiseToBaseLevel(now paxos.Time) (rising bool) {
	level := l.cfg.Codec.Format().BaseLevel
	if l.applyQueue.Summary.Level >= level {
		return false
	}
	// One command is enough, so only the leader proposes it.
	if l.core.Role() != paxos.Leader {
		return true
	}

	rise := &l.baseLevelRise
	if rise.proposeAt == 0 {
		rise.proposeAt = now
		rise.backlogEnd = l.lastKnownChosenSlot()
	}

	caughtUp := l.applyQueue.Applied >= rise.backlogEnd
	if now >= rise.proposeAt && caughtUp && l.proposals.InternalIdle() {
		rise.proposeAt = now + 2*paxos.Time(l.cfg.Beat)
		l.proposals.AddForAnyLeader(l.cfg.Codec.LevelCommand(level))
	}
	return true
}
