package sim

import "time"

// A dataDirFixture describes how to produce one of the data directories that the enumeration
// damages.
type dataDirFixture struct {
	name                  string
	initialNodes          int // the size of the cluster at its bootstrap
	hasWitness            bool
	defragmentAfterWrites bool          // the victim is defragmented after the last write
	snapshotIntervalBytes int64         // 0 for no snapshots
	scrubPause            time.Duration // 0 for shortScrubPause
	batchBytes            int           // a quarter of the size of a log file; 0 for the usual
	// build runs the cluster. It may change the victim, which is node 1 at first.
	build           func(s *scriptRunner)
	damageScenarios []damageScenario
}

// Large values fill a log file, and a split value needs several entries.
const smallValueBytes, largeValueBytes, multiEntryValueBytes = 200, 2500, 6000

var dataDirFixtures = []dataDirFixture{
	{
		name:            "single",
		initialNodes:    1,
		damageScenarios: oneNodeDamageScenarios,
		build: func(s *scriptRunner) {
			s.writeValues(1, 4, smallValueBytes)
			s.victim.saveDiskCopy()
			s.shutDown(s.victim)
			s.startMachines(s.victim)
			s.writeValues(1, 3, largeValueBytes)
		},
	},
	{
		name:                  "single-snapshots",
		initialNodes:          1,
		snapshotIntervalBytes: 12 << 10,
		damageScenarios:       oneNodeDamageScenarios,
		build:                 buildDirWithSnapshots,
	},
	// The only snapshot covers the whole log, which a repair must nevertheless keep at first.
	{
		name:                  "single-idle",
		initialNodes:          1,
		defragmentAfterWrites: true,
		build:                 func(s *scriptRunner) { s.writeValues(1, 2, largeValueBytes) },
		damageScenarios: combineDamageScenarios([]string{victimKilled, victimLosesPageCache},
			allPeersUp),
	},
	// The log file is larger than the read buffer, so a start reads some of its blocks again.
	{name: "single-large", initialNodes: 1, batchBytes: 128 << 10, build: func(*scriptRunner) {}},
	{
		name:            "leaders",
		initialNodes:    3,
		damageScenarios: threeNodeDamageScenarios,
		build: func(s *scriptRunner) {
			s.writeValues(1, 2, smallValueBytes)
			s.victim.saveDiskCopy()
			s.crashWithUnsentVotes(s.victim, 0)
			s.writeValues(2, 3, largeValueBytes)
			s.startMachines(s.victim)
			s.writeValues(1, 1, multiEntryValueBytes)
			s.makeLeader(3)
			s.writeValues(1, 5, largeValueBytes)
			s.makeLeader(2)
		},
	},
	{
		name:                  "snapshots",
		initialNodes:          3,
		snapshotIntervalBytes: 12 << 10,
		damageScenarios:       threeNodeDamageScenarios,
		build: func(s *scriptRunner) {
			s.makeLeader(1)
			buildDirWithSnapshots(s)
		},
	},
	{
		name:            "defragmented",
		initialNodes:    3,
		damageScenarios: threeNodeDamageScenarios,
		build: func(s *scriptRunner) {
			s.makeLeader(2)
			s.writeValues(1, 4, largeValueBytes)
			s.victim.saveDiskCopy()
			for _, m := range s.nonRetiredMachines() {
				s.defragment(m.ID)
			}
		},
	},
	{
		name:            "installed",
		initialNodes:    3,
		damageScenarios: threeNodeDamageScenarios,
		build:           buildDirWithSnapshotFromPeer,
	},
	// The victim must notice the damage while it sends its snapshot, long before its scrubber does.
	{
		name:            "sender",
		initialNodes:    3,
		scrubPause:      longScrubPause,
		build:           buildClusterWithLaggingPeer,
		damageScenarios: []damageScenario{{victimLosesPageCache, onlyLaggingPeerUp}},
	},
	{
		name:            "founder",
		initialNodes:    1,
		damageScenarios: threeNodeDamageScenarios,
		build:           buildClusterFromOneNode,
	},
	{
		name:            "added",
		initialNodes:    1,
		damageScenarios: threeNodeDamageScenarios,
		build: func(s *scriptRunner) {
			buildClusterFromOneNode(s)
			s.victim = s.machines[2]
		},
	},
	{name: "five", initialNodes: 5, build: func(*scriptRunner) {}},
	{
		name:            "pair",
		initialNodes:    2,
		damageScenarios: twoNodeDamageScenarios,
		build:           buildTwoNodeCluster,
	},
	{
		name:            "witness",
		initialNodes:    2,
		hasWitness:      true,
		damageScenarios: twoNodeDamageScenarios,
		build:           buildTwoNodeCluster,
	},
}

func buildDirWithSnapshots(s *scriptRunner) {
	s.writeValues(1, 7, largeValueBytes)
	s.victim.saveDiskCopy()
	s.writeValues(1, 1, multiEntryValueBytes)
	s.writeValues(1, 4, largeValueBytes)
}

// buildDirWithSnapshotFromPeer makes the victim install a snapshot that supersedes some of its
// votes.
func buildDirWithSnapshotFromPeer(s *scriptRunner) {
	s.writeValues(1, 2, smallValueBytes)
	s.defragment(1)
	s.victim.saveDiskCopy()
	s.crashWithUnsentVotes(s.victim, 0)
	s.writeValues(2, 12, largeValueBytes)
	s.discardLogs(s.nonRetiredMachines()[1:])
	own := newestFile(s.victim.disk, isSnapshotFile)
	s.startMachines(s.victim)
	s.writeValues(1, 2, largeValueBytes)
	s.require(newestFile(s.victim.disk, isSnapshotFile) != own, "setup",
		"no snapshot was installed")
}

// buildClusterWithLaggingPeer makes node 3 lag so far that it needs a snapshot.
func buildClusterWithLaggingPeer(s *scriptRunner) {
	s.crash(s.runningProcess(3), foreverDuration)
	s.writeValues(1, 12, largeValueBytes)
	s.discardLogs(s.nonRetiredMachines()[:2])
}

// buildClusterFromOneNode grows a cluster from one node to four, and then removes the last one. The
// founder's list of peers is never updated.
func buildClusterFromOneNode(s *scriptRunner) {
	s.machines[1].noPeersConfigured = true
	s.writeValues(1, 2, largeValueBytes)
	s.addVoter(2)
	s.machines[1].saveDiskCopy()
	s.machines[2].saveDiskCopy()
	s.addVoter(3)
	s.addVoter(4)
	s.changeMember("remove", 4)
	s.machines[4].retired = true
	s.kill(s.machines[4].process, foreverDuration)
}

func buildTwoNodeCluster(s *scriptRunner) {
	s.runUntil(scriptStepTimeout, func() bool { return s.witness == nil || s.operator.hasWitness })
	s.writeValues(1, 2, largeValueBytes)
	s.victim.saveDiskCopy()
	s.makeLeader(1)
	s.writeValues(1, 2, largeValueBytes)
	s.makeLeader(2)
}
