package placement

import (
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
)

// This file decides when a leader hands over because its links are slow. Followers compare the
// leader with the other voters too, so that a new leader knows whether its predecessors were slow.

// slowLinksWait is how long another voter must have had better links than the leader, with the
// default election timeout. It spans several pings.
const slowLinksWait = 5 * time.Second

// surgeWaitFactor lengthens that wait while the leader's own traffic may be the cause.
const surgeWaitFactor = 24

// linkObserver holds a Policy's information about the leader's links.
type linkObserver struct {
	requiredAdvantage paxos.Time // slowLinksWait, adapted to the election timeout

	traffic         trafficMeter
	linksObservedAt paxos.Time
	// advantages holds for how long each voter has had better links than the current leader.
	advantages [paxos.MaxNodes]paxos.Time

	leaderSlowAt paxos.Time // when a leader was last slow
	numSlowTerms int        // how many terms have ended with a slow leader, without a long calm
	pauseEndsAt  paxos.Time // no leader hands over for its links before then
}

func newLinkObserver(election time.Duration) linkObserver {
	return linkObserver{
		requiredAdvantage: paxos.Time(base.ScaleTimeout(slowLinksWait, election)),
		traffic:           trafficMeter{maxQueueDelay: paxos.Time(election / 8)},
	}
}

// observeLinks compares the leader's links with those of the other voters.
func (p *Policy) observeLinks(v *View) {
	// A node that was paused does not know how the links were meanwhile.
	elapsed := min(v.Now-p.linksObservedAt, base.StatusPeriod)
	p.linksObservedAt = v.Now
	p.traffic.observe(v)
	if v.Leader == paxos.NoNode {
		return // keep the findings until the next leader is known
	}

	for id := range paxos.NodeID(paxos.MaxNodes) {
		// Only the first report must be recent. Growing delays end the connection that carries the
		// reports before they end the one for data, which is enough to keep the leader in place.
		isKnown := id == p.node || p.advantages[id] > 0 ||
			v.Now-p.peers[id].reportedAt <= p.requiredAdvantage
		if isKnown && p.hasBetterLinksThanLeader(v, id) {
			p.advantages[id] += elapsed
		} else {
			p.advantages[id] = 0
		}
	}

	if p.isLeaderSlow() {
		p.leaderSlowAt = v.Now
	} else if v.Now-p.leaderSlowAt >= p.probationPeriod<<maxReadinessWaitDoublings {
		p.numSlowTerms = 0
	}
}

// isLeaderSlow reports whether the leader is well on its way to a hand-over. Half of the wait is
// enough, because a follower may notice the slowness later than the leader does.
func (p *Policy) isLeaderSlow() bool { return p.withAdvantage(p.requiredAdvantage/2) != 0 }

// endTerm notes that the leader changes. The load may be what made its links slow, and would then
// do the same to its successor. Each slow term therefore doubles the pause before the next move.
func (p *Policy) endTerm(now paxos.Time) {
	if p.isLeaderSlow() {
		p.pauseEndsAt = now + p.probationPeriod<<p.numSlowTerms
		p.numSlowTerms = min(p.numSlowTerms+1, maxReadinessWaitDoublings)
	}
	clear(p.advantages[:])
}

// betterLinkedSuccessors returns the peers to which this leader should now hand over for its links.
func (p *Policy) betterLinkedSuccessors(v *View) paxos.NodeSet {
	if v.Now < p.pauseEndsAt {
		return 0
	}
	wait := p.requiredAdvantage
	if p.traffic.surgedSince(v.Now - p.requiredAdvantage) {
		wait *= surgeWaitFactor
	}
	return p.withAdvantage(wait) & v.Heard &^ v.LowDisk &^ v.Unfit
}

// withAdvantage returns the voters that have had better links than the leader for the given time.
func (p *Policy) withAdvantage(atLeast paxos.Time) paxos.NodeSet {
	return filterNodes(^paxos.NodeSet(0), func(id paxos.NodeID) bool {
		return p.advantages[id] >= atLeast
	})
}

// hasBetterLinksThanLeader reports whether a voter has good links to a quorum, and the leader does
// not. It must also be able to win the election, for which the leader's slow vote will do.
func (p *Policy) hasBetterLinksThanLeader(v *View, id paxos.NodeID) bool {
	if !v.Voters.Has(id) || !p.knowsLinksOf(id) || !p.knowsLinksOf(v.Leader) {
		return false
	}
	nearby := p.wellLinkedTo(v, id)
	return p.wellLinkedTo(v, v.Leader).Len() < v.Accept &&
		nearby.Len() >= v.Accept && nearby.With(v.Leader).Len() >= v.Prepare
}

// hasWellLinkedQuorum reports whether a voter has good links to an accept quorum.
func (p *Policy) hasWellLinkedQuorum(v *View, id paxos.NodeID) bool {
	return p.wellLinkedTo(v, id).Len() >= v.Accept
}

// wellLinkedTo returns a voter together with the voters to which it has a good link. Each end pings
// over its own connection, and only one of those may be slow, so both ends must agree.
func (p *Policy) wellLinkedTo(v *View, id paxos.NodeID) paxos.NodeSet {
	return filterNodes(p.reachedBy(v, id)&v.Voters, func(other paxos.NodeID) bool {
		return !p.knowsLinksOf(other) || p.reachedBy(v, other).Has(id)
	}).With(id)
}

func (p *Policy) knowsLinksOf(id paxos.NodeID) bool {
	return id == p.node || p.peers[id].reportedAt != 0
}

// reachedBy returns the nodes to which a node has a good link, by its own latest account.
func (p *Policy) reachedBy(v *View, id paxos.NodeID) paxos.NodeSet {
	reaches, stalls := v.Reaches, v.Stalls
	if id != p.node {
		report := &p.peers[id].fitness
		reaches, stalls = report.Reaches, report.Stalls
	}
	// Each new leader starts the wait for a replacement again. If all links lose packets, stalls
	// would keep moving the leader, and the cluster would stay short of a voter.
	if p.awaitsReplacement() {
		return reaches
	}
	return reaches &^ stalls
}
