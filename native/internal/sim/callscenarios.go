package sim

import (
	"context"
	"slices"
	"strings"
	"time"
)

// A callScenario is one activity of a node, during which each of its file calls is failed in turn.
type callScenario struct {
	directory, activity string
	// prepare runs after the directory has been built, and before any call fails.
	prepare func(*scriptRunner)
	// act runs while calls fail, so none of its steps has to succeed.
	act func(*scriptRunner)
}

func (sc callScenario) fixture() *dataDirFixture {
	return Case{Directory: sc.directory}.dataDirFixture()
}

// firstStart is the activity that begins with empty disks. It uses only the plan of its fixture.
const firstStart = "first-start"

// shutdown is the activity in which the node is stopped.
const shutdown = "shutdown"

// activityTime is long enough for a start with an election, a repair or the transfer of a snapshot.
const activityTime = 900 * time.Millisecond

func callScenarios() (all []callScenario) {
	add := func(activity, directories string, prepare, act func(*scriptRunner)) {
		for directory := range strings.FieldsSeq(directories) {
			all = append(all, callScenario{directory, activity, prepare, act})
		}
	}

	const usual = "single-snapshots snapshots "
	add(firstStart, "single snapshots", func(*scriptRunner) {}, startAllNodes)
	add("start-killed", usual+"single defragmented", stopNodes(victimKilled), startMajority)
	add("start-killed", "single-large", func(s *scriptRunner) {
		s.writeValues(1, 2, largeValueBytes) // the last batch ends in a block of its own
		s.crash(s.victim.process, foreverDuration)
	}, startMajority)
	add("start-clean", usual+"single-idle installed", stopNodes(victimStopsCleanly), startMajority)
	add("start-powercut", usual, stopNodes(victimLosesPower), startMajority)
	add("start-stranded", "leaders", stopNodes(killedWithUnsentVotes), startMajority)
	add("start-undecided", "five", keepOnlyUndecidedVotes, func(s *scriptRunner) {
		s.startAndWrite(s.nonRetiredMachines()[:2])
	})
	add("start-ahead", "snapshots", keepOnlyNewestSnapshot, startMajority)

	add("repair-own", usual, func(s *scriptRunner) {
		stopNodes(victimStopsCleanly)(s)
		s.damageNewestSnapshot()
	}, startAllNodes)
	add("repair-peers", "leaders snapshots", loseChosenEntry, startAllNodes)
	add("repair-running", usual, func(s *scriptRunner) {
		s.leaveOnePeerBehind()
		s.sleep(lostRecordDetectableAge)
		s.damageNewestSnapshot()
	}, func(s *scriptRunner) { s.sleep(activityTime) })

	add("snapshot", usual, (*scriptRunner).leaveOnePeerBehind, func(s *scriptRunner) {
		s.tryWrites(12, largeValueBytes)
	})
	add("trim", usual, (*scriptRunner).leaveOnePeerBehind, func(s *scriptRunner) {
		s.retryOnNode(s.victim.ID, activityTime, func(ctx context.Context, p *Process) error {
			return p.Engine.Rewrite(ctx)
		})
	})
	add("install", "sender", func(s *scriptRunner) { s.victim = s.machines[3] }, startAllNodes)
	add("supply", "sender", func(s *scriptRunner) { s.shutDown(s.machines[2]) }, startMajority)

	add(shutdown, usual+"single-idle", (*scriptRunner).leaveOnePeerBehind, func(s *scriptRunner) {
		s.stopIfRunning(s.victim)
	})

	return all
}

// stopNodes returns a step that makes the last writes without one of the peers, and then stops all
// nodes in the given way.
func stopNodes(how string) func(*scriptRunner) {
	return func(s *scriptRunner) {
		c := Case{Directory: s.fixture.name, Stop: how, Circumstance: allPeersUp}
		if len(s.peersOfDamageTarget()) > 0 {
			c.Circumstance = onlyLaggingPeerUp
		}
		c.writeValuesThenStopNodes(s)
	}
}

// leaveOnePeerBehind makes writes that the last peer misses, if there is a peer.
func (s *scriptRunner) leaveOnePeerBehind() {
	if peers := s.peersOfDamageTarget(); len(peers) > 0 {
		s.crash(peers[1].process, foreverDuration)
	}
	s.writeValues(s.victim.ID, 2, smallValueBytes)
	if s.fixture.defragmentAfterWrites {
		s.defragment(s.victim.ID)
	}
}

// keepOnlyNewestSnapshot stops all nodes at a time when the victim has its newest writes only in a
// snapshot, and the lagging peer can offer only an older snapshot.
func keepOnlyNewestSnapshot(s *scriptRunner) {
	s.writeValues(3, 1, smallValueBytes)
	s.defragment(3)
	s.leaveOnePeerBehind()
	s.writeValues(1, 12, largeValueBytes)
	s.defragment(1)
	s.shutDown(s.victim)
	s.shutDown(s.machines[2])
}

// keepOnlyUndecidedVotes stops all nodes at a time when the victim has a snapshot of everything
// that it knows to be chosen, and a later vote that it shares with a minority.
func keepOnlyUndecidedVotes(s *scriptRunner) {
	s.makeLeader(1)
	s.writeValues(1, 1, smallValueBytes)
	s.defragment(1)
	for _, m := range s.nonRetiredMachines()[2:] {
		s.cutPower(m.process, foreverDuration)
	}
	s.startWrite(1)
	s.sleep(operatorPollInterval)
	s.cutAllPower(nil, foreverDuration)
}

// loseChosenEntry stops all nodes, and damages a record that the victim must fetch from a peer.
func loseChosenEntry(s *scriptRunner) {
	stopNodes(victimStopsCleanly)(s)
	contents := s.contentsAfterDamage(s.victim.disk, s.victim.disk)
	for _, r := range slices.Backward(contents.logRecords) {
		d := Damage{flippedBit, r.file, r.endOffset - 1}
		if s.damageDiskIfRecoverable(s.victim, d, damageLosesEntries) {
			return
		}
	}
	s.require(false, "setup", "the log has no entry that the node needs")
}

func (s *scriptRunner) damageNewestSnapshot() {
	d := Damage{flippedBit, newestFile(s.victim.disk, isSnapshotFile), 100}
	s.inflictDamage(s.victim, s.assessDamage(s.victim, d), d)
}

// weakestMajority returns the victim and the peer that lags. They serve the last writes only if the
// victim has kept them.
func (s *scriptRunner) weakestMajority() []*Machine {
	peers := s.peersOfDamageTarget()
	return append([]*Machine{s.victim}, peers[len(peers)/2:]...)
}

func startMajority(s *scriptRunner) { s.startAndWrite(s.weakestMajority()) }
func startAllNodes(s *scriptRunner) { s.startAndWrite(s.nonRetiredMachines()) }

// startAndWrite leaves the nodes idle at first, because a repair then writes a snapshot for a slot
// that may already have one.
func (s *scriptRunner) startAndWrite(machines []*Machine) {
	s.startMachines(machines...)
	s.sleep(activityTime)
	s.tryWrites(1, smallValueBytes)
}

// tryWrites writes values through the victim, until one of them fails.
func (s *scriptRunner) tryWrites(count, bytes int) {
	write := func(ctx context.Context, p *Process) error {
		return s.valueWriter.Write(ctx, p, bytes)
	}
	for range count {
		if !s.retryOnNode(s.victim.ID, activityTime/2, write) {
			return
		}
	}
}

// stopIfRunning stops a node cleanly, and keeps it down.
func (s *scriptRunner) stopIfRunning(m *Machine) {
	const limit = time.Minute // a node waits up to half as long for a snapshot on a failing disk
	if p := m.process; p != nil {
		if !p.stopping {
			s.restart(p, foreverDuration)
		}
		s.require(s.runUntil(limit, func() bool { return m.process != p }), "stopped",
			"a node does not stop")
	}
	m.nextStartAt = s.now + foreverDuration
}
