package sim

import (
	"context"
	"time"

	"github.com/synodlab/synod/core/paxos"
)

// A Regression is a script that recreates the situation in which a node once failed. The table
// .ci/mutants/nodes.txt must have a mutant that restores the bug, and the script must then fail
// with every seed.
type Regression struct {
	Name string
	Long bool // it lasts so long that tests give it a quarter of the seeds

	nodes     int
	olderNode bool // see Plan.Older
	steps     func(*script)

	adjustPlan func(*Plan) // if not nil, it changes the plan
}

// Regressions returns all regression scripts.
func Regressions() []Regression {
	return append([]Regression{
		{Name: "new-voter-removed", nodes: 1, steps: removeNewVoter},
		{Name: "withdrawal-chosen", nodes: 2, steps: transferDuringWithdrawal},
		{Name: "withdrawal-lost", nodes: 3, steps: func(s *script) {
			s.announce(4, true)
			removeThroughIsolatedLeader(s, 4)
		}},
		{Name: "change-lost", nodes: 3, steps: func(s *script) {
			removeThroughIsolatedLeader(s, 3)
		}},
		{Name: "resent-to-deposed-leader", nodes: 3, steps: resendToDeposedLeader},
		{Name: "resent-to-restarted-leader", nodes: 3, steps: resendToRestartedLeader},
		{Name: "read-index-never-chosen", nodes: 3, steps: readAtUnchosenIndex},
		{Name: "excluded-before-answer", nodes: 3, steps: excludeBeforeAnswer},
		{Name: "answer-after-exclusion", nodes: 3, steps: answerAfterExclusion},
		{Name: "power-cut-after-removal", nodes: 2, steps: func(s *script) {
			s.stallAtSwitch()
			removeAndCutPower(s, 2)
		}},
		{Name: "power-cut-after-leader-removal", nodes: 2, steps: func(s *script) {
			s.stallAtSwitch()
			s.runningProcess(1).stallsAfter = 0
			removeAndCutPower(s, 1)
		}},
		{Name: "power-cut-after-second-removal", nodes: 2, steps: func(s *script) {
			s.stallAtSwitch()
			s.beginRemoval(1, 2)
			s.sleep(time.Second)
			removeAndCutPower(s, 2)
		}},
		{Name: "catch-up-from-older-node", nodes: 1, olderNode: true, steps: catchUpOnNarrowLink},
		{Name: "repair-under-older-leader", nodes: 3, olderNode: true, steps: repairInIdleCluster},
		{Name: "repair-before-joining", nodes: 1, steps: repairBeforeJoining},
		{Name: "snapshot-before-first-record", nodes: 3, steps: stallFirstRecord,
			adjustPlan: func(p *Plan) { p.SnapshotBytes = 1 }},
	}, leadershipRegressions()...)
}

// Run runs the script in an idle cluster that node 1 leads. The seed varies only details, such as
// the timing. Of the options, only Trace is used.
func (r Regression) Run(seed uint64, o Options, newWriter func(*World) Writer) *Result {
	w := newWorld(seed, o)
	w.Plan = scriptPlan(r.nodes)
	if w.Plan.Older = r.olderNode; r.adjustPlan != nil {
		r.adjustPlan(&w.Plan)
	}
	return w.runScript(newWriter(w), func(s *script) {
		s.makeLeader(1)
		s.sleep(time.Second)
		r.steps(s)
	})
}

func (s *script) requireRemoval(answer func() error) {
	s.require(answer() == nil, "members", "a removal fails")
}

// removeNewVoter removes a voter so soon after its promotion that it is still announced.
func removeNewVoter(s *script) {
	s.announce(2, false)
	s.addMachine(2, true)
	s.boot(s.machines[2])
	s.require(s.await(stepLimit, func() bool { return s.runningProcess(2).Engine.Status().Votes }),
		"setup", "an announced node does not become a voter")
	removeDuringTransfer(s, 2)
}

// transferDuringWithdrawal removes a node that is only announced.
func transferDuringWithdrawal(s *script) {
	s.announce(3, true)
	s.sleep(time.Second)
	removeDuringTransfer(s, 3)
}

// removeDuringTransfer makes node 2 the leader before node 1 has executed any part of a removal.
func removeDuringTransfer(s *script, id paxos.NodeID) {
	s.slowMachine(s.runningProcess(1), 3*time.Second)
	answer := s.beginRemoval(1, id)
	s.makeLeader(2)
	s.requireRemoval(answer)
}

// removeThroughIsolatedLeader lets node 1 propose a removal that its successor never sees.
func removeThroughIsolatedLeader(s *script, id paxos.NodeID) {
	s.sleep(time.Second)
	s.isolate(s.machines[1], 4*s.Plan.Election)
	// Take the slot of the successor's first command with a write that its client abandons.
	s.try(1, supervisePeriod/2, func(ctx context.Context, p *Process) error {
		return s.writer.Write(ctx, p, smallValue)
	})
	s.requireRemoval(s.beginRemoval(1, id))
}

// resendToDeposedLeader loses a forwarded change, and moves the leadership before it is resent.
func resendToDeposedLeader(s *script) {
	s.cutLink(2, 1, supervisePeriod)
	answer := s.beginRemoval(2, 3)
	s.makeLeader(3)
	s.requireRemoval(answer)
}

// resendToRestartedLeader restarts a leader that has proposed a forwarded change. It refuses the
// second copy, and the first copy is chosen afterwards.
func resendToRestartedLeader(s *script) {
	s.stallDisk(s.runningProcess(2), 3*time.Second)
	s.stallDisk(s.runningProcess(3), 3*time.Second)
	answer := s.beginRemoval(2, 3)
	s.crash(s.runningProcess(1), 0)
	s.requireRemoval(answer)
}

// excludeBeforeAnswer asks a follower to remove itself. It hears nothing until it is excluded, and
// the leader's answer cannot reach it in time.
func excludeBeforeAnswer(s *script) {
	s.cutLink(1, 2, 2*changeLimit)
	s.cutLink(3, 2, 2*time.Second)
	s.require(!isRefusal(s.beginRemoval(2, 2)()), "members", "a removal is refused")
}

// answerAfterExclusion asks a follower to remove itself. The leader's first answer is lost.
func answerAfterExclusion(s *script) {
	s.cutLink(1, 2, 2*time.Second)
	s.cutLink(3, 2, 2*time.Second)
	s.requireRemoval(s.beginRemoval(2, 2))
}

// removeAndCutPower removes one of two voters through node 1. As soon as that has returned, the
// other voter must be able to restart alone.
func removeAndCutPower(s *script, id paxos.NodeID) {
	s.requireRemoval(s.beginRemoval(1, id))
	s.retire(s.machines[id], 0)
	s.cutAllPower(nil, 0)
	s.require(s.allServe(stepLimit, s.activeMachines()...), "recovery", "a removal was forgotten")
}

// repairInIdleCluster damages a follower whose log has votes in slots that the leader has not used.
func repairInIdleCluster(s *script) {
	m := s.machines[2]
	s.write(1, 2, smallValue)
	s.strandVotes(m, detectionDelay+2*supervisePeriod)
	s.makeLeader(1)
	s.damageAnywhere(m, "log-", losesEntries)
	m.disk.DropCache()
	s.boot(m)
	s.requireRepair(m)
}

// repairBeforeJoining damages the log of a new node that has not reached its cluster yet.
func repairBeforeJoining(s *script) {
	s.addMachine(2, true)
	m := s.machines[2]
	s.isolate(m, 5*time.Second)
	s.boot(m)
	s.sleep(time.Second)
	s.crash(m.process, never)
	d := Damage{Kind: flippedBit, File: newestFile(m.disk, isLog)}
	s.inflictDamage(m, s.assessDamage(m, d), d)
	m.disk.DropCache()
	s.boot(m)
	s.requireRepair(m)
}

func (s *script) requireRepair(m *Machine) {
	s.require(s.await(stepLimit, func() bool { return m.repairedAt != 0 }), "recovery",
		"the damage is not repaired")
}

// catchUpOnNarrowLink sends a new node more entries at a time than its window holds. If it drops
// them, the link is filled with retransmissions.
func catchUpOnNarrowLink(s *script) {
	s.write(1, 200, smallValue)
	s.Plan.Bandwidth, s.Plan.DiskTime = 200<<10, 40*time.Millisecond
	s.addMachine(2, true)
	s.boot(s.machines[2])
	last := s.runningProcess(1).Engine.Status().Chosen
	caughtUp := func() bool { return s.runningProcess(2).Engine.Status().Chosen >= last }
	s.await(stepLimit, func() bool { return s.runningProcess(2).Engine.Status().Chosen > 0 })
	s.require(s.await(time.Second, caughtUp), "recovery", "a node catches up too slowly")
}

// stallFirstRecord cuts the power of a new node that has had time to write a snapshot, but whose
// first log record is still on its way to the disk.
func stallFirstRecord(s *script) {
	s.addMachine(4, true)
	m := s.machines[4]
	m.stalledUntil = s.now + time.Minute
	s.boot(m)
	s.sleep(time.Second)
	m.stalledUntil = 0 // only the writes that have already begun stay stalled
	s.write(1, 20, largeValue)
	s.sleep(3 * time.Second)
	s.cutPower(m.process, 0)
	s.boot(m)
	s.require(s.allServe(stepLimit, m), "recovery", "the new node does not serve")
}
