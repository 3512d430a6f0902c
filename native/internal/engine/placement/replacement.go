package placement

import (
	"fmt"

	"github.com/synodlab/synod/core/paxos"
)

// This file decides when a new disk gets the vote of a lost one without an operator. That step
// cannot be undone, so the leader counts only the time for which it knows that no voter has had a
// sign of the old disk. Any gap in that knowledge restarts the count.

// confirmsAbsence is added to frame.Fitness.Reaches by a node that has automatic replacement turned
// on, and that has had no recent sign of a missing voter. The bit is free, because no node has the
// number 0.
const confirmsAbsence paxos.NodeSet = 1 << 0

// Disks describes the disks that use the node numbers of the voters.
type Disks struct {
	Voters paxos.NodeSet // of the newest configuration, including any witness
	// Seen holds the numbers under which this node has had a sign of the voting disk, or of a
	// second new disk, since the previous call of ObserveDisks. A refused connection counts.
	Seen paxos.NodeSet
	// New holds the numbers of the connected disks that have never voted, and that have the same
	// state as this node. It includes this node if it could take over a vote.
	New     paxos.NodeSet
	Planned bool // an operator has announced a change of the voters
}

// diskObserver holds a Policy's information about the disks of the voters.
type diskObserver struct {
	requiredAbsence paxos.Time // 0 turns automatic replacement off
	disks           Disks

	observedAt     paxos.Time
	observedLeader paxos.NodeID
	seenUntil      [paxos.MaxNodes]paxos.Time // a sign of the disk is recent until then
	absentSince    [paxos.MaxNodes]paxos.Time // the last time that the disk may have been present
	readySince     [paxos.MaxNodes]paxos.Time // the last time that no new disk was ready to vote
}

// ObserveDisks must be called before Fitness, Replacement and Outlook are called with the same
// view, and at least once per base.StatusPeriod.
func (p *Policy) ObserveDisks(v *View, d Disks) {
	// A node that was paused has missed whatever happened meanwhile. A new leader starts over too,
	// because it may have been cut off before. A new voter's earlier reports were not checked.
	leaderChanged := v.Leader == paxos.NoNode || v.Leader != p.observedLeader
	if leaderChanged || d.Voters != p.disks.Voters || v.Now-p.observedAt > p.maxReportDelay {
		p.restartAbsence(v.Now, ^paxos.NodeSet(0))
	}
	p.disks = d
	p.observedAt = v.Now
	p.observedLeader = v.Leader
	p.restartAbsence(v.Now, d.Seen)
	for id := range paxos.NodeID(paxos.MaxNodes) {
		if d.Seen.Has(id) {
			// Report the sign for so long that the leader either hears of it or misses a report.
			p.seenUntil[id] = v.Now + 2*p.maxReportDelay
		}
		p.checkReport(v.Now, id)
		if v.Changing || d.Planned || !p.isReadyToVote(v, id) {
			p.readySince[id] = v.Now
		}
	}
}

// restartAbsence notes that the voting disks of some nodes may be present. Their successors start
// their probation again too, which lasts longer than the pause between two refused connections.
func (p *Policy) restartAbsence(now paxos.Time, nodes paxos.NodeSet) {
	for id := nodes.Next(0); id != paxos.NoNode; id = nodes.Next(id + 1) {
		p.absentSince[id] = now
		p.readySince[id] = now
	}
}

// checkReport restarts the absence of each disk that a peer may be in contact with.
func (p *Policy) checkReport(now paxos.Time, from paxos.NodeID) {
	p.restartAbsence(now, p.mayBeSeenBy(now, from))
}

// mayBeSeenBy returns the other nodes whose absence a voter does not confirm. If the voter has lost
// its own disk, its new disk reports for it. A witness sends no reports, so it confirms nothing.
func (p *Policy) mayBeSeenBy(now paxos.Time, voter paxos.NodeID) paxos.NodeSet {
	n := &p.peers[voter]
	switch {
	case voter == p.node || !p.disks.Voters.Has(voter):
		return 0
	case now-n.reportedAt > p.maxReportDelay || n.fitness.Reaches&confirmsAbsence == 0:
		return p.disks.Voters.Without(voter)
	}
	return n.fitness.Reaches.Without(voter)
}

// mayConfirmAbsence reports whether this node has had no recent sign of any missing voter. One bit
// covers all voters, so it ignores the leader and those that it reaches, which keep their votes.
func (p *Policy) mayConfirmAbsence(v *View) bool {
	present := v.Reaches
	if v.Leader != paxos.NoNode && v.Now-p.peers[v.Leader].reportedAt <= p.maxReportDelay {
		present |= p.peers[v.Leader].fitness.Reaches.With(v.Leader)
	}
	return p.requiredAbsence > 0 && filterNodes(^present,
		func(id paxos.NodeID) bool { return v.Now < p.seenUntil[id] }) == 0
}

// isReadyToVote reports whether a new disk is healthy, keeps up, and reaches every voter that this
// node reaches.
func (p *Policy) isReadyToVote(v *View, id paxos.NodeID) bool {
	if id == p.node {
		return p.disks.New.Has(id) && v.Healthy && !v.LacksSpace
	}
	return p.disks.New.Has(id) && p.isPeerKeepingUp(v, id) &&
		v.Reaches.With(p.node)&^p.peers[id].fitness.Reaches == 0
}

// awaitsReplacement reports whether a new disk is waiting to get a vote automatically.
func (p *Policy) awaitsReplacement() bool {
	return p.requiredAbsence > 0 && p.disks.New&p.disks.Voters != 0
}

// replacementDueAt returns when a node's new disk gets the vote, if nothing happens until then.
func (p *Policy) replacementDueAt(id paxos.NodeID) paxos.Time {
	return max(p.absentSince[id]+p.requiredAbsence, p.readySince[id]+p.probationPeriod)
}

// Replacement returns the node whose new disk should get the vote now, or paxos.NoNode. It also
// returns for how long the old disk has been absent.
func (p *Policy) Replacement(v *View) (paxos.NodeID, paxos.Time) {
	if p.requiredAbsence == 0 || v.Leader != p.node || !v.Healthy {
		return paxos.NoNode, 0
	}
	next := filterNodes(p.disks.New, func(id paxos.NodeID) bool {
		return v.Now >= p.replacementDueAt(id)
	}).Next(0)
	if next == paxos.NoNode {
		return next, 0
	}
	// Make one change at a time, whether or not this one succeeds.
	for id := range p.readySince {
		p.readySince[id] = v.Now
	}
	return next, v.Now - p.absentSince[next]
}

// Outlook is for a node whose own disk is new. It returns the latest time at which the node expects
// the vote, or else the obstacle. The leader may have counted the absence from an earlier time.
func (p *Policy) Outlook(v *View) (dueAt paxos.Time, obstacle string) {
	doubter := filterNodes(p.disks.Voters, func(id paxos.NodeID) bool {
		return p.mayBeSeenBy(v.Now, id).Has(p.node)
	}).Next(0)
	switch {
	case v.Leader == paxos.NoNode:
		return 0, "there is no leader"
	case !p.isReadyToVote(v, p.node):
		return 0, "it must first catch up and be healthy"
	case doubter != paxos.NoNode:
		return 0, fmt.Sprintf(
			"node %d has not confirmed that the old disk is gone; if that node stays down or lacks --auto-replace, run `synod member replace %d`",
			doubter, p.node)
	case v.Changing || p.disks.Planned:
		return 0, "another membership change must end first"
	}
	return p.replacementDueAt(p.node), ""
}
