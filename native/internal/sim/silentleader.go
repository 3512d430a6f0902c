package sim

import (
	"context"
	"time"

	"github.com/synodlab/synod/core/paxos"
	"github.com/synodlab/synod/native/internal/engine/base"
	"github.com/synodlab/synod/native/internal/metric"
)

// maxSilentFailover is how long a request may wait on a LAN for the successor of a silent leader.
const maxSilentFailover = 250 * time.Millisecond

// silentLeaderRegressionScripts returns the scripts about a leader that freezes or is cut off, and
// about the harmless delays that look the same.
func silentLeaderRegressionScripts() []Regression {
	scripts := []Regression{
		{Name: "leader-falls-silent", nodeCount: 3, script: silenceLeadersInTurn},
		{Name: "leader-of-five-falls-silent", nodeCount: 5, script: silenceLeadersInTurn},
		{Name: "leader-pauses-repeatedly", Long: true, nodeCount: 3, script: pauseBusyLeaders},
		{Name: "leader-pauses-briefly", nodeCount: 3, script: pauseLeaderBriefly},
		{Name: "idle-leader-pauses", nodeCount: 3, script: pauseIdleLeader},
		{Name: "link-falls-silent", nodeCount: 3, script: cutLinkToLeader},
		{Name: "all-nodes-pause", nodeCount: 3, script: pauseAllNodes},
		{Name: "lease-in-quick-failover", nodeCount: 3, script: silenceLeaderDuringLease},
		{Name: "only-voter-outlives-learner", nodeCount: 1, script: outliveLearner},
	}
	for i := range scripts {
		scripts[i].adjustPlan = useQuietMachines
		scripts[i].checksAccount = !scripts[i].Long
	}
	return scripts
}

// useQuietMachines selects the default timeouts, and machines that add no delays of their own.
func useQuietMachines(p *Plan) {
	p.Election = time.Second
	p.ScrubPause = 0
	p.noSchedulerJitter = true
}

// silenceLeadersInTurn freezes or cuts off one leader after another. Only one follower has clients.
// They are busy throughout, or send their first request at some time after the failure.
func silenceLeadersInTurn(s *scriptRunner) {
	const outage = 3 * time.Second
	freeze := func(p *Process) { s.pauseProcess(p, outage) }
	cutOff := func(p *Process) { s.isolate(p.machine, outage) }

	for _, fail := range []func(*Process){freeze, cutOff} {
		for _, request := range []func(context.Context, *Process) error{s.writeSmallValue, readNothing} {
			for _, idle := range []time.Duration{-time.Second, 0, s.Between(0, time.Second)} {
				leader := s.leader()
				follower := s.randomFollower()
				s.After(time.Second, func() { fail(leader) })
				s.sleep(time.Second + idle)

				s.requestEvery(25*time.Millisecond, 2*time.Second, maxSilentFailover, func() *Process {
					return follower
				}, request)
				s.sleep(outage + s.Between(0, time.Second))
			}
		}
	}
}

// outliveLearner kills the only voter some seconds after it has had anyone to send heartbeats to.
func outliveLearner(s *scriptRunner) {
	s.addMachine(2, true)
	s.startMachines(s.machines[2])
	for i := range 6 {
		s.require(s.allNodesPassProbe(scriptStepTimeout, s.machines[2]), "catch-up", "the learner does not serve")
		s.sleep(2 * time.Second)
		if i%2 == 0 {
			s.isolate(s.machines[2], 8*time.Second)
		}
		s.crash(s.runningProcess(2), 12*time.Second)
		s.sleep(time.Duration(5+i/2) * time.Second)
		s.crash(s.runningProcess(1), 4*time.Second)
		s.sleep(8 * time.Second)
	}
}

// pauseBusyLeaders pauses whichever node leads, for five minutes. Each pause is longer than the
// last, which is the worst order for nodes that learn from them.
func pauseBusyLeaders(s *scriptRunner) {
	const pauses = 60
	s.require(patienceOf(s.randomFollower()) == 160*time.Millisecond, "failover",
		"the metric does not show the least patience")
	elections := 0
	for i := range time.Duration(pauses) {
		ballot := s.leaderBallot()
		leader := s.leader()
		s.After(s.Between(0, time.Second), func() {
			s.pauseProcess(leader, 100*time.Millisecond+500*time.Millisecond*i/(pauses-1))
		})
		s.requestEvery(100*time.Millisecond, 5*time.Second, time.Second, s.randomProcess,
			s.writeSmallValue)
		if s.leaderBallot() != ballot {
			elections++
		}
	}
	s.require(elections <= 2, "failover", "short pauses keep causing elections")
	s.require(patienceOf(s.randomFollower()) == s.Plan.Election, "failover",
		"the metric does not show that the patience has grown")
}

func patienceOf(p *Process) (patience time.Duration) {
	p.Engine.Collect(func(sample metric.Sample) {
		if sample.Desc.Name == "synod_leader_patience_seconds" {
			patience = time.Duration(sample.Value * float64(time.Second)).Round(time.Millisecond)
		}
	})
	return patience
}

// pauseLeaderBriefly causes an election that only the followers' doubts can explain in the account,
// because the pause is too short for the leader to record it.
func pauseLeaderBriefly(s *scriptRunner) {
	ballot := s.leaderBallot()
	follower := s.randomFollower()
	s.pauseProcess(s.leader(), s.Between(200*time.Millisecond, 400*time.Millisecond))
	s.startWrite(follower.ID())
	s.sleep(3 * time.Second)
	s.require(s.leaderBallot() != ballot, "setup", "the pause has caused no election")
}

// pauseIdleLeader pauses the leader while only health checks and a learner's clients wait for it.
func pauseIdleLeader(s *scriptRunner) {
	s.addLearner(4)
	ballot := s.leaderBallot()
	s.pauseProcess(s.leader(), 600*time.Millisecond)
	s.startWrite(4)
	s.requestEvery(25*time.Millisecond, time.Second, time.Second, s.randomFollower,
		func(ctx context.Context, p *Process) error { return readNothing(base.AsProbe(ctx), p) })
	s.require(s.leaderBallot() == ballot, "failover", "an idle cluster has replaced its leader")
}

// cutLinkToLeader silently drops the packets between the leader and a follower that has clients.
func cutLinkToLeader(s *scriptRunner) {
	const outage = 3 * time.Second
	ballot := s.leaderBallot()
	leader := s.leader().ID()
	follower := s.randomFollower()
	s.cutLink(leader, follower.ID(), outage)
	s.cutLink(follower.ID(), leader, outage)
	s.startWrite(follower.ID())

	hasLostLeader := func() bool { return follower.Engine.Status().Leader != leader }
	s.require(!s.runUntil(2*outage, hasLostLeader), "failover",
		"a node with one broken link does not report its leader")
	s.require(s.leaderBallot() == ballot, "failover", "one broken link has deposed the leader")
}

// pauseAllNodes pauses the whole cluster while requests wait, as a host does with its virtual
// machines. The leader resumes last.
func pauseAllNodes(s *scriptRunner) {
	const pause = 400 * time.Millisecond
	ballot := s.leaderBallot()
	s.pauseProcess(s.leader(), pause+100*time.Millisecond)
	s.startWrite(2)
	s.startWrite(3)
	s.sleep(50 * time.Millisecond)
	s.pauseProcess(s.runningProcess(2), pause)
	s.pauseProcess(s.runningProcess(3), pause)
	s.sleep(2 * time.Second)
	s.require(s.leaderBallot() == ballot, "failover", "followers blame the leader for their own pause")
}

// silenceLeaderDuringLease requires that leases last as long as if the followers had waited for
// their longest timeout. A learner, which takes no part in the election, must not undo that.
func silenceLeaderDuringLease(s *scriptRunner) {
	const ttl, grace, timeout = 10 * time.Second, 3 * time.Second, 1500 * time.Millisecond
	s.addLearner(4)
	grantedAt := s.now
	long := s.grantLease(ttl)
	short := s.grantLease(grace)
	s.sleep(grace - 200*time.Millisecond)

	failedAt := s.now
	s.isolate(s.leader().machine, time.Minute)
	s.writeValues(2, 1, smallValueBytes)

	s.require(!s.runUntil(failedAt+timeout+grace-s.now, short.hasEnded), "lease",
		"a quick election shortens the grace period")
	s.require(!s.runUntil(grantedAt+ttl+timeout-s.now, long.hasEnded), "lease",
		"a quick election shortens a lease")
	s.require(s.runUntil(2*time.Second, long.hasEnded), "lease", "a lease does not end")
}

// requestEvery starts a request at each interval, at the node that pick returns. Each request must
// succeed within the limit.
func (s *scriptRunner) requestEvery(interval, lasts, limit time.Duration, pick func() *Process,
	request func(context.Context, *Process) error) {
	for end := s.now + lasts; s.now < end; s.sleep(interval) {
		p := pick()
		p.Go(func() {
			ctx, cancel := p.WithTimeout(context.Background(), limit)
			defer cancel()
			if err := request(ctx, p); err != nil {
				s.Fail("failover", "a request at node %d has failed: %v", p.ID(), err)
			}
		})
	}
}

func (s *scriptRunner) writeSmallValue(ctx context.Context, p *Process) error {
	return s.valueWriter.Write(ctx, p, smallValueBytes)
}

func (s *scriptRunner) leaderBallot() paxos.Ballot {
	s.require(s.leader() != nil, "failover", "there is no leader")
	return s.leader().Engine.Status().Ballot
}

func (s *scriptRunner) randomProcess() *Process { return Pick(s.Random, s.processes()...) }

func (s *scriptRunner) randomFollower() *Process {
	for {
		if p := s.randomProcess(); p != s.leader() {
			return p
		}
	}
}

// addLearner starts a node that stays a learner, and waits until it has caught up.
func (s *scriptRunner) addLearner(id paxos.NodeID) {
	s.registerPlannedMember(id, true)
	s.addMachine(id, true)
	s.startMachines(s.machines[id])
	s.writeValues(id, 1, smallValueBytes)
	s.sleep(time.Second)
}
