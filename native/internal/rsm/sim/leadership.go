package sim

import (
	"context"
	"slices"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/rsm/member"
)

// placementLimit exceeds the longest probation of a node with a priority.
const placementLimit = 11 * time.Minute

// leaderMisplaced reports whether the leader still has to hand over to a higher priority.
func (w *World) leaderMisplaced() bool {
	// An older leader ignores priorities, and so does one that a fault of a group has appointed.
	if w.Plan.Older || w.hasFault(membershipChange) || w.hasFault(damagedFile) ||
		w.hasFault(lostDisk) {
		return false
	}
	leader := w.leader()
	return slices.ContainsFunc(w.activeMachines(), func(m *Machine) bool {
		priority := w.Plan.Priorities[m.ID]
		return priority > 0 && (leader == nil || priority > w.Plan.Priorities[leader.ID()])
	})
}

// leadershipRegressions returns the scripts about hand-overs and slow links.
func leadershipRegressions() []Regression {
	const usual = 500 * time.Millisecond
	three := func(name string, election time.Duration, steps func(*script)) Regression {
		// These scripts last minutes, and would spend most of that time scanning intact files.
		return Regression{Name: name, nodes: 3, steps: steps, Long: true,
			adjustPlan: func(p *Plan) { p.Election, p.ScrubPause = election, 0 }}
	}
	return []Regression{
		three("takeover-under-load", usual, takeOverUnderLoad),
		three("preferred-crashes", usual, crashPreferredNode),
		three("preferred-slow", usual, impairPreferredNode((*World).slowMachine)),
		three("preferred-stalled", usual, impairPreferredNode((*World).stallDisk)),
		three("preferred-full", usual, impairPreferredNode((*World).leaveNoSpace)),
		three("preferred-cut", usual, impairPreferredNode((*World).cutFromFollower)),
		three("manual-transfer", usual, appointOverPriority),
		three("stuck-machine", usual, blockMachines),
		three("slow-links", 10*time.Second, workOnSlowLinks),
	}
}

// setUpPriority restarts node 3 with a priority, and lets node 1 or 2 lead without having been
// appointed.
func (s *script) setUpPriority() *Machine {
	m := s.machines[3]
	s.makeLeader(3)
	s.sleep(2 * time.Second)
	s.shutDown(m)
	s.Plan.Priorities[3] = 9
	s.boot(m)
	s.require(s.allServe(stepLimit, m), "setup", "a restarted node does not serve")
	return m
}

func (s *script) leads(id paxos.NodeID) func() bool {
	return func() bool { p := s.leader(); return p != nil && p.ID() == id }
}

// keepProbing writes and reads through a node until the run ends. No request may fail.
func (s *script) keepProbing(id paxos.NodeID) {
	p := s.runningProcess(id)
	p.Go(func() {
		for ; !s.ended; p.Sleep(time.Millisecond) {
			if err := s.service.Probe(context.Background(), p); err != nil {
				s.Fail("failed request", "node %d: %v", id, err)
			}
		}
	})
}

// takeOverUnderLoad has requests in flight at every node while the preferred one takes over.
func takeOverUnderLoad(s *script) {
	s.setUpPriority()
	s.Plan.LinkTime = 20 * time.Millisecond
	for _, m := range s.activeMachines() {
		s.keepProbing(m.ID)
	}
	s.require(s.await(2*stepLimit, s.leads(3)), "placement", "the preferred node does not lead")
	s.sleep(3 * time.Second)
}

// crashPreferredNode kills the preferred node every 15 s, which is longer than its first probation.
func crashPreferredNode(s *script) {
	m, terms := s.setUpPriority(), 0
	for range 6 {
		if s.sleep(15 * time.Second); s.leads(3)() {
			terms++
		}
		s.crash(m.process, 2*time.Second)
	}
	s.require(terms <= 1, "placement", "a node that keeps crashing keeps taking over")
}

// impairPreferredNode returns a script in which the preferred node may lead only after a fault.
func impairPreferredNode(inject func(*World, *Process, time.Duration)) func(*script) {
	return func(s *script) {
		const lasts = 30 * time.Second
		p := s.setUpPriority().process
		leader := s.leader()
		ballot := leader.Engine.Status().Ballot
		inject(s.World, p, lasts)
		s.write(leader.ID(), 3, smallValue)
		s.sleep(lasts)
		s.require(leader.Engine.Status().Ballot == ballot, "placement",
			"the leader hands over to an impaired node")
		s.require(s.await(2*stepLimit, s.leads(3)), "placement", "the preferred node does not lead")
	}
}

// leaveNoSpace is fillDisk without the chance that enough space remains for a small store.
func (w *World) leaveNoSpace(p *Process, lasts time.Duration) {
	w.fillDisk(p, lasts)
	p.machine.disk.Resize(p.machine.disk.Used())
}

// cutFromFollower cuts the link from node 3 to the other follower.
func (w *World) cutFromFollower(p *Process, lasts time.Duration) {
	w.cutLink(p.ID(), 3-w.leader().ID(), lasts)
}

// appointOverPriority moves the leadership by hand, and then stops the appointed node.
func appointOverPriority(s *script) {
	s.setUpPriority()
	other := 3 - s.leader().ID()
	s.makeLeader(other)
	s.require(!s.await(2*stepLimit, s.leads(3)), "placement", "a manual transfer is undone")
	s.shutDown(s.machines[other])
	s.require(s.leads(3)(), "placement", "a stopping leader ignores priorities")
}

// blockMachines blocks all state machines, and then only the leader's.
func blockMachines(s *script) {
	ballot := s.runningProcess(1).Engine.Status().Ballot
	for _, p := range s.processes() {
		s.slowMachine(p, 8*time.Second)
	}
	s.propose(2)
	s.sleep(6 * time.Second)
	for _, p := range s.processes() {
		now := p.Engine.Status()
		s.require(now.Behind && len(now.Troubles) == 1, "health", "a stuck machine is not reported")
	}
	s.sleep(4 * time.Second)
	now := s.runningProcess(1).Engine.Status()
	s.require(!now.Behind && len(now.Troubles) == 0, "health", "a machine does not recover")
	s.require(now.Ballot == ballot, "placement", "the leader hands over to an equally slow node")
	s.slowMachine(s.runningProcess(1), time.Hour)
	s.write(2, 1, smallValue)
	s.require(s.await(6*time.Second, func() bool { return s.leads(2)() || s.leads(3)() }),
		"placement", "a leader with a stuck machine does not hand over")
	s.write(2, 3*s.Plan.Limits.Window, smallValue)
}

// workOnSlowLinks uses a cluster whose round trip takes two seconds. No request is repeated.
func workOnSlowLinks(s *script) {
	s.write(1, 20, smallValue)
	s.discardLogs(s.activeMachines()) // so that the new node needs a snapshot
	s.require(s.allServe(time.Minute, s.activeMachines()...), "setup",
		"the cluster does not restart")
	for from := range s.links {
		for to := range s.links[from] {
			s.links[from][to].delay = time.Second
		}
	}
	for _, m := range s.activeMachines() {
		s.keepProbing(m.ID)
	}
	s.Plan.Priorities[4] = 1
	s.addMachine(4, true)
	s.boot(s.machines[4])
	p := s.runningProcess(s.leader().ID()%3 + 1)
	p.Go(func() {
		if _, err := p.Engine.Change(context.Background(), member.Change{Op: member.Add, Node: 4},
			""); err != nil {
			s.Fail("members", "a distant node cannot be added: %v", err)
		}
	})
	s.require(s.await(3*time.Minute, s.leads(4)), "placement", "the preferred node does not lead")
	s.sleep(stepLimit)
	s.crash(s.runningProcess(4), never)
	s.sleep(2 * stepLimit)
}
