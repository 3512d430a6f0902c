package sim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// failoverRegressionScripts returns the scripts about the evidence that a leader has crashed.
func failoverRegressionScripts() []Regression {
	return []Regression{
		{Name: "leader-crashes", nodeCount: 3, script: crashLeaderUnderLoad},
		{Name: "leader-of-five-crashes", nodeCount: 5, script: crashIdleAndBusyLeader},
		{Name: "follower-reconnects", nodeCount: 3, script: reconnectUnderLoad},
		{Name: "link-refuses", nodeCount: 3, script: refuseLinkToLeader},
		{
			Name:       "follower-returns",
			nodeCount:  3,
			script:     restartFollower,
			adjustPlan: func(p *Plan) { p.Election = 5 * time.Second },
		},
	}
}

// crashLeaderUnderLoad kills the leader while every follower has writes and reads in flight. All of
// them must succeed long before an election timeout, and after a single campaign.
func crashLeaderUnderLoad(s *scriptRunner) {
	leader := s.leader()
	followers := slices.DeleteFunc(slices.Clone(s.processes()), func(p *Process) bool { return p == leader })
	for _, p := range followers {
		s.startImpatientClients(p)
	}
	s.sleep(s.Between(100*time.Millisecond, 200*time.Millisecond))

	// The leader may have just answered all of those reads, so send it some that it cannot answer.
	s.pauseProcess(leader, 10*time.Millisecond)
	for _, p := range followers {
		s.keepCalling(p, readNothing)
	}
	s.sleep(5 * time.Millisecond)
	crashLeaderWithoutDuel(s, leader)
}

// crashIdleAndBusyLeader kills an idle leader, and later its successor under load. Rival candidates
// duel only if they notice a crash at about the same time, so one crash alone can hide them.
func crashIdleAndBusyLeader(s *scriptRunner) {
	leader := s.leader()
	s.sleep(s.Between(100*time.Millisecond, 200*time.Millisecond))
	crashLeaderWithoutDuel(s, leader)
	s.startMachines(leader.machine)
	s.sleep(4 * s.Plan.Election)

	crashLeaderUnderLoad(s)
}

// crashLeaderWithoutDuel kills the leader, and requires that exactly one follower campaigns.
func crashLeaderWithoutDuel(s *scriptRunner, leader *Process) {
	followerCampaigns := func() (n uint64) {
		for _, p := range s.processes() {
			if p != leader {
				n += p.replicaObserver.replica.Counter(paxos.Campaigns)
			}
		}
		return n
	}

	before := followerCampaigns()
	s.crash(leader, foreverDuration)
	s.sleep(s.Plan.Election)
	s.require(followerCampaigns() == before+1, "failover", "the followers duel")
}

// restartFollower restarts a follower at several times between two heartbeats. It must catch up as
// soon as the leader has connected to it.
func restartFollower(s *scriptRunner) {
	heartbeat := s.Plan.Election / 10
	m := s.machines[3]
	caughtUp := func() bool { return s.runningProcess(3) != nil && m.process.Engine.CaughtUp() }

	for range 6 {
		s.crash(m.process, foreverDuration)
		s.writeValues(1, 2, smallValueBytes)
		// The leader repeats its latest heartbeat, which must be newer than these writes. After a
		// shorter outage, the node learns of them only from the next one.
		s.sleep(s.Between(heartbeat, 2*heartbeat))
		s.startMachines(m)
		s.require(s.runUntil(scriptStepTimeout, func() bool {
			session := s.runningProcess(1).network.peers[3].session
			return session != nil && session.listener == m.process.network
		}), "setup", "the leader does not connect")
		s.require(s.runUntil(heartbeat/5, caughtUp), "recovery",
			"a restarted node waits for the next heartbeat")
	}

	// From now on, node 3 gets only heartbeats, which name the leader but confirm no read.
	s.crash(m.process, foreverDuration)
	s.startMachines(m)
	s.require(s.runUntil(scriptStepTimeout, func() bool { return m.process.network != nil }), "setup",
		"the node does not start")
	receive := m.process.network.cfg.Receive
	m.process.network.cfg.Receive = func(from uint8, life uint16, data []byte) {
		if _, ok := decodeHeartbeat(data); ok {
			receive(from, life, data)
		}
	}
	s.require(!s.runUntil(s.Plan.Election, caughtUp), "recovery", "heartbeats count as catching up")
	s.require(m.process.Engine.Status().Leader == 1, "setup", "the node knows no leader")
	m.process.network.cfg.Receive = receive
}

// reconnectUnderLoad makes a follower repeat its handshakes, as it does when the feature level
// rises. The requests that are lost with its connections must not wait for their timeouts.
func reconnectUnderLoad(s *scriptRunner) {
	p := s.runningProcess(2)
	s.startImpatientClients(p)
	for range 30 {
		s.sleep(s.Between(50*time.Millisecond, 100*time.Millisecond))
		p.network.Refresh()
	}
	s.sleep(s.Plan.Election)
}

// startImpatientClients keeps writes and reads in flight at a node.
func (s *scriptRunner) startImpatientClients(p *Process) {
	for range 3 {
		s.keepCalling(p, s.serviceUnderTest.Probe)
		s.keepCalling(p, readNothing)
	}
}

func readNothing(ctx context.Context, p *Process) error { return p.Engine.Read(ctx, func() {}) }

// keepCalling repeats a client's call on a node until the run ends. Each call must succeed within a
// quarter of the election timeout.
func (s *scriptRunner) keepCalling(p *Process, call func(context.Context, *Process) error) {
	p.Go(func() {
		for ; !s.runEnded; p.Sleep(s.Between(0, time.Millisecond)) {
			ctx, cancel := p.WithTimeout(context.Background(), s.Plan.Election/4)
			if err := call(ctx, p); err != nil {
				s.Fail("failover", "a request at node %d has failed: %v", p.ID(), err)
			}
			cancel()
		}
	})
}

// refuseLinkToLeader breaks each follower's link to the leader in turn, as a firewall that rejects
// connections would. The leader must stay, because the other follower still hears it.
func refuseLinkToLeader(s *scriptRunner) {
	leader := s.leader()
	ballot := leader.Engine.Status().Ballot
	for _, id := range [...]paxos.NodeID{2, 3} {
		s.rejectConnections(leader.ID(), id, 3*time.Second)
		s.sleep(6 * time.Second)
	}
	s.require(s.leader() == leader && leader.Engine.Status().Ballot == ballot, "failover",
		"one broken link has deposed the leader")
}

// refuseLinks is a fault that makes some links of a process reject connections.
func (w *World) refuseLinks(p *Process, lasts time.Duration) {
	for _, other := range w.nonRetiredMachines() {
		if other.ID != p.ID() && w.Chance(2) {
			w.logEvent(p.ID(), fmt.Sprintf("is refused by node %d for %v", other.ID,
				lasts.Round(time.Millisecond)))
			w.rejectConnections(p.ID(), other.ID, lasts)
		}
	}
}

// rejectConnections cuts the link between two nodes in both directions, resets their connections
// and refuses new ones. Each node then has false evidence that the other has crashed.
func (w *World) rejectConnections(a, b paxos.NodeID, lasts time.Duration) {
	for _, ends := range [...][2]paxos.NodeID{{a, b}, {b, a}} {
		w.cutLink(ends[0], ends[1], lasts)
		link := &w.links[ends[0]][ends[1]]
		link.refusesUntil = w.now + lasts
		link.refusals = append(link.refusals, interval{w.now, link.refusesUntil})
		if p := w.runningProcess(ends[0]); p != nil {
			if s := p.network.inboundSessions[ends[1]]; s != nil {
				s.disconnectAfter(0, func() bool { return true })
			}
		}
	}
}
