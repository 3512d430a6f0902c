package sim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// This file holds the fault and the scripts in which delays grow gradually. Unlike a sudden delay,
// such a delay leaves no gap between heartbeats, so it starts no election.

const slowingLinksFault = "slowing links"

// A slowdown is a delay that grows evenly from zero, stays at its peak, and ends at once.
type slowdown struct {
	beginsAt, peaksAt, endsAt time.Duration
	peak                      time.Duration
}

func (s slowdown) delayAt(now time.Duration) time.Duration {
	switch {
	case now >= s.endsAt:
		return 0
	case now >= s.peaksAt:
		return s.peak
	}
	return time.Duration(float64(s.peak) * float64(now-s.beginsAt) / float64(s.peaksAt-s.beginsAt))
}

// slowLinksAtRandom is a fault that slows down the links of a process's site. It chooses its own
// length, because most faults end before a leader would hand over.
func (w *World) slowLinksAtRandom(p *Process, _ time.Duration) {
	lasts := min(w.Between(4*time.Second, 15*time.Second), w.Plan.Duration-w.now)
	peak := Pick(w.Random, w.Plan.Election/4, w.Plan.Election/2, w.Plan.Election, 3*time.Second)
	w.slowSite(p.ID(), peak, w.Between(0, lasts/2), lasts)
}

// slowLinks lets the delay between a node and some others grow to peak, in both directions. That
// takes the time growth, which is a part of the time that the fault lasts.
func (w *World) slowLinks(id paxos.NodeID, others paxos.NodeSet,
	peak, growth, lasts time.Duration) {
	w.logEvent(id, fmt.Sprintf("has links that slow to %v within %v, for %v", peak,
		growth.Round(time.Millisecond), lasts.Round(time.Millisecond)))
	w.extendFaultPhase(lasts + peak + maxRedialBackoff)
	s := slowdown{beginsAt: w.now, peaksAt: w.now + growth, endsAt: w.now + lasts, peak: peak}
	others = others.Without(id)
	for other := others.Next(0); other != paxos.NoNode; other = others.Next(other + 1) {
		w.links[id][other].slowdown = s
		w.links[other][id].slowdown = s
	}
}

// slowLinksRegressionScripts returns the scripts about the leader's links. All use the default
// election timeout.
func slowLinksRegressionScripts() (all []Regression) {
	add := func(name string, nodes int, steps func(*scriptRunner)) {
		all = append(all, Regression{
			Name:      name,
			nodeCount: nodes,
			script:    steps,
			Long:      true,
			adjustPlan: func(p *Plan) {
				p.Election = time.Second
				p.ScrubPause = 0
				p.Witness = nodes == 2
			},
		})
	}
	add("leader-slows", 3, slowPreferredLeader)
	add("leader-slows-until-pings-fail", 3, slowLeaderUntilPingsFail)
	add("leader-and-neighbor-slow", 5, slowLeaderAndNeighbor)
	add("slowness-follows-leader", 3, slowEveryLeader)
	add("busy-leader-slows", 3, slowBusyLeader)
	add("import-fills-links", 3, slowLeaderByImport)
	add("leader-loses-packets", 3, loseLeadersPackets)
	add("preferred-loses-packets", 3, losePreferredNodesPackets)
	add("follower-loses-packets", 3, loseFollowersPackets)
	add("long-links-with-jitter", 3, jitterOnLongLinks)
	add("all-links-slow", 3, slowAllLinks)
	add("slow-leader-with-witness", 2, slowLeaderWithWitness)
	add("slow-leader-with-wrong-peer", 3, slowLeaderWithWrongPeer)
	add("slow-leader-with-stalled-peers", 3, slowLeaderWithStalledPeers)
	return all
}

const (
	// slowDelay gives a round trip that is well above half of the election timeout.
	slowDelay = 400 * time.Millisecond
	// delayGrowthTime is how long that delay takes to grow.
	delayGrowthTime = 3 * time.Second
	// slowLeaderLimit is the time within which a leader with growing delays must be replaced.
	slowLeaderLimit = 10 * time.Second
)

// slowNode slows all links of a node to slowDelay.
func (s *scriptRunner) slowNode(id paxos.NodeID, lasts time.Duration) {
	s.slowLinks(id, ^paxos.NodeSet(0), slowDelay, delayGrowthTime, lasts)
}

// keepProbing is like keepSendingRequests, but with a light load.
func (s *scriptRunner) keepProbing(nodes ...paxos.NodeID) {
	for _, id := range nodes {
		p := s.runningProcess(id)
		p.Go(func() {
			for ; !s.runEnded; p.Sleep(200 * time.Millisecond) {
				if err := s.serviceUnderTest.Probe(context.Background(), p); err != nil {
					s.Fail("failed request", "node %d: %v", id, err)
				}
			}
		})
	}
}

// requireFastLeader waits until one of the nodes leads, and checks that all of them serve quickly.
func (s *scriptRunner) requireFastLeader(among ...paxos.NodeID) {
	leads := func(id paxos.NodeID) bool {
		return s.runningProcess(id).Engine.Status().Role == paxos.Leader
	}
	s.require(s.runUntil(slowLeaderLimit, func() bool { return slices.ContainsFunc(among, leads) }),
		"placement", "a leader with slow links does not hand over")
	s.sleep(time.Second)
	for _, id := range among {
		s.require(s.retryOnNode(id, slowDelay/4, s.serviceUnderTest.Probe), "placement",
			"a node with good links is still slow")
	}
}

// requireSameLeader checks that there is no election for the given time.
func (s *scriptRunner) requireSameLeader(lasts time.Duration) {
	leader := s.leader()
	ballot := leader.Engine.Status().Ballot
	s.sleep(lasts)
	s.require(s.leader() == leader && leader.Engine.Status().Ballot == ballot, "placement",
		"the leader hands over without a better successor")
}

// requireSlowLinkNotes checks that a node's own assessment is healthy, and how many slow links it
// names.
func (s *scriptRunner) requireSlowLinkNotes(id paxos.NodeID, want int) {
	found := s.runningProcess(id).Engine.Health().Observed().Assess()
	slowLinks := 0
	for _, note := range found.Notes {
		if note.Name == "link_slow" {
			slowLinks++
		}
	}
	s.require(found.Healthy && slowLinks == want, "health",
		fmt.Sprintf("node %d reports %q and %q", id, found.Problems, found.Notes))
}

// slowPreferredLeader slows a leader that has both the highest priority and an operator's choice.
// It must lead again once its links have recovered, and no request may fail.
func slowPreferredLeader(s *scriptRunner) {
	const lasts = 30 * time.Second
	s.setUpPreferredLeader()
	s.makeLeader(3)
	s.keepProbing(1, 2, 3)
	s.slowNode(3, lasts)
	endsAt := s.now + lasts
	s.requireFastLeader(1, 2)
	s.sleep(time.Second) // the old leader's reports are late
	s.requireSlowLinkNotes(1, 1)
	s.requireSlowLinkNotes(3, 2)

	s.requireSameLeader(endsAt - s.now)
	s.require(s.runUntil(leaderPlacementTimeout, s.leaderIs(3)), "placement",
		"the preferred node does not lead")
	s.requireSlowLinkNotes(3, 0)
}

// slowLeaderUntilPingsFail lets the delay grow so quickly that the heartbeat connections break
// before the leader has decided anything. Its clients' writes keep it in contact with the others.
func slowLeaderUntilPingsFail(s *scriptRunner) {
	var write func()
	write = func() {
		s.startWrite(1)
		s.After(100*time.Millisecond, write)
	}
	write()
	s.slowLinks(1, ^paxos.NodeSet(0), 3*time.Second, 3*time.Second, time.Minute)
	s.sleep(3 * time.Second) // the leader's last messages take that much longer
	s.requireFastLeader(2, 3)
}

// slowLeaderAndNeighbor slows the links between two nodes and the other three. The leader keeps one
// good link, but that is no quorum.
func slowLeaderAndNeighbor(s *scriptRunner) {
	s.keepProbing(1, 2, 3, 4, 5)
	others := paxos.NodeSet(0).With(3).With(4).With(5)
	s.slowLinks(1, others, slowDelay, delayGrowthTime, time.Minute)
	s.slowLinks(2, others, slowDelay, delayGrowthTime, time.Minute)
	s.requireFastLeader(3, 4, 5)
	s.requireSameLeader(scriptStepTimeout)
}

// slowEveryLeader slows the links of whichever node leads, as the load on its uplink would.
func slowEveryLeader(s *scriptRunner) {
	s.keepProbing(1, 2, 3)
	var previous time.Duration
	for range 4 {
		leader := s.leader()
		began := s.now
		s.slowNode(leader.ID(), time.Hour)
		s.require(s.runUntil(time.Minute, func() bool {
			return s.leader() != nil && s.leader() != leader
		}), "placement", "a leader with slow links does not hand over")
		term := s.now - began
		s.require(term > previous*5/4, "placement",
			fmt.Sprintf("a slow term of %v follows one of %v", term, previous))
		previous = term
		s.slowLinks(leader.ID(), ^paxos.NodeSet(0), 0, 0, 0)
	}
}

// writeHeavily starts ten large writes a second at node 1, for the given time.
func (s *scriptRunner) writeHeavily(lasts time.Duration) {
	p := s.runningProcess(1)
	for at := time.Duration(0); at < lasts; at += 100 * time.Millisecond {
		s.After(at, func() {
			p.Go(func() { _ = s.valueWriter.Write(context.Background(), p, multiEntryValueBytes) })
		})
	}
}

// slowBusyLeader slows the links of a leader after they have carried its load for some time.
func slowBusyLeader(s *scriptRunner) {
	const before = 8 * time.Second
	s.writeHeavily(before + slowLeaderLimit)
	s.sleep(before)
	s.slowNode(1, time.Minute)
	s.requireFastLeader(2, 3)
}

// slowLeaderByImport slows a leader's links just as a heavy load begins, as a full queue would.
// Only the end of the load shows that the links are at fault.
func slowLeaderByImport(s *scriptRunner) {
	const lasts = 12 * time.Second
	s.writeHeavily(lasts)
	s.slowNode(1, time.Minute)
	s.requireSameLeader(lasts)
	s.sleep(lasts) // the leader sends the writes that it has queued
	s.requireFastLeader(2, 3)
}

// slowAllLinks slows all links alike, first to just below the threshold, and then beyond it.
func slowAllLinks(s *scriptRunner) {
	const lasts = 20 * time.Second
	s.keepProbing(1, 2, 3)
	for _, peak := range []time.Duration{240 * time.Millisecond, slowDelay} {
		for id := paxos.NodeID(1); id <= 3; id++ {
			s.slowLinks(id, ^paxos.NodeSet(0), peak, delayGrowthTime, lasts)
		}
		s.requireSameLeader(lasts + 3*time.Second)
	}
}

// losePackets lets a node's links lose a fifth of their packets, which TCP repeats. Most round
// trips stay short, and none reaches half of the default election timeout.
func (s *scriptRunner) losePackets(id paxos.NodeID) { s.loseOnePacketIn(5, id) }

func (s *scriptRunner) loseOnePacketIn(count int, id paxos.NodeID) {
	retransmission := func() (delay time.Duration) {
		if s.Chance(count) {
			delay = 200 * time.Millisecond
		}
		return delay + s.Between(0, time.Millisecond)
	}
	for other := range s.links {
		s.links[id][other].jitter = retransmission
		s.links[other][id].jitter = retransmission
	}
}

// loseLeadersPackets requires that the leader hands over. Until then, no request waits at a follower,
// whose watchdog might otherwise replace the leader first.
func loseLeadersPackets(s *scriptRunner) {
	s.keepProbing(1)
	s.losePackets(1)
	s.runUntil(time.Minute, func() bool { return s.leader() != nil && s.leader().ID() != 1 })
	s.requireFastLeader(2, 3)
	s.keepProbing(2, 3)
	s.requireSameLeader(scriptStepTimeout)
}

// losePreferredNodesPackets requires that the node does not take over, only to hand over again.
func losePreferredNodesPackets(s *scriptRunner) {
	s.setUpPreferredLeader()
	s.losePackets(3)
	s.requireSameLeader(time.Minute)
}

// loseFollowersPackets requires that the preferred node leads as soon as its probation has ended.
func loseFollowersPackets(s *scriptRunner) {
	s.setUpPreferredLeader()
	follower := paxos.NodeSet(0).With(1).With(2).Without(s.leader().ID()).Next(0)
	s.losePackets(follower)
	// The node has led once or twice, and each time doubles its probation.
	s.require(s.runUntil(4*s.Plan.probation()+5*time.Second, s.leaderIs(3)), "placement",
		"the preferred node does not lead")
}

// jitterOnLongLinks gives all links a round trip of 80 ms, and then a delay of 80 ms each way. Each
// packet's delay has a standard deviation of 40 ms. The leader must stay for ten minutes of each.
func jitterOnLongLinks(s *scriptRunner) {
	const deviation = 40 * time.Millisecond
	for _, mean := range []time.Duration{40 * time.Millisecond, 80 * time.Millisecond} {
		for from := range s.links {
			for to := range s.links[from] {
				s.links[from][to].jitter = func() time.Duration {
					return max(mean+time.Duration(s.Random.NormFloat64()*float64(deviation)), 0)
				}
			}
		}
		s.requireSameLeader(10 * time.Minute)
	}
}

// slowLeaderWithWitness leaves only the follower with a good link, which leads to the witness. Its
// writes would wait for the other node all the same.
func slowLeaderWithWitness(s *scriptRunner) {
	s.require(s.runUntil(scriptStepTimeout, func() bool { return s.operator.hasWitness }), "setup",
		"the witness is not added")
	s.keepProbing(1, 2)
	s.cutLink(1, witnessID, time.Minute)
	s.slowNode(1, time.Minute)
	s.requireSameLeader(scriptStepTimeout)
}

// slowLeaderWithWrongPeer leaves a slow leader with two peers that must not lead.
func slowLeaderWithWrongPeer(s *scriptRunner) {
	s.condemn(s.machines[3])
	s.fillDiskCompletely(s.runningProcess(2), time.Minute)
	s.slowNode(1, time.Minute)
	s.requireSameLeader(scriptStepTimeout)
}

// slowLeaderWithStalledPeers stalls the disks of both peers, so neither could win an election.
func slowLeaderWithStalledPeers(s *scriptRunner) {
	leader := s.leader()
	abdications := func() uint64 {
		return leader.replicaObserver.replica.Counter(paxos.Abdications)
	}
	before := abdications()
	for _, id := range [...]paxos.NodeID{2, 3} {
		s.stallDisk(s.runningProcess(id), time.Minute)
	}
	s.startWrite(1)
	s.slowNode(1, time.Minute)
	s.sleep(9 * time.Second)
	s.require(abdications() == before, "placement", "the leader hands over to a stalled disk")
}
