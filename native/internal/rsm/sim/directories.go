package sim

import "time"

// A directory describes how to produce one of the data directories that the enumeration damages.
type directory struct {
	name          string
	nodes         int // the size of the cluster at its bootstrap
	witness       bool
	idle          bool          // the victim is defragmented after the last write
	snapshotBytes int64         // 0 for no snapshots
	scrubPause    time.Duration // 0 for fastScrub
	// build runs the cluster. It may change the victim, which is node 1 at first.
	build     func(s *script)
	scenarios []scenario
}

// Large values fill a log file, and a split value needs several entries.
const smallValue, largeValue, splitValue = 200, 2500, 6000

var directories = []directory{
	{name: "single", nodes: 1, scenarios: oneNodeScenarios, build: func(s *script) {
		s.write(1, 4, smallValue)
		s.victim.saveDiskCopy()
		s.shutDown(s.victim)
		s.boot(s.victim)
		s.write(1, 3, largeValue)
	}},
	{name: "single-snapshots", nodes: 1, snapshotBytes: 12 << 10, scenarios: oneNodeScenarios,
		build: buildSnapshots},
	// The only snapshot covers the whole log, which a repair must nevertheless keep at first.
	{name: "single-idle", nodes: 1, idle: true,
		build:     func(s *script) { s.write(1, 2, largeValue) },
		scenarios: combine([]string{stopKilled, stopUncached}, othersUp)},
	{name: "leaders", nodes: 3, scenarios: threeNodeScenarios, build: func(s *script) {
		s.write(1, 2, smallValue)
		s.victim.saveDiskCopy()
		s.strandVotes(s.victim, 0)
		s.write(2, 3, largeValue)
		s.boot(s.victim)
		s.write(1, 1, splitValue)
		s.makeLeader(3)
		s.write(1, 5, largeValue)
		s.makeLeader(2)
	}},
	{name: "snapshots", nodes: 3, snapshotBytes: 12 << 10, scenarios: threeNodeScenarios,
		build: func(s *script) {
			s.makeLeader(1)
			buildSnapshots(s)
		}},
	{name: "defragmented", nodes: 3, scenarios: threeNodeScenarios, build: func(s *script) {
		s.makeLeader(2)
		s.write(1, 4, largeValue)
		s.victim.saveDiskCopy()
		for _, m := range s.activeMachines() {
			s.defragment(m.ID)
		}
	}},
	{name: "installed", nodes: 3, scenarios: threeNodeScenarios, build: buildInstall},
	// The victim must notice the damage while it sends its snapshot, long before its scrubber does.
	{name: "sender", nodes: 3, scrubPause: slowScrub, build: buildSender,
		scenarios: []scenario{{stopUncached, otherLagging}}},
	{name: "founder", nodes: 1, scenarios: threeNodeScenarios, build: buildGrowth},
	{name: "added", nodes: 1, scenarios: threeNodeScenarios, build: func(s *script) {
		buildGrowth(s)
		s.victim = s.machines[2]
	}},
	{name: "pair", nodes: 2, scenarios: twoNodeScenarios, build: buildPair},
	{name: "witness", nodes: 2, witness: true, scenarios: twoNodeScenarios, build: buildPair},
}

func buildSnapshots(s *script) {
	s.write(1, 7, largeValue)
	s.victim.saveDiskCopy()
	s.write(1, 1, splitValue)
	s.write(1, 4, largeValue)
}

// buildInstall makes the victim install a snapshot that supersedes some of its votes.
func buildInstall(s *script) {
	s.write(1, 2, smallValue)
	s.defragment(1)
	s.victim.saveDiskCopy()
	s.strandVotes(s.victim, 0)
	s.write(2, 12, largeValue)
	s.discardLogs(s.activeMachines()[1:])
	own := newestFile(s.victim.disk, isSnapshot)
	s.boot(s.victim)
	s.write(1, 2, largeValue)
	s.require(newestFile(s.victim.disk, isSnapshot) != own, "setup", "no snapshot was installed")
}

// buildSender makes node 3 lag so far that it needs a snapshot.
func buildSender(s *script) {
	s.crash(s.runningProcess(3), never)
	s.write(1, 12, largeValue)
	s.discardLogs(s.activeMachines()[:2])
}

// buildGrowth grows a cluster from one node to four, and then removes the last one. The founder's
// list of peers is never updated.
func buildGrowth(s *script) {
	s.machines[1].listsNoPeers = true
	s.write(1, 2, largeValue)
	s.addVoter(2)
	s.machines[1].saveDiskCopy()
	s.machines[2].saveDiskCopy()
	s.addVoter(3)
	s.addVoter(4)
	s.changeMember("remove", 4)
	s.machines[4].retired = true
	s.kill(s.machines[4].process, never)
}

func buildPair(s *script) {
	s.await(stepLimit, func() bool { return s.witness == nil || s.operator.hasWitness })
	s.write(1, 2, largeValue)
	s.victim.saveDiskCopy()
	s.makeLeader(1)
	s.write(1, 2, largeValue)
	s.makeLeader(2)
}
