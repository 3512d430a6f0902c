package status

import (
	"slices"
	"strings"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/frame"
	"github.com/synodlab/synod/native/internal/engine/peer"
	"github.com/synodlab/synod/native/internal/health"
	"github.com/synodlab/synod/native/wire"
)

// Nodes of every release send each peer something twice a second. The gap between these limits lets
// all nodes stop hearing a dead peer before any of them blames a link.
const (
	heardWithin = 1500 * time.Millisecond
	brokenAfter = 3 * time.Second
)

// slowAfter is how long a link must have been slow to be reported. One slow ping is not enough.
const slowAfter = 2 * paxos.Time(wire.DefaultPingEvery)

// failedLookupText is a part of the error of a dial that has failed to look up a name.
const failedLookupText = "dial tcp: lookup "

// linkTracker holds the evidence about the peers and the links to them.
type linkTracker struct {
	runningSince, checkedAt paxos.Time
	contacts                [paxos.MaxNodes]peerContact
}

type peerContact struct {
	heardAt, connectedAt, reportedAt paxos.Time // 0 means never
	slowSince                        paxos.Time // 0 unless the last ping was slow
	report                           frame.HealthReport
	process                          uint64 // the sender of the report
	clockLead                        time.Duration
}

// NoteFrame records that a frame has arrived from a peer.
func (r *Reporter) NoteFrame(from paxos.NodeID) { r.links.contacts[from].heardAt = r.loopTurn.Now }

// OnPeerHealth records a peer's report.
func (r *Reporter) OnPeerHealth(from paxos.NodeID, h frame.HealthReport) {
	c := &r.links.contacts[from]
	c.report = h
	c.reportedAt = r.loopTurn.Now
	c.process = r.peers.Process(from)
	c.clockLead = time.UnixMilli(h.UnixMilli).Sub(r.loopTurn.Wall)
}

// HealthReport returns this node's report for its peers.
func (r *Reporter) HealthReport() *frame.HealthReport {
	return &frame.HealthReport{
		UnixMilli:  r.loopTurn.Wall.UnixMilli(),
		Links:      r.lastStatus.Links,
		Conditions: r.Health(r.loopTurn.Wall).Conditions.OwnNames(),
	}
}

// within reports whether something has happened within a limit that suits the default timeouts.
func (r *Reporter) within(at paxos.Time, limit time.Duration) bool {
	return at != 0 && time.Duration(r.loopTurn.Now-at) < r.cfg.ScaleTimeout(limit)
}

// isOutdated reports whether p is a connection to a voter whose handshake does not claim the vote.
func isOutdated(p *wire.PeerStatus, m *peer.Member) bool {
	return p.Up && p.Hello.Disk == m.Disk && paxos.Life(p.Hello.Life) < m.Life
}

// surveyLinks returns the state of this node's links.
func (r *Reporter) surveyLinks(all []wire.PeerStatus, members []peer.Member) (l health.Links) {
	k := &r.links
	now := r.loopTurn.Now
	if !r.within(k.checkedAt, heardWithin) { // a node that was paused must not blame its links
		k.runningSince = max(now, 1)
	}
	k.checkedAt = now
	l.Fresh = r.within(k.runningSince, brokenAfter)

	for i := range all {
		id := paxos.NodeID(all[i].Node)
		if all[i].Up && all[i].Data {
			k.contacts[id].connectedAt = now
			l.Connected = l.Connected.With(id)
		} else if strings.Contains(all[i].Why, failedLookupText) {
			l.Unresolved = l.Unresolved.With(id)
		}
		if slices.ContainsFunc(members, func(m peer.Member) bool { return isOutdated(&all[i], &m) }) {
			l.Outdated = l.Outdated.With(id)
		}
	}

	for id := paxos.NodeID(1); id < paxos.MaxNodes; id++ {
		c := &k.contacts[id]
		if r.within(c.heardAt, heardWithin) {
			l.Heard = l.Heard.With(id)
		}
		if !l.Fresh && !r.within(c.heardAt, brokenAfter) {
			l.Silent = l.Silent.With(id)
		}
		if !l.Fresh && !r.within(c.connectedAt, brokenAfter) {
			l.Unreached = l.Unreached.With(id)
		}
	}

	for i := range members {
		// An idle witness sends nothing, so its connection is the only evidence.
		if m := &members[i]; m.Witness && m.Up && m.Note == "" {
			l.Heard = l.Heard.With(m.Node)
			l.Connected = l.Connected.With(m.Node)
		}
	}

	return l
}

// surveySlowLinks returns the links over which this node's pings keep being slow.
func (r *Reporter) surveySlowLinks(all []wire.PeerStatus) (slow []health.SlowLink) {
	now := r.loopTurn.Now
	for i := range all {
		id := paxos.NodeID(all[i].Node)
		roundTrip := all[i].RTT
		switch c := &r.links.contacts[id]; {
		case !all[i].Up || roundTrip <= r.cfg.MaxGoodRoundTrip():
			c.slowSince = 0
		case c.slowSince == 0:
			c.slowSince = now
		case now-c.slowSince >= slowAfter:
			slow = append(slow, health.SlowLink{To: id, RoundTripMS: roundTrip.Milliseconds()})
		}
	}
	return slow
}

// isCurrent reports whether a peer's latest report is recent, and from its present process.
func (r *Reporter) isCurrent(id paxos.NodeID) bool {
	c := &r.links.contacts[id]
	return r.within(c.reportedAt, heardWithin) && c.process == r.peers.Process(id)
}

func (r *Reporter) peerReports() (all []health.Report) {
	for id := range paxos.NodeID(paxos.MaxNodes) {
		if c := &r.links.contacts[id]; r.isCurrent(id) {
			all = append(all,
				health.Report{Node: id, Links: c.report.Links, Conditions: c.conditions()})
		}
	}
	return all
}

func (c *peerContact) conditions() (set health.Set) {
	for _, name := range c.report.Conditions {
		set.Add(health.Name(name).New())
	}
	return set
}

// UnfitPeers returns the peers whose last report, however old, says that they must not lead or
// cannot write their logs.
func (r *Reporter) UnfitPeers() (unfit paxos.NodeSet) {
	for id := range paxos.NodeID(paxos.MaxNodes) {
		set := r.links.contacts[id].conditions()
		if set.Fails(health.Leads|health.Writes) || set.Has(health.DiskStalled) {
			unfit = unfit.With(id)
		}
	}
	return unfit
}

// linkConditions returns the conditions of this node's own links.
func (r *Reporter) linkConditions(s *Status) (set health.Set) {
	if leader := s.Leader; leader != paxos.NoNode && leader != s.Node {
		const sentence = "this node %s the leader, node %d, so it serves no clients"
		unheard := !s.Links.Fresh && r.isCurrent(leader) &&
			r.links.contacts[leader].report.Links.Silent.Has(s.Node)
		if r.urgentFacts.LeaderSilent {
			set.Add(health.LeaderUnreachable.Saying(sentence, "does not hear", leader))
		} else if unheard || s.Links.Unreached.Has(leader) {
			set.Add(health.LeaderUnreachable.Saying(sentence, "cannot send to", leader))
		}
	}
	for _, link := range s.Observed().BrokenLinks() {
		if link.From == s.Node || link.To == s.Node {
			set.Add(link)
		}
	}
	return set
}

// clockConditions names the peers whose clocks are ahead. A delayed report looks like a clock that
// is behind, so that case is left to the peer, for which this node is ahead.
func (r *Reporter) clockConditions() (set health.Set) {
	limit := time.Duration(r.clockTolerance.Load())
	for id := range paxos.NodeID(paxos.MaxNodes) {
		if lead := r.links.contacts[id].clockLead; limit > 0 && lead > limit && r.isCurrent(id) {
			set.Add(health.ClocksDiffer.Saying(
				"its clock is %v behind that of node %d, which can end logins early",
				lead.Round(time.Second), id))
		}
	}
	return set
}

// SetClockTolerance makes the node report clocks that differ by more than d. Any goroutine may call
// it.
func (r *Reporter) SetClockTolerance(d time.Duration) { r.clockTolerance.Store(int64(d)) }
