// Package placement decides when a working leader hands over, and to which node. It does so if its
// disk fails, if its links are slow, if its state machine is stuck, or if a node with a higher
// priority has proved stable. It also decides when the leader gives the vote of a lost disk to a
// new one.
//
// Elections ignore all of this, so that a cluster without a leader gets one as soon as it can. No
// decision here affects safety. The package does no I/O and reads no clock.
//
// # Hand-overs
//
// A leader hands over to a voter with a higher priority once that has been healthy for ten election
// timeouts, and at least 5 s. This wait doubles each time that the voter takes over, up to about 11
// minutes by default. It starts over once the voter has led for that long, or when the node that
// counts it restarts. A healthy voter is not stopping, applies commands within an election timeout
// plus one second, has enough space, needs no repair, and reaches every voter that the leader does.
// Its disk writes and round trips take at most half an election timeout. If the leader has good
// links to a quorum, as defined below, it must have them too.
//
// Regardless of priorities, a leader also hands over in these cases:
//
//   - It is stopping.
//   - Its disk has stalled or is nearly full, and the others can continue without it.
//   - It has left committed commands unapplied for 3 s, and another voter is faster.
//   - It has lacked good links to a quorum for 5 s, while another voter has had them.
//
// A link is good if both of its ends measure a round trip of at most half an election timeout, and
// at most one of their last eight pings has stalled. A ping stalls if it takes 125 ms more than
// twice the third quickest, and an earlier one did not. The 5 s and the 125 ms grow in proportion
// to an election timeout of over a second. A witness does not count, so a cluster that has one
// never moves its leader for this reason. The successor is a healthy voter if there is one, and
// never one that is known to have a wrong state or a full or failing disk. After health, the
// highest priority decides, and then the longest log.
//
// If all links lose packets, the leader's can seem worse by chance, so it may hand over now and
// then. A fault that delays its pings evenly or seldom causes no hand-over.
//
// A leader may fill its links itself, as its successor would. It therefore waits 24 times as long
// while it sends over 64 KiB a second, and over twice as much as when its links were last clear.
// They are clear while it reaches a quorum over good links whose round trips exceed their normal
// ones by at most an eighth of an election timeout. A link's normal round trip is its shortest,
// which is measured again in every 30 s without such a surge of traffic.
//
// The next leader keeps slow links for at least ten election timeouts, and at least 5 s. That pause
// doubles with each slow leader, up to about 11 minutes by default. It starts over once no leader
// has been slow for that long.
//
// # Replacing a lost disk
//
// The leader replaces one disk at a time, after its own value of --auto-replace, and logs
// "replacing a lost disk automatically". Every other voter must confirm that the old disk is
// absent. The new disk must have been healthy and current for ten election timeouts, and no other
// membership change may be pending. Pings that only stall are no obstacle, because a voter with
// such links is better than none, and they move no leader meanwhile. The wait starts again in these
// cases:
//
//   - The old disk tries to connect, or a voter's connection to the node is rejected, as it is for
//     an expired certificate.
//   - A second new disk uses the node's number.
//   - The leader or the set of voters changes, or a voter restarts or is silent for about 2 s.
//
// An old disk that no voter can detect counts as absent. That is so if it is cut off from all
// voters, or if the new disk answers at another address and the old one has a revoked certificate
// or does not trust those of the voters. A copy of a directory that was made before the node first
// caught up counts as a new disk.
package placement

import (
	"cmp"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/engine/frame"
)

// maxReadinessWaitDoublings limits how often the probation of an unstable node doubles.
const maxReadinessWaitDoublings = 6

// A Reason says why a leader hands over. It is meant for the log.
type Reason string

// The reasons for a hand-over.
const (
	BadDisk      Reason = "of a disk problem"
	SlowLinks    Reason = "this node's links are slow"
	StuckMachine Reason = "the state machine is stuck"
	Outranked    Reason = "another node has a higher priority"
)

// A View is the state of this node at one moment.
type View struct {
	Now             paxos.Time
	Leader          paxos.NodeID // paxos.NoNode if none is known
	Chosen, Applied paxos.Slot

	// Candidates are the other voters that are connected and were heard recently, except witnesses.
	// Prefixes holds the last slot that each of them knows to be chosen.
	Candidates paxos.NodeSet
	Prefixes   [paxos.MaxNodes]paxos.Slot
	Reaches    paxos.NodeSet // the voters to which this node's round trip is short enough
	Stalls     paxos.NodeSet // those of Reaches to which its pings often stall
	LowDisk    paxos.NodeSet // the peers that lack disk space
	Unfit      paxos.NodeSet // the peers that have a wrong state or a failing disk, or are leaving
	// Heard is like Candidates, but also has the voters that are connected only for data.
	Heard paxos.NodeSet

	// Voters are those of the configuration in effect, except witnesses. Prepare and Accept are the
	// sizes of its quorums.
	Voters          paxos.NodeSet
	Prepare, Accept int

	SentBytes  uint64                     // the total that this node has sent to its peers
	RoundTrips [paxos.MaxNodes]paxos.Time // to each of the Candidates; 0 if it is unknown

	Healthy    bool // nothing speaks against this node as the leader, or as a new voter
	LacksSpace bool // this node is low on disk space, and the others can do without it
	DiskFails  bool // this node cannot write its log, and the others continue
	Stuck      bool // the state machine is seconds behind the log
	Changing   bool // a membership change is in progress
}

// Policy holds the information that one node needs to place the leader. Followers keep it current
// too, so that they know the unstable nodes when they come to lead.
type Policy struct {
	node     paxos.NodeID
	priority uint8
	// probationPeriod is how long a node must be ready before it gets the leadership for its
	// priority.
	probationPeriod paxos.Time
	// maxReportDelay is the longest time in which a healthy peer does something and its report
	// arrives.
	maxReportDelay paxos.Time

	peers       [paxos.MaxNodes]leaderCandidate
	leader      paxos.NodeID // the last node that led, or that this node handed over to
	leaderSince paxos.Time

	refuseLeadershipUntil     paxos.Time
	manualLeader              paxos.NodeID // the node that an operator has chosen as the leader
	manualChoiceExpiresAt     paxos.Time   // when that choice lapses unless the node leads
	announceManualLeaderUntil paxos.Time   // until then, this node tells its peers of the choice
	leadsByManualChoice       bool         // this node leads by an operator's choice

	linkObserver
	diskObserver
}

type leaderCandidate struct {
	fitness     frame.Fitness
	reportedAt  paxos.Time // 0 if it has sent no fitness
	processID   uint64
	appliedSlot paxos.Slot

	lagBehindUs slotLagTimer // its state machine follows this node's log
	leadOverUs  slotLagTimer // this node's state machine follows its state machine

	lastUnreadyAt paxos.Time // when it was last unable to take over from this node
	numShortTerms int        // how often it has got the leadership since it last kept it for long
}

// A slotLagTimer measures in time how far one growing slot number trails another.
type slotLagTimer struct {
	targetSlot  paxos.Slot
	targetSetAt paxos.Time // when front reached targetSlot, which back has yet to reach
}

func (t *slotLagTimer) update(now paxos.Time, back, front paxos.Slot) {
	if back >= t.targetSlot {
		*t = slotLagTimer{front, now}
	}
}

// New returns the policy of a node. A disk that has been absent for autoReplace may be replaced,
// unless that is 0.
func New(node paxos.NodeID, priority uint8, election, autoReplace time.Duration) *Policy {
	return &Policy{
		node:            node,
		priority:        priority,
		leader:          paxos.NoNode,
		linkObserver:    newLinkObserver(election),
		diskObserver:    diskObserver{requiredAbsence: paxos.Time(autoReplace)},
		probationPeriod: paxos.Time(max(10*election, 5*time.Second)),
		maxReportDelay:  paxos.Time(election) + 2*base.StatusPeriod,
	}
}

// OnHello notes a peer's handshake. The reports of an earlier process no longer count.
func (p *Policy) OnHello(now paxos.Time, from paxos.NodeID, process uint64) {
	if n := &p.peers[from]; n.processID != process {
		*n = leaderCandidate{processID: process, lastUnreadyAt: now, numShortTerms: n.numShortTerms}
		p.checkReport(now, from)
	}
	p.readySince[from] = now // its connection has just been down
}

// OnApplied notes the last slot that a peer has applied.
func (p *Policy) OnApplied(from paxos.NodeID, slot paxos.Slot) { p.peers[from].appliedSlot = slot }

// OnFitness notes a peer's report.
func (p *Policy) OnFitness(now paxos.Time, from paxos.NodeID, f frame.Fitness) {
	n := &p.peers[from]
	p.checkReport(now, from) // this report may be late
	// The next report may replace this one before Decide or ObserveDisks runs.
	n.fitness = f
	n.reportedAt = now
	if !f.Willing {
		n.lastUnreadyAt = now
		p.readySince[from] = now
	}
	p.checkReport(now, from)
	if f.Appointee == p.node {
		p.manualChoiceExpiresAt = now + p.maxReportDelay
	}
}

// Priority returns the priority that a node has announced, or 0.
func (p *Policy) Priority(id paxos.NodeID) uint8 {
	if id == p.node {
		return p.priority
	}
	return p.peers[id].fitness.Priority
}

// Fitness returns the report to send to the peers.
func (p *Policy) Fitness(v *View) frame.Fitness {
	f := frame.Fitness{
		Priority: p.priority,
		Reaches:  v.Reaches,
		Stalls:   v.Stalls,
		Willing:  v.Healthy && v.Now >= p.refuseLeadershipUntil,
	}
	if v.Now < p.announceManualLeaderUntil {
		f.Appointee = p.manualLeader
	}
	if p.mayConfirmAbsence(v) {
		f.Reaches |= confirmsAbsence
	}
	return f
}

// Appoint notes that this node hands over to a node at an operator's request. That node then
// ignores priorities until another one leads.
func (p *Policy) Appoint(now paxos.Time, id paxos.NodeID) {
	p.manualLeader = id
	p.announceManualLeaderUntil = now + p.maxReportDelay
	p.leadsByManualChoice = id == p.node
}

// Leave notes that this node is about to stop, so that no peer hands over to it.
func (p *Policy) Leave(now paxos.Time) {
	p.refuseLeadershipUntil = now + p.probationPeriod
	p.announceManualLeaderUntil = 0
}

// Decide returns the node to which this node should hand over now, or paxos.NoNode. Every node must
// call it at least once per base.StatusPeriod.
func (p *Policy) Decide(v *View) (paxos.NodeID, Reason) {
	p.observeClusterState(v)
	if v.Leader != p.node {
		return paxos.NoNode, ""
	}

	var among paxos.NodeSet
	var why Reason
	betterLinked := p.betterLinkedSuccessors(v)
	switch {
	case v.LacksSpace:
		among = v.Candidates &^ v.LowDisk
		why = BadDisk
	case v.DiskFails:
		among = v.Candidates
		why = BadDisk
	case betterLinked != 0:
		among = betterLinked
		why = SlowLinks
	case v.Stuck:
		// A slow command delays every machine alike. Handing over helps only if another machine has
		// been ahead for some time.
		among = filterNodes(v.Candidates, func(id paxos.NodeID) bool {
			return p.isPeerWillingToLead(v, id) &&
				v.Now-p.peers[id].leadOverUs.targetSetAt >= 2*base.StatusPeriod
		})
		why = StuckMachine
	case !p.leadsByManualChoice && !v.Changing:
		among = filterNodes(v.Candidates, func(id paxos.NodeID) bool {
			return p.Priority(id) > p.priority && p.hasBeenReadyLongEnough(v, id)
		})
		why = Outranked
	}

	next := p.bestCandidate(v, among)
	if next != paxos.NoNode {
		p.trackLeaderTenure(v.Now, next) // the attempt counts even if the node fails to take over
		p.peers[next].lastUnreadyAt = v.Now
	}
	return next, why
}

// Successor returns the best node to lead after this one has stopped, or paxos.NoNode.
func (p *Policy) Successor(v *View) paxos.NodeID { return p.bestCandidate(v, v.Candidates) }

func (p *Policy) observeClusterState(v *View) {
	if v.Leader != paxos.NoNode {
		p.trackLeaderTenure(v.Now, v.Leader)
		p.leadsByManualChoice = v.Leader == p.node &&
			(p.leadsByManualChoice || v.Now < p.manualChoiceExpiresAt)
	}
	for id := range paxos.NodeID(paxos.MaxNodes) {
		n := &p.peers[id]
		n.lagBehindUs.update(v.Now, n.appliedSlot, v.Chosen)
		n.leadOverUs.update(v.Now, v.Applied, n.appliedSlot)
		if v.Leader != p.node || !p.isPeerReadyToLead(v, id) {
			n.lastUnreadyAt = v.Now
		}
	}
	p.observeLinks(v)
}

func (p *Policy) trackLeaderTenure(now paxos.Time, id paxos.NodeID) {
	switch n := &p.peers[id]; {
	case id != p.leader:
		// An appointment is for one term, even if the same node is soon elected again.
		if p.leader == p.manualLeader {
			p.announceManualLeaderUntil = 0
		}
		if p.leader == p.node {
			p.manualChoiceExpiresAt = 0
		}
		p.endTerm(now)
		p.leader = id
		p.leaderSince = now
		n.numShortTerms = min(n.numShortTerms+1, maxReadinessWaitDoublings)
	case now-p.leaderSince >= p.probationPeriod<<maxReadinessWaitDoublings:
		n.numShortTerms = 0
	}
}

// isPeerWillingToLead reports whether a peer has said nothing against becoming the leader.
func (p *Policy) isPeerWillingToLead(v *View, id paxos.NodeID) bool {
	n := &p.peers[id]
	return !v.LowDisk.Has(id) && (n.reportedAt == 0 || n.fitness.Willing)
}

// isPeerKeepingUp reports whether a peer has recently said that it is healthy, and follows the log.
func (p *Policy) isPeerKeepingUp(v *View, id paxos.NodeID) bool {
	n := &p.peers[id]
	return p.isPeerWillingToLead(v, id) && v.Now-n.reportedAt <= p.maxReportDelay &&
		v.Now-n.lagBehindUs.targetSetAt <= p.maxReportDelay
}

// isPeerReadyToLead reports whether a peer is healthy, keeps up, and is connected as well as this
// node is.
func (p *Policy) isPeerReadyToLead(v *View, id paxos.NodeID) bool {
	n := &p.peers[id]
	if !(v.Candidates & v.Reaches).Has(id) || !p.isPeerKeepingUp(v, id) {
		return false
	}
	// Such a peer would soon hand over again, because of its stalling links.
	if p.hasWellLinkedQuorum(v, p.node) && !p.hasWellLinkedQuorum(v, id) {
		return false
	}
	// A link may work in only one direction, so consult both of its ends.
	return filterNodes(v.Reaches.With(p.node).Without(id), func(other paxos.NodeID) bool {
		o := &p.peers[other]
		otherReportsCut := o.reportedAt != 0 && !o.fitness.Reaches.Has(id)
		return !n.fitness.Reaches.Has(other) || otherReportsCut
	}) == 0
}

// hasBeenReadyLongEnough reports whether a peer has been ready throughout its probation. Each short
// term as the leader doubles the probation, so a node that keeps failing soon stops getting the
// leadership.
func (p *Policy) hasBeenReadyLongEnough(v *View, id paxos.NodeID) bool {
	n := &p.peers[id]
	return v.Now-n.lastUnreadyAt >= p.probationPeriod<<n.numShortTerms
}

// bestCandidate returns the node with the highest rank and, among equals, with the longest log.
func (p *Policy) bestCandidate(v *View, among paxos.NodeSet) paxos.NodeID {
	best := among.Next(0)
	for id := best; id != paxos.NoNode; id = among.Next(id + 1) {
		if cmp.Or(cmp.Compare(p.candidateRank(v, id), p.candidateRank(v, best)),
			cmp.Compare(v.Prefixes[id], v.Prefixes[best])) > 0 {
			best = id
		}
	}
	return best
}

// candidateRank returns a peer's priority as far as the peer can be trusted with the leadership.
func (p *Policy) candidateRank(v *View, id paxos.NodeID) int {
	// No peer looks ready over slow links, but that is not the peer's fault.
	ready := p.isPeerReadyToLead(v, id) || p.advantages[id] >= p.requiredAdvantage
	switch {
	case !p.isPeerWillingToLead(v, id):
		return -1
	case ready && (p.peers[id].numShortTerms <= 1 || p.hasBeenReadyLongEnough(v, id)):
		return int(p.Priority(id))
	}
	return 0
}

func filterNodes(set paxos.NodeSet, keep func(paxos.NodeID) bool) paxos.NodeSet {
	for id := set.Next(0); id != paxos.NoNode; id = set.Next(id + 1) {
		if !keep(id) {
			set = set.Without(id)
		}
	}
	return set
}
